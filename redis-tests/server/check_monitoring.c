/* What monitoring agents ask for: fields of INFO with real values, and replies in the shapes of
 * Redis. The fields are those that the public Redis checks of
 * Prometheus' redis_exporter, Datadog and Telegraf read. */
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct cluster *cluster;
static int redis_port;
static pid_t redis_pid;

static bool listens(int port) {
    struct client c;
    bool yes = client_try_open(&c, port);
    if (yes) {
        client_close(&c);
    }
    return yes;
}

static void start(void) {
    char number[16], dir[PROC_PATH], log[PROC_PATH];
    cluster = cluster_start(1, "latency-monitor-threshold 1000000\n");
    redis_port = proc_port();
    proc_temp_dir(dir);
    snprintf(number, sizeof number, "%d", redis_port);
    snprintf(log, sizeof log, "%.400s/redis.log", dir);
    char *const argv[] = {"redis-server", "--port",    number, "--save", "",
                          "--bind",       "127.0.0.1", NULL};
    redis_pid = proc_start(argv, dir, log);
    WAIT_FOR(listens(redis_port));
}

static void stop(void) {
    struct client c;
    client_open(&c, redis_port);
    expect(&c, "closed", "SHUTDOWN NOSAVE");
    client_close(&c);
    proc_wait(redis_pid);
    cluster_free(&cluster);
}

/* ---- INFO
 * ------------------------------------------------------------------------------------------- */

static const char *const fields[] = {"uptime_in_seconds",
                                     "redis_version",
                                     "redis_mode",
                                     "process_id",
                                     "tcp_port",
                                     "lru_clock",
                                     "connected_clients",
                                     "maxclients",
                                     "blocked_clients",
                                     "tracking_clients",
                                     "clients_in_timeout_table",
                                     "client_recent_max_input_buffer",
                                     "client_recent_max_output_buffer",
                                     "cluster_connections",
                                     "used_memory",
                                     "used_memory_rss",
                                     "used_memory_peak",
                                     "used_memory_peak_perc",
                                     "used_memory_overhead",
                                     "used_memory_startup",
                                     "used_memory_dataset",
                                     "used_memory_dataset_perc",
                                     "used_memory_lua",
                                     "used_memory_scripts",
                                     "number_of_cached_scripts",
                                     "total_system_memory",
                                     "maxmemory",
                                     "maxmemory_policy",
                                     "mem_fragmentation_ratio",
                                     "mem_fragmentation_bytes",
                                     "mem_clients_normal",
                                     "mem_clients_slaves",
                                     "mem_replication_backlog",
                                     "mem_aof_buffer",
                                     "mem_not_counted_for_evict",
                                     "allocator_allocated",
                                     "allocator_active",
                                     "allocator_resident",
                                     "allocator_frag_ratio",
                                     "allocator_frag_bytes",
                                     "allocator_rss_ratio",
                                     "allocator_rss_bytes",
                                     "rss_overhead_ratio",
                                     "rss_overhead_bytes",
                                     "active_defrag_running",
                                     "lazyfree_pending_objects",
                                     "loading",
                                     "rdb_changes_since_last_save",
                                     "rdb_bgsave_in_progress",
                                     "rdb_last_save_time",
                                     "rdb_last_bgsave_status",
                                     "rdb_last_bgsave_time_sec",
                                     "rdb_current_bgsave_time_sec",
                                     "rdb_last_cow_size",
                                     "aof_enabled",
                                     "aof_rewrite_in_progress",
                                     "aof_rewrite_scheduled",
                                     "aof_last_rewrite_time_sec",
                                     "aof_current_rewrite_time_sec",
                                     "aof_last_bgrewrite_status",
                                     "aof_last_write_status",
                                     "aof_last_cow_size",
                                     "aof_current_size",
                                     "aof_base_size",
                                     "aof_pending_rewrite",
                                     "aof_buffer_length",
                                     "aof_pending_bio_fsync",
                                     "aof_delayed_fsync",
                                     "total_connections_received",
                                     "total_commands_processed",
                                     "instantaneous_ops_per_sec",
                                     "total_net_input_bytes",
                                     "total_net_output_bytes",
                                     "instantaneous_input_kbps",
                                     "instantaneous_output_kbps",
                                     "rejected_connections",
                                     "sync_full",
                                     "sync_partial_ok",
                                     "sync_partial_err",
                                     "expired_keys",
                                     "expired_stale_perc",
                                     "expired_time_cap_reached_count",
                                     "evicted_keys",
                                     "keyspace_hits",
                                     "keyspace_misses",
                                     "pubsub_channels",
                                     "pubsub_patterns",
                                     "latest_fork_usec",
                                     "migrate_cached_sockets",
                                     "slave_expires_tracked_keys",
                                     "unexpected_error_replies",
                                     "total_error_replies",
                                     "role",
                                     "connected_slaves",
                                     "master_replid",
                                     "master_repl_offset",
                                     "second_repl_offset",
                                     "repl_backlog_active",
                                     "repl_backlog_size",
                                     "repl_backlog_first_byte_offset",
                                     "repl_backlog_histlen",
                                     "used_cpu_sys",
                                     "used_cpu_user",
                                     "used_cpu_sys_children",
                                     "used_cpu_user_children",
                                     "cluster_enabled"};

