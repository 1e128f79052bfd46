/* The settings of Redis and Valkey: their stock files, and what programs send with CONFIG SET. */
#include <stdio.h>
#include <string.h>

#include "server/config/config.h"
#include "server/config/config_change.h"
#include "server/config/config_file.h"
#include "server/config/config_load.h"
#include "tests/lib/run.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))
#define VALUE_BYTES 256

static struct config *fresh(void) {
    struct config *config = NULL;
    ck_assert_int_eq(config_new(&config), RD_OK);
    return config;
}

static enum rd_err parse(struct config *config, const char *text, char *reason) {
    return config_parse(config, "test.conf", text, strlen(text), reason);
}

static void keep_value(void *arg, const char *name, const char *value) {
    (void)name;
    snprintf(arg, VALUE_BYTES, "%s", value);
}

static void expect_value(const struct config *config, const char *name, const char *value) {
    const struct resp_slice pattern = resp_slice_text(name);
    char shown[VALUE_BYTES] = "(nothing)";
    ck_assert_int_eq(config_get(config, &pattern, 1, keep_value, shown), RD_OK);
    ck_assert_msg(strcmp(shown, value) == 0, "%s is %s, not %s", name, shown, value);
}

START_TEST(harmless_strangers_warn_once_each) {
    struct config *config = fresh();
    char reason[CONFIG_REASON_BYTES] = "";
    const char *text = "save 3600 1 300 100\n\nappendonly no\nHz 10\ntls-session-cache-size "
                       "5\nlist-max-listpack-size -2\n"
                       "notify-keyspace-events \"\"\n"; /* this one has a meaning */
    ck_assert_msg(parse(config, text, reason) == RD_OK, "%s", reason);
    ck_assert_int_eq(buf_append(&config->warnings, "", 1), RD_OK);
    ck_assert_str_eq(
        (const char *)buf_data(&config->warnings),
        "test.conf, line 1: 'save' has no meaning here and is ignored\n"
        "test.conf, line 3: 'appendonly' has no meaning here and is ignored\n"
        "test.conf, line 4: 'Hz' has no meaning here and is ignored\n"
        "test.conf, line 5: 'tls-session-cache-size' has no meaning here and is ignored\n"
        "test.conf, line 6: 'list-max-listpack-size' has no meaning here and is ignored\n");
    config_free(&config);
}
END_TEST

static const struct {
    char *flag, *value;
    const char *shown; /* by CONFIG GET afterwards */
} odd_tuning[] = {
    {"--hash-max-listpack-entries", "1k", "512"},
    {"--list-max-ziplist-size", "8kb", "-2"},
    {"--hash-max-ziplist-value", "-1", "64"},
    {"--activerehashing", "1", "yes"},
    {"--hz", "1 2", "10"},
    {"--hz", "", "10"},
};

START_TEST(tuning_is_ignored_whatever_its_value) {
    char *const argv[] = {odd_tuning[_i].flag, odd_tuning[_i].value};
    const char *name = argv[0] + 2;
    struct config *config = fresh();
    char reason[CONFIG_REASON_BYTES] = "";
    char line[VALUE_BYTES];
    char warnings[VALUE_BYTES];
    (void)snprintf(line, sizeof line, "%s %s\n", name, argv[1]);
    ck_assert_msg(parse(config, line, reason) == RD_OK, "%s", reason);
    ck_assert_msg(config_load(config, NULL, 2, argv, reason) == RD_OK, "%s", reason);
    expect_value(config, name, odd_tuning[_i].shown);
    (void)snprintf(warnings, sizeof warnings,
                   "test.conf, line 1: '%s' has no meaning here and is ignored\n"
                   "command line: '%s' has no meaning here and is ignored\n",
                   name, name);
    ck_assert_int_eq(buf_append(&config->warnings, "", 1), RD_OK);
    ck_assert_str_eq((const char *)buf_data(&config->warnings), warnings);
    config_free(&config);
}
END_TEST

