/* What a start needs of this machine. What is tried here is what server_new, setup.c and the
 * store do with the same values. */
#include "server/config/trial.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "net/listener.h"
#include "net/tls.h"
#include "replication/cluster/bootstrap/birth.h"
#include "server/config/config_text.h"
#include "server/config/config_users.h"
#include "server/config/listener_table.h"
#include "server/config/peer_secrets.h"
#include "server/config/setup.h"
#include "store/directory/peek.h"

static enum rd_err refuse(char reason[CONFIG_REASON_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static enum rd_err refuse(char reason[CONFIG_REASON_BYTES], const char *format, ...) {
    va_list args;
    va_start(args, format);
    vsnprintf(reason, CONFIG_REASON_BYTES, format, args);
    va_end(args);
    return RD_ECONF;
}

/* ---- folders and files ----------------------------------------------------------------------- */

/* Returns 0 if the file can be written, made if need be, else errno. It is left as it was. */
static int try_file(const char *path) {
    struct stat status;
    if (stat(path, &status) == 0) {
        return !S_ISDIR(status.st_mode) && euidaccess(path, W_OK) == 0 ? 0
               : S_ISDIR(status.st_mode)                               ? EISDIR
                                                                       : errno;
    }
    int fd = errno == ENOENT ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (fd < 0) {
        return errno;
    }
    close(fd);
    (void)unlink(path);
    return 0;
}

/* The store's own files begin so (src/store/): what lies beside them is none of ours. */
static bool is_store_file(const char *name) {
    static const char *const beginnings[] = {"data.", "journal", "redynamo.lock"};
    for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++) {
        if (strncmp(name, beginnings[i], strlen(beginnings[i])) == 0) {
            return true;
        }
    }
    return false;
}

static enum rd_err try_store_files(const char *dir, char reason[CONFIG_REASON_BYTES]) {
    DIR *folder = opendir(dir);
    if (folder == NULL) {
        return refuse(reason, "cannot read dir '%.300s': %s", dir, strerror(errno));
    }
    enum rd_err err = RD_OK;
    const struct dirent *entry;
    while (err == RD_OK && (errno = 0, entry = readdir(folder)) != NULL) {
        if (is_store_file(entry->d_name) &&
            faccessat(dirfd(folder), entry->d_name, R_OK | W_OK, AT_EACCESS) != 0 &&
            errno != ENOENT) {
            err = refuse(reason, "cannot read and write '%.100s' in dir '%.200s': %s",
                         entry->d_name, dir, strerror(errno));
        }
    }
    if (err == RD_OK && errno != 0) {
        err = refuse(reason, "cannot read dir '%.300s': %s", dir, strerror(errno));
    }
    closedir(folder);
    return err;
}

/* What a birth has fixed is refused when it is another now. A store that cannot be looked into,
 * as its node writes there, says nothing. */
static enum rd_err try_birth(const struct config *config, char reason[CONFIG_REASON_BYTES]) {
    struct node_conf node;
    struct certificate certificate = {0};
    struct resp_slice entries;
    struct blob *row = NULL;
    char why[256] = "";
    bool synced;
    if (store_peek_meta(config->dir, "birth", &row) != RD_OK) {
        return RD_OK;
    }
    setup_node_conf(config, &node);
    const bool is_born = row->len > 0 && row->bytes[0] == BIRTH_BORN;
    enum rd_err err =
        is_born ? birth_read_born(&node, row, &certificate, &synced, &entries, why) : RD_OK;
    if (err == RD_OK && is_born) {
        if (!birth_has_configured_strict(&node, &certificate.strictness, why, sizeof why)) {
            err = RD_ECONF;
        }
        certificate_free(&certificate);
    }
    blob_unref(row);
    return err == RD_ECONF ? refuse(reason, "%s (the store in %.200s says so)", why, config->dir)
                           : RD_OK;
}

static enum rd_err try_dir(const char *dir, char reason[CONFIG_REASON_BYTES]) {
    char name[] = "redynamo.XXXXXX"; /* the process is in `dir` */
    int fd = mkostemp(name, O_CLOEXEC);
    if (fd < 0) {
        return refuse(reason, "cannot make files in dir '%.300s': %s", dir, strerror(errno));
    }
    close(fd);
    (void)unlink(name);
    return try_store_files(dir, reason);
}

static enum rd_err try_logfile(const struct config *config, char reason[CONFIG_REASON_BYTES]) {
    int why = config->logfile[0] == '\0' ? 0 : try_file(config->logfile);
    return why == 0 ? RD_OK
                    : refuse(reason, "cannot open the log file '%.300s': %s", config->logfile,
                             strerror(why));
}

/* A node without its pidfile serves all the same. */
static enum rd_err try_pidfile(struct config *config) {
    int why = config->pidfile[0] == '\0' ? 0 : try_file(config->pidfile);
    return why == 0 ? RD_OK
                    : buf_printf(&config->warnings, "the pidfile '%s' cannot be written: %s\n",
                                 config->pidfile, strerror(why));
}

static enum rd_err warn_of_redis_data(struct config *config) {
    static const char *const patterns[] = {"*.rdb", "*.aof", "*/*.aof.manifest"};
    glob_t found = {0};
    enum rd_err err = RD_OK;
    if (access("data.db", F_OK) == 0) {
        return RD_OK;
    }
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        (void)glob(patterns[i], i > 0 ? GLOB_APPEND : 0, NULL, &found);
    }
    if (found.gl_pathc > 0) {
        err =
            buf_printf(&config->warnings,
                       "'%s' in dir '%s' is data of Redis, which a node does not load. To copy it "
                       "into the running cluster: redynamo-tools import FILE --to HOST:PORT\n",
                       found.gl_pathv[0], config->dir);
    }
    globfree(&found);
    return err;
}

