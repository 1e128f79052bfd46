/* Applies the rules of a row (key_event_rules.h). See key_events.h.
 *
 * An event is packed like a command of three arguments: a number of 8 bytes, the name, the key. The
 * number is the class, or, if the name is empty, when a field expires. Behind all events stands, in
 * 8 bytes, how long they are together. */
#include "exec/table/key_events.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "base/text.h"
#include "exec/types/event_classes.h"
#include "exec/types/key_event_rules.h"
#include "exec/types/value_kind.h"
#include "replication/values/stream/stream_group.h"
#include "replication/version/bytes.h"

/* A key that is named twice is recognised among so many before it. */
#define REPEATS_WITHIN 64

/* What a key holds, as far as the rules ask. */
struct key_facts {
    bool exists;
    struct blob *value; /* a reference, or NULL */
    uint64_t expires_ms;
    uint64_t count; /* of its elements; of a stream, of its entries */
    uint64_t added; /* of a stream: entries, ever */
    enum kind kind;
    uint64_t named;    /* a hash of the elements that the arguments name */
    bool has_consumer; /* of a stream: the one that the arguments name */
};

struct key_state {
    struct key_facts before, after;
    bool repeated; /* an earlier argument names the same key */
    bool told_new, told_gone;
};

static const struct resp_slice *key_at(const struct key_watch *watch, size_t index) {
    return &watch->argv[command_key(&watch->keys, index)];
}

static bool is_among(struct resp_slice arg, const char *words) {
    while (*words != '\0') {
        size_t len = strcspn(words, " ");
        if (len == arg.len && strncasecmp(words, (const char *)arg.data, len) == 0) {
            return true;
        }
        words += len + (words[len] == ' ');
    }
    return false;
}

/* ---- facts ------------------------------ */

/* A stream has elements that are no entries: XLEN knows which. */
static uint64_t count_entries(const struct key_watch *watch, const struct resp_slice *key,
                              struct elements *elements) {
    const struct command *row = command_find(watch->commands, "xlen", 4);
    const struct resp_slice argv[] = {resp_slice_text("xlen"), *key};
    struct value_op op = {.argv = argv, .argc = 2, .name = "xlen", .elements = elements};
    struct buf reply = {0};
    int64_t count = 0;
    if (row != NULL && value_run(row->value, &op, 2, &reply) == RD_OK && buf_len(&reply) > 3) {
        (void)text_i64((const char *)buf_data(&reply) + 1, buf_len(&reply) - 3, &count);
    }
    buf_free(&reply);
    return (uint64_t)count;
}

static uint64_t hash_named(const struct key_watch *watch, const struct elements *elements) {
    uint64_t hash = 0;
    for (size_t i = 2; i < watch->argc; i++) {
        const struct element *element = elements_find(elements, watch->argv[i]);
        if (element != NULL) {
            hash =
                hash_xxh64(element->value.data, element->value.len, hash + i + element->expires_ms);
        }
    }
    return hash;
}

/* Its name follows that of its group, which follows the key, or in XREADGROUP the word GROUP. */
static bool has_consumer(const struct key_watch *watch, struct elements *elements) {
    const struct stream_state state = stream_state(elements);
    struct stream_group group;
    struct stream_consumer consumer;
    size_t at = command_key(&watch->keys, 0) + 1;
    if ((watch->row->flags & COMMAND_STREAMS) != 0) {
        for (at = 2; at < watch->argc && !is_among(watch->argv[at - 1], "group");) {
            at++;
        }
    }
    return at + 1 < watch->argc && group_open(elements, &state, watch->argv[at], &group) &&
           group_find_consumer(&group, watch->argv[at + 1], &consumer);
}

static bool has_condition(const struct key_watch *watch, enum event_condition condition) {
    for (size_t i = 0; i < watch->row->event_count; i++) {
        if (watch->row->events[i].condition == condition) {
            return true;
        }
    }
    return false;
}

static struct key_facts facts_of(const struct key_watch *watch, size_t index) {
    const struct rmw_key *place =
        watch->find == NULL ? NULL : watch->find(watch->arg, key_at(watch, index));
    if (place == NULL || (place->value == NULL && !value_collects(place->elements))) {
        return (struct key_facts){0};
    }
    struct key_facts facts = {.exists = true, .expires_ms = place->expires_ms};
    facts.kind = place->value != NULL ? KIND_STRING : place->elements->kind;
    if (place->value != NULL) {
        facts.value = blob_ref(place->value);
    } else if (place->elements->kind != KIND_STREAM) {
        facts.count = elements_count(place->elements);
        facts.named = has_condition(watch, IF_TOUCHED) ? hash_named(watch, place->elements) : 0;
    } else if (has_condition(watch, IF_TRIMMED) || has_condition(watch, IF_SHRANK)) {
        facts.count = count_entries(watch, key_at(watch, index), place->elements);
        facts.added = stream_state(place->elements).added;
    } else if (has_condition(watch, IF_JOINED) || has_condition(watch, IF_LEFT)) {
        facts.has_consumer = has_consumer(watch, place->elements);
    }
    return facts;
}