START_TEST(info_has_what_agents_read) {
    struct client c;
    char name[80];
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "+OK", "SET a b");
    redisReply *info = redisCommand(c.redis, "INFO");
    ck_assert_ptr_nonnull(info);
    for (size_t i = 0; i < COUNT(fields); i++) {
        snprintf(name, sizeof name, "\n%s:", fields[i]);
        const char *at = strstr(info->str, name);
        ck_assert_msg(at != NULL && at[strlen(name)] != '\r', "INFO has no %s", fields[i]);
        ck_assert_msg(strstr(at + 1, name) == NULL, "INFO has %s twice", fields[i]);
    }
    freeReplyObject(info);
    client_close(&c);
}
END_TEST

/* The fixture has a pattern for each line that release 0.1.0 wrote after the same commands. */
START_TEST(info_has_all_of_the_first_release) {
    struct client c;
    struct buf patterns = {0};
    size_t count = 0;
    char *rest;
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "+OK", "SET a b");
    expect(&c, "-ERR*", "SET a b c");
    redisReply *info = redisCommand(c.redis, "INFO everything");
    ck_assert_ptr_nonnull(info);
    ck_assert(proc_read_file(proc_source("redis-tests/fixtures/info-de37ad4.txt"), &patterns));
    const char *at = info->str;
    for (char *line = strtok_r((char *)patterns.base, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest), count++) {
        regex_t pattern;
        regmatch_t match;
        ck_assert_int_eq(regcomp(&pattern, line, REG_EXTENDED | REG_NEWLINE), 0);
        ck_assert_msg(regexec(&pattern, at, 1, &match, 0) == 0, "INFO has no line %s", line);
        at += match.rm_eo; /* they keep their order, and with it their sections */
        regfree(&pattern);
    }
    ck_assert_uint_gt(count, 100);
    buf_free(&patterns);
    freeReplyObject(info);
    client_close(&c);
}
END_TEST

START_TEST(figures_are_real) {
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    long long began = (long long)(proc_wall_ms() / 1000);
    expect(&c, "+OK", "SET a b");
    long long used = client_info(&c, "used_memory"), peak = client_info(&c, "used_memory_peak");
    ck_assert_int_gt(used, TEST_SANITIZED ? 0 : 1000000); /* its allocator reports nothing */
    ck_assert_int_ge(peak, used);
    ck_assert_int_le(client_info(&c, "used_memory_startup"), peak);
    ck_assert_int_eq(client_info(&c, "uncommitted_rows"), 0);
    ck_assert_int_ge(client_info(&c, "last_commit_time"), began);
    ck_assert_int_eq(client_info(&c, "repl_backlog_size"), 1LL << 30); /* max-hints */
    ck_assert_int_gt(client_info(&c, "mem_clients_normal"), 0);
    expect(&c, "+OK", "CONFIG RESETSTAT");
    for (int i = 0; i < 100; i++) {
        expect(&c, "+OK", "SET a b");
    }
    expect(&c, "[\"set\", [\"calls\", :100, \"histogram_usec\", [*:100]]]",
           "LATENCY HISTOGRAM SET nosuch");
    expect(&c, "\"*latency_percentiles_usec_set:p50=*,p99=*,p99.9=*\"", "INFO latencystats");
    expect(&c, "[*\"config|resetstat\", *]", "LATENCY HISTOGRAM config");
    client_close(&c);
}
END_TEST

