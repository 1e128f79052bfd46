/* This machine, as `setup` sees it. See machine.h.
 *
 * Root writes here into a folder of the node's user. So files are only created exclusively, and
 * changed through their descriptors: a link that was put in their place leads nowhere. */
#include "tools/setup/machine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <netdb.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/config/config_file.h"
#include "server/config/config_load.h"
#include "server/config/config_text.h"
#include "store/common/disk.h"
#include "tools/local_node.h"

#define SERVER "redynamo-server"

static enum rd_err cannot(const char *verb, const char *path, char *reason) {
    return reason_say(RD_EIO, reason, "cannot %s '%s': %s%s", verb, path, strerror(errno),
                      errno == EACCES || errno == EPERM ? ". Run setup as root" : "");
}

bool machine_has_address(const char *host) {
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    bool has = false;
    if (getaddrinfo(host, NULL, &hints, &found) != 0) {
        return false;
    }
    for (const struct addrinfo *at = found; at != NULL && !has; at = at->ai_next) {
        const int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0) {
            has = bind(fd, at->ai_addr, at->ai_addrlen) == 0;
            close(fd);
        }
    }
    freeaddrinfo(found);
    return has;
}

/* ---- reading --------------------------------------------------------------------------------- */

static enum rd_err append_file(const char *path, struct buf *out, char *reason) {
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return cannot("read", path, reason);
    }
    const enum rd_err err = config_read_text(file, out);
    if (err != RD_OK) {
        (void)reason_say(err, reason, "cannot read '%s': %s", path,
                         err == RD_EIO ? strerror(errno) : rd_err_text(err));
    }
    (void)fclose(file);
    return err;
}

enum rd_err machine_read(const char *path, struct arena *arena, const char **out,
                         char reason[REASON_BYTES]) {
    struct buf text = {0};
    enum rd_err err = append_file(path, &text, reason);
    if (err == RD_OK) {
        *out = (const char *)arena_copy(arena, buf_data(&text), buf_len(&text));
        err = *out == NULL ? RD_ENOMEM : RD_OK;
    }
    buf_free(&text);
    return err;
}

enum rd_err machine_open(struct machine *machine, char reason[REASON_BYTES]) {
    static const char *const names[MACHINE_FILES] = {"ca.key", "ca.crt", "node.pem", "setup.new"};
    char why[CONFIG_REASON_BYTES];
    char file[PATH_MAX];
    struct stat dir;
    struct stat status;
    const enum rd_err err = local_node_read(&machine->config, why);
    if (err != RD_OK) {
        return reason_say(err, reason, "%s. Run setup as root, where " SERVER " is installed", why);
    }
    const struct config *config = machine->config;
    if (config->dir[0] != '/') {
        return reason_say(RD_ECONF, reason,
                          "'%s' must name the data directory by its full path, "
                          "such as: dir /var/lib/redynamo",
                          config->file);
    }
    if (stat(config->dir, &dir) != 0) {
        return cannot("find the data directory", config->dir, reason);
    }
    if (stat(config->file, &status) != 0) {
        return cannot("read", config->file, reason);
    }
    machine->user = dir.st_uid;
    machine->group = dir.st_gid;
    machine->config_mode = 0600 | (status.st_gid == dir.st_gid ? status.st_mode & S_IRGRP : 0);
    (void)snprintf(file, sizeof file, "%s", config->file);
    (void)snprintf(machine->folder, sizeof machine->folder, "%s", dirname(file));
    for (size_t i = 0; i < MACHINE_FILES; i++) {
        (void)disk_path(machine->paths[i], machine->folder, names[i]);
    }
    return RD_OK;
}

enum rd_err machine_check_unused(const struct machine *machine, char reason[REASON_BYTES]) {
    const struct config *config = machine->config;
    char store[PATH_MAX];
    if (config->requirepass[0] != '\0' || config->cluster_secret[0] != '\0' ||
        config->users != NULL || config->aclfile[0] != '\0') {
        return reason_say(RD_ECONF, reason,
                          "'%s' already has a password, users or a cluster secret, and setup "
                          "replaces none. If this node has never been used, delete those lines",
                          config->file);
    }
    if (access(disk_path(store, config->dir, "data.db"), F_OK) == 0) {
        return reason_say(RD_ECONF, reason,
                          "'%s' has the data of a node, and setup is only for new nodes. If you do "
                          "not need the data, stop the node and empty that directory. To secure a "
                          "cluster that exists, see doc/operate/security.md",
                          config->dir);
    }
    return errno == ENOENT ? RD_OK : cannot("look into", config->dir, reason);
}

