/* redynamo-server: one node of a cluster. Flags, daemon, signals, wiring; no logic.
 *
 * Order of a start: configuration; into `dir`; into the background (before anything has threads); the server; the pidfile. A daemon's parent
 * waits until the child has started, so that its exit status tells. */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/show.h"
#include "commit.h"
#include "server/clients/opening.h"
#include "server/config/config_load.h"
#include "server/config/doors.h"
#include "server/config/trial.h"
#include "server/log.h"
#include "server/old_disk.h"
#include "server/run/rename_setup.h"
#include "server/run/server_run.h"
#include "server/run/user_setup.h"
#include "store/common/file_watch.h"
#include "store/directory/open.h"

enum task { RUN, CHECK_CONFIG, CHECK_STORE, ADOPT, SHOW_VERSION, SHOW_HELP };

struct options {
    enum task task;
    const char *file;      /* NULL: none */
    const char *store_dir; /* CHECK_STORE, ADOPT */
    char **keys;           /* ADOPT: the only ones that are wanted, */
    int key_count;         /* unless this is 0 */
    char **directives;     /* owned; the rest of the command line */
    int directive_count;
};

static void show_help(FILE *to) {
    fprintf(to, "usage: redynamo-server [FILE] [--DIRECTIVE VALUE...]...\n"
                "       redynamo-server [FILE] [--DIRECTIVE VALUE...]... --check-config\n"
                "       redynamo-server --check-store DIR\n"
                "       redynamo-server --adopt DIR [KEY]... | redis-cli --pipe\n"
                "       redynamo-server --version | --help\n"
                "\n"
                "Starts one node of a Redynamo cluster. FILE is a configuration file (\"-\": "
                "standard input);\n"
                "directives on the command line override it.\n"
                "\n"
                "  redynamo-server --port 7001 --dir /var/lib/redynamo --seed 10.0.0.2:17001 "
                "10.0.0.3:17001\n"
                "\n"
                "redynamo-server(1) and redynamo.conf(5) say more.\n");
}

/* ---- the command line ----------------------------------------------------------------------------- */

static bool is_one_of(const char *text, const char *a, const char *b) {
    return strcmp(text, a) == 0 || strcmp(text, b) == 0;
}

/* Returns false after saying what is wrong. */
static bool parse_options(int argc, char **argv, struct options *out) {
    out->directives = calloc((size_t)argc + 1, sizeof *out->directives);
    if (out->directives == NULL) {
        fprintf(stderr, "redynamo-server: out of memory\n");
        return false;
    }
    if (argc == 2 && is_one_of(argv[1], "--version", "-v")) {
        out->task = SHOW_VERSION;
        return true;
    }
    if (argc == 2 && is_one_of(argv[1], "--help", "-h")) {
        out->task = SHOW_HELP;
        return true;
    }
    if (argc >= 2 && strcmp(argv[1], "--check-store") == 0) {
        if (argc != 3) {
            fprintf(stderr, "redynamo-server: --check-store needs a directory\n");
            return false;
        }
        out->task = CHECK_STORE;
        out->store_dir = argv[2];
        return true;
    }
    if (argc >= 2 && strcmp(argv[1], "--adopt") == 0) {
        if (argc < 3) {
            fprintf(stderr, "redynamo-server: --adopt needs the data directory of a lost node\n");
            return false;
        }
        out->task = ADOPT;
        out->store_dir = argv[2];
        out->keys = argv + 3;
        out->key_count = argc - 3;
        return true;
    }
    int i = 1;
    if (argc >= 2 && (argv[1][0] != '-' || strcmp(argv[1], "-") == 0)) {
        out->file = argv[i++];
    }
    for (; i < argc; i++) {
        if (strcmp(argv[i], "--check-config") == 0) {
            out->task = CHECK_CONFIG;
        } else {
            out->directives[out->directive_count++] = argv[i];
        }
    }
    return true;
}

/* ---- the process ---------------------------------------------------------------------------------- */

/* What the call that caused the signal returns tells more: of a client that has gone, or a file that
 * is as long as `ulimit -f` allows. */
static void ignore_signals(void) {
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigaction(SIGPIPE, &ignore, NULL);
    sigaction(SIGXFSZ, &ignore, NULL);
    sigaction(SIGHUP, &ignore, NULL);
}

