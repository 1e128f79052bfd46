/* Commands on collections and HyperLogLogs: mostly random ones, to a cluster of three nodes and to
 * a redis-server, in RESP2 and RESP3 by turns, replies equal byte for byte.
 *
 * REDYNAMO_SEED and REDYNAMO_COMMANDS choose other commands, and more; REDIS_SERVER another
 * redis-server, of which 8.8 gets the most commands. VALKEY_SERVER names Valkey 9.1, for its
 * own. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/random_collection.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/reader.h"
#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define COMMANDS 20000     /* and a fifth of them under sanitizers */
#define WINDOW 32          /* commands on their way at once */
#define TURN (16 * WINDOW) /* commands with one node and one protocol */

struct pair {
    struct cluster *cluster;
    struct raw redis, ours;
    int port, proto;
    pid_t pid;
    bool old; /* the redis-server is older than 7.2 */
    bool redis_8, is_valkey;
    uint64_t step; /* of random_stream */
};

/* ---- the servers ----------------------------------------------------------------------------- */

static bool listens(int port) {
    struct client c;
    bool yes = client_try_open(&c, port);
    client_close(&c);
    return yes;
}

/* `program`: NULL for the installed redis-server. */
static void begin_with(struct pair *pair, const char *program, size_t nodes,
                       const char *directives) {
    char dir[PROC_PATH], number[16], log[PROC_PATH];
    memset(pair, 0, sizeof *pair);
    pair->cluster = cluster_start(nodes, directives);
    pair->port = proc_port();
    proc_temp_dir(dir);
    snprintf(number, sizeof number, "%d", pair->port);
    snprintf(log, sizeof log, "%.400s/redis.log", dir);
    char *const argv[] = {(char *)(program != NULL ? program : "redis-server"),
                          "--port",
                          number,
                          "--save",
                          "",
                          "--sanitize-dump-payload",
                          "yes",
                          "--bind",
                          "127.0.0.1",
                          NULL};
    pair->pid = proc_start(argv, dir, log);
    WAIT_FOR(listens(pair->port));
    raw_open(&pair->redis, pair->port);
    raw_open(&pair->ours, pair->cluster->nodes[0].port);
    raw_command(&pair->redis, "INFO server");
    const char *version = strstr(raw_reply(&pair->redis), "redis_version:");
    ck_assert_ptr_nonnull(version);
    pair->old = strncmp(version, "redis_version:7.0", strlen("redis_version:7.0")) == 0;
    pair->is_valkey = strstr(version, "valkey_version:") != NULL;
    pair->redis_8 = version[strlen("redis_version:")] == '8';
}

static void begin(struct pair *pair) {
    begin_with(pair, getenv("REDIS_SERVER"), 3, "");
}

static void end(struct pair *pair) {
    struct client c;
    raw_close(&pair->redis);
    raw_close(&pair->ours);
    client_open(&c, pair->port);
    expect(&c, "closed", "SHUTDOWN NOSAVE");
    client_close(&c);
    proc_wait(pair->pid);
    cluster_free(&pair->cluster);
}

/* Another node each time, and both servers in the other protocol. */
static void change_places(struct pair *pair, uint64_t turn) {
    const char *hello = turn % 2 == 0 ? "HELLO 2" : "HELLO 3";
    raw_close(&pair->ours);
    raw_open(&pair->ours, pair->cluster->nodes[turn % pair->cluster->count].port);
    raw_command(&pair->redis, hello);
    raw_command(&pair->ours, hello);
    raw_reply(&pair->redis);
    raw_reply(&pair->ours);
    pair->proto = turn % 2 == 0 ? 2 : 3;
}

/* ---- replies --------------------------------------------------------------------------------- */

/* What a command's reply leaves open. */
enum freedom {
    NONE,
    ORDER,      /* of the elements */
    PAIRS,      /* of pairs */
    PAGE,       /* of those in a page */
    PAGE_PAIRS, /* of pairs in a page */
    TIMES,      /* of deliveries; and what only some releases tell of a stream */
    CLAIMS,     /* the same, and the order of entries that were delivered in one millisecond */
    CHANCE,     /* which elements; only the shape is the same */
    CHANCE_POP  /* and they are gone */
};

