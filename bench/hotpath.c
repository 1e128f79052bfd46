/* bench/hotpath: whole servers in one process, driven step by step, so that callgrind can count what a request costs. bench/regress runs it.
 *
 * Each path is measured by itself: nothing is counted before it and between paths. Requests come over real connections from this very
 * thread, and time is that of stepped_clock.h, so that what happens in which order does not depend
 * on the machine. The counts of a path are dumped under its name and number
 * of operations ("set_1 400").
 *
 * usage: hotpath DIR [PATH...]
 * DIR is an empty folder, the current one afterwards. If paths are named, only these are measured.
 */
#include <event2/event.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION (void)0
#define CALLGRIND_STOP_INSTRUMENTATION (void)0
#define CALLGRIND_ZERO_STATS (void)0
#define CALLGRIND_DUMP_STATS_AT(name) (void)(name)
#endif

#include "base/blob.h"
#include "bench/generator/replies.h"
#include "bench/rig.h"
#include "bench/stepped_clock.h"
#include "server/config/config.h"
#include "server/server.h"
#include "store/blocks_engine/store_blocks.h"

enum { KEYS = 64, VALUE_BYTES = 100, ROUNDS = 3, DEPTH = 16, FIELDS = 500 };
enum { ELEMENTS = 20 };

#define SET "SET key:# @"
#define GET "GET key:#"
/* Three commands on a hash. It has no spaces, since these separate the words. */
#define SCRIPT                                                                                     \
    "redis.call('HGET',KEYS[1],ARGV[1]);redis.call('HSET',KEYS[1],ARGV[1],ARGV[1]);"               \
    "return(redis.call('HLEN',KEYS[1]))"

static bool wants(const struct rig *rig, const char *name) {
    for (char **at = rig->wanted; *at != NULL; at++) {
        if (strcmp(*at, name) == 0) {
            return true;
        }
    }
    return rig->wanted[0] == NULL;
}

static void rig_start(struct rig *rig, const char *dir, size_t count) {
    CALLGRIND_STOP_INSTRUMENTATION;
    *rig = (struct rig){.count = count, .wanted = rig->wanted, .directives = "read-leases no\n"};
    rig_open(rig, dir);
}

static void rig_stop(struct rig *rig) {
    CALLGRIND_STOP_INSTRUMENTATION;
    rig_close(rig);
}

/* ---- requests ------------------------------------------------------------------------------------ */

/* Requests about each of KEYS keys, or fields of one hash, made before anything is counted. */
struct requests {
    char *bytes;         /* owned */
    size_t at[KEYS + 1]; /* where each begins, and the last one ends */
};

/* Writes one word of a command. In it `#` stands for `number`, `@` for a value of 100 bytes, `%`
 * for one of 50 that ends in `element`, and `&` for a number that is made of both. */
static void put_word(FILE *out, const char *word, size_t len, unsigned number, unsigned element) {
    char text[2 * VALUE_BYTES];
    char last = word[len - 1];
    int kept = (int)len - (strchr("#@%&", last) != NULL);
    if (last == '&') {
        number = number * ELEMENTS + element;
        last = '#';
    }
    int digits = last == '#' ? 12 : last == '@' ? VALUE_BYTES : last == '%' ? VALUE_BYTES / 2 : 0;
    snprintf(text, sizeof text, "%.*s%.*u", kept, word, digits,
             last == '#'   ? number
             : last == '%' ? element
                           : 0);
    if (last == '@') {
        text[kept] = 'v'; /* a SET of a number takes another path */
    }
    fprintf(out, "$%zu\r\n%s\r\n", strlen(text), text);
}

/* `command`: words with one space between them, as for put_word. */
static void put_request(FILE *out, const char *command, unsigned number, unsigned element) {
    size_t words = 1;
    for (const char *at = command; *at != '\0'; at++) {
        words += *at == ' ';
    }
    fprintf(out, "*%zu\r\n", words);
    for (const char *at = command; *at != '\0'; at += *at == ' ') {
        size_t len = strcspn(at, " ");
        put_word(out, at, len, number, element);
        at += len;
    }
}

/* Returns a file for their bytes. Closing it notes where the last one ends. */
static FILE *open_requests(struct requests *out) {
    FILE *file = open_memstream(&out->bytes, &out->at[KEYS]);
    if (file == NULL) {
        rig_die("out of memory");
    }
    return file;
}

