/* `user` directives, and the ACL file; see config_users.h. */
#include "server/config/config_users.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <utlist.h>

#include "server/config/config_replace.h"
#include "server/config/config_text.h"

/* A directive is one allocation: the struct, its slices, their bytes, and the place. */
enum rd_err config_users_add(struct config *config, const char *place,
                             const struct resp_slice *words, size_t count) {
    size_t bytes = sizeof(struct config_user) + count * sizeof *words + strlen(place) + 1;
    for (size_t i = 0; i < count; i++) {
        bytes += words[i].len;
    }
    struct config_user *user = malloc(bytes);
    if (user == NULL) {
        return RD_ENOMEM;
    }
    struct resp_slice *copies = (struct resp_slice *)(user + 1);
    uint8_t *at = (uint8_t *)(copies + count);
    for (size_t i = 0; i < count; at += words[i++].len) {
        copies[i] = (struct resp_slice){at, words[i].len};
        if (words[i].len > 0) {
            memcpy(at, words[i].data, words[i].len);
        }
    }
    memcpy(at, place, strlen(place) + 1);
    *user = (struct config_user){.place = (const char *)at, .words = copies, .count = count};
    LL_APPEND(config->users, user);
    return RD_OK;
}

void config_users_free(struct config *config) {
    while (config->users != NULL) {
        struct config_user *user = config->users;
        config->users = user->next;
        free(user);
    }
}

enum rd_err config_users_read(const struct config *config, struct buf *out,
                              char reason[CONFIG_REASON_BYTES]) {
    FILE *file = fopen(config->aclfile, "re");
    enum rd_err err = file == NULL ? RD_EIO : config_read_text(file, out);
    if (err != RD_OK) {
        snprintf(reason, CONFIG_REASON_BYTES, "Error loading ACLs, opening file '%.300s': %s",
                 config->aclfile, err == RD_EIO ? strerror(errno) : rd_err_text(err));
    }
    if (file != NULL) {
        fclose(file);
    }
    return err == RD_ETOOBIG ? RD_EIO : err;
}

enum rd_err config_users_write(const struct config *config, struct resp_slice text,
                               char reason[CONFIG_REASON_BYTES]) {
    const char *what = "cannot find its folder";
    char *path = realpath(config->aclfile, NULL); /* a link to it stays one */
    if (path == NULL && errno == ENOENT) {
        bool relative = config->aclfile[0] != '/';
        path = asprintf(&path, "%s%s", relative ? "./" : "", config->aclfile) < 0 ? NULL : path;
    }
    int old = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    enum rd_err err =
        path == NULL ? RD_EIO : config_replace(path, old, text.data, text.len, true, &what);
    if (err != RD_OK) {
        snprintf(reason, CONFIG_REASON_BYTES, "'%.300s': %s: %s", config->aclfile, what,
                 err == RD_EIO ? strerror(errno) : rd_err_text(err));
    }
    if (old >= 0) {
        close(old);
    }
    free(path);
    return err;
}