static bool is_repeated(const struct key_watch *watch, size_t index) {
    for (size_t i = index > REPEATS_WITHIN ? index - REPEATS_WITHIN : 0; i < index; i++) {
        if (resp_slice_compare(*key_at(watch, i), *key_at(watch, index)) == 0) {
            return true;
        }
    }
    return false;
}

void key_watch_begin(struct key_watch *watch) {
    watch->keys = command_keys(watch->row, watch->argv, watch->argc);
    /* The commands of a script are watched one by one. */
    bool plain = watch->row->joint != VALUE_SCRIPT && watch->keys.count > 0;
    watch->states = plain ? calloc(watch->keys.count, sizeof *watch->states) : NULL;
    for (size_t i = 0; watch->states != NULL && i < watch->keys.count; i++) {
        watch->states[i].before = facts_of(watch, i);
        watch->states[i].repeated = is_repeated(watch, i);
    }
}

/* ---- conditions ------------------------------ */

static bool is_nil(struct resp_slice reply) {
    return reply.data[0] == '_' ||
           (reply.data[0] != ':' && reply.data[0] != ',' && reply.data[1] == '-');
}

static bool is_positive(struct resp_slice reply) {
    return reply.data[0] == '+' ||
           (reply.data[0] == ':' && reply.data[1] != '0' && reply.data[1] != '-');
}

/* What follows the first line: the bytes of a string, or the entries of an array. */
static struct resp_slice content_of(struct resp_slice reply) {
    const uint8_t *end = memchr(reply.data, '\n', reply.len);
    const size_t head = end != NULL ? (size_t)(end + 1 - reply.data) : reply.len;
    return (struct resp_slice){reply.data + head, reply.len - head};
}

static bool has_entry(struct resp_slice reply) {
    struct resp_slice rest = reply.data[0] == '*' ? content_of(reply) : reply;
    while (rest.len > 1 && is_nil(rest)) {
        rest = content_of(rest);
    }
    return rest.len > 1;
}

static bool has_digit(struct resp_slice bytes) {
    while (bytes.len > 0 && !isdigit(bytes.data[bytes.len - 1])) {
        bytes.len--;
    }
    return bytes.len > 0;
}

static bool differs(const struct blob *before, const struct blob *after) {
    if (before == NULL || after == NULL || before == after) {
        return before != after;
    }
    return before->len != after->len || memcmp(before->bytes, after->bytes, after->len) != 0;
}

/* Where nothing is known of the keys a reply of success stands for a change. */
static bool holds_by_reply(const struct key_watch *watch, enum event_condition condition,
                           struct resp_slice reply) {
    bool renames_itself = watch->keys.count == 2 && watch->states[1].repeated;
    return is_positive(reply) && condition != IF_TRIMMED && condition != IF_PERSISTS &&
           !(condition == IF_GONE && renames_itself);
}

static bool has_argument(const struct key_watch *watch, const char *word) {
    for (size_t i = 2; i < watch->argc; i++) {
        if (is_among(watch->argv[i], word)) {
            return true;
        }
    }
    return false;
}

/* A key that MSET names twice is overwritten the second time, whatever it was before. */
static bool fits_class(const struct key_watch *watch, uint32_t event_class,
                       const struct key_state *state) {
    if (event_class == EVENTS_OVERWRITTEN) {
        return watch->find != NULL && (state->before.exists || state->repeated);
    }
    return event_class != EVENTS_TYPE_CHANGED ||
           (state->before.exists && state->after.exists && !state->repeated &&
            state->before.kind != state->after.kind);
}