/* Request i is about element i + `first`. */
static void make_requests(struct requests *out, const char *command, unsigned first) {
    FILE *file = open_requests(out);
    for (unsigned i = 0; i < KEYS; i++) {
        out->at[i] = (size_t)ftell(file);
        put_request(file, command, i, (i + first) % ELEMENTS);
    }
    fclose(file);
}

/* Sends `depth` requests about consecutive keys and turns the servers until all replies have come. */
static void ask(struct rig *rig, const struct requests *requests, unsigned key, unsigned depth) {
    size_t len = requests->at[key + depth] - requests->at[key], got = 0, read = 0;
    uint8_t bytes[DEPTH * 1024];
    if (send(rig->fd, requests->bytes + requests->at[key], len, MSG_NOSIGNAL) != (ssize_t)len) {
        rig_die("cannot send");
    }
    while (depth > 0) {
        struct reply reply;
        enum reply_kind kind = reply_read(bytes + read, got - read, &reply);
        if (kind == REPLY_BAD || kind == REPLY_ERROR || kind == REPLY_NULL) {
            rig_die("not the reply that was expected");
        }
        if (kind != REPLY_INCOMPLETE) {
            read += reply.bytes;
            depth--;
            continue;
        }
        rig_turn(rig);
        ssize_t n = recv(rig->fd, bytes + got, sizeof bytes - got, MSG_DONTWAIT);
        if (n == 0) {
            rig_die("the connection was closed");
        }
        got += n > 0 ? (size_t)n : 0;
    }
    rig_turn(rig); /* what comes behind the reply, such as the third node's acknowledgement */
}

static void repeat(struct rig *rig, const struct requests *requests, unsigned keys,
                   unsigned depth) {
    for (unsigned key = 0; key < keys; key += depth) {
        ask(rig, requests, key, depth);
    }
}

static void dump(const char *name, unsigned operations) {
    char text[64];
    snprintf(text, sizeof text, "%s %u", name, operations);
    CALLGRIND_DUMP_STATS_AT(text);
}

/* Lets what the path before has left behind expire, such as slots that are not proposed for. */
static void rest(struct rig *rig) {
    for (size_t i = 0; i < rig->count; i++) {
        event_del(
            rig->servers[i]->tick); /* it goes by the real clock, so a busy machine has more */
    }
    for (int i = 0; i < 10; i++) {
        stepped_clock_advance(20000);
        rig_turn(rig);
        rig_turn(rig);
    }
}

/* Once uncounted, since first times differ, then counted: through each node, since chance says
 * which is a key's first home. */
static void measure(struct rig *rig, const char *name, const char *command, unsigned depth) {
    const unsigned keys = depth > 1 ? KEYS : DEPTH;
    struct requests requests;
    make_requests(&requests, command, 0);
    if (wants(rig, name) || strcmp(command, SET) == 0) { /* GET needs the keys */
        repeat(rig, &requests, keys, depth);
    }
    if (wants(rig, name)) {
        rest(rig);
        CALLGRIND_START_INSTRUMENTATION;
        CALLGRIND_ZERO_STATS;
        for (size_t round = 0; round < ROUNDS; round++) {
            rig->fd = rig->fds[round % rig->count];
            repeat(rig, &requests, keys, depth);
        }
        dump(name, ROUNDS * keys);
    }
    free(requests.bytes);
}

/* Sends the command for each key and element. What `measure` sends comes last. Valgrind translates
 * all code anew when counting stops or starts, so all fills come before all measures. */
static void fill(struct rig *rig, const char *command) {
    CALLGRIND_STOP_INSTRUMENTATION;
    for (unsigned first = 1; first <= ELEMENTS; first++) {
        struct requests requests;
        make_requests(&requests, command, first);
        repeat(rig, &requests, KEYS, KEYS);
        free(requests.bytes);
    }
}

/* Counters, and collections of ELEMENTS elements, with pipeline 16. */
static void measure_types(struct rig *rig, const char *prefix) {
    static const struct {
        const char *name, *command;
        bool fills; /* it makes the keys first */
    } paths[] = {
        {"incr", "INCR counter:#", false},      {"hset", "HSET hash:# % %", true},
        {"hget", "HGET hash:# %", false},       {"hincrby", "HINCRBY sums:# % 1", true},
        {"sadd", "SADD set:# %", true},         {"zadd", "ZADD zset:# % %", true},
        {"zrange", "ZRANGE zset:# 0 9", false}, {"lpush", "LPUSH list:# %", true},
        {"rpop", "RPOP list:#", false},         {"script", "EVAL " SCRIPT " 1 hash:# %", false},
        {"limit", "INCR limit:#", false},
    };
    fill(rig, "SET limit:# 0 EX 1000");
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        if (paths[i].fills) {
            fill(rig, paths[i].command);
        }
    }
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        char name[32];
        snprintf(name, sizeof name, "%s%s_16", prefix, paths[i].name);
        measure(rig, name, paths[i].command, DEPTH);
    }
}