enum rd_err machine_preview(const struct machine *machine, const struct buf *lines,
                            struct config **config, char reason[REASON_BYTES]) {
    char why[CONFIG_REASON_BYTES] = "out of memory";
    const char *text = buf_len(lines) > 0 ? (const char *)buf_data(lines) : "";
    config_free(config);
    enum rd_err err = config_new(config);
    err = err != RD_OK ? err : config_read_file(*config, machine->config->file, why);
    err = err != RD_OK ? err : config_parse(*config, "the new settings", text, buf_len(lines), why);
    err = err != RD_OK ? err : config_finish(*config, why);
    return err == RD_OK ? RD_OK : reason_say(err, reason, "%s", why);
}

/* ---- writing --------------------------------------------------------------------------------- */

static enum rd_err create(struct machine *machine, enum machine_file file, struct resp_slice text,
                          mode_t mode, char *reason) {
    const char *path = machine->paths[file];
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EEXIST) {
        return reason_say(
            RD_ECONF, reason,
            "'%s' exists, and setup overwrites nothing. If it is left from an earlier "
            "attempt, remove it",
            path);
    }
    if (fd < 0) {
        return cannot("create", path, reason);
    }
    machine->is_new[file] = true;
    const bool keeps_owner = file == MACHINE_SIGNER || geteuid() == machine->user;
    const bool is_written = (keeps_owner || fchown(fd, machine->user, machine->group) == 0) &&
                            fchmod(fd, mode) == 0 &&
                            disk_write(fd, text.data, text.len, 0) == RD_OK && fsync(fd) == 0;
    const enum rd_err err = is_written ? RD_OK : cannot("write", path, reason);
    close(fd);
    return err;
}

enum rd_err machine_create(struct machine *machine, enum machine_file file, const char *text,
                           char reason[REASON_BYTES]) {
    return create(machine, file, resp_slice_text(text), file == MACHINE_AUTHORITY ? 0644 : 0600,
                  reason);
}

static bool become_user(const struct machine *machine) {
    if (geteuid() == machine->user) {
        return true;
    }
    const struct passwd *user = getpwuid(machine->user);
    return (user != NULL ? initgroups(user->pw_name, machine->group) : setgroups(0, NULL)) == 0 &&
           setgid(machine->group) == 0 && setuid(machine->user) == 0;
}

/* In a child process. The server beside this program comes before one in PATH. */
[[noreturn]] static void exec_check(const struct machine *machine) {
    char self[PATH_MAX] = "";
    char server[PATH_MAX];
    const char *draft = machine->paths[MACHINE_DRAFT];
    const bool has_self = readlink("/proc/self/exe", self, sizeof self - 1) > 0;
    const int null = open("/dev/null", O_WRONLY | O_CLOEXEC); /* standard output is the token's */
    if (null >= 0 && dup2(null, STDOUT_FILENO) >= 0 && become_user(machine)) {
        if (has_self) {
            execl(disk_path(server, dirname(self), SERVER), SERVER, draft, "--check-config", NULL);
        }
        execlp(SERVER, SERVER, draft, "--check-config", NULL);
    }
    perror("redynamo-tools: cannot run " SERVER " as the node's user");
    _exit(1);
}

static enum rd_err check_draft(const struct machine *machine, char *reason) {
    int status = 0;
    const pid_t child = fork();
    if (child == 0) {
        exec_check(machine);
    }
    if (child < 0 || waitpid(child, &status, 0) != child) {
        return cannot("run", SERVER, reason);
    }
    return status == 0
               ? RD_OK
               : reason_say(RD_ECONF, reason,
                            "the new configuration has not passed " SERVER " --check-config");
}

enum rd_err machine_draft_config(struct machine *machine, const struct buf *lines,
                                 char reason[REASON_BYTES]) {
    struct buf text = {0};
    enum rd_err err = append_file(machine->config->file, &text, reason);
    err = err != RD_OK ? err : buf_printf(&text, "\n# Added by redynamo-tools setup.\n");
    err = err != RD_OK ? err : buf_append(&text, buf_data(lines), buf_len(lines));
    if (err == RD_OK) {
        err = create(machine, MACHINE_DRAFT, resp_slice_of(&text), machine->config_mode, reason);
    }
    buf_free(&text);
    return err != RD_OK ? err : check_draft(machine, reason);
}

enum rd_err machine_commit(struct machine *machine, const char *path, char reason[REASON_BYTES]) {
    if (disk_sync_dir(machine->folder) != RD_OK ||
        rename(machine->paths[MACHINE_DRAFT], path) != 0) {
        return cannot("replace", path, reason);
    }
    memset(machine->is_new, 0, sizeof machine->is_new);
    (void)disk_sync_dir(machine->folder); /* at worst a crash brings the old file back */
    return RD_OK;
}

void machine_close(struct machine *machine) {
    for (size_t i = 0; i < MACHINE_FILES; i++) {
        if (machine->is_new[i]) {
            (void)unlink(machine->paths[i]);
            machine->is_new[i] = false;
        }
    }
    config_free(&machine->config);
}