/* The directives that Debian's redis.conf sets, of Redis 7.0 and 7.2. */
static const char stock[] =
    "bind 127.0.0.1 -::1\nprotected-mode yes\nport 6379\ntcp-backlog 511\ntimeout 0\ntcp-keepalive "
    "300\n"
    "daemonize yes\npidfile /run/redis/redis-server.pid\nloglevel notice\n"
    "logfile /var/log/redis/redis-server.log\ndatabases 16\nalways-show-logo no\nset-proc-title "
    "yes\n"
    "proc-title-template \"{title} {listen-addr} {server-mode}\"\nlocale-collate \"\"\n"
    "stop-writes-on-bgsave-error yes\nrdbcompression yes\nrdbchecksum yes\ndbfilename dump.rdb\n"
    "rdb-del-sync-files no\ndir /var/lib/redis\nreplica-serve-stale-data yes\nreplica-read-only "
    "yes\n"
    "repl-diskless-sync yes\nrepl-diskless-sync-delay 5\nrepl-diskless-sync-max-replicas 0\n"
    "repl-diskless-load disabled\nrepl-disable-tcp-nodelay no\nreplica-priority "
    "100\nacllog-max-len 128\n"
    "lazyfree-lazy-eviction no\nlazyfree-lazy-expire no\nlazyfree-lazy-server-del no\n"
    "replica-lazy-flush no\nlazyfree-lazy-user-del no\nlazyfree-lazy-user-flush no\noom-score-adj "
    "no\n"
    "oom-score-adj-values 0 200 800\ndisable-thp yes\nappendonly no\nappendfilename "
    "\"appendonly.aof\"\n"
    "appenddirname \"appendonlydir\"\nappendfsync everysec\nno-appendfsync-on-rewrite no\n"
    "auto-aof-rewrite-percentage 100\nauto-aof-rewrite-min-size 64mb\naof-load-truncated yes\n"
    "aof-use-rdb-preamble yes\naof-timestamp-enabled no\nslowlog-log-slower-than 10000\n"
    "slowlog-max-len 128\nlatency-monitor-threshold 0\nnotify-keyspace-events \"\"\n"
    "hash-max-listpack-entries 512\nhash-max-listpack-value 64\nlist-max-listpack-size -2\n"
    "list-compress-depth 0\nset-max-intset-entries 512\nset-max-listpack-entries 128\n"
    "zset-max-listpack-entries 128\nzset-max-listpack-value 64\nhll-sparse-max-bytes 3000\n"
    "stream-node-max-bytes 4096\nstream-node-max-entries 100\nactiverehashing yes\n"
    "client-output-buffer-limit normal 0 0 0\nclient-output-buffer-limit replica 256mb 64mb 60\n"
    "client-output-buffer-limit pubsub 32mb 8mb 60\nhz 10\ndynamic-hz yes\n"
    "aof-rewrite-incremental-fsync yes\nrdb-save-incremental-fsync yes\njemalloc-bg-thread yes\n";

START_TEST(stock_file_is_accepted) {
    struct config *config = fresh();
    char reason[CONFIG_REASON_BYTES] = "";
    ck_assert_msg(parse(config, stock, reason) == RD_OK, "%s", reason);
    ck_assert_msg(config_finish(config, reason) == RD_OK, "%s", reason);
    expect_value(config, "dir", "/var/lib/redis");
    expect_value(config, "pidfile", "/run/redis/redis-server.pid");
    expect_value(config, "logfile", "/var/log/redis/redis-server.log");
    expect_value(config, "daemonize", "yes");
    /* One warning a line, and none for what has a meaning. */
    const char *text = (const char *)buf_data(&config->warnings);
    size_t warnings = 0;
    for (size_t i = 0; i < buf_len(&config->warnings); i++) {
        warnings += text[i] == '\n';
    }
    size_t lines = 0;
    for (const char *p = stock; *p != '\0'; p++) {
        lines += *p == '\n';
    }
    ck_assert_uint_eq(warnings, lines - 21);
    config_free(&config);
}
END_TEST