/* Makes a hash of many fields, those that are measured among them. */
static void fill_hash(struct rig *rig) {
    static char bytes[FIELDS * 40];
    char reply[64];
    int len = snprintf(bytes, sizeof bytes, "*%u\r\n$4\r\nHSET\r\n$4\r\nhash\r\n", 2 + 2 * FIELDS);
    for (unsigned i = 0; i < FIELDS; i++) {
        len +=
            snprintf(bytes + len, sizeof bytes - (size_t)len, "$16\r\nkey:%012u\r\n$1\r\nv\r\n", i);
    }
    for (int sent = 0; sent < len;) {
        ssize_t n = send(rig->fd, bytes + sent, (size_t)(len - sent), MSG_NOSIGNAL | MSG_DONTWAIT);
        sent += n > 0 ? (int)n : 0;
        rig_turn(rig);
    }
    while (recv(rig->fd, reply, sizeof reply, MSG_DONTWAIT) <= 0) {
        rig_turn(rig);
    }
    if (reply[0] != ':') {
        rig_die("the hash could not be filled");
    }
}

/* A set, a sorted set and a list that have nodes. */
static void measure_large(struct rig *rig) {
    static const struct {
        const char *name, *command;
    } paths[] = {{"three_sadd_large", "SADD large-set &"},
                 {"three_zadd_large", "ZADD large-zset % &"},
                 {"three_rpush_large", "RPUSH large-list &"}};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        fill(rig, paths[i].command);
    }
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        measure(rig, paths[i].name, paths[i].command, 1);
    }
    measure(rig, "three_zpopmax_large_16", "ZPOPMAX large-zset", DEPTH);
    measure(rig, "three_lrem_large", "LREM large-list 0 absent", 1);
}

static void ask_once(struct rig *rig, const char *command) {
    struct requests requests;
    make_requests(&requests, command, 0);
    ask(rig, &requests, 0, 1);
    free(requests.bytes);
}

/* XADD, XREADGROUP and XACK by turns, on a stream that has nodes and keeps its length. Each counts
 * as an operation. */
static void measure_stream(struct rig *rig, const char *name) {
    static const char *const commands[] = {"XADD stream MAXLEN ~ 1000 1-# f %",
                                           "XREADGROUP GROUP group worker COUNT 1 STREAMS stream >",
                                           "XACK stream group 1-#"};
    enum { COMMANDS = sizeof commands / sizeof commands[0] };
    struct requests rounds[1 + ROUNDS];
    if (!wants(rig, name)) {
        return;
    }
    fill(rig, "XADD stream 0-* f %");
    ask_once(rig, "XGROUP CREATE stream group $");
    for (unsigned round = 0, number = 0; round <= ROUNDS; round++) {
        FILE *file = open_requests(&rounds[round]);
        for (unsigned i = 0; i < KEYS; i++, number++) {
            rounds[round].at[i] = (size_t)ftell(file);
            put_request(file, commands[number % COMMANDS], number / COMMANDS, 0);
        }
        fclose(file);
    }
    repeat(rig, &rounds[0], KEYS, DEPTH);
    rest(rig);
    CALLGRIND_START_INSTRUMENTATION;
    CALLGRIND_ZERO_STATS;
    for (size_t round = 1; round <= ROUNDS; round++) {
        rig->fd = rig->fds[round % rig->count];
        repeat(rig, &rounds[round], KEYS, DEPTH);
    }
    dump(name, ROUNDS * KEYS);
    for (size_t round = 0; round <= ROUNDS; round++) {
        free(rounds[round].bytes);
    }
}

/* A group of KEYS * ELEMENTS consumers, each of which has a pending entry. */
static void measure_consumers(struct rig *rig, const char *name) {
    if (wants(rig, name)) {
        fill(rig, "XADD jobs 0-* f %");
        ask_once(rig, "XGROUP CREATE jobs group 0");
        fill(rig, "XREADGROUP GROUP group consumer-& COUNT 1 STREAMS jobs >");
        measure(rig, name, "XINFO GROUPS jobs", 1);
    }
}

