/* sim/random_commands: see random_commands.h. */
#include "sim/apps/random_commands.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "exec/commands/exec_rows.h"
#include "exec/table/command_syntax.h"
#include "resp/words.h"
#include "sim/world/parts/mem.h"

#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define MOST_REPEATS 3
#define MOST_BYTES 1000000
#define SCRIPT "\"return redis.pcall(unpack(ARGV))\" 3 @a @b @c "
#define FILL_LINES 3

static const char *const left_out[] = {
    "evalsha",  "evalsha_ro", /* the client's connection finds the script, and sends it as EVAL */
    "fcall",    "fcall_ro",   /* likewise the library */
    "spublish",               /* its key is a channel, and connections deliver the message */
};

static const struct topic {
    uint32_t acl; /* of its commands */
    struct {
        const char *command, *arguments;
    } fill[FILL_LINES];
} topics[RANDOM_TOPICS] = {
    {COMMAND_ACL_STRING, {{"SET", "10"}}},
    {COMMAND_ACL_STRING | COMMAND_ACL_BITMAP, {{"SET", "abc"}}},
    {COMMAND_ACL_HYPERLOGLOG, {{"PFADD", "x y"}}},
    {COMMAND_ACL_HASH, {{"HSET", "x 1 y 2 z a"}}},
    {COMMAND_ACL_HASH, {{"HSET", "x 1"}, {"HSETEX", "PX 200 FIELDS 1 y 2"}}},
    {COMMAND_ACL_HASH, {{"HSETEX", "PX 1500 FIELDS 1 z 1"}, {"HSETEX", "PX 20 FIELDS 1 x a"}}},
    {COMMAND_ACL_SET, {{"SADD", "x y 1 w"}}},
    {COMMAND_ACL_SORTED_SET, {{"ZADD", "1 x 2 y 2 z"}}},
    {COMMAND_ACL_SORTED_SET, {{"ZADD", "0 x 0 y 0 w"}}},
    {COMMAND_ACL_GEO, {{"GEOADD", "10 50 x 10.5 50.5 y 11 49 z"}}},
    {COMMAND_ACL_LIST, {{"RPUSH", "1 x 2 1"}}},
    {COMMAND_ACL_STREAM,
     {{"XADD", "1-* x 1"}, {"XGROUP CREATE", "g 0"}, {"XREADGROUP GROUP g ann STREAMS", ">"}}},
    {COMMAND_ACL_JSON, {{"JSON.SET", "$ '{\"n\":2,\"s\":\"x\",\"b\":true,\"l\":[1,2],\"o\":{}}'"}}},
    {COMMAND_ACL_BLOOM, {{"BF.INSERT", "CAPACITY 2 ITEMS x y"}}},
};

#define KEYS "@a @a @a @b @b @c"
#define IDS "0 1-0 1-0 1-1 1-2 2-0 3-1"
#define SCORES "0 1 2 2.5 -1 1e3"
#define DUMPED_STRING "\"\\x00\\x01\\x72\\x0b\\x00\\xbd\\x80\\xcb\\x11\\xb6\\x89\\xc1\\xea\""