static enum freedom freedom_of(const char *line) {
    size_t len = strcspn(line, " ");
    bool search =
        strncasecmp(line, "geosearch ", 10) == 0 || strncasecmp(line, "georadius", 9) == 0;
    if (search && strstr(line, "ASC") == NULL && strstr(line, "DESC") == NULL) {
        return ORDER;
    }
    if (strstr(line, " CLAIM ") != NULL) {
        return strstr(line, "CLAIM 99999999999") != NULL ? TIMES : CLAIMS;
    }
    if (strncmp(line, "XADD {s}i ", 10) == 0) {
        return CHANCE;
    }
    if (strstr(line, "NOSCORES") != NULL) {
        return PAGE;
    }
    static const struct {
        const char *name;
        enum freedom freedom;
    } table[] = {{"hgetall", PAIRS},   {"hkeys", ORDER},        {"hvals", ORDER},
                 {"smembers", ORDER},  {"hscan", PAGE_PAIRS},   {"zscan", PAGE_PAIRS},
                 {"sscan", PAGE},      {"hrandfield", CHANCE},  {"srandmember", CHANCE},
                 {"spop", CHANCE_POP}, {"zrandmember", CHANCE}, {"sinter", ORDER},
                 {"sunion", ORDER},    {"sdiff", ORDER},        {"xinfo", TIMES},
                 {"xpending", TIMES}};
    for (size_t i = 0; i < COUNT(table); i++) {
        if (len == strlen(table[i].name) && strncasecmp(line, table[i].name, len) == 0) {
            return table[i].freedom;
        }
    }
    return NONE;
}