/* ---- shapes
 * ----------------------------------------------------------------------------------------- */

/* Describes how a reply is built: its types, the numbers of members, and the words in it; numbers
 * and long texts may differ. */
static void describe(const uint8_t *bytes, size_t len, struct buf *out) {
    const char *at = (const char *)bytes, *end = at + len;
    buf_truncate(out, 0);
    while (at < end) {
        const char *line = at;
        size_t size = (size_t)strtoll(line + 1, NULL, 10);
        at = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1;
        bool is_text = (*line == '$' || *line == '=') && line[1] != '-';
        bool is_aggregate = *line == '*' || *line == '%';
        bool is_word = *line == '$' && is_text && size > 0 && at[0] >= 'a' && size < 40;
        ck_assert_int_eq(buf_append(out, line, is_aggregate ? (size_t)(at - line) : 1), RD_OK);
        ck_assert_int_eq(buf_append(out, at, is_word ? size : 0), RD_OK);
        ck_assert_int_eq(buf_append(out, " ", 1), RD_OK);
        at += is_text ? size + 2 : 0;
    }
    ck_assert_int_eq(buf_append(out, "", 1), RD_OK);
}

static const char *const asked[] = {
    "ROLE",          "LASTSAVE",          "MEMORY STATS",       "MEMORY DOCTOR",
    "MEMORY PURGE",  "MEMORY USAGE a",    "MEMORY USAGE z",     "LATENCY LATEST",
    "LATENCY RESET", "LATENCY HISTORY x", "LATENCY DOCTOR",     "LATENCY GRAPH x",
    "MEMORY HELP",   "LATENCY HELP",      "CLIENT NO-EVICT on", "MEMORY MALLOC-STATS",
    "MEMORY x",      "LATENCY RESET x y", "CLIENT NO-EVICT x"};

static const char *shape(struct raw *raw, const char *command, struct buf *out) {
    size_t len;
    raw_command(raw, command);
    const char *text = raw_reply(raw);
    const uint8_t *bytes = raw_bytes(raw, &len);
    if (bytes[0] == '-' || strstr(command, "HELP") != NULL) { /* help is in our own words */
        return bytes[0] == '-' ? text : "help";
    }
    describe(bytes, len, out);
    return (const char *)buf_data(out);
}

/* A server with sanitizers has the C library's allocator, of which Redis tells nothing either. */
static bool tells_of_memory(void) {
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    bool tells = strstr(ask(&client, "INFO memory"), "mem_allocator:jemalloc") != NULL;
    client_close(&client);
    return tells;
}

START_TEST(replies_have_the_shape_of_redis) {
    bool tells = tells_of_memory();
    struct raw ours, theirs;
    struct buf our = {0}, their = {0};
    raw_open(&ours, cluster->nodes[0].port);
    raw_open(&theirs, redis_port);
    if (_i == 3) {
        raw_command(&ours, "HELLO 3");
        raw_command(&theirs, "HELLO 3");
        raw_reply(&ours);
        raw_reply(&theirs);
    }
    ck_assert_str_eq(shape(&ours, "SET a b", &our), shape(&theirs, "SET a b", &their));
    for (size_t i = 0; i < COUNT(asked); i++) {
        if (!tells && strcmp(asked[i], "MEMORY MALLOC-STATS") == 0) {
            continue;
        }
        const char *theirs_is = shape(&theirs, asked[i], &their);
        const char *ours_is = shape(&ours, asked[i], &our);
        ck_assert_msg(strcmp(ours_is, theirs_is) == 0, "RESP%d, %s:\n  ours  %s\n  Redis %s", _i,
                      asked[i], ours_is, theirs_is);
    }
    buf_free(&our);
    buf_free(&their);
    raw_close(&ours);
    raw_close(&theirs);
}
END_TEST