/* Writes to the long hash while a client listens for keys that expire. */
static void measure_events(struct rig *rig) {
    const int asker = rig->fd, listener = rig_connect((uint16_t)rig->servers[0]->config->port);
    rig->fd = listener;
    ask_once(rig, "CONFIG SET notify-keyspace-events Ex");
    ask_once(rig, "SUBSCRIBE __keyevent@0__:expired");
    rig->fd = asker;
    measure(rig, "hset_of_500_with_events", "HSET hash key:# @", 1);
    close(listener);
}

/* Reads in a whole database, which wait for read rounds; and writes, which go together in runs and
 * which followers store blindly. */
static void measure_whole(struct rig *rig) {
    for (size_t i = 0; i < rig->count; i++) {
        rig->fd = rig->fds[i];
        ask_once(rig, "SELECT 1");
    }
    fill(rig, "HSET hash:# % %");
    fill(rig, "MSET a:# @ b:# @");
    measure(rig, "three_whole_get_1", "GET a:#", 1);
    measure(rig, "three_whole_get_16", "GET a:#", DEPTH);
    measure(rig, "three_whole_ttl_16", "TTL a:#", DEPTH);
    measure(rig, "three_whole_hget_1", "HGET hash:# %", 1);
    measure(rig, "three_whole_hget_16", "HGET hash:# %", DEPTH);
    measure(rig, "three_whole_mget_1", "MGET a:# b:#", 1);
    measure(rig, "three_whole_mget_16", "MGET a:# b:#", DEPTH);
    measure(rig, "three_whole_exists_16", "EXISTS a:# b:#", DEPTH);
    measure(rig, "three_whole_hset_16", "HSET hash:# % %", DEPTH);
    measure(rig, "three_whole_xadd_16", "XADD log:# MAXLEN 2 * f %", DEPTH);
}

/* ---- the store alone ----------------------------------------------------------------------------- */

static void ignore_got(void *arg, uint64_t token, enum rd_err err, struct blob *value) {
    (void)arg;
    (void)token;
    (void)err;
    (void)value;
}
static void ignore_done(void *arg, uint64_t token, enum rd_err err) {
    (void)arg;
    (void)token;
    (void)err;
}
static void ignore_scanned(void *arg, uint64_t token, enum rd_err err, const struct store_row *rows,
                           size_t count, bool end) {
    (void)arg;
    (void)token;
    (void)err;
    (void)rows;
    (void)count;
    (void)end;
}

static const struct store_handler ignoring = {ignore_got, ignore_done, ignore_scanned};

/* Borrows `key`. */
static struct store_key row_address(unsigned number, char key[20]) {
    snprintf(key, 20, "key:%012u", number);
    return (struct store_key){
        .space = STORE_OBJECTS, .slot = (uint16_t)(number % 50 * 300), .key = key, .key_len = 16};
}

static void commit_batches(struct store *store, struct blob *value, unsigned first, unsigned end) {
    for (unsigned batch = first; batch < end; batch++) {
        for (unsigned i = 0; i < 50; i++) {
            char key[20];
            const struct store_put put = {
                .at = row_address(batch * 50 + i, key), .value = value, .is_live = true};
            if (store_put(store, &put) != RD_OK) {
                rig_die("cannot put");
            }
        }
        store_commit(store, batch);
        store_poll(store, &ignoring, NULL, SIZE_MAX);
    }
}

/* A store without a cache, and a value to put into it. */
static struct store *open_store(const char *dir, uint64_t memtable_bytes, struct blob **value) {
    struct store_conf conf = {/* zstd would hide the cost of finding a row */
                              .dir = dir,
                              .compression = STORE_COMPRESSION_NONE,
                              .fsync = STORE_FSYNC_NO,
                              .memtable_bytes = memtable_bytes};
    struct store *store = NULL;
    char reason[STORE_REASON_BYTES] = "";
    char bytes[VALUE_BYTES] = "";
    if (mkdir(dir, 0700) != 0 || store_blocks_open(&conf, &store, reason) != RD_OK ||
        blob_new(bytes, sizeof bytes, value) != RD_OK) {
        rig_die(reason);
    }
    return store;
}

static void measure_commit(const char *dir) {
    struct blob *value = NULL;
    struct store *store = open_store(dir, 0, &value);
    commit_batches(store, value, 0, 4);
    CALLGRIND_START_INSTRUMENTATION;
    CALLGRIND_ZERO_STATS;
    commit_batches(store, value, 0, ROUNDS);
    dump("commit_50", ROUNDS * 50);
    blob_unref(value);
    store_close(&store);
}

static void read_rows(struct store *store, unsigned first, unsigned end) {
    for (unsigned i = first; i < end; i++) {
        char key[20];
        const struct store_key at = row_address(i, key);
        store_get(store, &at, i);
        store_poll(store, &ignoring, NULL, SIZE_MAX);
    }
}

