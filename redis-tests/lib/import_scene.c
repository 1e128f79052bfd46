/* A cluster, a Redis, and an import between them; see import_scene.h. */
#include "redis-tests/lib/import_scene.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "redis-tests/lib/show.h"

pid_t start_shell(const char *line, const char *dir, const char *log) {
    char *const argv[] = {"sh", "-c", (char *)line, NULL};
    return proc_start(argv, dir, log);
}

void start_redis(struct server *redis, const char *options) {
    char line[LINE_BYTES];
    char log[PROC_PATH + 16];
    const char *program = getenv("REDIS_SERVER");
    redis->port = redis->port == 0 ? proc_port() : redis->port;
    proc_temp_dir(redis->dir);
    snprintf(log, sizeof log, "%s/log", redis->dir);
    snprintf(line, sizeof line,
             "exec %s --port %d --bind 127.0.0.1 --save '' --repl-diskless-sync no %s",
             program == NULL ? "redis-server" : program, redis->port, options);
    redis->pid = start_shell(line, redis->dir, log);
    WAIT_FOR(client_try_open(&redis->client, redis->port));
}

void start_replica(struct scene *s, struct server *replica, const char *options) {
    char all[256];
    snprintf(all, sizeof all, "--replicaof 127.0.0.1 %d %s", s->redis.port, options);
    start_redis(replica, all);
    expect_soon(&replica->client, "*master_link_status:up*", "INFO replication");
}

void start_sentinel(struct scene *s, struct server *sentinel, const char *directives) {
    char line[LINE_BYTES];
    char name[64];
    const char *program = getenv("REDIS_SERVER");
    *sentinel = (struct server){.port = proc_port()};
    proc_temp_dir(sentinel->dir);
    snprintf(line, sizeof line,
             "printf 'sentinel monitor main 127.0.0.1 %d 1\\n%s\\n' >conf && "
             "exec %s conf --sentinel --port %d --bind 127.0.0.1 >log",
             s->redis.port, directives, program == NULL ? "redis-server" : program, sentinel->port);
    sentinel->pid = start_shell(line, sentinel->dir, "/dev/null");
    WAIT_FOR(client_try_open(&sentinel->client, sentinel->port));
    snprintf(name, sizeof name, "*name=sentinel-%.8s*",
             ask(&sentinel->client, "SENTINEL MYID") + 1);
    expect_soon(&s->redis.client, name, "CLIENT LIST TYPE pubsub");
    WAIT_FOR(strstr(ask(&sentinel->client, "SENTINEL MASTER main"), "\"runid\", \"\"") == NULL);
}

void kill_redis(struct server *redis) {
    client_close(&redis->client);
    kill(redis->pid, SIGKILL);
    proc_wait(redis->pid);
}

void start(struct scene *s, size_t nodes, const char *redis_options) {
    *s = (struct scene){.cluster = cluster_start(nodes, "request-timeout 20000\n")};
    client_open(&s->client, s->cluster->nodes[nodes - 1].port);
    start_redis(&s->redis, redis_options);
}

void finish(struct scene *s) {
    if (s->import != 0) {
        kill(s->import, SIGKILL);
        proc_wait(s->import);
    }
    kill_redis(&s->redis);
    client_close(&s->client);
    cluster_free(&s->cluster);
    buf_free(&s->said);
}

void start_import(struct scene *s, const char *source, const char *options) {
    char to[64] = "";
    char line[LINE_BYTES];
    char dir[PROC_PATH];
    proc_temp_dir(dir);
    snprintf(s->log, sizeof s->log, "%s/log", dir);
    if (strstr(options, "--to ") == NULL && strstr(options, "--to=") == NULL) {
        snprintf(to, sizeof to, "--to 127.0.0.1:%d", s->cluster->nodes[0].port);
    }
    snprintf(line, sizeof line, "exec %s import %s %s %s", proc_built("src/redynamo-tools"), source,
             to, options);
    s->import = start_shell(line, s->redis.dir, s->log);
}

void start_import_from(struct scene *s, int port, const char *options) {
    char source[64];
    snprintf(source, sizeof source, "--from 127.0.0.1:%d", port);
    start_import(s, source, options);
}

void wait_for_line(struct scene *s, const char *text) {
    WAIT_FOR(proc_count_lines(s->log, text) > 0);
}

void follow(struct scene *s) {
    start_import_from(s, s->redis.port, "--follow");
    wait_for_line(s, "In sync");
}

void pose_as_import(struct scene *s) {
    char host[65] = "";
    ck_assert_int_eq(gethostname(host, sizeof host - 1), 0);
    expect(&s->client, ":0", "DYNCLUSTER IMPORT \"127.0.0.1:%d (process %ld on %s)\"",
           s->redis.port, (long)s->import, host);
}

void expect_end(struct scene *s, int status, const char *text) {
    int got = proc_wait(s->import);
    s->import = 0;
    proc_read_file(s->log, &s->said);
    ck_assert_msg(got == status && strstr(show_text(&s->said), text) != NULL, "status %d: %s", got,
                  show_text(&s->said));
}

/* The import acknowledges only what the cluster has. */
void wait_until_applied(struct scene *s) {
    expect_soon(&s->redis.client, ":1", "WAIT 1 200");
}

void expect_equal(struct scene *s) {
    ck_assert_msg(proc_run(&s->said, "%s import --from 127.0.0.1:%d --to 127.0.0.1:%d --compare",
                           proc_built("src/redynamo-tools"), s->redis.port,
                           s->cluster->nodes[0].port) == DONE,
                  "%s", show_text(&s->said));
}

void stop_import(struct scene *s, int status, const char *text) {
    kill(s->import, SIGTERM);
    expect_end(s, status, text);
}

void write_append_only(struct scene *s, const char *folder, const char *commands) {
    ck_assert_int_eq(
        proc_run(NULL,
                 "cd %s && mkdir '%s' && cd './%s' && echo 'file 1.incr.aof seq 1 type i' "
                 ">a.manifest && printf '%s' | awk '{ printf \"*%%d\\r\\n\", NF; for (i = 1; i <= "
                 "NF; i++) printf \"$%%d\\r\\n%%s\\r\\n\", length($i), $i }' >1.incr.aof",
                 s->redis.dir, folder, folder, commands),
        0);
}