/* The first row that fits an argument has its words. */
static const struct vocabulary {
    const char *commands; /* a part of their names */
    const char *names;    /* of arguments */
    const char *words;
} vocabularies[] = {
    {"json.num", "value", "2 3 -1 0.5"},
    {"json.str", "value", "'\"y\"'"},
    {"json.", "value", "1 2 '\"x\"' null false [] '[3,[4]]' {} '{\"n\":5,\"o\":{\"k\":1}}'"},
    {"json.arr", "path", "$.l $.l .l $..* $"},
    {"json.", "path", "$ . $.n $.n .n $.s .s $.b $.l $.l[0] $.o $.o.k $.new $..n $.*"},
    {"json.", "indent newline space", "_"},
    {"bf.", "error error-rate", "0.1 0.001"},
    {"bf.", "capacity expansion", "1 2 4"},
    {"bit", "value bit", "0 1"},
    {"bit", "offset", "0 3 9 22 70"},
    {"bit", "encoding", "u4 i8 u16 i64"},
    {"byfloat", "increment", "0.5 -1.25 3 0.1"},
    {"lex", "min max", "- + [x (x [y (z"},
    {"byscore", "min max", "-inf +inf 0 (1 2 3"},
    {"zcount", "min max", "-inf +inf 0 (1 2 3"},
    {"zrange", "start stop min max", "0 0 1 2 -1 -1 -inf +inf - + [y"},
    {"xadd", "id", "1-* 1-* 2-* 3-1"},
    {"xread", "id", "> > > 0 1-0 $"},
    {"xrange", "start end", "- - + + 1-1 (1-0"},
    {"xrevrange", "start end", "- - + + 1-1 (1-0"},
    {"xpending", "start", "- 1-1"},
    {"xpending", "end", "+ 2-0"},
    {"xautoclaim", "start", "0 1-1"},
    {"sort", "pattern",
     "nosort #"}, /* other patterns name keys, which a connection has to ask for */
    {"copy", "destination-db", ""}, /* that takes several requests, as MOVE does in moving.h */
    {"", "key key1 key2 newkey source destination destkey sourcekey src dst", KEYS},
    {"", "field member member1 member2 item pid iid", "x x y y z w 1"},
    {"", "value element pivot ifeq-value ifne-value", "1 2 10 x abc -7 1.5 \"\""},
    {"", "ifdeq-digest ifdne-digest", "78af5f94892f3950 0000000000000000"},
    {"", "increment decrement integer lowerbound upperbound", "1 1 2 -3 20 9223372036854775807"},
    {"", "score weight float", SCORES},
    {"", "start end stop index", "0 0 1 2 -1 -1 -2 5"},
    {"", "count rank", "1 1 2 3 10 0 -2"},
    {"", "offset limit len num-matches min-match-len threshold frequency", "0 1 2 3"},
    {"", "entries-read entries-added", "0 3 20"},
    {"", "id lastid last-id max-deleted-id stream-id", IDS},
    {"", "group", "g g g h"},
    {"", "consumer", "ann bob"},
    {"", "min-idle-time ms", "0 0 50"},
    {"", "longitude", "9 10 10.5 12"},
    {"", "latitude", "48 50 50.5 52"},
    {"", "radius width height", "1 100 500000"},
    {"", "cursor", "0"},
    {"", "pattern", "* x* [yz]"},
    {"", "timeout", "0 0.1"},
    {"", "seconds", "1 1 2 100 0"},
    {"", "milliseconds", "1 5 30 100 300 1500 100000"},
    {"", "ttl", "0 0 300"},
    {"", "serialized-value", DUMPED_STRING},
};

/* A command while it is drawn. */
struct drawing {
    const struct random_source *source;
    const struct command *row;
    struct syntax syntax;
    uint64_t repeats; /* of all that may be repeated, so that counts and lists agree */
    struct buf *out;
};

/* Takes the next word of a list with spaces in between. It is empty at the end. */
static struct resp_slice next_word(const char **list) {
    const struct resp_slice word = {(const uint8_t *)*list, strcspn(*list, " ")};
    *list += word.len + ((*list)[word.len] == ' ');
    return word;
}

static bool has_word(const char *list, struct resp_slice word) {
    while (*list != '\0') {
        if (resp_slice_equal(next_word(&list), word)) {
            return true;
        }
    }
    return false;
}

static struct resp_slice any_word(struct prng *prng, const char *list) {
    struct resp_slice chosen = {0};
    for (uint64_t seen = 1; *list != '\0'; seen++) {
        const struct resp_slice word = next_word(&list);
        chosen = prng_chance(prng, 1, seen) ? word : chosen;
    }
    return chosen;
}

static const char *find_words(const struct command *row, struct resp_slice name) {
    for (size_t i = 0; i < COUNT(vocabularies); i++) {
        if (has_word(vocabularies[i].names, name) &&
            strstr(row->name, vocabularies[i].commands) != NULL) {
            return vocabularies[i].words;
        }
    }
    (void)fprintf(stderr, "redynamo-sim: random_commands.c has no words for '%.*s' of %s\n",
                  (int)name.len, (const char *)name.data, row->name);
    abort();
}

/* False: the argument is never sent. */
static bool put_argument(const struct drawing *drawing, struct resp_slice name) {
    const struct random_source *source = drawing->source;
    if (has_word("numkeys numfields numids num-vertices", name)) {
        mem_printf(drawing->out, " %" PRIu64, drawing->repeats);
    } else if (has_word("unix-time-milliseconds", name)) {
        mem_printf(drawing->out, " %" PRIu64,
                   source->now_ms - 100 + prng_below(source->prng, 1000));
    } else if (has_word("unix-time-seconds", name)) {
        mem_printf(drawing->out, " %" PRIu64, source->now_ms / 1000 + prng_below(source->prng, 4));
    } else {
        const struct resp_slice word = any_word(source->prng, find_words(drawing->row, name));
        if (word.len == 0) {
            return false;
        }
        mem_printf(drawing->out, " %.*s", (int)word.len, (const char *)word.data);
    }
    return true;
}

static int any_child(const struct drawing *drawing, const struct syntax_node *node) {
    int chosen = 0;
    uint64_t seen = 1;
    for (int child = node->first_child; child != 0; child = drawing->syntax.nodes[child].next) {
        chosen = prng_chance(drawing->source->prng, 1, seen++) ? child : chosen;
    }
    return chosen;
}