static int compare_texts(const void *a, const void *b) {
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Appends a scalar. Floating-point numbers get one spelling, since releases differ in that. */
static void write_scalar(struct buf *out, const struct resp_value *value, bool shape) {
    char text[64], *rest = text;
    buf_printf(out, "%c", value->marker);
    if (shape && (value->type == RESP_BULK || value->type == RESP_DOUBLE)) {
        return;
    }
    if (value->text.len > 0 && value->text.len < sizeof text) {
        memcpy(text, value->text.data, value->text.len);
        text[value->text.len] = '\0';
        double number = strtod(text, &rest);
        if (*rest == '\0') {
            buf_printf(out, "%.17g", number + 0.0); /* Redis keeps -0 in large sets only */
            return;
        }
    }
    show_value(out, value);
}

/* Appends a reply as text in which what is left open stands in one order. `group`: so many
 * children of the aggregate at `depth` belong together. */
static void write_value(struct buf *out, const struct resp_value *value, int depth, uint32_t group,
                        bool shape) {
    const struct resp_value *child = value + 1;
    if (value->count == 0) {
        write_scalar(out, value, shape);
        return;
    }
    char **texts = calloc(value->count + 1, sizeof *texts);
    ck_assert(texts != NULL);
    uint32_t count = 0, step = depth == 0 ? group : 1;
    for (uint32_t i = 0; i < value->count;) {
        struct buf text = {0};
        for (uint32_t k = 0; k < step && i < value->count; k++, i++, child += child->span) {
            write_value(&text, child, depth - 1, group, shape);
            buf_printf(&text, " ");
        }
        texts[count++] = strdup(show_text(&text));
        buf_free(&text);
    }
    if (depth == 0) {
        qsort(texts, count, sizeof *texts, compare_texts);
    }
    buf_printf(out, "%c%u[", value->marker, value->count);
    for (uint32_t i = 0; i < count; i++) {
        buf_printf(out, "%s", texts[i]);
        free(texts[i]);
    }
    buf_printf(out, "]");
    free(texts);
}

/* True of the name of a field that depends on the clock, on how Redis stores a stream, or on its
 * release. */
static bool is_loose_field(const struct pair *pair, const struct resp_value *value) {
    static const char *const names[] = {"idle",  "inactive", "seen-time", "active-time", "radix-",
                                        "idmp-", "pids-",    "iids-",     "nacked-"};
    for (size_t i = 0; i < COUNT(names) && value->type == RESP_BULK; i++) {
        if (resp_slice_begins(value->text, names[i])) {
            return true;
        }
    }
    /* Releases before Redis 8 count these two in another way after entries were removed. */
    return pair->old && value->type == RESP_BULK &&
           (resp_slice_begins(value->text, "lag") ||
            resp_slice_begins(value->text, "entries-read"));
}

/* Appends a reply without such fields. Of a pending entry, which ends with a time and a count, the
 * time is written in hours. */
static void write_timeless(const struct pair *pair, struct buf *out,
                           const struct resp_value *value) {
    const struct resp_value *child = value + 1;
    if (value->count == 0) {
        write_scalar(out, value, false);
        return;
    }
    buf_printf(out, "%c[", value->marker);
    for (uint32_t i = 0; i < value->count; i++, child += child->span) {
        if (is_loose_field(pair, child)) {
            child++;
            i++;
        } else if (i + 2 == value->count && child->marker == ':' && child[1].marker == ':') {
            bool is_date = child->integer > INT64_C(1000000000000);
            buf_printf(out, "%lldh ",
                       is_date              ? -1
                       : child->integer < 0 ? -2
                                            : (long long)child->integer / 3600000);
        } else {
            write_timeless(pair, out, child);
            buf_printf(out, " ");
        }
    }
    buf_printf(out, "]");
}

/* Sorts the entries of a reply of XREADGROUP ... CLAIM. They are the arrays of four. */
static void write_claims(const struct pair *pair, struct buf *out, const struct resp_value *root) {
    char **texts = calloc(root->span, sizeof *texts);
    size_t count = 0;
    ck_assert(texts != NULL);
    for (const struct resp_value *at = root; at < root + root->span;) {
        struct buf text = {0};
        const bool is_entry =
            at != root && at->count == 4 && at[1].marker == '$' && at[at->span - 1].marker == ':';
        if (is_entry || at->count == 0) {
            write_timeless(pair, &text, at);
            texts[count++] = strdup(show_text(&text));
        }
        at += is_entry ? at->span : 1;
        buf_free(&text);
    }
    qsort(texts, count, sizeof *texts, compare_texts);
    for (size_t i = 0; i < count; i++) {
        buf_printf(out, "%s ", texts[i]);
        free(texts[i]);
    }
    free(texts);
}

/* A reply in one spelling; to be freed. */
static char *canonical(const struct pair *pair, const uint8_t *bytes, size_t len,
                       enum freedom freedom) {
    struct resp_reader_limits limits;
    struct resp_reader reader;
    const struct resp_value *root;
    struct buf out = {0};
    size_t consumed;
    resp_reader_limits_default(&limits);
    resp_reader_init(&reader, &limits);
    ck_assert(resp_reader_read(&reader, bytes, len, &consumed, &root) == RD_OK && consumed == len);
    int depth = freedom == PAGE || freedom == PAGE_PAIRS ? 1 : freedom == NONE ? -1 : 0;
    if (freedom == TIMES) {
        write_timeless(pair, &out, root);
    } else if (freedom == CLAIMS) {
        write_claims(pair, &out, root);
    } else {
        write_value(&out, root, depth, freedom == PAIRS || freedom == PAGE_PAIRS ? 2 : 1,
                    freedom >= CHANCE);
    }
    char *text = strdup(show_text(&out));
    buf_free(&out);
    resp_reader_free(&reader);
    return text;
}

/* ---- the same commands to both --------------------------------------------------------------- */

static bool begins(const char *text, const char *with) {
    return strncasecmp(text, with, strlen(with)) == 0;
}

static bool names_field_expiry(const char *line) {
    return begins(line, "hexpire") || begins(line, "hpe") || begins(line, "hgetdel") ||
           begins(line, "hgetex") || begins(line, "hsetex");
}

/* What differs on purpose. */
static bool is_excused(const struct pair *pair, const char *line, const char *redis,
                       const char *own) {
    bool times = begins(line, "ttl") && redis[0] == ':' && own[0] == ':';
    /* 7.2 has what 7.0 refuses, and says it in other words. */
    bool newer =
        pair->old && redis[0] == '-' && (begins(line, "zrank") || begins(line, "zrevrank"));
    /* Of two errors Redis names the one about the member, or stream, that it looks up in between;
     * and 7.0 words one of XREAD otherwise. */
    bool other_error = (begins(line, "geo") || begins(line, "lcs") || begins(line, "xread")) &&
                       redis[0] == '-' && own[0] == '-';
    /* Of a wrong type and wrong arguments it names the type, where fields expire. */
    other_error |= names_field_expiry(line) && begins(redis, "-WRONGTYPE") && own[0] == '-';
    /* Where Valkey and Redis word an error differently, we have that of Redis. */
    other_error |= pair->is_valkey && begins(redis, "-ERR") && begins(own, "-ERR");
    bool other_keys = strstr(own, "denied in cluster mode") != NULL;
    /* Redis compares names up to a zero byte only. */
    bool zeros = begins(line, "sort") && strstr(redis, "\\x00") != NULL;
    /* Redis 8 no longer sorts an empty element as 0, nor takes a negative cursor. */
    newer |= (pair->redis_8 || pair->is_valkey) &&
             (strstr(redis, "into double") != NULL || strstr(redis, "invalid cursor") != NULL);
    return newer || other_error || other_keys || zeros ||
           (times && llabs(strtoll(redis + 1, NULL, 10) - strtoll(own + 1, NULL, 10)) < 60);
}

/* Reads the reply of redis-server; returns whether ours, which was read last, matches it. */
static bool matches(struct pair *pair, const char *line, const char *own_text) {
    size_t len, own_len;
    enum freedom freedom = freedom_of(line);
    const char *text = raw_reply(&pair->redis);
    const uint8_t *bytes = raw_bytes(&pair->redis, &len);
    const uint8_t *own_bytes = raw_bytes(&pair->ours, &own_len);
    ck_assert_msg(strcmp(own_text, "closed") != 0, "closed after %s", line);
    if (len == own_len && memcmp(bytes, own_bytes, len) == 0) {
        return true;
    }
    char *redis = canonical(pair, bytes, len, freedom);
    char *own = canonical(pair, own_bytes, own_len, freedom);
    bool same = strcmp(redis, own) == 0 || is_excused(pair, line, text, own_text);
    if (!same) {
        printf("RESP%d %s\n  redis    %.2000s\n  redynamo %.2000s\n", pair->proto, line, redis,
               own);
    }
    free(redis);
    free(own);
    return same;
}

static bool same_reply(struct pair *pair, const char *line) {
    return matches(pair, line, raw_reply(&pair->ours));
}

/* A command that removes by chance runs here alone; then redis-server is to remove the same. */
static bool pop_by_chance(struct pair *pair, const char *line) {
    struct resp_reader_limits limits;
    struct resp_reader reader;
    const struct resp_value *root;
    struct buf removal = {0};
    char expected[32];
    size_t consumed, len;
    uint32_t removed = 0;
    raw_command(&pair->ours, line);
    raw_reply(&pair->ours);
    const uint8_t *bytes = raw_bytes(&pair->ours, &len);
    resp_reader_limits_default(&limits);
    resp_reader_init(&reader, &limits);
    ck_assert_int_eq(resp_reader_read(&reader, bytes, len, &consumed, &root), RD_OK);
    buf_printf(&removal, "SREM %.*s", (int)strcspn(line + 5, " "), line + 5);
    const struct resp_value *child = root->count > 0 ? root + 1 : root;
    for (uint32_t i = 0; i < (root->count > 0 ? root->count : 1); i++, child += child->span) {
        if (child->type == RESP_BULK) {
            buf_printf(&removal, " \"");
            show_bytes(&removal, child->text.data, child->text.len);
            buf_printf(&removal, "\"");
            removed++;
        }
    }
    resp_reader_free(&reader);
    snprintf(expected, sizeof expected, ":%u", removed);
    bool same = true;
    if (removed > 0) {
        raw_command(&pair->redis, show_text(&removal));
        same = strcmp(raw_reply(&pair->redis), expected) == 0;
    }
    buf_free(&removal);
    return same;
}

/* Returns 1 if the replies differ, else 0. */
static size_t differs(struct pair *pair, const char *line) {
    raw_command(&pair->ours, line);
    raw_command(&pair->redis, line);
    return !same_reply(pair, line);
}

/* From Redis 7.2 on a command creates the consumer that it names, even if it gets no entry. So that
 * 7.0 has the same consumers, both servers create them first. Returns how many replies differ. */
static size_t create_consumers(struct pair *pair, const char *line) {
    char copy[256], command[320], *words[32], *rest = NULL;
    size_t count = 0, group = 2, first = 1, keys = 1, wrong = 0;
    snprintf(copy, sizeof copy, "%s", line);
    while (count < COUNT(words) &&
           (words[count] = strtok_r(count == 0 ? copy : NULL, " ", &rest)) != NULL) {
        group = count > 0 && strcmp(words[count - 1], "GROUP") == 0 ? count : group;
        first = count > 0 && strcmp(words[count - 1], "STREAMS") == 0 ? count : first;
        count++;
    }
    keys = first > 1 ? (count - first) / 2 : keys;
    for (size_t i = first; i < first + keys && group + 1 < count; i++) {
        snprintf(command, sizeof command, "XGROUP CREATECONSUMER %s %s %s", words[i], words[group],
                 words[group + 1]);
        wrong += differs(pair, command);
    }
    return wrong;
}

/* Sends `head` to `to` with the string that `from` replies to `line` as its last argument. */
static void pass_on(struct raw *from, const char *line, struct raw *to, const char *head) {
    struct buf command = {0};
    size_t len;
    raw_command(from, line);
    raw_reply(from);
    const uint8_t *bytes = raw_bytes(from, &len), *body = memchr(bytes, '\n', len);
    ck_assert_msg(bytes[0] == '$' && bytes[1] != '-', "%s gives no string", line);
    buf_printf(&command, "%s \"", head);
    for (const uint8_t *at = body + 1; at < bytes + len - 2; at++) {
        buf_printf(&command, "\\x%02x", *at);
    }
    buf_printf(&command, "\"");
    raw_command(to, show_text(&command));
    ck_assert_msg(raw_reply(to)[0] != '-', "%s: %s", head, show_text(&to->text));
    buf_free(&command);
}

/* Each server restores what the other has dumped of a key. */
static size_t swap_dumps(struct pair *pair, const char *dump) {
    size_t wrong = differs(pair, "DEL {s}copy");
    pass_on(&pair->ours, dump, &pair->redis, "RESTORE {s}copy 0");
    pass_on(&pair->redis, dump, &pair->ours, "RESTORE {s}copy 0");
    return wrong;
}

/* One at a time. */
static size_t compare_streams(struct pair *pair, struct prng *prng) {
    struct buf text = {0};
    size_t wrong = 0;
    for (size_t i = 0; i < WINDOW && wrong == 0; i++) {
        random_stream(prng, pair->step++, pair->redis_8, &text);
        const char *line = (const char *)buf_data(&text);
        if (pair->old &&
            (begins(line, "xreadgroup") || begins(line, "xclaim") || begins(line, "xautoclaim"))) {
            wrong += create_consumers(pair, line);
        }
        raw_command(&pair->ours, line);
        const char *own = raw_reply(&pair->ours);
        if (pair->old && strstr(own, "current max_deleted_entry_id") != NULL) {
            continue; /* 7.0 allows such an XSETID */
        }
        raw_command(&pair->redis, line);
        wrong += !matches(pair, line, own);
    }
    buf_free(&text);
    wrong += differs(pair, "XGROUP CREATE {s}t g 0 MKSTREAM");
    wrong += swap_dumps(pair, "DUMP {s}t");
    return wrong + differs(pair, "XINFO STREAM {s}copy FULL COUNT 0");
}

/* In windows, so that commands also overtake each other where they may. */
static size_t compare_window(struct pair *pair, struct prng *prng) {
    struct buf lines[WINDOW] = {{0}};
    size_t wrong = 0, count = 0;
    bool pops = false;
    while (count < WINDOW && !pops) {
        const uint64_t kind = pair->redis_8 ? prng_below(prng, 8) : 7;
        (kind == 0   ? random_field_expiry
         : kind <= 3 ? random_newest
                     : random_collection)(prng, &lines[count]);
        pops = begins((const char *)buf_data(&lines[count]), "spop ");
        count += !pops;
    }
    for (size_t i = 0; i < count; i++) {
        raw_command(&pair->ours, (const char *)buf_data(&lines[i]));
        raw_command(&pair->redis, (const char *)buf_data(&lines[i]));
    }
    for (size_t i = 0; i < count; i++) {
        wrong += !same_reply(pair, (const char *)buf_data(&lines[i]));
    }
    if (pops && wrong == 0) {
        wrong += !pop_by_chance(pair, (const char *)buf_data(&lines[count]));
    }
    for (size_t i = 0; i < WINDOW; i++) {
        if (wrong > 0 && buf_len(&lines[i]) > 0) {
            printf("  %s\n", (const char *)buf_data(&lines[i]));
        }
        buf_free(&lines[i]);
    }
    return wrong;
}

static size_t compare_with_valkey(struct pair *pair, struct prng *prng) {
    struct buf line = {0};
    size_t wrong = 0;
    for (size_t i = 0; i < WINDOW && wrong == 0; i++) {
        random_of_valkey(prng, &line);
        wrong += differs(pair, (const char *)buf_data(&line));
    }
    buf_free(&line);
    return wrong;
}

static uint64_t setting(const char *name, uint64_t otherwise) {
    const char *text = getenv(name);
    return text != NULL ? strtoull(text, NULL, 10) : otherwise;
}

static void compare(size_t (*window)(struct pair *, struct prng *), int commands, size_t nodes,
                    const char *directives) {
    const char *program = getenv(window == compare_with_valkey ? "VALKEY_SERVER" : "REDIS_SERVER");
    struct pair pair;
    struct prng prng;
    uint64_t count = setting("REDYNAMO_COMMANDS", (uint64_t)test_share(commands));
    size_t wrong = 0;
    begin_with(&pair, program, nodes, directives);
    prng_seed(&prng, setting("REDYNAMO_SEED", 1));
    for (uint64_t i = 0; i < count && wrong == 0; i += WINDOW) {
        if (i % TURN == 0) {
            change_places(&pair, i / TURN);
        }
        wrong = window(&pair, &prng);
    }
    end(&pair);
    fflush(stdout);
    ck_assert_msg(wrong == 0, "%zu replies differ, see above", wrong);
}

START_TEST(same_replies_to_random_commands) {
    compare(compare_window, COMMANDS, 3, "");
}
END_TEST

START_TEST(same_replies_as_valkey) {
    compare(compare_with_valkey, COMMANDS / 5, 3, "");
}
END_TEST

/* Sends a command with the arguments 0 to `count` - 1 behind it, each `times` times. */
static size_t differs_with_many(struct pair *pair, const char *head, unsigned count,
                                unsigned times) {
    struct buf line = {0};
    buf_printf(&line, "%s", head);
    for (unsigned i = 0; i < count * times; i++) {
        buf_printf(&line, " %u", i / times);
    }
    size_t wrong = differs(pair, show_text(&line));
    buf_free(&line);
    return wrong;
}

/* Counts the members that SSCAN shows from cursor 0 to its end, and returns the calls. */
static unsigned scan_all(struct client *c, const char *key, unsigned *seen, size_t count) {
    char cursor[24] = "0";
    unsigned calls = 0;
    do {
        const char *argv[] = {"SSCAN", key, cursor, "COUNT", "50"};
        redisReply *reply = client_call(c, 5, argv, NULL);
        ck_assert_uint_eq(reply->elements, 2);
        snprintf(cursor, sizeof cursor, "%s", reply->element[0]->str);
        for (size_t i = 0; i < reply->element[1]->elements; i++) {
            seen[strtoul(reply->element[1]->element[i]->str, NULL, 10) % count]++;
        }
        freeReplyObject(reply);
        calls++;
    } while (strcmp(cursor, "0") != 0);
    return calls;
}

/* What the random commands leave out: scripts, other databases, the keyspace. */
static const char *const large_lines[] = {
    "DBSIZE",
    "KEYS *s",
    "SCAN 0 COUNT 1000 TYPE hash",
    "TYPE {s}s",
    "HINCRBY {s}h 300 5",
    "HGET {s}h 300",
    "HLEN {s}h",
    "HVALS {s}h",
    "SMEMBERS {s}h",
    "GET {s}s",
    "LPUSH {s}h x",
    "EVAL \"for i = 1, 50 do redis.call('SREM', KEYS[1], i) end\" 1 {s}s",
    "EVAL \"redis.call('SADD', KEYS[1], -1) return redis.call('HGET', '{s}h', 9)\" 1 {s}s",
    "SCARD {s}s",
    "MSET {s}w400 -5 {s}w401 -6",
    "SORT {s}s BY {s}w* LIMIT 0 2",
    "WATCH {s}s",
    "SREM {s}s 499",
    "MULTI",
    "SCARD {s}s",
    "EXEC",
    "WATCH {s}s",
    "SISMEMBER {s}s 498",
    "MULTI",
    "SMOVE {s}s {s}t 498",
    "EXEC",
    "EXPIRE {s}s 1000",
    "SADD {s}s new",
    "TTL {s}s",
    "RENAME {s}s {s}t",
    "TTL {s}t",
    "SCARD {s}t",
    "EXISTS {s}s",
    "MOVE {s}h 1",
    "EXISTS {s}h",
    "SELECT 1",
    "DBSIZE",
    "HGETALL {s}h",
    "FLUSHDB",
    "HSET {s}h 300 1",
    "HGETALL {s}h",
    "SELECT 0",
    "SET {s}t text",
    "GET {s}t",
    "DEL {s}t",
    "SADD {s}t 1",
    "SMEMBERS {s}t"};

START_TEST(keys_with_nodes_are_keys_like_others) {
    struct pair pair;
    struct client c;
    unsigned seen[500] = {0};
    begin(&pair);
    size_t wrong = differs_with_many(&pair, "SADD {s}s", COUNT(seen), 1);
    wrong += differs_with_many(&pair, "HSET {s}h", COUNT(seen), 2);
    client_open(&c, pair.cluster->nodes[1].port);
    ck_assert_uint_gt(scan_all(&c, "{s}s", seen, COUNT(seen)), 5);
    for (size_t i = 0; i < COUNT(seen); i++) {
        ck_assert_uint_eq(seen[i], 1);
    }
    expect(&c, "*\"499\"*", "DYNGET {s}h ELEMENT 499");
    expect(&c, "*\"499\"*", "DYNSIBLINGS {s}h 499");
    expect(&c, "*\"499\"*", "DYNSIBLINGS {s}h");
    client_close(&c);
    for (size_t i = 0; i < COUNT(large_lines); i++) {
        wrong += differs(&pair, large_lines[i]);
    }
    end(&pair);
    fflush(stdout);
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

START_TEST(same_replies_of_consumer_groups) {
    compare(compare_streams, COMMANDS / 5, 3, "");
}
END_TEST

/* Many nodes of entries, long strings, great steps between ids; and a move to another database. */
START_TEST(large_streams_go_both_ways) {
    struct pair pair;
    struct buf line = {0};
    size_t wrong = 0;
    begin(&pair);
    for (unsigned long long i = 1; i <= 330; i++) {
        buf_truncate(&line, 0);
        buf_printf(&line, "XADD {s}t %llu-%llu f%d %0*d", i * i << 40, i * 0x9e3779b97f4a7c15u,
                   i % 7 == 0, i % 110 == 0 ? 17000 : (int)(i % 140), (int)i);
        wrong += differs(&pair, show_text(&line));
    }
    wrong += differs(&pair, "XTRIM {s}t MAXLEN 320") + swap_dumps(&pair, "DUMP {s}t");
    wrong += differs(&pair, "XREVRANGE {s}copy + -") + differs(&pair, "MOVE {s}copy 1");
    wrong += differs(&pair, "SELECT 1") + differs(&pair, "XRANGE {s}copy - +");
    buf_free(&line);
    end(&pair);
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

/* Adds `count` elements of many lengths, from number `first` on. */
static size_t add_elements(struct pair *pair, const char *key, unsigned first, unsigned count) {
    struct buf line = {0};
    size_t wrong = 0;
    for (unsigned i = first, end = first + count; i < end;) {
        buf_truncate(&line, 0);
        buf_printf(&line, "PFADD %s", key);
        for (unsigned taken = 0; taken < 1000 && i < end; taken++, i++) {
            buf_printf(&line, " %0*u", (int)(i % 20), i);
        }
        wrong += differs(pair, show_text(&line));
    }
    buf_free(&line);
    return wrong;
}

START_TEST(same_hyperloglogs) {
    static const char *const looks[] = {
        "PFCOUNT {s}a",           "PFDEBUG ENCODING {s}a", "PFCOUNT {s}a {s}b {s}none",
        "PFMERGE {s}c {s}a {s}b", "PFCOUNT {s}c",          "PFCOUNT {s}copy",
        "PFADD {s}copy x \"\"",   "PFCOUNT {s}copy",       "PFDEBUG GETREG {s}copy",
        "PFCOUNT {s}set",         "PFMERGE {s}set {s}b",   "PFCOUNT {s}set"};
    static const char *const edges[] = {"PFADD e",
                                        "PFADD e",
                                        "GET e",
                                        "PFMERGE f",
                                        "GET f",
                                        "EXPIRE f 100000",
                                        "PFADD f a b c",
                                        "PFMERGE f",
                                        "TTL f",
                                        "GET f",
                                        "PFDEBUG DECODE f",
                                        "PFDEBUG WHAT f",
                                        "PFDEBUG TODENSE f",
                                        "GET f",
                                        "PFDEBUG DECODE f",
                                        "PFDEBUG TODENSE no",
                                        "PFCOUNT no",
                                        "SET {s}x text",
                                        "PFADD {s}x a",
                                        "PFCOUNT {s}x",
                                        "PFMERGE {s}a {s}x",
                                        "RPUSH l a",
                                        "PFADD l a",
                                        "PFCOUNT l",
                                        "APPEND e x",
                                        "PFCOUNT e",
                                        "PFMERGE e",
                                        "APPEND f x",
                                        "PFCOUNT f",
                                        "MULTI",
                                        "PFADD {s}m a b",
                                        "PFCOUNT {s}m",
                                        "EXEC",
                                        "EVAL \"return redis.call('PFCOUNT', KEYS[1])\" 1 {s}m"};
    struct pair pair;
    size_t wrong = 0;
    begin(&pair);
    for (unsigned count = 1, first = 0; count < 30000; first += count, count *= 3) {
        wrong += add_elements(&pair, "{s}a", first, count);
        wrong += add_elements(&pair, "{s}b", first / 2 * 3, 50) + swap_dumps(&pair, "DUMP {s}a");
        pass_on(&pair.ours, "GET {s}a", &pair.redis, "SET {s}set");
        wrong += differs(&pair, "PFCOUNT {s}a"); /* Redis caches it in the value */
        pass_on(&pair.redis, "GET {s}a", &pair.ours, "SET {s}set");
        for (size_t i = 0; i < COUNT(looks); i++) {
            wrong += differs(&pair, looks[i]);
        }
    }
    for (size_t i = 0; i < COUNT(edges); i++) {
        wrong += differs(&pair, edges[i]);
    }
    raw_command(&pair.ours, "PFSELFTEST");
    raw_expect(&pair.ours, "+OK");
    end(&pair);
    fflush(stdout);
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

/* Appends a HyperLogLog of these elements as a sibling of all that the key holds. */
static void add_sibling(struct pair *pair, const char *key, const char *elements) {
    char line[80];
    raw_command(&pair->redis, "DEL h");
    snprintf(line, sizeof line, "PFADD h %s", elements);
    raw_command(&pair->redis, line);
    raw_expect(&pair->redis, ":*");
    raw_expect(&pair->redis, ":1");
    snprintf(line, sizeof line, "DYNSET %s", key);
    pass_on(&pair->redis, "GET h", &pair->ours, line);
}

/* DYNSET without a context leaves siblings, as two sides of a partition do. Whatever reads or
 * rewrites the value must keep the elements of all. */
START_TEST(concurrent_hyperloglogs_all_count) {
    static const struct {
        const char *change, *count;
    } rows[] = {{"PING", "PFCOUNT {s}k"},
                {"PING", "PFCOUNT {s}k {s}none"},
                {"PFADD {s}k a", "PFCOUNT {s}k"},
                {"EXPIRE {s}k 1000", "PFCOUNT {s}k"},
                {"PFMERGE {s}to {s}k", "PFCOUNT {s}to"},
                {"RENAME {s}k {s}to", "PFCOUNT {s}to"},
                {"COPY {s}k elsewhere", "PFCOUNT elsewhere"},
                {"MOVE {s}k 1", "EVAL \"return redis.call('PFCOUNT', KEYS[1])\" 1 {s}k"}};
    struct pair pair;
    begin(&pair);
    for (size_t i = 0; i < COUNT(rows); i++) {
        raw_command(&pair.ours, "DEL {s}k {s}to");
        raw_expect(&pair.ours, ":*");
        add_sibling(&pair, "{s}k", "a b c");
        add_sibling(&pair, "{s}k", "c d e");
        pass_on(&pair.ours, "GET {s}k", &pair.redis, "SET h");
        raw_command(&pair.redis, "PFCOUNT h");
        raw_expect(&pair.redis, ":5");
        raw_command(&pair.ours, rows[i].change);
        raw_reply(&pair.ours);
        raw_command(&pair.ours, i + 1 == COUNT(rows) ? "SELECT 1" : "SELECT 0");
        raw_expect(&pair.ours, "+OK");
        raw_command(&pair.ours, rows[i].count);
        raw_expect(&pair.ours, ":5");
    }
    end(&pair);
}
END_TEST

/* A node that is alone reads and writes without requests. */
START_TEST(same_replies_of_one_node) {
    compare(compare_window, COMMANDS / 2, 1, "");
}
END_TEST

START_TEST(same_replies_of_a_strict_database) {
    compare(compare_window, COMMANDS / 5, 3, "partitioner database\nstrict-databases 0\n");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("collections");
    TCase *tcase = run_group(suite, NULL, NULL);
    tcase_add_test(tcase, same_replies_to_random_commands);
    tcase_add_test(tcase, keys_with_nodes_are_keys_like_others);
    tcase_add_test(tcase, same_replies_of_consumer_groups);
    tcase_add_test(tcase, large_streams_go_both_ways);
    tcase_add_test(tcase, same_hyperloglogs);
    tcase_add_test(tcase, concurrent_hyperloglogs_all_count);
    tcase_add_test(tcase, same_replies_of_one_node);
    if (getenv("VALKEY_SERVER") != NULL) {
        tcase_add_test(tcase, same_replies_as_valkey);
    }
    TCase *strict = run_group(suite, NULL, NULL);
    tcase_set_tags(strict, "strict");
    tcase_add_test(strict, same_replies_of_a_strict_database);
    return run_tests(suite);
}