/* Debian's redis-server is older than the second. */
START_TEST(switches_of_clients_are_accepted) {
    static const struct exchange table[] = {
        {"CLIENT NO-EVICT ON", "+OK"},
        {"CLIENT NO-TOUCH on", "+OK"},
        {"CLIENT NO-TOUCH OFF", "+OK"},
        {"CLIENT NO-TOUCH maybe", "-ERR syntax error"},
        {"CLIENT NO-TOUCH", "-ERR wrong number of arguments for 'client|no-touch' command"},
    };
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    PLAY(&c, table);
    client_close(&c);
}
END_TEST

/* ---- spikes
 * ----------------------------------------------------------------------------------------- */

/* A command that waits for a member which stands still is a spike; nothing is one while the
 * threshold is 0. */
START_TEST(spikes_are_noted) {
    struct cluster *c = cluster_start(2, "write-quorum 2\nsloppy-quorum no\nrequest-timeout 300\n");
    struct client client;
    client_open(&client, c->nodes[0].port);
    expect(&client, "+OK", "SET a b");
    node_pause(&c->nodes[1]);
    expect(&client, "-*", "SET a c");
    expect(&client, "[]", "LATENCY LATEST");
    expect(&client, "\"Spikes are not recorded*\"", "LATENCY DOCTOR");
    expect(&client, "+OK", "CONFIG SET latency-monitor-threshold 100");
    expect(&client, "-*", "SET a c");
    expect(&client, "[*[\"command\", :*, :*, :*]*]", "LATENCY LATEST");
    expect(&client, "[*[:*, :*]]", "LATENCY HISTORY command");
    expect(&client, "\"command - high * ms, low * ms (all time high * ms)\\n*#*\"",
           "LATENCY GRAPH command");
    expect(&client, "\"*command: * had a spike*\"", "LATENCY DOCTOR");
    expect(&client, ":1", "LATENCY RESET command");
    expect(&client, "[]", "LATENCY HISTORY command");
    node_resume(&c->nodes[1]);
    cluster_wait(c);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

START_TEST(bgrewriteaof_gives_space_back_beside_writes) {
    struct cluster *one = cluster_start(1, "");
    struct client c;
    client_open(&c, one->nodes[0].port);
    for (int round = 0; round < 2; round++) {
        for (int i = round; i < 10; i++) {
            expect(&c, ":*", round == 0 ? "SETRANGE %d 1000000 x" : "DEL %d", i);
        }
        expect(&c, "+Background append only file rewriting started", "BGREWRITEAOF");
        WAIT_FOR(ask(&c, "INCR busy")[0] == ':' && client_info(&c, "aof_rewrite_in_progress") == 0);
        const long long megabytes = client_info(&c, "aof_base_size") / 1000000;
        ck_assert_int_eq(megabytes, round == 0 ? 10 : 1);
    }
    client_close(&c);
    cluster_free(&one);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("monitoring");
    TCase *shared = run_group(suite, start, stop);
    tcase_add_test(shared, info_has_what_agents_read);
    tcase_add_test(shared, info_has_all_of_the_first_release);
    tcase_add_test(shared, figures_are_real);
    tcase_add_loop_test(shared, replies_have_the_shape_of_redis, 2, 4);
    tcase_add_test(shared, switches_of_clients_are_accepted);
    TCase *alone = run_group(suite, NULL, NULL);
    tcase_add_test(alone, spikes_are_noted);
    tcase_add_test(alone, bgrewriteaof_gives_space_back_beside_writes);
    return run_tests(suite);
}