/* In the parent: waits for the child's word and exits. In the child: returns the pipe's end to give it on, or -1. */
static int go_to_background(void) {
    int ends[2];
    char word;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    pid_t pid = fork();
    if (pid < 0) {
        return -1;
    }
    if (pid > 0) {
        close(ends[1]);
        ssize_t n;
        do {
            n = read(ends[0], &word, 1);
        } while (n < 0 && errno == EINTR);
        _exit(n == 1 ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    close(ends[0]);
    setsid();
    return ends[1];
}

/* The daemon is up: lets go of the terminal and of the parent. */
static void let_go(int parent) {
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null >= 0) {
        dup2(null, STDIN_FILENO);
        dup2(null, STDOUT_FILENO);
        dup2(null, STDERR_FILENO);
        close(null);
    }
    while (write(parent, "+", 1) < 0 && errno == EINTR) {
    }
    close(parent);
}

static void write_pidfile(const struct server *server) {
    const char *path = server->config->pidfile;
    if (path[0] == '\0') {
        return;
    }
    FILE *file = fopen(path, "we");
    if (file == NULL) {
        log_line(server->log, LOG_WARNING, "Cannot write the pidfile '%s': %s", path,
                 strerror(errno));
        return;
    }
    fprintf(file, "%ld\n", (long)getpid());
    fclose(file);
}

/* Whoever waits for the file to go starts the node again, so it goes when the store is closed. By then
 * the next process may have written its own, which stays. */
static void remove_pidfile(const char *path) {
    FILE *file = path[0] == '\0' ? NULL : fopen(path, "re");
    if (file == NULL) {
        return;
    }
    char line[32] = "";
    bool ours = fgets(line, sizeof line, file) != NULL && strtol(line, NULL, 10) == (long)getpid();
    fclose(file);
    if (ours) {
        (void)unlink(path);
    }
}

/* Prints a line that may quote a file, whose bytes a terminal need not obey. */
static void print_line(FILE *to, const char *head, const char *text, size_t len) {
    char shown[CONFIG_REASON_BYTES * SHOW_MOST_PER_BYTE + 1];
    (void)show_plainly(shown, sizeof shown, text, len);
    fprintf(to, "%s%s\n", head, shown);
}

/* ---- tasks ---------------------------------------------------------------------------------------- */

static int check_store(const char *dir) {
    return store_check(dir, stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* A store that lacks a file has said itself what to do: the file may only have been moved. */
static void refuse_start(enum rd_err err, const char *reason) {
    print_line(stderr, "redynamo-server: ", reason, strlen(reason));
    if (err == RD_ECORRUPT && strstr(reason, FILE_WATCH_ADVICE) == NULL) {
        (void)fputs("redynamo-server: this node cannot start with the data in its dir. If other "
                    "nodes have the data, move all files out of dir and start the node, which is "
                    "then rebuilt. Otherwise restore a backup. See \"Damaged files\" in "
                    "doc/operate/replace-node.md\n",
                    stderr);
    }
}

static int adopt(const struct options *options) {
    char reason[STORE_REASON_BYTES];
    if (isatty(STDOUT_FILENO)) {
        fprintf(stderr, "redynamo-server: --adopt writes commands for a member of the cluster: "
                        "redynamo-server --adopt DIR | redis-cli -h HOST -p PORT --pipe\n");
        return EXIT_FAILURE;
    }
    if (old_disk_write(options->store_dir, options->keys, options->key_count, stdout, stderr,
                       reason) == RD_OK) {
        return EXIT_SUCCESS;
    }
    print_line(stderr, "redynamo-server: ", reason, strlen(reason));
    return EXIT_FAILURE;
}

/* Everything below `dir` is found from there, by a check as by a start. */
static bool enter_dir(struct config *config) {
    if (chdir(config->dir) != 0) {
        fprintf(stderr, "redynamo-server: cannot change to dir '%s': %s\n", config->dir,
                strerror(errno));
        return false;
    }
    (void)trial_warn_of_files(config); /* a start does not depend on them */
    return true;
}

static int check_config(struct config *config) {
    char reason[CONFIG_REASON_BYTES];
    if (!enter_dir(config)) {
        return EXIT_FAILURE;
    }
    bool no_login = false;
    if (trial_start(config, reason) != RD_OK || rename_setup_check(config, reason) != RD_OK ||
        user_setup_check(config, &no_login, reason) != RD_OK ||
        doors_check_seeds(config, reason) != RD_OK ||
        doors_describe(config, no_login, &config->warnings) != RD_OK) {
        print_line(stderr, "redynamo-server: ", reason, strlen(reason));
        return EXIT_FAILURE;
    }
    const char *line = (const char *)buf_data(&config->warnings), *end;
    size_t left = buf_len(&config->warnings);
    for (; left > 0 && (end = memchr(line, '\n', left)) != NULL; line = end + 1) {
        print_line(stdout, "", line, (size_t)(end - line));
        left -= (size_t)(end - line) + 1;
    }
    printf("the configuration is good\n");
    return EXIT_SUCCESS;
}

static int run(struct config **config, const char *executable) {
    char reason[CONFIG_REASON_BYTES];
    struct server *server;
    int parent = -1;
    if (!enter_dir(*config)) {
        return EXIT_FAILURE;
    }
    if ((*config)->daemonize && (parent = go_to_background()) < 0) {
        fprintf(stderr, "redynamo-server: cannot go to the background: %s\n", strerror(errno));
        return EXIT_FAILURE;
    }
    struct opening *opening = opening_begin();
    enum rd_err err = server_new(config, executable, &server, reason);
    opening_end(opening);
    if (err != RD_OK) {
        refuse_start(err, reason);
        return EXIT_FAILURE;
    }
    server->commit = commit_name;
    write_pidfile(server);
    char tls_port[32] = "";
    if (server->config->tls_port != 0) {
        snprintf(tls_port, sizeof tls_port, " and %d (TLS)", (int)server->config->tls_port);
    }
    log_line(server->log, LOG_NOTICE,
             "Redynamo %s is ready: clients on port %d%s, peers on port %d%s, data in %s",
             PACKAGE_VERSION, (int)server->config->port, tls_port,
             (int)server->config->cluster_port, server->config->tls_cluster ? " (TLS)" : "",
             server->config->dir);
    if (parent >= 0) {
        let_go(parent);
    }
    supervisor_tell("READY=1");
    char pidfile[PATH_MAX];
    snprintf(pidfile, sizeof pidfile, "%s", server->config->pidfile);
    server_run(server);
    while (err == RD_OK && server->outdated) {
        err = server_begin_anew(&server, reason);
        if (err == RD_OK) {
            server_run(server);
        }
    }
    supervisor_tell("STOPPING=1");
    if (err == RD_OK) {
        log_line(server->log, LOG_NOTICE, "Closing the store");
        server_free(&server);
    } else {
        print_line(stderr, "redynamo-server: ", reason, strlen(reason));
    }
    remove_pidfile(pidfile);
    return err == RD_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* The configuration's directory as an absolute path, for the log and CONFIG GET. */
static void make_dir_absolute(struct config *config) {
    char *absolute = realpath(config->dir, NULL);
    if (absolute != NULL) {
        free(config->dir);
        config->dir = absolute;
    }
}

/* Prints each wrong directive, or else `reason`. */
static void print_mistakes(const struct config *config, const char *reason) {
    size_t count = config == NULL ? 0 : config->mistake_count;
    const char *text = count == 0 ? reason : (const char *)buf_data(&config->mistakes);
    for (size_t i = 0; i == 0 || i < count; i++, text += strlen(text) + 1) {
        print_line(stderr, "redynamo-server: ", text, strlen(text));
    }
}

static int configure_and(const struct options *options, const char *executable) {
    char reason[CONFIG_REASON_BYTES] = "out of memory";
    struct config *config = NULL;
    enum rd_err err = config_new(&config);
    if (err == RD_OK) {
        err = config_load(config, options->file, options->directive_count, options->directives,
                          reason);
    }
    if (err == RD_OK) {
        make_dir_absolute(config);
    }
    int status = EXIT_FAILURE;
    if (err != RD_OK) {
        print_mistakes(config, reason);
    } else if (options->task == CHECK_CONFIG) {
        status = check_config(config);
    } else {
        status = run(&config, executable);
    }
    config_free(&config);
    return status;
}

int main(int argc, char **argv) {
    struct options options = {.task = RUN};
    char executable[PATH_MAX] = "";
    ignore_signals();
    if (readlink("/proc/self/exe", executable, sizeof executable - 1) < 0) {
        snprintf(executable, sizeof executable, "%s", argv[0]);
    }
    int status = EXIT_FAILURE;
    if (parse_options(argc, argv, &options)) {
        switch (options.task) {
        case SHOW_VERSION:
            printf("redynamo-server %s\n", PACKAGE_VERSION);
            status = EXIT_SUCCESS;
            break;
        case SHOW_HELP:
            show_help(stdout);
            status = EXIT_SUCCESS;
            break;
        case CHECK_STORE:
            status = check_store(options.store_dir);
            break;
        case ADOPT:
            status = adopt(&options);
            break;
        case CHECK_CONFIG:
        case RUN:
            status = configure_and(&options, executable);
            break;
        }
    }
    free(options.directives);
    return status;
}