static void measure_runs(const char *dir) {
    enum { MERGES = 10, ROWS = MERGES * 50 };
    struct blob *value = NULL;
    struct store *store = open_store(dir, 16000, &value);
    struct store_stats stats;
    for (unsigned batch = 0; batch < MERGES; batch++) {
        commit_batches(store, value, batch, batch + 1);
        if (store_blocks_merge(store) != RD_OK) {
            rig_die("cannot merge");
        }
    }
    store_stats(store, &stats);
    if (stats.runs < MERGES / 2) {
        rig_die("the table has too few runs");
    }
    CALLGRIND_START_INSTRUMENTATION;
    CALLGRIND_ZERO_STATS;
    read_rows(store, 0, ROWS);
    dump("read_from_runs", ROWS);
    blob_unref(value);
    store_close(&store);
}

/* Rows that a flat table lacks. The first round is not counted: it makes the filters. */
static void measure_missing(const char *dir) {
    enum { BATCHES = 10, ROWS = BATCHES * 50 };
    struct blob *value = NULL;
    struct store *store = open_store(dir, 0, &value);
    commit_batches(store, value, 0, BATCHES);
    if (store_blocks_merge(store) != RD_OK) {
        rig_die("cannot merge");
    }
    read_rows(store, ROWS, 2 * ROWS);
    CALLGRIND_START_INSTRUMENTATION;
    CALLGRIND_ZERO_STATS;
    read_rows(store, 2 * ROWS, 3 * ROWS);
    dump("read_missing_merged", ROWS);
    blob_unref(value);
    store_close(&store);
}

int main(int argc, char **argv) {
    if (argc < 2 || chdir(argv[1]) != 0) {
        rig_die("usage: bench/hotpath DIR [PATH...]");
    }
    signal(SIGPIPE, SIG_IGN);
    char dir[400];
    struct rig rig = {.wanted = argv + 2};
    if (getcwd(dir, 256) == NULL) {
        rig_die("no folder");
    }
    size_t len = strlen(dir);
    snprintf(dir + len, sizeof dir - len, "/one");
    rig_start(&rig, dir, 1);
    measure(&rig, "set_1", SET, 1);
    measure(&rig, "set_16", SET, DEPTH);
    measure(&rig, "get_memtable_16", GET, DEPTH);
    if (store_blocks_merge(rig.servers[0]->store) != RD_OK) {
        rig_die("cannot merge");
    }
    measure(&rig, "get_cache_1", GET, 1);
    measure(&rig, "get_cache_16", GET, DEPTH);
    measure_types(&rig, "");
    fill_hash(&rig);
    measure(&rig, "hset_of_500_16", "HSET hash key:# @", DEPTH);
    measure(&rig, "hget_of_500_16", "HGET hash key:#", DEPTH);
    measure(&rig, "set_one_key_16", "SET one @", DEPTH);
    measure_stream(&rig, "stream_16");
    measure_consumers(&rig, "xinfo_groups_of_1280");
    measure_events(&rig);
    rig_stop(&rig);

    snprintf(dir + len, sizeof dir - len, "/three");
    rig_start(&rig, dir, 3);
    measure(&rig, "three_set_1", SET, 1);
    measure(&rig, "three_set_16", SET, DEPTH);
    measure(&rig, "three_get_1", GET, 1);
    measure(&rig, "three_get_16", GET, DEPTH);
    fill_hash(&rig);
    measure(&rig, "three_hset_of_500", "HSET hash key:# @", 1);
    measure(&rig, "three_hget_of_500", "HGET hash key:#", 1);
    measure(&rig, "three_script_of_500", "EVAL " SCRIPT " 1 hash key:#", 1);
    measure(&rig, "three_hset_of_500_16", "HSET hash key:# @", DEPTH);
    measure_types(&rig, "three_");
    measure_large(&rig);
    measure_stream(&rig, "three_stream_16");
    measure_whole(&rig);
    rig_stop(&rig);

    snprintf(dir + len, sizeof dir - len, "/store");
    if (wants(&rig, "commit_50")) {
        measure_commit(dir);
    }
    snprintf(dir + len, sizeof dir - len, "/runs");
    if (wants(&rig, "read_from_runs")) {
        measure_runs(dir);
    }
    snprintf(dir + len, sizeof dir - len, "/flat");
    if (wants(&rig, "read_missing_merged")) {
        measure_missing(dir);
    }
    return 0;
}