static bool holds(const struct key_watch *watch, enum event_condition condition,
                  const struct key_state *state, struct resp_slice reply) {
    const struct key_facts *before = &state->before, *after = &state->after;
    if (condition == IF_ANSWERED) {
        return !is_nil(reply);
    }
    if (condition == IF_MATCHED || condition == IF_NUMBERED) {
        return condition == IF_MATCHED ? has_entry(reply) : has_digit(content_of(reply));
    }
    if (state->repeated && watch->row->key_step != 2) { /* MSET does set a key twice */
        return false;
    }
    if (watch->find == NULL) {
        return holds_by_reply(watch, condition, reply);
    }
    switch (condition) {
    case IF_EXISTED:
        return before->exists;
    case IF_REMAINS:
        return after->exists && !is_nil(reply) && (reply.data[0] != ':' || is_positive(reply));
    case IF_GONE:
        return before->exists && !after->exists;
    case IF_REPLACED:
        return after->value != NULL && after->value != before->value;
    case IF_DIFFERS:
        return differs(before->value, after->value);
    case IF_GREW:
        return after->count > before->count;
    case IF_SHRANK:
        return after->count < before->count;
    case IF_TOUCHED:
        return after->named != before->named && after->count >= before->count;
    case IF_PERSISTS:
        return after->exists && before->expires_ms != 0 && after->expires_ms == 0;
    case IF_JOINED:
        return after->has_consumer && !before->has_consumer;
    case IF_LEFT:
        return before->has_consumer && !after->has_consumer;
    case IF_TIMED:
        return after->value != NULL && after->value != before->value &&
               (before->expires_ms == 0 || !has_argument(watch, "enx"));
    case IF_ADDED:
        return after->added != before->added;
    case IF_TRIMMED:
        return after->added != before->added && after->count <= before->count;
    default:
        return is_positive(reply);
    }
}

/* How many arguments belong to the option at `at` that could be taken for options themselves. */
static size_t count_operands(const struct key_watch *watch, size_t at) {
    uint64_t pairs = 0;
    if (at + 1 < watch->argc && is_among(watch->argv[at], "fields")) {
        (void)text_u64((const char *)watch->argv[at + 1].data, watch->argv[at + 1].len, &pairs);
        return 1 + 2 * (size_t)least(pairs, watch->argc);
    }
    return is_among(watch->argv[at], "ifeq ifne ifdeq ifdne");
}

static size_t first_option(const struct key_watch *watch, const struct key_event_rule *rule) {
    const size_t last_key = command_key(&watch->keys, watch->keys.count - 1);
    return rule->option_at == 0              ? last_key + 1
           : rule->option_at == BEHIND_PAIRS ? last_key + 2
                                             : (size_t)abs(rule->option_at);
}

static bool has_options(const struct key_watch *watch, const struct key_event_rule *rule) {
    if (rule->options == NULL) {
        return true;
    }
    const bool wanted = rule->options[0] != '!';
    const size_t first = first_option(watch, rule);
    for (size_t i = first; i < watch->argc && (i == first || rule->option_at < 0); i++) {
        const struct resp_slice arg = watch->argv[i];
        /* In ZADD the options end with the first score: a member may be called incr. */
        if (arg.len == 0 || (rule->event_class == EVENTS_ZSET && !isalpha(arg.data[0]))) {
            break;
        }
        if (is_among(arg, rule->options + !wanted)) {
            return wanted;
        }
        i += count_operands(watch, i);
    }
    return !wanted;
}

/* ---- events ------------------------------ */

/* Without room for it the event is lost, as any message may be. */
static void add(struct buf *events, uint64_t number, const char *name, struct resp_slice key) {
    uint8_t head[8], *at;
    const struct resp_slice parts[] = {{head, sizeof head}, resp_slice_text(name), key};
    uint64_t bytes = value_args_bytes(parts, 3);
    bytes_put_u64(head, number);
    if (buf_len(events) + bytes <= KEY_EVENTS_MOST_BYTES &&
        buf_reserve(events, bytes, &at) == RD_OK) {
        value_put_args(at, parts, 3);
        buf_commit(events, bytes);
    }
}

static void add_if_new(const struct key_watch *watch, size_t index, struct buf *events) {
    struct key_state *state = &watch->states[index];
    if (!state->told_new && !state->repeated && !state->before.exists && state->after.exists) {
        add(events, EVENTS_NEW, "new", *key_at(watch, index));
    }
    state->told_new = true;
}

/* `index`: of the key. */
static void apply_rule(const struct key_watch *watch, const struct key_event_rule *rule,
                       size_t index, struct resp_slice reply, struct buf *events) {
    struct key_state *state = index < watch->keys.count ? &watch->states[index] : NULL;
    if (state == NULL || !fits_class(watch, rule->event_class, state) ||
        !has_options(watch, rule) || !holds(watch, rule->condition, state, reply)) {
        return;
    }
    state->told_new |= rule->event_class == EVENTS_NEW;
    state->told_gone |= rule->condition == IF_GONE;
    add_if_new(watch, index, events);
    add(events, rule->event_class, rule->event, *key_at(watch, index));
}