/* Such a file is valid, but hardly what was meant: a no-break space behind a pattern makes the next
 * rule a part of it. A file that cannot be read is reported when users are loaded. */
static enum rd_err warn_of_acl_file(struct config *config) {
    char reason[CONFIG_REASON_BYTES];
    struct buf text = {0};
    struct resp_slice line;
    struct resp_slice said;
    bool is_read = config->aclfile[0] != '\0' && config_users_read(config, &text, reason) == RD_OK;
    struct resp_slice rest = resp_slice_of(&text);
    enum rd_err err = RD_OK;
    if (is_read && rest.len == 0) {
        err = buf_printf(&config->warnings, "%s: the ACL file is empty: it sets no user\n",
                         config->aclfile);
    }
    for (size_t number = 1; is_read && err == RD_OK && config_next_line(&rest, &line, &said);
         number++) {
        const char *odd = config_odd_character(&said);
        if (odd != NULL) {
            err = buf_printf(&config->warnings,
                             "%s:%zu: %s is taken as part of a name, password or pattern\n",
                             config->aclfile, number, odd);
        }
    }
    buf_free(&text);
    return err;
}

enum rd_err trial_warn_of_files(struct config *config) {
    enum rd_err err = warn_of_redis_data(config);
    return err != RD_OK ? err : warn_of_acl_file(config);
}

/* ---- addresses ------------------------------------------------------------------------------- */

static enum rd_err try_port(const struct config *config, const struct listener_row *row,
                            char reason[CONFIG_REASON_BYTES]) {
    char why[256] = "";
    const struct listener_conf listener = {.bind = (const char *const *)config->bind.items,
                                           .bind_count = config->bind.count,
                                           .port = listener_table_port(config, row)};
    enum rd_err err = listener.port == 0 ? RD_OK : listener_try(&listener, why);
    return err == RD_EIO ? refuse(reason, "'%s': %s", row->setting, why) : err;
}

/* Returns 0 if the file can be replaced, which takes no right to the file itself, else errno. */
static int try_folder_of(const char *path) {
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", path);
    return euidaccess(dirname(copy), W_OK | X_OK) == 0 ? 0 : errno;
}

static enum rd_err try_unixsocket(const char *path, char reason[CONFIG_REASON_BYTES]) {
    struct stat status;
    const int why = lstat(path, &status) != 0   ? try_file(path)
                    : !S_ISSOCK(status.st_mode) ? EEXIST
                                                : try_folder_of(path);
    return why == 0 ? RD_OK
                    : refuse(reason, "cannot make the Unix socket '%s': %s", path, strerror(why));
}

enum rd_err trial_start(struct config *config, char reason[CONFIG_REASON_BYTES]) {
    struct tls_context *tls = NULL;
    snprintf(reason, CONFIG_REASON_BYTES, "%s", rd_err_text(RD_ENOMEM));
    enum rd_err err = try_dir(config->dir, reason);
    if (err == RD_OK) {
        err = try_birth(config, reason);
    }
    if (err == RD_OK) {
        err = try_logfile(config, reason);
    }
    if (err == RD_OK) {
        err = setup_tls(config, &tls, reason);
        tls_context_free(&tls);
    }
    if (err == RD_OK) {
        err = peer_secrets_try_encryption(config, reason);
    }
    for (size_t i = 0; i < LISTENER_ROWS && err == RD_OK; i++) {
        const struct listener_row *row = &listener_table()[i];
        const char *path = listener_table_path(config, row);
        err = path != NULL ? try_unixsocket(path, reason) : try_port(config, row, reason);
    }
    return err != RD_OK ? err : try_pidfile(config);
}
