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
#include <arpa/inet.h>
#include <event2/event.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/config/config_file.h"
#include "server/config/config_load.h"

#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION (void)0
#define CALLGRIND_STOP_INSTRUMENTATION (void)0
#define CALLGRIND_ZERO_STATS (void)0
#define CALLGRIND_DUMP_STATS_AT(name) (void)(name)
#endif

#include "base/blob.h"
#include "bench/replies.h"
#include "bench/stepped_clock.h"
#include "replication/node_testing.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/run/server_run.h"
#include "store/blocks_engine/store_blocks.h"

enum { NODES_MAX = 3, KEYS = 64, VALUE_BYTES = 100, ROUNDS = 3, DEPTH = 16, FIELDS = 500 };
enum { ELEMENTS = 20, TURN_US = 2 };

#define SET "SET key:# @"
#define GET "GET key:#"
/* Three commands on a hash. It has no spaces, since these separate the words. */
#define SCRIPT                                                                                     \
    "redis.call('HGET',KEYS[1],ARGV[1]);redis.call('HSET',KEYS[1],ARGV[1],ARGV[1]);"               \
    "return(redis.call('HLEN',KEYS[1]))"

struct rig {
    struct server *servers[NODES_MAX];
    size_t count;
    int fds[NODES_MAX]; /* a client of each */
    int fd;             /* the one that asks */
    char **wanted;      /* the names of paths, up to a NULL; none: all */
};

static void die(const char *what) {
    fprintf(stderr, "bench/hotpath: %s\n", what);
    exit(1);
}

static void ignore_libevent(int severity, const char *text) {
    (void)severity;
    (void)text; /* each of the loops wants the process's signals */
}

static bool wants(const struct rig *rig, const char *name) {
    for (char **at = rig->wanted; *at != NULL; at++) {
        if (strcmp(*at, name) == 0) {
            return true;
        }
    }
    return rig->wanted[0] == NULL;
}

/* ---- servers ------------------------------------------------------------------------------------- */

static struct sockaddr_in loopback(uint16_t port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK), .sin_port = htons(port)};
}

/* A port on which a server can listen. The system gives it to no other socket until the caller
 * closes `*holder`. */
static uint16_t reserve_port(int *holder) {
    const int on = 1;
    struct sockaddr_in address = loopback(0);
    socklen_t len = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, len) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &len) != 0) {
        die("no port");
    }
    *holder = fd;
    return ntohs(address.sin_port);
}

static struct server *start(const char *dir, size_t number, size_t count, const uint16_t *ports,
                            uint16_t client_port) {
    struct config *config = NULL;
    struct server *server = NULL;
    char text[1024];
    char reason[CONFIG_REASON_BYTES] = "out of memory";
    int len = snprintf(text, sizeof text,
                       "bind 127.0.0.1\nport %u\ncluster-port %u\ndir %s/%zu\nlogfile %s/log\n"
                       "appendfsync everysec\nreplication-factor %zu\nread-quorum %d\n"
                       "write-quorum %d\nanti-entropy no\n"
                       /* else chance picks some reads that ask all replicas */
                       "read-repair no\n",
                       client_port, ports[number], dir, number, dir, count, count > 1 ? 2 : 1,
                       count > 1 ? 2 : 1);
    for (size_t i = 0; i < count && count > 1; i++) {
        len += snprintf(text + len, sizeof text - (size_t)len, "seed 127.0.0.1:%u\n", ports[i]);
    }
    char folder[512];
    snprintf(folder, sizeof folder, "%s/%zu", dir, number);
    if (mkdir(folder, 0700) != 0 || config_new(&config) != RD_OK ||
        config_parse(config, "bench/hotpath", text, (size_t)len, reason) != RD_OK ||
        config_finish(config, reason) != RD_OK ||
        server_new(&config, "hotpath", &server, reason) != RD_OK) {
        die(reason);
    }
    return server;
}

/* One turn of each server. */
static void turn(struct rig *rig) {
    stepped_clock_advance(TURN_US);
    for (size_t i = 0; i < rig->count; i++) {
        event_base_loop(rig->servers[i]->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        driver_turn(rig->servers[i]->driver);
    }
}

static bool is_open(const struct rig *rig) {
    for (size_t i = 0; i < rig->count; i++) {
        struct node_stats stats;
        node_stats(driver_node(rig->servers[i]->driver), &stats);
        if (!stats.open || stats.members_up != rig->count) {
            return false;
        }
    }
    return true;
}

static int connect_to(uint16_t port) {
    struct sockaddr_in address = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
        die("cannot connect");
    }
    return fd;
}