/* What Redis 8.8 and Valkey 9.1 have beyond that, with their defaults. */
static const char newer[] =
    "array-slice-size 4096\narray-sparse-kmax 10\narray-sparse-kmin 5\navailability-zone ''\n"
    "cluster-announce-client-ipv4 ''\ncluster-announce-client-ipv6 ''\ncluster-blacklist-ttl 60\n"
    "cluster-compatibility-sample-ratio 0\ncluster-config-save-behavior sync\n"
    "cluster-databases 1\ncluster-manual-failover-timeout 5000\n"
    "cluster-slot-migration-log-max-len 1000\ncluster-slot-stats-enabled no\n"
    "commandlog-execution-slower-than 10000\ncommandlog-large-reply-max-len 128\n"
    "commandlog-request-larger-than 1048576\ndual-channel-replication-enabled no\n"
    "extended-redis-compatibility no\nhash-seed ''\nhide-user-data-from-log yes\nimport-mode no\n"
    "key-memory-histograms no\nlog-format legacy\nlog-timestamp-format legacy\nlookahead 16\n"
    "max-new-connections-per-cycle 10\nmax-new-tls-connections-per-cycle 1\nmptcp no\n"
    "prefetch-batch-max-size 16\nprimaryauth ''\nprimaryuser ''\nrdma-port 0\nrdma-rx-size "
    "1048576\n"
    "slot-migration-max-failover-repl-bytes 0\nslowlog-entry-max-argc 32\n"
    "tls-auth-clients-user off\ntls-auto-reload-interval 0\ntls-prefer-server-ciphers no\n"
    "tls-protocols ''\nunixsocketgroup ''\nvset-force-single-threaded-execution no\n";

START_TEST(directives_of_newer_servers_are_accepted) {
    struct config *config = fresh();
    char reason[CONFIG_REASON_BYTES] = "";
    ck_assert_msg(parse(config, newer, reason) == RD_OK, "%s", reason);
    config_free(&config);
}
END_TEST

/* The stock files of Redis 5 and 6 have this line. In force it would let scripts hold up a node for
 * ten times request-timeout. */
START_TEST(lua_time_limit_in_a_file_is_ignored) {
    struct config *config = fresh();
    char reason[CONFIG_REASON_BYTES] = "";
    ck_assert_int_eq(parse(config, "lua-time-limit 5000", reason), RD_OK);
    expect_value(config, "lua-time-limit", "50");
    config_free(&config);
}
END_TEST

static const struct {
    const char *name, *value;
    const char *asked, *shown; /* by CONFIG GET afterwards */
} accepted[] = {
    {"maxmemory-policy", "NoEviction", "maxmemory-policy", "noeviction"},
    {"maxmemory", "0mb", "maxmemory", "0"},
    {"save", "", "save", ""},
    {"appendonly", "yes", "appendonly", "yes"},
    {"databases", "16", "databases", "16"},
    {"max-object-size", "65536kb", "max-object-size", "67108864"},
    {"bind", "127.0.0.1 -::1", "bind", "127.0.0.1 -::1"},
    {"lua-time-limit", "7", "busy-reply-threshold", "7"},
    {"busy-reply-threshold", "7", "lua-time-limit", "7"},
    {"hash-max-listpack-entries", "7", "hash-max-ziplist-entries", "7"},
    {"list-max-ziplist-size", "-1", "list-max-listpack-size", "-1"},
    {"repl-backlog-size", "2mb", "timeout", "0"},
};

START_TEST(set_takes_what_programs_send_to_redis) {
    struct config *config = fresh();
    char reason[CONFIG_REASON_BYTES] = "";
    const struct resp_slice name = resp_slice_text(accepted[_i].name);
    const struct resp_slice value = resp_slice_text(accepted[_i].value);
    size_t failed;
    ck_assert_msg(config_set(config, &name, &value, 1, &failed, reason) == RD_OK, "%s", reason);
    expect_value(config, accepted[_i].asked, accepted[_i].shown);
    config_free(&config);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("config of Redis");
    TCase *tc = tcase_create("redis");
    tcase_add_test(tc, harmless_strangers_warn_once_each);
    tcase_add_loop_test(tc, tuning_is_ignored_whatever_its_value, 0, (int)COUNT(odd_tuning));
    tcase_add_test(tc, stock_file_is_accepted);
    tcase_add_test(tc, directives_of_newer_servers_are_accepted);
    tcase_add_test(tc, lua_time_limit_in_a_file_is_ignored);
    tcase_add_loop_test(tc, set_takes_what_programs_send_to_redis, 0, (int)COUNT(accepted));
    suite_add_tcase(suite, tc);
    return test_run(suite);
}