static void apply_rules(const struct key_watch *watch, struct resp_slice reply,
                        struct buf *events) {
    const struct key_event_rule *rules = watch->row->events;
    const bool is_for_each = watch->row->event_count > 0 && rules[0].key == EACH_KEY;
    for (size_t key = 0; key < (is_for_each ? watch->keys.count : 1); key++) {
        for (size_t i = 0; i < watch->row->event_count; i++) {
            assert((rules[i].key == EACH_KEY) == is_for_each);
            apply_rule(watch, &rules[i], is_for_each ? key : (size_t)rules[i].key, reply, events);
        }
    }
}

static void add_changes(const struct key_watch *watch, struct resp_slice reply,
                        struct buf *events) {
    for (size_t i = 0; i < watch->keys.count; i++) {
        watch->states[i].after = facts_of(watch, i);
    }
    apply_rules(watch, reply, events);
    for (size_t i = 0; i < watch->keys.count; i++) {
        const struct key_state *state = &watch->states[i];
        add_if_new(watch, i, events);
        if (state->before.exists && !state->after.exists && !state->told_gone && !state->repeated) {
            add(events, EVENTS_GENERIC, "del", *key_at(watch, i));
        }
    }
}

static void add_reads(const struct key_watch *watch, struct buf *events) {
    bool asks_again = (watch->row->flags & COMMAND_BLOCKING) != 0;
    for (size_t i = 0; i < watch->keys.count && watch->find != NULL; i++) {
        if (!watch->states[i].before.exists) {
            if (!asks_again) {
                add(events, EVENTS_MISS, "keymiss", *key_at(watch, i));
            }
            continue;
        }
        uint64_t expires_ms =
            key_events_field_expiry(watch->row, watch->argv, watch->argc,
                                    watch->find(watch->arg, key_at(watch, i))->elements);
        if (expires_ms != 0) {
            add(events, expires_ms, "", *key_at(watch, i));
        }
    }
}

void key_watch_end(struct key_watch *watch, struct resp_slice reply, struct buf *events) {
    if (watch->states == NULL) {
        return;
    }
    if (reply.len >= 3 && reply.data[0] != '-') {
        if ((watch->row->flags & COMMAND_WRITE) != 0) {
            add_changes(watch, reply, events);
        } else {
            add_reads(watch, events);
        }
    }
    for (size_t i = 0; i < watch->keys.count; i++) {
        blob_unref(watch->states[i].before.value);
        blob_unref(watch->states[i].after.value);
    }
    free(watch->states);
    watch->states = NULL;
}

uint64_t key_events_field_expiry(const struct command *row, const struct resp_slice *argv,
                                 size_t argc, const struct elements *elements) {
    if ((row->acl & COMMAND_ACL_HASH) == 0 || !value_collects(elements) ||
        elements->kind != KIND_HASH) {
        return 0;
    }
    bool names_fields = argc > 2 && (row->flags & COMMAND_FAST) != 0; /* HGET, but not HSCAN */
    if (!names_fields) {
        return elements_first_expiry_ms(elements);
    }
    uint64_t first_ms = 0;
    for (size_t i = 2; i < argc; i++) {
        const struct element *field = elements_find(elements, argv[i]);
        if (field != NULL && field->expires_ms != 0 &&
            (first_ms == 0 || field->expires_ms < first_ms)) {
            first_ms = field->expires_ms;
        }
    }
    return first_ms;
}

/* ---- behind a reply ------------------------------ */

enum rd_err key_events_attach(struct buf *reply, const struct buf *events) {
    uint8_t len[8];
    bytes_put_u64(len, buf_len(events));
    enum rd_err err = buf_append(reply, buf_data(events), buf_len(events));
    return err != RD_OK ? err : buf_append(reply, len, sizeof len);
}

bool key_events_find(struct resp_slice bytes, size_t *reply_len, struct resp_slice *events) {
    if (bytes.len <= 8) {
        return false;
    }
    uint64_t len = bytes_get_u64(bytes.data + bytes.len - 8);
    if (len >= bytes.len - 8) {
        return false;
    }
    *reply_len = bytes.len - 8 - len;
    *events = (struct resp_slice){bytes.data + *reply_len, len};
    return true;
}

bool key_events_next(struct resp_slice events, size_t *at, struct key_event *out) {
    struct resp_slice *parts;
    size_t count;
    if (*at >= events.len || value_take_args(events, at, &parts, &count) != RD_OK) {
        return false;
    }
    bool whole = count == 3 && parts[0].len == 8;
    if (whole) {
        uint64_t number = bytes_get_u64(parts[0].data);
        *out = (struct key_event){.event_class = parts[1].len > 0 ? (uint32_t)number : 0,
                                  .name = parts[1],
                                  .key = parts[2],
                                  .field_expires_ms = parts[1].len > 0 ? 0 : number};
    }
    free(parts);
    return whole;
}