static void rig_start(struct rig *rig, const char *dir, size_t count) {
    uint16_t ports[NODES_MAX], client_ports[NODES_MAX];
    int holders[NODES_MAX], client_holder;
    CALLGRIND_STOP_INSTRUMENTATION;
    *rig = (struct rig){.count = count, .wanted = rig->wanted};
    if (mkdir(dir, 0700) != 0) {
        die("cannot make a folder");
    }
    for (size_t i = 0; i < count; i++) {
        ports[i] = reserve_port(&holders[i]);
    }
    for (size_t i = 0; i < count; i++) {
        client_ports[i] = reserve_port(&client_holder);
        rig->servers[i] = start(dir, i, count, ports, client_ports[i]);
        close(holders[i]);
        close(client_holder);
    }
    for (int tries = 0; !is_open(rig); tries++) {
        if (tries == 60000) {
            die("the cluster does not open");
        }
        turn(rig);
        usleep(1000);
        stepped_clock_advance(1000);
    }
    for (size_t i = 0; i < count; i++) {
        rig->fd = rig->fds[i] = connect_to(client_ports[i]);
    }
}

static void rig_stop(struct rig *rig) {
    CALLGRIND_STOP_INSTRUMENTATION;
    for (size_t i = 0; i < rig->count; i++) {
        close(rig->fds[i]);
        server_free(&rig->servers[i]);
    }
    stepped_clock_forget_timers();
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
        die("out of memory");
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
        die("cannot send");
    }
    while (depth > 0) {
        struct reply reply;
        enum reply_kind kind = reply_read(bytes + read, got - read, &reply);
        if (kind == REPLY_BAD || kind == REPLY_ERROR || kind == REPLY_NULL) {
            die("not the reply that was expected");
        }
        if (kind != REPLY_INCOMPLETE) {
            read += reply.bytes;
            depth--;
            continue;
        }
        turn(rig);
        ssize_t n = recv(rig->fd, bytes + got, sizeof bytes - got, MSG_DONTWAIT);
        if (n == 0) {
            die("the connection was closed");
        }
        got += n > 0 ? (size_t)n : 0;
    }
    turn(rig); /* what comes behind the reply, such as the third node's acknowledgement */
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
    for (int i = 0; i < 10; i++) {
        stepped_clock_advance(20000);
        turn(rig);
        turn(rig);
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
        turn(rig);
    }
    while (recv(rig->fd, reply, sizeof reply, MSG_DONTWAIT) <= 0) {
        turn(rig);
    }
    if (reply[0] != ':') {
        die("the hash could not be filled");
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
    const int asker = rig->fd, listener = connect_to((uint16_t)rig->servers[0]->config->port);
    rig->fd = listener;
    ask_once(rig, "CONFIG SET notify-keyspace-events Ex");
    ask_once(rig, "SUBSCRIBE __keyevent@0__:expired");
    rig->fd = asker;
    measure(rig, "hset_of_500_with_events", "HSET hash key:# @", 1);
    close(listener);
}

/* Reads in a whole database, which are commands of its owner. */
static void measure_whole(struct rig *rig) {
    for (size_t i = 0; i < rig->count; i++) {
        rig->fd = rig->fds[i];
        ask_once(rig, "SELECT 1");
    }
    fill(rig, "HSET hash:# % %");
    measure(rig, "three_whole_hget_1", "HGET hash:# %", 1);
    measure(rig, "three_whole_hget_16", "HGET hash:# %", DEPTH);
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
                die("cannot put");
            }
        }
        store_commit(store, batch);
        store_poll(store, &ignoring, NULL, SIZE_MAX);
    }
}

/* A store without a cache, and a value to put into it. */
static struct store *open_store(const char *dir, uint64_t memtable_bytes, struct blob **value) {
    struct store_conf conf = {
        .dir = dir, .fsync = STORE_FSYNC_NO, .memtable_bytes = memtable_bytes};
    struct store *store = NULL;
    char reason[STORE_REASON_BYTES] = "";
    char bytes[VALUE_BYTES] = "";
    if (mkdir(dir, 0700) != 0 || store_blocks_open(&conf, &store, reason) != RD_OK ||
        blob_new(bytes, sizeof bytes, value) != RD_OK) {
        die(reason);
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
            die("cannot merge");
        }
    }
    store_stats(store, &stats);
    if (stats.runs < MERGES / 2) {
        die("the table has too few runs");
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
        die("cannot merge");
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
        die("usage: bench/hotpath DIR [PATH...]");
    }
    signal(SIGPIPE, SIG_IGN);
    event_set_log_callback(ignore_libevent);
    char dir[400];
    struct rig rig = {.wanted = argv + 2};
    if (getcwd(dir, 256) == NULL) {
        die("no folder");
    }
    size_t len = strlen(dir);
    snprintf(dir + len, sizeof dir - len, "/one");
    rig_start(&rig, dir, 1);
    measure(&rig, "set_1", SET, 1);
    measure(&rig, "set_16", SET, DEPTH);
    measure(&rig, "get_memtable_16", GET, DEPTH);
    if (store_blocks_merge(rig.servers[0]->store) != RD_OK) {
        die("cannot merge");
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
