/* Commands on JSON documents and Bloom filters, on three nodes. No Redis with the modules is at
 * hand, so the replies are those that the documentation and the client libraries expect. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/module_payloads.h"

#define SQLITE_NODE 2

static struct cluster *cluster;
static struct client client;

/* With sanitizers on a busy machine, a search up to its limit outlasts the usual timeouts. */
static void start(void) {
    cluster = cluster_start_mixed(3, SQLITE_NODE,
                                  "notify-keyspace-events KEA\nstrict-databases 2\n"
                                  "request-timeout 60000\nfailure-timeout 120000\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

static void connect_client(void) {
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "+OK", "FLUSHALL");
}

static void close_client(void) {
    client_close(&client);
}

/* A reply as it is sent, where that is a string, so that JSON needs no second quoting. */
static void play(const struct exchange *table, size_t count) {
    struct raw raw;
    raw_open(&raw, cluster->nodes[1].port);
    for (size_t i = 0; i < count; i++) {
        size_t len = 0;
        raw_command(&raw, table[i].command);
        const char *shown = raw_reply(&raw);
        const char *bytes = (const char *)raw_bytes(&raw, &len);
        const char *wanted = table[i].reply;
        if (wanted[0] != '=') {
            ck_assert_msg(show_matches(wanted, shown), "%s: %s", table[i].command, shown);
            continue;
        }
        const char *text = (const char *)memchr(bytes, '\n', len) + 1;
        ck_assert_msg(bytes[0] == '$' && (size_t)(bytes + len - text) == strlen(wanted + 1) + 2 &&
                          memcmp(text, wanted + 1, strlen(wanted + 1)) == 0,
                      "%s: %s", table[i].command, shown);
    }
    raw_close(&raw);
}

/* In these tables a reply that begins with '=' is exactly that string. */
#define PLAY_TEXTS(table) play(table, sizeof(table) / sizeof((table)[0]))

START_TEST(texts_are_read_strictly_and_printed_in_one_form) {
    static const struct exchange table[] = {
        {"JSON.SET k $ ' [ 1.0, 1e2, -0, 0.1, 1E-7, 0.00001, 1.5e+300, 1e16, 123456789012345678901 "
         "]'",
         "+OK"},
        {"JSON.GET k", "=[1.0,100.0,-0.0,0.1,1e-7,0.00001,1.5e300,1e16,1.2345678901234568e20]"},
        {"JSON.SET k . [9007199254740993,-9223372036854775808,18446744073709551615]", "+OK"},
        {"JSON.GET k", "=[9007199254740993,-9223372036854775808,18446744073709551615]"},
        {"JSON.SET k $ '{\"z\":1,\"\\u0061\\n\":\"\\/\\u0001\\ud834\\udd1e\",\"z\":[],\"\":{}}'",
         "+OK"},
        {"JSON.GET k", "={\"z\":[],\"a\\n\":\"/\\u0001\xf0\x9d\x84\x9e\",\"\":{}}"},
        {"JSON.STRLEN k '$[\"a\\n\"]'", "[:6]"},
        {"JSON.SET k $ ''", "-EOF while parsing a value at line 1 column 0"},
        {"JSON.SET k $ hello", "-expected value at line 1 column 1"},
        {"JSON.SET k $ {a:1}", "-key must be a string at line 1 column 2"},
        {"JSON.SET k $ [1,]", "-trailing comma at line 1 column 4"},
        {"JSON.SET k $ \"[1,\\n2 3]\"", "-expected `,` or `]` at line 2 column 3"},
        {"JSON.SET k $ '{} x'", "-trailing characters at line 1 column 4"},
        {"JSON.SET k $ 01", "-invalid number at *"},
        {"JSON.SET k $ 1e999", "-number out of range at line 1 column 5"},
        {"JSON.SET k $ '\"\\ud834\"'", "-lone leading surrogate *"},
        {"JSON.SET k $ \"\\\"\\xc0\\x80\\\"\"", "-invalid unicode code point *"},
        {"JSON.SET k $ \"\\\"\\t\\\"\"", "-control character *"},
        {"JSON.OBJKEYS k", "[\"z\", \"a\\n\", \"\"]"},
        {"JSON.SET k $ '{\"a\":[1,{}],\"b\":2}'", "+OK"},
        {"JSON.GET k INDENT > NEWLINE | SPACE _ .", "={|>\"a\":_[|>>1,|>>{}|>],|>\"b\":_2|}"}};
    PLAY_TEXTS(table);
}
END_TEST

START_TEST(paths) {
    static const struct exchange table[] = {
        {"JSON.SET k $ '{\"max\":9,\"l\":[0,1,2,3,4],\"b\":[{\"t\":\"Sword\",\"p\":8.5,\"i\":[1]},"
         "{\"t\":\"moby 1\",\"p\":9},{\"t\":\"Lord\",\"p\":23,\"i\":[1]}],\"a.b\":{\"p\":null}}'",
         "+OK"},
        {"JSON.GET k $..p", "=[8.5,9,23,null]"},
        {"JSON.GET k $.l[0,-1,7,-7]", "=[0,4]"},
        {"JSON.GET k $.l[1:-1] $.l[::2] $.l[:-4:-1] $.l[9:]",
         "={\"$.l[1:-1]\":[1,2,3],\"$.l[::2]\":[0,2,4],\"$.l[:-4:-1]\":[4,3,2],\"$.l[9:]\":[]}"},
        {"JSON.GET k \"$['a.b',\\\"max\\\"]\"", "=[{\"p\":null},9]"},
        {"JSON.GET k $.b[1].*", "=[\"moby 1\",9]"},
        {"JSON.GET k '$.b[?(@.p <= $.max && !(@.p == 9.0))].t'", "=[\"Sword\"]"},
        {"JSON.GET k '$.b[?(@.p > 20 || @.t >= \"m\")].p'", "=[9,23]"},
        {"JSON.GET k $.b[?(@.i)].p $.b[?(@.i==$.b[0].i)].p $..[?(@==null)]",
         "={\"$.b[?(@.i)].p\":[8.5,23],\"$.b[?(@.i==$.b[0].i)].p\":[8.5,23],"
         "\"$..[?(@==null)]\":[null]}"},
        {"JSON.GET k '$.b[?(@.t =~ \"(?i)^(s|L)w?or[a-e]{1,2}$\")].p'", "=[8.5,23]"},
        {"JSON.GET k '$.b[?(@.t =~ \"\\w+\\s\\b\\d\")].p'", "=[9]"},
        {"JSON.GET k '$.b[?(@.t =~ \"(?is)[[:digit:]]|^LO\")].p'", "=[9,23]"},
        {"JSON.GET k '$.b[?(@.t =~ \"(\")].p'",
         "-ERR the pattern '(' is wrong or not supported, near position 1"},
        {"JSON.MGET k k '$.b[?(@.t =~ \"(?x)S\")]'", "-ERR the pattern '(?x)S' is wrong *"},
        {"JSON.DEL k '$.b[?(!(@.t =~ \"(?=S)\"))]'", "-ERR the pattern *"},
        {"JSON.GET k b[2].t", "=\"Lord\""},
        {"JSON.GET k .max .l[1] .max", "={\".max\":9,\".l[1]\":1}"},
        {"JSON.GET k .max $.no", "={\".max\":[9],\"$.no\":[]}"},
        {"JSON.GET k .no", "-ERR Path '$.no' does not exist"},
        {"JSON.GET k $.l[", "-Error occurred on position 4, *"},
        {"JSON.DEL k $.l[?(@>1]", "-Error occurred on position 9, *"},
        {"JSON.GET none $", "nil"}};
    PLAY_TEXTS(table);
}
END_TEST

START_TEST(a_comparison_asks_each_of_several_values) {
    static const struct exchange table[] = {
        {"JSON.SET k $ '[{\"id\":1,\"t\":[\"new\",\"red\"]},{\"id\":2,\"t\":[\"red\"]},"
         "{\"id\":3,\"t\":[\"old\",\"new\",7]},{\"id\":4,\"t\":[]}]'",
         "+OK"},
        {"JSON.GET k '$[?(@.t[*]==\"red\")].id'", "=[1,2]"},
        {"JSON.GET k '$[?(\"red\"==@.t[*])].id'", "=[1,2]"},
        {"JSON.GET k '$[?(@.t[*]!=\"red\")].id'", "=[3,4]"},
        {"JSON.GET k '$[?(@..*>5)].id'", "=[3]"},
        {"JSON.GET k '$[?(@.t[*]=~\"^n\")].id'", "=[1,3]"},
        {"JSON.GET k '$[?(@.t[*]==$[2].t[*])].id'", "=[1,3]"}};
    PLAY_TEXTS(table);
}
END_TEST

START_TEST(inner_arrays_change_first) {
    static const struct exchange table[] = {
        {"JSON.SET k $ '{\"rows\":[[\"a\",\"b\"],[\"c\",\"d\"]]}'", "+OK"},
        {"JSON.ARRTRIM k $..* 0 0", "[:1, :1, :1, nil, nil, nil, nil]"},
        {"JSON.GET k", "={\"rows\":[[\"a\"]]}"},
        {"JSON.SET k $ '{\"a\":[[1,2],{\"a\":[3,4]}]}'", "+OK"},
        {"JSON.ARRPOP k $..a", "[\"{\\\"a\\\":[3]}\", \"4\"]"},
        {"JSON.ARRPOP k ..*", "=2"},
        {"JSON.GET k", "={\"a\":[]}"},
        {"JSON.SET k $ [1,2]", "+OK"},
        {"JSON.ARRPOP k .*", "-ERR Path '$.*' does not exist or not an array"}};
    PLAY_TEXTS(table);
}
END_TEST

/* Each text may be searched a few times, but not again and again. */
START_TEST(the_limit_of_a_pattern_follows_the_bytes) {
    static const char path[] = "$[?(@.text=~\"(?i).*parcel.*\")].id";
    expect(&client, "+OK",
           "EVAL \"local all = {} for i = 1, 2000 do all[i] = {id = i, text = string.rep('plain "
           "words of a note ', 45) .. (i == 7 and 'Parcel' or '')} end "
           "return redis.call('JSON.SET', KEYS[1], '$', cjson.encode(all))\" 1 k");
    expect(&client, "\"[7]\"", "JSON.GET k '%s'", path);
    expect(&client, "\"[7]\"", "EVAL \"return redis.call('JSON.GET', KEYS[1], ARGV[1])\" 1 k '%s'",
           path);
    expect(&client, "-TOOLARGE *", "JSON.GET k '$[?($[0].text=~\"(?i).*parcel.*\")].id'");
}
END_TEST

START_TEST(values_are_set_merged_and_removed) {
    static const struct exchange table[] = {
        {"JSON.SET k $.a 1", "-ERR new objects must be created at the root"},
        {"JSON.SET k $ 1 XX", "nil"},
        {"JSON.SET k $ '{\"z\":1,\"l\":[1]}' NX", "+OK"},
        {"JSON.SET k $ 2 NX", "nil"},
        {"JSON.SET k $.z 2 NX", "nil"},
        {"JSON.SET k $.a 2 XX", "nil"},
        {"JSON.SET k $.a 2 NX XX", "-ERR syntax error"},
        {"JSON.SET k $.no.such 2", "nil"},
        {"JSON.SET k $.l[1] 2", "-ERR array index out of range"},
        {"JSON.SET k $..new 2", "-Err wrong static path"},
        {"MULTI", "+OK"},
        {"DEL k", "+QUEUED"},
        {"JSON.SET k $ '{\"z\":1,\"l\":[1]}'", "+QUEUED"},
        {"JSON.SET k $.y 2", "+QUEUED"},
        {"JSON.SET k $.x 3", "+QUEUED"},
        {"EXEC", "[:1, +OK, +OK, +OK]"},
        {"JSON.SET k .a '{\"z\":4}'", "+OK"},
        {"JSON.SET k $..z 0.5", "+OK"},
        {"JSON.GET k", "={\"z\":0.5,\"l\":[1],\"y\":2,\"x\":3,\"a\":{\"z\":0.5}}"},
        {"JSON.MERGE k $ '{\"y\":null,\"l\":{\"m\":1,\"n\":null},\"a\":{\"b\":[null]}}'", "+OK"},
        {"JSON.MERGE k $.x null", "+OK"},
        {"JSON.GET k", "={\"z\":0.5,\"l\":{\"m\":1},\"a\":{\"z\":0.5,\"b\":[null]}}"},
        {"JSON.CLEAR k $..z", ":2"},
        {"JSON.CLEAR k $.*", ":2"},
        {"JSON.GET k", "={\"z\":0,\"l\":{},\"a\":{}}"},
        {"JSON.FORGET k $.no", ":0"},
        {"JSON.DEL k \"$['z','l','z']\"", ":2"},
        {"JSON.DEL k", ":1"},
        {"EXISTS k", ":0"},
        {"JSON.CLEAR k", "-ERR could not perform this operation on a key that doesn't exist"},
        {"JSON.MSET a $ '{\"n\":1}' b $ '{\"n\":2}'", "+OK"},
        {"JSON.MSET a $.n 3 b $ {", "-EOF while parsing an object *"},
        {"JSON.MSET a $.n 3 b", "-ERR wrong number of arguments for 'json.mset' command"},
        {"JSON.MSET {a}1 $ 1 {a}2 $.n 1", "-ERR new objects must be created at the root"},
        {"SET s text", "+OK"},
        {"JSON.MGET a b s {a}1 $.n", "[\"[1]\", \"[2]\", nil, nil]"},
        {"JSON.MSET b $.m 5 s $ 1", "-Existing key has wrong Redis type (*1 of the 2 writes*"},
        {"JSON.MGET a b .m", "[nil, \"5\"]"},
        {"JSON.GET s", "-Existing key has wrong Redis type"},
        {"GET a", "-WRONGTYPE *"},
        {"SORT a", "-WRONGTYPE *"}};
    PLAY_TEXTS(table);
}
END_TEST

START_TEST(scalars_and_arrays_change_where_they_stand) {
    static const struct exchange table[] = {
        {"JSON.SET k $ '{\"n\":1,\"s\":\"a\",\"b\":true,\"l\":[1,2],\"o\":{\"n\":2.5}}'", "+OK"},
        {"JSON.TYPE k $.*", "[\"integer\", \"string\", \"boolean\", \"array\", \"object\"]"},
        {"JSON.NUMINCRBY k $.* 2", "=[3,null,null,null,null]"},
        {"JSON.NUMMULTBY k $..n 2", "=[6,5.0]"},
        {"JSON.NUMPOWBY k .n 2", "=36"},
        {"JSON.NUMINCRBY k $..n 9223372036854775807", "-ERR numeric overflow"},
        {"JSON.NUMMULTBY k .o.n 1e308", "-result is not a number"},
        {"JSON.NUMINCRBY k .s 1", "-ERR Path '$.s' does not exist or does not contains a number"},
        {"JSON.NUMINCRBY k .n true", "-bad input number"},
        {"JSON.STRAPPEND k $.* '\"\\n\"'", "[nil, :2, nil, nil, nil]"},
        {"JSON.STRAPPEND k .s b", "-expected value at line 1 column 1"},
        {"JSON.STRLEN k .n",
         "-WRONGTYPE wrong type of path value - expected string but found integer"},
        {"JSON.TOGGLE k $.b", "[:0]"},
        {"JSON.TOGGLE k .b", "=true"},
        {"JSON.ARRAPPEND k $.l 3 '{\"a\":[4]}'", "[:4]"},
        {"JSON.ARRINSERT k .l -3 7 8", ":6"},
        {"JSON.ARRINSERT k $.l 7 0", "-ERR index out of bounds"},
        {"JSON.ARRINDEX k $.l '{\"a\":[4]}'", "[:5]"},
        {"JSON.ARRINDEX k .l 8 3", ":-1"},
        {"JSON.ARRINDEX k .l 8 -9 -3", ":2"},
        {"JSON.ARRPOP k .l", "={\"a\":[4]}"},
        {"JSON.ARRPOP k $.l -99", "[\"1\"]"},
        {"JSON.ARRTRIM k $.l 1 -2", "[:2]"},
        {"JSON.ARRLEN k $.*", "[nil, nil, nil, :2, nil]"},
        {"JSON.ARRLEN k .o", "-ERR Path '.o' does not exist or not an array"},
        {"JSON.OBJLEN k", ":5"},
        {"JSON.GET k", "={\"n\":36,\"s\":\"a\\n\",\"b\":true,\"l\":[8,2],\"o\":{\"n\":5.0}}"},
        {"JSON.RESP k", "[+{, \"n\", :36, \"s\", \"a\\n\", \"b\", +true, \"l\", [+[, :8, :2], *"},
        {"JSON.DEBUG MEMORY k $.n", "[:*]"},
        {"JSON.DEBUG HELP", "[\"MEMORY *"},
        {"JSON.ARRTRIM k .l 2 9", ":0"},
        {"JSON.ARRPOP k .l", "nil"},
        {"HELLO 3", "*"},
        {"JSON.NUMINCRBY k $..n 1", "[:37, ,6]"},
        {"JSON.TYPE k $.n", "[[\"integer\"]]"},
        {"JSON.GET k FORMAT EXPAND $.o $.b", "[[{\"n\": ,6}], [#t]]"},
        {"JSON.GET k $.n", "=[37]"}};
    PLAY_TEXTS(table);
}
END_TEST

static void expect_nested(const char *path, int depth, const char *reply) {
    char text[512] = "";
    memset(text, '[', (size_t)depth);
    memset(text + depth, ']', (size_t)depth);
    expect(&client, reply, "JSON.SET k %s %s", path, text);
}

/* None of them matches anything. */
static void expect_too_many_long_paths(void) {
    enum { PATHS = 20, BYTES = 60000 };
    const char *argv[2 + PATHS] = {"JSON.GET", "k"};
    char *path = calloc(BYTES + 1, 1);
    memset(path, 'a', BYTES);
    path[0] = '$';
    path[1] = '.';
    for (size_t i = 0; i < PATHS; i++)
        argv[2 + i] = path;
    redisReply *reply = client_call(&client, 2 + PATHS, argv, NULL);
    ck_assert(reply->type == REDIS_REPLY_ERROR && strstr(reply->str, "too much work") != NULL);
    freeReplyObject(reply);
    free(path);
}

START_TEST(limits) {
    expect_nested("$", 129, "-recursion limit exceeded at line 1 column 129");
    expect_nested("$", 128, "+OK");
    expect_nested("$[0]", 128, "-recursion limit exceeded");
    expect_nested("$[0]", 127, "+OK");
    expect(&client, "-recursion limit exceeded", "JSON.ARRAPPEND k $..* []");
    expect(&client, "-TOOLARGE this path takes too much work*", "JSON.DEL k $..*..*..*..*");
    expect(&client, "-TOOLARGE a path can have *", "JSON.GET k $[?%s@]",
           "!!!!!!!!!!!!!!!!!!!!!!!!!!!!!!!!");
    expect_too_many_long_paths();
    expect(&client, "[:1]", "JSON.ARRLEN k $[0][0]");
    expect(&client, "+OK", "JSON.SET k $ '[\"%0200d\"]'", 0);
    expect(&client, "\"[]\"", "JSON.GET k '$[?@ =~ \"^(0*)*(0|00)+x\"]'");
    expect(&client, "-TOOLARGE *", "JSON.GET k '$[?@ =~ \"(0{999}){999}\"]'");
}
END_TEST

START_TEST(they_are_keys_like_all_others) {
    static const char *const kinds[][4] = {
        {"JSON.SET k $ '{\"z\":[1],\"a\":2}'", "ReJSON-RL", "JSON.OBJKEYS %s", "[\"z\", \"a\"]"},
        {"BF.INSERT k CAPACITY 1 ERROR 0.0001 ITEMS a b", "MBbloom--", "BF.MEXISTS %s a b c",
         "[:1, :1, :0]"}};
    const char *const *kind = kinds[_i];
    char read[64];
    (void)ask(&client, "%s", kind[0]);
    expect(&client, ":1", "EXPIRE k 1000");
    (void)ask(&client, "%s", kind[0]);
    expect(&client, ":1", "COPY k {k}copy");
    expect(&client, "+OK", "RENAME {k}copy {k}new");
    expect(&client, ":1", "PERSIST {k}new");
    expect(&client, "+OK",
           "EVAL \"return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[2]))\" 2 "
           "{k}restored {k}new");
    expect(&client, ":1", "MOVE {k}restored 1");
    expect(&client, "+OK", "SELECT 1");
    snprintf(read, sizeof read, "%.*s{k}restored%s", (int)strcspn(kind[2], "%"), kind[2],
             strchr(kind[2], '%') + 2);
    expect(&client, kind[3], "%s", read);
    expect(&client, "[\"0\", [\"{k}restored\"]]", "SCAN 0 TYPE %s COUNT 100000", kind[1]);
    ck_assert_str_eq(ask(&client, "TYPE {k}restored") + 1, kind[1]);
    expect(&client, "\"raw\"", "OBJECT ENCODING {k}restored");
}
END_TEST

/* The removal gives the first key stamps that are ahead of those of a new key. */
START_TEST(a_copy_gets_new_members_at_its_end) {
    static const struct exchange table[] = {
        {"SET {o}1 text", "+OK"},       {"DEL {o}1", ":1"},
        {"JSON.SET {o}1 $ {}", "+OK"},  {"JSON.SET {o}1 $.z 1", "+OK"},
        {"JSON.SET {o}1 $.y 2", "+OK"}, {"COPY {o}1 {o}2", ":1"},
        {"JSON.SET {o}2 $.x 3", "+OK"}, {"JSON.OBJKEYS {o}2", "[\"z\", \"y\", \"x\"]"}};
    PLAY(&client, table);
}
END_TEST

START_TEST(a_strict_database_has_them_too) {
    static const struct exchange table[] = {
        {"SELECT 2", "+OK"},
        {"JSON.MSET a $ [1] b $ [2]", "+OK"},
        {"JSON.MSET a $ 0 c $.x 0", "-ERR new objects must be created at the root"},
        {"JSON.NUMINCRBY a $[0] 2", "\"[3]\""},
        {"JSON.MGET a b c .", "[\"[3]\", \"[2]\", nil]"},
        {"BF.ADD f x", ":1"},
        {"RENAME f g", "+OK"},
        {"BF.EXISTS g x", ":1"}};
    PLAY(&client, table);
}
END_TEST

START_TEST(users_events_and_modules) {
    struct raw events;
    raw_open(&events, cluster->nodes[0].port);
    raw_command(&events, "SUBSCRIBE __keyspace@0__:e");
    raw_expect(&events, "*subscribe*");
    static const struct exchange table[] = {
        {"JSON.SET e $ '{\"n\":1,\"l\":[]}'", "+OK"},
        {"JSON.SET e $ 1 NX", "nil"},
        {"JSON.ARRAPPEND e $.n 1", "[nil]"},
        {"JSON.NUMINCRBY e $.l 1", "\"[null]\""},
        {"JSON.ARRAPPEND e $.* 1", "[nil, :1]"},
        {"JSON.NUMINCRBY e $.* 1", "\"[2,null]\""},
        {"JSON.DEL e", ":1"},
        {"BF.ADD e x", ":1"},
        {"MODULE LIST", "[[\"name\", \"ReJSON\", \"ver\", :*], [\"name\", \"bf\", *"},
        {"ACL SETUSER ann on nopass ~* +@json -@write +@bloom", "+OK"},
        {"ACL GETUSER ann", "*\"-@all +@json -@write +@bloom\"*"},
        {"ACL DRYRUN ann JSON.GET k", "+OK"},
        {"ACL DRYRUN ann BF.ADD k x", "+OK"},
        {"ACL DRYRUN ann JSON.SET k $ 1", "*has no permissions*"}};
    PLAY(&client, table);
    raw_expect(&events, "*\"json.set\"]");
    raw_expect(&events, "*\"json.arrappend\"]");
    raw_expect(&events, "*\"json.numincrby\"]");
    raw_expect(&events, "*\"json.del\"]");
    raw_expect(&events, "*\"bf.add\"]");
    raw_close(&events);
}
END_TEST

START_TEST(filters) {
    static const struct exchange table[] = {
        {"BF.RESERVE f 1 10", "-ERR error rate must be in the range *"},
        {"BF.RESERVE f 0.1 0", "-ERR capacity must be in the range *"},
        {"BF.RESERVE f 0.1 1 NONSCALING EXPANSION 2", "-Nonscaling filters cannot expand"},
        {"BF.INSERT f NOCREATE ITEMS a", "-ERR not found"},
        {"BF.INSERT f CAPACITY 5 ITEMS", "-ERR wrong number of arguments *"},
        {"BF.INSERT f WHAT ITEMS a", "-Unknown argument received"},
        {"BF.CARD f", ":0"},
        {"BF.INFO f", "-ERR not found"},
        {"BF.RESERVE f 0.0001 2 NONSCALING", "+OK"},
        {"BF.RESERVE f 0.0001 2", "-ERR item exists"},
        {"BF.MADD f a a b c d", "[:1, :0, :1, -ERR non scaling filter is full]"},
        {"BF.INFO f EXPANSION", "[nil]"},
        {"BF.INSERT g CAPACITY 1 EXPANSION 3 ERROR 1e-30 ITEMS a b c d e", "[:1, :1, :1, :1, :1]"},
        {"BF.INFO g", "[+Capacity, :13, +Size, :*, +Number of filters, :3, "
                      "+Number of items inserted, :5, +Expansion rate, :3]"},
        {"BF.RESERVE large 0.001 1000000000", "+OK"},
        {"BF.ADD large x", ":1"},
        {"JSON.GET f", "-Existing key has wrong Redis type"},
        {"HELLO 3", "*"},
        {"BF.MEXISTS g e f", "[#t, #f]"},
        {"BF.INFO g ITEMS", "{+Number of items inserted: :5}"}};
    PLAY_TEXTS(table);
}
END_TEST

START_TEST(payloads_of_redis_8_are_restored) {
    static const struct exchange table[] = {
        {"RESTORE k 0 " PAYLOAD_DOCUMENT, "+OK"},
        {"JSON.GET k", "=" PAYLOAD_DOCUMENT_TEXT},
        {"RESTORE {f}1 100000 " PAYLOAD_FILTER, "+OK"},
        {"BF.MEXISTS {f}1 ada bob eve zed", "[:1, :1, :1, :0]"},
        {"BF.MADD {f}1 ada zed", "[:0, :1]"},
        {"BF.INFO {f}1", "[+Capacity, :8, +Size, :*, +Number of filters, :1, "
                         "+Number of items inserted, :4, +Expansion rate, :2]"},
        {"EVAL \"return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[2]))\" 2 "
         "{f}2 {f}1",
         "+OK"},
        {"RENAME {f}2 {f}3", "+OK"},
        {"BF.MEXISTS {f}3 eve zed ann", "[:1, :1, :0]"}};
    PLAY_TEXTS(table);
}
END_TEST

/* How many of `count` items, from `first` on, a command answers with 1. */
static long long count_ones(const char *command, int first, int count) {
    return strtoll(ask(&client,
                       "EVAL \"local n = 0 for i = %d, %d do n = n + redis.call('%s', KEYS[1], i) "
                       "end return n\" 1 f",
                       first, first + count - 1, command) +
                       1,
                   NULL, 10);
}

/* The hashes are fixed, so the counts are. */
START_TEST(a_filter_has_its_error_rate) {
    expect(&client, "+OK", "BF.RESERVE f 0.02 %s", _i == 0 ? "5000 NONSCALING" : "200");
    ck_assert_int_gt(count_ones("BF.ADD", 0, 5000), 4900);
    ck_assert_int_eq(count_ones("BF.EXISTS", 0, 5000), 5000);
    const long long wrong = count_ones("BF.EXISTS", 5000, 10000);
    ck_assert_msg(wrong > 100 && wrong <= 200, "%lld false positives", wrong);
}
END_TEST

/* Runs redynamo-tools so, and demands its exit status and a part of its output. */
static void expect_tool(int status, const char *text, const char *arguments) {
    struct buf said = {0};
    ck_assert_int_eq(proc_run(&said, "%s %s", proc_built("src/redynamo-tools"), arguments), status);
    ck_assert_msg(strstr(show_text(&said), text) != NULL, "%s", show_text(&said));
    buf_free(&said);
}

START_TEST(documents_are_imported_and_exported) {
    enum { DONE = 0, PARTLY = 3 };
    static const struct exchange table[] = {
        {"JSON.GET cart:1", "={\"owner\":\"u1\",\"items\":{\"tea\":2,\"milk\":1},\"total\":7.25,"
                            "\"paid\":false,\"note\":null}"},
        {"JSON.GET numbers", "=[0,-1,9007199254740993,-9223372036854775808,0.1,1.5e300]"},
        {"JSON.GET long $[20]", "=[{\"i\":20,\"tags\":[\"t6\"]}]"},
        {"JSON.GET scalar", "=\"only a string\""}};
    const int port = cluster->nodes[0].port;
    char arguments[3 * PROC_PATH];
    char dir[PROC_PATH];
    snprintf(arguments, sizeof arguments, "import %s --to 127.0.0.1:%d",
             proc_source("redis-tests/fixtures/rdb/valkey-9.1.0-json.rdb"), port);
    expect_tool(DONE, "Imported 6 keys", arguments);
    expect(&client, ":1", "BF.ADD seen x");
    proc_temp_dir(dir);
    snprintf(arguments, sizeof arguments, "export --from 127.0.0.1:%d 2>&1 >%s/1.aof", port, dir);
    expect_tool(PARTLY, "key \"seen\": it is a Bloom filter", arguments);
    expect(&client, "+OK", "FLUSHALL");
    ck_assert_int_eq(proc_run(NULL, "redis-cli -p %d --pipe <%s/1.aof", port, dir), 0);
    PLAY_TEXTS(table);
}
END_TEST

static bool view_shows(const char *query, const char *rows) {
    struct buf said = {0};
    (void)proc_run(&said, "sqlite3 -readonly %s/data/data.db \"%s\"",
                   cluster->nodes[SQLITE_NODE].dir, query);
    const bool is_shown = strcmp(show_text(&said), rows) == 0;
    buf_free(&said);
    return is_shown;
}

/* The array is too long for the row of its key. */
START_TEST(the_views_of_sqlite_show_a_document) {
    expect(&client, "+OK", "JSON.SET doc $ '{\"city\":\"Oslo\",\"l\":[]}'");
    expect(&client, "nil",
           "EVAL \"for i = 1, 1000 do redis.call('JSON.ARRAPPEND', KEYS[1], '.l', i) end\" 1 doc");
    WAIT_FOR(
        view_shows("SELECT type, count(*) FROM elements WHERE key = 'doc'", "ReJSON-RL|1003\n"));
    ck_assert(view_shows("SELECT value FROM elements WHERE element GLOB '*.city'", "\"Oslo\"\n"));
    ck_assert(view_shows("SELECT count(*) FROM conflicts", "0\n"));
    expect(&client, "\"[1000]\"", "JSON.GET doc $.l[-1]");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("documents");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_checked_fixture(tcase, connect_client, close_client);
    tcase_add_test(tcase, texts_are_read_strictly_and_printed_in_one_form);
    tcase_add_test(tcase, paths);
    tcase_add_test(tcase, a_comparison_asks_each_of_several_values);
    tcase_add_test(tcase, inner_arrays_change_first);
    tcase_add_test(tcase, the_limit_of_a_pattern_follows_the_bytes);
    tcase_add_test(tcase, values_are_set_merged_and_removed);
    tcase_add_test(tcase, scalars_and_arrays_change_where_they_stand);
    tcase_add_test(tcase, limits);
    tcase_add_loop_test(tcase, they_are_keys_like_all_others, 0, 2);
    tcase_add_test(tcase, a_copy_gets_new_members_at_its_end);
    tcase_add_test(tcase, a_strict_database_has_them_too);
    tcase_add_test(tcase, users_events_and_modules);
    tcase_add_test(tcase, filters);
    tcase_add_test(tcase, payloads_of_redis_8_are_restored);
    tcase_add_loop_test(tcase, a_filter_has_its_error_rate, 0, 2);
    tcase_add_test(tcase, documents_are_imported_and_exported);
    tcase_add_test(tcase, the_views_of_sqlite_show_a_document);
    return run_tests(suite);
}