/* False: as of put_argument. */
static bool put_node(const struct drawing *drawing, int index) {
    const struct syntax_node *node = &drawing->syntax.nodes[index];
    if (node->optional && prng_chance(drawing->source->prng, 3, 5)) {
        return true;
    }
    bool is_sent = true;
    for (uint64_t i = 0; i < (node->multiple ? drawing->repeats : 1); i++) {
        if (node->token.len > 0 && (i == 0 || node->multiple_token)) {
            mem_printf(drawing->out, " %.*s", (int)node->token.len, node->token.text);
        }
        if (node->kind == SYNTAX_ARG) {
            is_sent &= put_argument(
                drawing, (struct resp_slice){(const uint8_t *)node->name.text, node->name.len});
        } else if (node->kind == SYNTAX_ONEOF) {
            is_sent &= put_node(drawing, any_child(drawing, node));
        } else {
            for (int at = node->first_child; at != 0; at = drawing->syntax.nodes[at].next) {
                is_sent &= put_node(drawing, at);
            }
        }
    }
    return is_sent;
}

static bool has_own_keys(const struct command *row, const struct resp_words *words) {
    if (!command_arity_ok(row, words->count)) {
        return false;
    }
    const struct command_keys keys = command_keys(row, words->items, words->count);
    for (size_t i = 0; i < keys.count; i++) {
        if (!has_word(KEYS, words->items[command_key(&keys, i)])) {
            return false;
        }
    }
    return keys.count > 0;
}

static bool is_refused(const struct command *row, const struct resp_words *words) {
    if (row->joint != VALUE_ALONE && row->joint != VALUE_PLACES) {
        return false;
    }
    struct value_op check = {.argv = words->items,
                             .argc = words->count,
                             .name = row->name,
                             .max_bytes = MOST_BYTES,
                             .checking = true};
    struct buf reply = {0};
    mem_must(value_run(row->value, &check, 2, &reply));
    buf_free(&reply);
    return check.replied;
}

static void put_name(const struct command *row, struct buf *out) {
    for (const char *at = row->name; *at != '\0'; at++) {
        mem_append(out, *at == '|' ? " " : at, 1);
    }
}

/* Draws again until the arguments are right, or now and then lets wrong ones pass. */
static void put_command(const struct random_source *source, const struct command *row,
                        struct buf *out) {
    struct drawing drawing = {.source = source, .row = row, .out = out};
    struct resp_words words = {0};
    const size_t start = buf_len(out);
    syntax_parse(row->syntax, &drawing.syntax);
    for (bool is_done = false; !is_done;) {
        buf_truncate(out, start);
        put_name(row, out);
        drawing.repeats = 1 + prng_below(source->prng, MOST_REPEATS);
        const bool is_sent = put_node(&drawing, 0);
        mem_must(resp_words_split(&words, buf_data(out) + start, buf_len(out) - start, SIZE_MAX));
        is_done = is_sent && has_own_keys(row, &words) &&
                  (!is_refused(row, &words) || prng_chance(source->prng, 1, 50));
    }
    resp_words_free(&words);
}

bool random_command_is_left_out(const struct command *row) {
    for (size_t i = 0; i < COUNT(left_out); i++) {
        if (strcmp(row->name, left_out[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* `acl`: it has one of these categories. */
static const struct command *draw_row(struct prng *prng, uint32_t acl, bool only_reads) {
    const size_t total = command_total(&exec_rows);
    for (;;) {
        const struct command *row = command_by_ordinal(&exec_rows, prng_below(prng, total));
        if ((row->acl & acl) != 0 && command_has_keys(row) && row->value != NULL &&
            !(only_reads && command_writes(row)) && !random_command_is_left_out(row)) {
            return row;
        }
    }
}

const struct command *random_command_draw(const struct random_source *source, bool only_reads,
                                          struct buf *out) {
    assert(source->topic < RANDOM_TOPICS);
    const uint32_t own = topics[source->topic].acl;
    const uint64_t drawn = prng_below(source->prng, 100);
    const uint32_t other = drawn < 92 ? COMMAND_ACL_KEYSPACE : COMMAND_ACL_SCRIPTING;
    const uint32_t acl = drawn < 76 ? own : other;
    const struct command *row = draw_row(source->prng, drawn < 96 ? acl : UINT32_MAX, only_reads);
    if (row->joint == VALUE_SCRIPT) {
        mem_printf(out, "%s " SCRIPT, row->name);
        put_command(source, draw_row(source->prng, own, !command_writes(row)), out);
    } else {
        put_command(source, row, out);
    }
    return row;
}

void random_command_fill(const struct random_source *source, const char *key, struct buf *out) {
    const struct topic *topic = &topics[source->topic];
    for (size_t i = 0; i < FILL_LINES && topic->fill[i].command != NULL; i++) {
        mem_printf(out, "%s%s %s %s", i > 0 ? "\n" : "", topic->fill[i].command, key,
                   topic->fill[i].arguments);
    }
}
