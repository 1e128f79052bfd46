/* A cluster, a Redis, and an import between them that runs beside the test. The variable
 * REDIS_SERVER may name another server than the installed one. Everything asserts through Check. */
#ifndef RD_REDIS_TESTS_IMPORT_SCENE_H
#define RD_REDIS_TESTS_IMPORT_SCENE_H

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"

enum { DONE, FAILED, USAGE, PARTLY }; /* exit statuses */
enum { LINE_BYTES = 8 * PROC_PATH };

struct server {
    pid_t pid;
    int port;
    char dir[PROC_PATH];
    struct client client;
};

struct scene {
    struct cluster *cluster;
    struct client client; /* of its last node; the import uses the first */
    struct server redis;
    pid_t import;
    char log[PROC_PATH + 16]; /* of the import */
    struct buf said;
};

/* Starts a command line of the shell in `dir`, as proc_start does. */
pid_t start_shell(const char *line, const char *dir, const char *log);

/* Starts a Redis in a new folder, on the port that it had or a new one, and connects to it. */
void start_redis(struct server *redis, const char *options);

/* Starts a replica of the scene's Redis, and waits until it follows. */
void start_replica(struct scene *s, struct server *replica, const char *options);

/* Starts a Sentinel that monitors the scene's Redis as "main", with a quorum of 1, and waits until
 * it has connected. `directives` is a format of printf(1). */
void start_sentinel(struct scene *s, struct server *sentinel, const char *directives);

/* Ends one with SIGKILL. */
void kill_redis(struct server *redis);

/* Starts the cluster and Redis. */
void start(struct scene *s, size_t nodes, const char *redis_options);

/* Ends all, and frees. */
void finish(struct scene *s);

/* Starts an import in Redis's folder, with a new log. A --to among the options wins. */
void start_import(struct scene *s, const char *source, const char *options);

/* The same from the server at that port. */
void start_import_from(struct scene *s, int port, const char *options);

/* Waits until the import has said `text`. */
void wait_for_line(struct scene *s, const char *text);

/* Starts to follow Redis, and waits until the import is in sync. */
void follow(struct scene *s);

/* Lets the scene's client of the cluster write beside the import, which must be following. */
void pose_as_import(struct scene *s);

/* The import ends with that status, and has said `text`. */
void expect_end(struct scene *s, int status, const char *text);

/* Sends it SIGTERM, and then the same. */
void stop_import(struct scene *s, int status, const char *text);

/* Writes append-only files to a new folder in Redis's. `commands` is a format of printf(1), with a
 * command on each line, whose words have no blanks. */
void write_append_only(struct scene *s, const char *folder, const char *commands);

/* Waits until the cluster has the writes of the scene's client of Redis. */
void wait_until_applied(struct scene *s);

/* A comparison finds no difference. */
void expect_equal(struct scene *s);

#endif
