/* The server's log, in Redis's format.
 *
 * A line is put together on the stack and written with one call, so that lines of several processes that share a
 * file do not mix. Nothing here allocates after log_new: a server that is out of memory can say so.
 *
 * The file stays open between lines, and is looked up by its name for each: whoever moves it away gets a new one. Where that cannot be made
 * the lines go on into the old one. */
#include "server/log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "base/show.h"

#define LINE_BYTES 1024
#define REFUSED_ADDRESS 64
#define REFUSED_PAUSE_S 10

struct log {
    enum log_level level;
    char *path;  /* owned; NULL: standard output */
    int fd;      /* of the file that has the last line */
    bool astray; /* that is no longer the one of this name, and the log has said so */
    struct {
        time_t told;  /* when its last line was written, monotonic seconds; 0: never */
        size_t count; /* since then */
        char address[REFUSED_ADDRESS];
    } refused[REFUSALS];
};

/* A new file has the rights and the group of the one whose place it takes; `old` below 0: nobody
 * but us reads it. */
static int make_file(const char *path, int old) {
    struct stat was;
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && old >= 0 && fstat(old, &was) == 0 && S_ISREG(was.st_mode)) {
        bool same_group = fchown(fd, (uid_t)-1, was.st_gid) == 0;
        (void)fchmod(fd, was.st_mode & (same_group ? 0666 : 0606));
    }
    return fd;
}

static int open_file(const char *path, int old) {
    int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        fd = make_file(path, old);
    }
    if (fd < 0 && errno == EEXIST) { /* somebody else was quicker */
        fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    }
    return fd;
}

enum rd_err log_new(const char *path, enum log_level level, struct log **out) {
    struct log *log = calloc(1, sizeof *log);
    if (log == NULL) {
        return RD_ENOMEM;
    }
    log->level = level;
    log->fd = STDOUT_FILENO;
    if (path != NULL && path[0] != '\0') {
        log->path = strdup(path);
        log->fd = log->path == NULL ? -1 : open_file(path, -1);
        if (log->fd < 0) {
            int saved = errno;
            enum rd_err err = log->path == NULL ? RD_ENOMEM : RD_EIO;
            free(log->path);
            free(log);
            errno = saved;
            return err;
        }
    }
    *out = log;
    return RD_OK;
}

void log_free(struct log **log) {
    if (*log != NULL) {
        if ((*log)->path != NULL) {
            close((*log)->fd);
        }
        free((*log)->path);
        free(*log);
        *log = NULL;
    }
}

void log_set_level(struct log *log, enum log_level level) {
    log->level = level;
}

int log_wants(const struct log *log, enum log_level level) {
    return level >= log->level;
}

/* "pid:M dd Mon yyyy hh:mm:ss.mmm * " in local time; returns its length. */
static size_t write_head(char *line, size_t size, enum log_level level) {
    struct timeval tv;
    struct tm tm;
    char date[32];
    gettimeofday(&tv, NULL);
    localtime_r(&tv.tv_sec, &tm);
    strftime(date, sizeof date, "%d %b %Y %H:%M:%S", &tm);
    int n = snprintf(line, size, "%ld:M %s.%03d %c ", (long)getpid(), date,
                     (int)(tv.tv_usec / 1000), ".-*#"[level]);
    return (size_t)n;
}

static void write_all(int fd, const char *bytes, size_t len) {
    while (len > 0) {
        ssize_t n = write(fd, bytes, len);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            return;
        }
        bytes += n;
        len -= (size_t)n;
    }
}

/* The message behind the head, cut if need be, without control characters, and the end of the
 * line. */
static void write_line(int fd, enum log_level level, const char *format, va_list args) {
    char text[LINE_BYTES], line[LINE_BYTES + 1];
    size_t len = write_head(line, LINE_BYTES, level);
    if (vsnprintf(text, sizeof text, format, args) < 0) {
        return;
    }
    size_t end = len + show_plainly(line + len, LINE_BYTES - len, text, strlen(text));
    line[end++] = '\n';
    write_all(fd, line, end);
}

static void say(int fd, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void say(int fd, const char *format, ...) {
    va_list args;
    va_start(args, format);
    write_line(fd, LOG_WARNING, format, args);
    va_end(args);
}

/* Where lines go while there is no file of the log's name: one that has been deleted is read by
 * nobody. */
static int other_place(const struct log *log) {
    struct stat held;
    return fstat(log->fd, &held) == 0 && S_ISREG(held.st_mode) && held.st_nlink == 0 ? STDERR_FILENO
                                                                                     : log->fd;
}

static void go_astray(struct log *log, int why) {
    static const char text[] =
        "Cannot open the log file '%.400s': %s. Until it can be opened, the log continues in %s";
    int fd = other_place(log);
    log->astray = true;
    say(STDERR_FILENO, text, log->path, strerror(why),
        fd == STDERR_FILENO ? "this place" : "the file that had this name before");
    if (fd != STDERR_FILENO) {
        say(fd, text, log->path, strerror(why), "this file");
    }
}

/* Returns where the next line belongs. */
static int find_file(struct log *log) {
    struct stat held, named;
    if (log->path == NULL) {
        return log->fd;
    }
    if (stat(log->path, &named) == 0 && fstat(log->fd, &held) == 0 && named.st_ino == held.st_ino &&
        named.st_dev == held.st_dev) {
        log->astray = false;
        return log->fd;
    }
    int fresh = open_file(log->path, log->fd);
    if (fresh < 0) {
        if (!log->astray) {
            go_astray(log, errno);
        }
        return other_place(log);
    }
    if (log->astray) {
        say(fresh,
            "The log file '%.400s' can be opened again: lines since it could not are in "
            "the file that had this name before, or in the standard error output",
            log->path);
        log->astray = false;
    }
    close(log->fd);
    log->fd = fresh;
    return fresh;
}

/* ---- who was refused ------------------------------------------------------------------------------ */

static time_t seconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec + 1; /* never 0 */
}

static void tell_refused(struct log *log, enum log_refusal why) {
    static const char *const texts[REFUSALS] = {
        [REFUSED_PASSWORD] = "Wrong password",
        [REFUSED_PROTECTED] =
            "Refused a client, since protected-mode is on and no password is needed",
        [REFUSED_CROWD] = "Refused a client, since maxclients are connected",
    };
    size_t others = log->refused[why].count - 1;
    if (others == 0) {
        say(find_file(log), "%s: client %s", texts[why], log->refused[why].address);
    } else {
        say(find_file(log), "%s: client %s, and %zu more since the last such line", texts[why],
            log->refused[why].address, others);
    }
    log->refused[why].count = 0;
}

static void tell_all_refused(struct log *log) {
    for (int why = 0; why < REFUSALS; why++) {
        time_t told = log->refused[why].told;
        if (log->refused[why].count > 0 && (told == 0 || seconds() - told >= REFUSED_PAUSE_S)) {
            log->refused[why].told = seconds();
            tell_refused(log, (enum log_refusal)why);
        }
    }
}

void log_refused(struct log *log, enum log_refusal why, const char *address) {
    log->refused[why].count++;
    snprintf(log->refused[why].address, REFUSED_ADDRESS, "%s", address);
    tell_all_refused(log);
}

/* ---- lines ---------------------------------------------------------------------------------------- */

void log_line(struct log *log, enum log_level level, const char *format, ...) {
    if (!log_wants(log, level)) {
        return;
    }
    tell_all_refused(log);
    va_list args;
    va_start(args, format);
    write_line(find_file(log), level, format, args);
    va_end(args);
}
