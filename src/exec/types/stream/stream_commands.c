/* The commands on streams: their functions, and at the end their rows. Here are the functions that
 * change entries; value_stream_*.c have reads and consumer groups. */
#include "exec/types/stream/stream_commands.h"

#include "exec/types/collections.h"
#include "exec/types/row_words.h"
#include "exec/types/stream/stream_idmp.h"
#include "exec/types/stream/stream_text.h"
#include "exec/types/zset/zset_commands.h"
#include "replication/values/stream/stream_references.h"

#define TRIM_STEPS 100 /* over entries that must stay; then the end of their run is searched for */
#define TRIM_SLACK 100 /* as a node of Redis's streams, beyond which it may not look either */

/* What the removal of an entry means for groups. */
enum references {
    REFERENCES_UNSAID, /* as KEEPREF */
    REFERENCES_KEEP,   /* KEEPREF: it stays pending */
    REFERENCES_DELETE, /* DELREF: it is no longer pending anywhere */
    REFERENCES_ACKED   /* ACKED: it is removed only if all groups have acknowledged it */
};

/* What XDELEX and XACKDEL reply for an id. */
enum removal { REMOVAL_NO_ENTRY = -1, REMOVAL_DONE = 1, REMOVAL_REFERENCED = 2 };

struct remover {
    struct elements *elements;
    enum references references;
    struct stream_references groups; /* zeroed if they do not matter */
};

/* What XADD and XTRIM are told of trimming. */
struct trim {
    enum { TRIM_NOT, TRIM_LENGTH, TRIM_IDS } by;
    bool about; /* ~: Redis may leave some more; here it is exact */
    bool limited;
    int64_t length;
    int64_t limit; /* of entries that are removed; 0: all */
    struct stream_id least;
    enum references references;
};

struct addition {
    struct trim trim;
    bool only_old; /* NOMKSTREAM */
    bool any_id, any_seq;
    struct stream_id id;
    size_t fields_at;
    struct idmp_call idmp;
};

/* ---- arguments ------------------------------ */

/* Takes argument `index` if it is the first one to say what becomes of references. */
static bool take_references(const struct value_op *op, size_t index, enum references *out) {
    if (*out != REFERENCES_UNSAID) {
        return false;
    }
    *out = value_arg_is(op, index, "keepref")  ? REFERENCES_KEEP
           : value_arg_is(op, index, "delref") ? REFERENCES_DELETE
           : value_arg_is(op, index, "acked")  ? REFERENCES_ACKED
                                               : REFERENCES_UNSAID;
    return *out != REFERENCES_UNSAID;
}

/* MAXLEN and MINID: the argument with that index is the word. Returns the index of the threshold;
 * 0: the error is written. */
static size_t parse_threshold(struct value_op *op, size_t at, struct trim *trim) {
    bool ids = value_arg_is(op, at, "minid"), more = at + 2 < op->argc;
    if (trim->by != TRIM_NOT) {
        value_error(op, "ERR syntax error, MAXLEN and MINID options at the same time are not "
                        "compatible");
        return 0;
    }
    trim->about = more && value_arg_is(op, at + 1, "~");
    at += 1 + (trim->about || (more && value_arg_is(op, at + 1, "=")));
    trim->by = ids ? TRIM_IDS : TRIM_LENGTH;
    if (ids) {
        return stream_arg_id(op, at, &trim->least, NULL) ? at : 0;
    }
    if (!value_arg_i64(op, at, NULL, &trim->length)) {
        return 0;
    }
    if (trim->length < 0) {
        value_error(op, "ERR The MAXLEN argument must be >= 0.");
        return 0;
    }
    return at;
}

/* Parses an option about trimming at *at, and moves to its last argument. Returns 0 if it is
 * another one, -1 if the error is written, else 1. */
static int parse_trim(struct value_op *op, size_t *at, struct trim *trim) {
    bool more = *at + 1 < op->argc;
    if (more && (value_arg_is(op, *at, "maxlen") || value_arg_is(op, *at, "minid"))) {
        *at = parse_threshold(op, *at, trim);
        return *at != 0 ? 1 : -1;
    }
    if (!more || !value_arg_is(op, *at, "limit")) {
        return take_references(op, *at, &trim->references);
    }
    ++*at;
    if (!value_arg_i64(op, *at, NULL, &trim->limit)) {
        return -1;
    }
    if (trim->limit < 0) {
        value_error(op, "ERR The LIMIT argument must be >= 0.");
        return -1;
    }
    trim->limited = true;
    return 1;
}

static bool check_limit(struct value_op *op, const struct trim *trim) {
    if (trim->limited && trim->by == TRIM_NOT) {
        value_error(op, "ERR syntax error, LIMIT cannot be used without specifying a trimming "
                        "strategy");
    } else if (trim->limited && !trim->about) {
        value_error(op, "ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
    return !op->replied;
}

/* Takes the id, behind which the fields begin. */
static bool parse_new_id(struct value_op *op, size_t at, struct addition *out) {
    out->any_id = value_arg_is(op, at, "*");
    out->fields_at = at + 1;
    if (!out->any_id && stream_arg_id(op, at, &out->id, &out->any_seq) && out->idmp.is_given) {
        value_error(op, "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
    }
    return !op->replied;
}

static bool parse_addition(struct value_op *op, struct addition *out) {
    bool named = false;
    for (size_t i = 2; i < op->argc && !named; i++) {
        int taken = parse_trim(op, &i, &out->trim);
        taken = taken != 0 ? taken : stream_idmp_parse(op, &i, &out->idmp);
        if (taken < 0) {
            return false;
        }
        if (taken == 0 && value_arg_is(op, i, "nomkstream")) {
            out->only_old = true;
        } else if (taken == 0) {
            named = true;
            if (!parse_new_id(op, i, out)) {
                return false;
            }
        }
    }
    if (!check_limit(op, &out->trim)) {
        return false;
    }
    if (!named || out->fields_at == op->argc || (op->argc - out->fields_at) % 2 != 0) {
        collection_arity(op);
        return false;
    }
    if (!out->any_id && !out->any_seq && out->id.ms == 0 && out->id.seq == 0) {
        value_error(op, "ERR The ID specified in XADD must be greater than 0-0");
        return false;
    }
    return true;
}

/* ---- removing entries ------------------------------ */

/* Borrows `state`. */
static struct remover make_remover(struct elements *elements, const struct stream_state *state,
                                   enum references references) {
    struct remover remover = {.elements = elements, .references = references};
    if (references == REFERENCES_DELETE || references == REFERENCES_ACKED) {
        references_open(elements, state, &remover.groups);
    }
    return remover;
}

static enum removal remove_entry(struct remover *remover, struct stream_id id) {
    if (remover->references == REFERENCES_ACKED && references_need(&remover->groups, id)) {
        return REMOVAL_REFERENCED;
    }
    if (remover->references == REFERENCES_DELETE) {
        references_drop(&remover->groups, id);
    }
    return stream_remove(remover->elements, id) ? REMOVAL_DONE : REMOVAL_NO_ENTRY;
}

/* How many of the first entries are beyond the threshold. */
static uint32_t count_beyond(const struct elements *elements, const struct trim *trim) {
    if (trim->by == TRIM_LENGTH && elements_count(elements) <= trim->length) {
        return 0;
    }
    const uint32_t first = stream_first(elements), length = elements_count(elements) - first;
    const uint32_t count = trim->by == TRIM_IDS    ? stream_index(elements, trim->least) - first
                           : length > trim->length ? length - (uint32_t)trim->length
                                                   : 0;
    return elements_error(elements) == RD_OK ? count : 0;
}

/* Whether to search for the end of the needed entries that begin at `id`, and not look at each.
 * After an XDEL of a pending entry the search can miss one that could go. That is accepted while
 * the stream is only a little over its MAXLEN. */
static bool may_search(const struct stream_state *state, const struct trim *trim,
                       struct stream_id id, uint32_t still_wanted) {
    return stream_id_compare(id, state->deleted) >= 0 ||
           (trim->by == TRIM_LENGTH && still_wanted < TRIM_SLACK);
}

/* Entries that a group needs stay, and later ones go in their place. */
static uint32_t trim_acknowledged(struct elements *elements, const struct trim *trim,
                                  uint32_t wanted) {
    const struct stream_state state = stream_state(elements);
    struct remover remover = make_remover(elements, &state, REFERENCES_ACKED);
    uint32_t removed = 0, kept = 0; /* in a row */
    for (uint32_t at = stream_first(elements);
         removed < wanted && at < elements_count(elements) && elements_error(elements) == RD_OK;) {
        const struct stream_id id = stream_id_at(elements, at);
        if ((trim->by == TRIM_IDS && stream_id_compare(id, trim->least) >= 0) ||
            references_need_rest(&remover.groups, id)) {
            break;
        }
        const bool is_gone = remove_entry(&remover, id) == REMOVAL_DONE;
        removed += is_gone;
        kept = is_gone ? 0 : kept + 1;
        if (!is_gone) {
            const bool searches =
                kept % TRIM_STEPS == 0 && may_search(&state, trim, id, wanted - removed);
            at += searches ? references_count_needed(&remover.groups, at) : 1;
        }
    }
    return removed;
}

/* Acknowledges the first `count` > 0 entries in all groups. Reads only those that are pending. */
static void drop_references(struct elements *elements, uint32_t count) {
    const struct stream_state state = stream_state(elements);
    const struct stream_id oldest = stream_oldest(elements);
    const struct stream_id last = stream_id_at(elements, stream_first(elements) + count - 1);
    uint32_t group_count;
    const struct stream_group *groups = group_list(elements, &state, &group_count);
    for (uint32_t i = 0; i < group_count; i++) {
        struct stream_span span = group_pending_from(&groups[i], oldest);
        while (span.first < span.end && elements_error(elements) == RD_OK) {
            const struct stream_id id = group_pending_at(&groups[i], span.first).id;
            if (stream_id_compare(id, last) > 0) {
                break;
            }
            const bool is_gone =
                stream_find(elements, id) != NULL && group_acknowledge(&groups[i], id);
            span.end -= is_gone;
            span.first += !is_gone;
        }
    }
}

static uint32_t trim(struct elements *elements, const struct trim *trim) {
    uint32_t count = trim->by != TRIM_NOT ? count_beyond(elements, trim) : 0;
    count = trim->limit != 0 && trim->limit < count ? (uint32_t)trim->limit : count;
    if (count == 0) {
        return 0;
    }
    if (trim->references == REFERENCES_ACKED) {
        return trim_acknowledged(elements, trim, count);
    }
    if (trim->references == REFERENCES_DELETE) {
        drop_references(elements, count);
    }
    elements_remove_range(elements, stream_first(elements), count);
    return count;
}

static void value_xtrim(struct value_op *op) {
    struct trim how = {0};
    for (size_t i = 2; i < op->argc; i++) {
        int taken = parse_trim(op, &i, &how);
        if (taken < 0) {
            return;
        }
        if (taken == 0) {
            value_error(op, "ERR syntax error");
            return;
        }
    }
    if (!check_limit(op, &how)) {
        return;
    }
    if (how.by == TRIM_NOT) {
        value_error(op, "ERR syntax error, XTRIM must be called with a trimming strategy");
    }
    if (!value_checked(op) && collection_is(op, KIND_STREAM)) {
        resp_write_int(&op->w, trim(op->elements, &how));
    }
}

/* ---- adding ------------------------------ */

/* Makes `addition->id` the one that the entry gets; or writes the error. */
static bool choose_id(struct value_op *op, struct stream_id last, struct addition *addition) {
    struct stream_id *id = &addition->id;
    bool good = true;
    if (stream_id_compare(last, STREAM_LAST) == 0) {
        value_error(op, "ERR The stream has exhausted the last possible ID, unable to add more "
                        "items");
        return false;
    }
    if (addition->any_id) {
        good = stream_id_new(op->elements, last, op->now_ms, id);
    } else if (addition->any_seq && id->ms == last.ms) {
        id->seq = last.seq + 1;
        good = id->seq != 0;
    }
    if (!good || stream_id_compare(*id, last) <= 0) {
        value_error(op, "ERR The ID specified in XADD is equal or smaller than the target stream "
                        "top item");
        return false;
    }
    return true;
}

static void value_xadd(struct value_op *op) {
    struct addition addition = {0};
    if (!parse_addition(op, &addition) || value_checked(op) || !collection_is(op, KIND_STREAM)) {
        return;
    }
    if (addition.only_old && elements_count(op->elements) == 0) {
        resp_write_null(&op->w);
        return;
    }
    if (addition.idmp.is_given && stream_idmp_replies(op, addition.fields_at, &addition.idmp)) {
        return;
    }
    struct stream_state state = stream_state(op->elements);
    if (!choose_id(op, state.last, &addition)) {
        return;
    }
    if (addition.idmp.is_given) {
        stream_idmp_remember(op, &addition.idmp, addition.id);
    }
    stream_add(op->elements, &state, addition.id, op->argv + addition.fields_at,
               op->argc - addition.fields_at);
    stream_set_state(op->elements, &state);
    trim(op->elements, &addition.trim);
    stream_write_id(&op->w, addition.id);
}

/* ---- XDEL, XDELEX, XACKDEL ------------------------------ */

struct deletion {
    enum references references;
    struct stream_span ids; /* among the arguments */
    bool listed;            /* the reply has a number for each id */
};

/* Removes the entries, and replies. With a group it removes only what was pending there. */
static void delete_entries(struct value_op *op, struct stream_state *state,
                           const struct deletion *deletion, const struct stream_group *group) {
    struct remover remover = make_remover(op->elements, state, deletion->references);
    int64_t removed = 0;
    if (deletion->listed) {
        resp_write_array(&op->w, deletion->ids.end - deletion->ids.first);
    }
    for (size_t i = deletion->ids.first; i < deletion->ids.end; i++) {
        struct stream_id id = STREAM_NONE;
        (void)stream_id_parse(op->argv[i], 0, &id, NULL);
        bool acknowledged = group != NULL && group_acknowledge(group, id);
        enum removal removal =
            group == NULL || acknowledged ? remove_entry(&remover, id) : REMOVAL_NO_ENTRY;
        if (removal == REMOVAL_DONE) {
            removed++;
            state->deleted = stream_id_max(state->deleted, id);
        }
        if (deletion->listed) {
            resp_write_int(&op->w,
                           acknowledged && removal == REMOVAL_NO_ENTRY ? REMOVAL_DONE : removal);
        }
    }
    if (removed > 0) {
        stream_set_state(op->elements, state);
    }
    if (!deletion->listed) {
        resp_write_int(&op->w, removed);
    }
}

/* As in Redis, without a stream nobody looks at the ids. */
static void value_xdel(struct value_op *op) {
    const struct deletion deletion = {.ids = {2, (uint32_t)op->argc}};
    if (value_checked(op) || !collection_is(op, KIND_STREAM)) {
        return;
    }
    if (elements_count(op->elements) == 0) {
        resp_write_int(&op->w, 0);
    } else if (stream_arg_ids(op, 2, op->argc)) {
        struct stream_state state = stream_state(op->elements);
        delete_entries(op, &state, &deletion, NULL);
    }
}

/* Parses [KEEPREF | DELREF | ACKED] IDS numids id..., from argument `at` on. */
static bool parse_deletion(struct value_op *op, size_t at, struct deletion *out) {
    *out = (struct deletion){.listed = true};
    for (; at < op->argc; at++) {
        int64_t count;
        if (take_references(op, at, &out->references)) {
            continue;
        }
        if (at + 1 == op->argc || !value_arg_is(op, at, "ids")) {
            value_error(op, "ERR syntax error");
            return false;
        }
        if (!collection_arg_range(op, ++at, 1, INT64_MAX,
                                  "ERR Number of IDs must be a positive integer", &count)) {
            return false;
        }
        if ((uint64_t)count >= op->argc - at) {
            value_error(op, "ERR The `numids` parameter must match the number of arguments");
            return false;
        }
        out->ids = (struct stream_span){(uint32_t)at + 1, (uint32_t)(at + 1 + (size_t)count)};
        at += (size_t)count;
    }
    if (out->ids.first == 0) {
        value_error(op, "ERR IDS option is required");
    }
    return !op->replied;
}

static void value_xdelex(struct value_op *op) {
    bool acknowledges = value_arg_is(op, 0, "xackdel");
    struct deletion deletion;
    struct stream_group group;
    if (value_checked(op) || !collection_is(op, KIND_STREAM) ||
        !parse_deletion(op, acknowledges ? 3 : 2, &deletion)) {
        return;
    }
    struct stream_state state = stream_state(op->elements);
    if (elements_count(op->elements) == 0 ||
        (acknowledges && !group_open(op->elements, &state, op->argv[2], &group))) {
        resp_write_array(&op->w, deletion.ids.end - deletion.ids.first);
        for (size_t i = deletion.ids.first; i < deletion.ids.end; i++) {
            resp_write_int(&op->w, REMOVAL_NO_ENTRY);
        }
    } else if (stream_arg_ids(op, deletion.ids.first, deletion.ids.end)) {
        delete_entries(op, &state, &deletion, acknowledges ? &group : NULL);
    }
}

/* ---- XSETID ------------------------------ */

struct setting {
    struct stream_id last, deleted;
    int64_t added; /* -1: as it is */
};

static bool parse_setting(struct value_op *op, struct setting *out) {
    out->added = -1;
    if (!stream_arg_id(op, 2, &out->last, NULL)) {
        return false;
    }
    for (size_t i = 3; i < op->argc; i += 2) {
        bool more = i + 1 < op->argc;
        if (more && value_arg_is(op, i, "entriesadded")) {
            if (!collection_arg_range(op, i + 1, INT64_MIN, INT64_MAX, NULL, &out->added)) {
                return false;
            }
            if (out->added < 0) {
                value_error(op, "ERR entries_added must be positive");
            }
        } else if (more && value_arg_is(op, i, "maxdeletedid")) {
            if (stream_arg_id(op, i + 1, &out->deleted, NULL) &&
                stream_id_compare(out->last, out->deleted) < 0) {
                value_error(op, "ERR The ID specified in XSETID is smaller than the provided "
                                "max_deleted_entry_id");
            }
        } else {
            value_error(op, "ERR syntax error");
        }
        if (op->replied) {
            return false;
        }
    }
    return true;
}

/* Writes the error if the stream has more than the setting allows. */
static bool check_setting(struct value_op *op, const struct setting *setting) {
    const struct stream_id deleted = stream_state(op->elements).deleted;
    uint32_t length = stream_length(op->elements), count = elements_count(op->elements);
    if (stream_id_compare(setting->last, deleted) < 0) {
        value_error(op, "ERR The ID specified in XSETID is smaller than current "
                        "max_deleted_entry_id");
    } else if (length > 0 &&
               stream_id_compare(setting->last, stream_id_at(op->elements, count - 1)) < 0) {
        value_error(op, "ERR The ID specified in XSETID is smaller than the target stream top "
                        "item");
    } else if (setting->added != -1 && length > setting->added) {
        value_error(op, "ERR The entries_added specified in XSETID is smaller than the target "
                        "stream length");
    }
    return !op->replied;
}

/* New entries may have lower ids than earlier ones from now on. They begin a run of their own, and
 * as in Redis a group does not deliver those below its last id. */
static void step_back(struct elements *elements, struct stream_state *state, struct stream_id to) {
    uint32_t count;
    struct stream_group *groups = group_list(elements, state, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (stream_id_compare(groups[i].last, to) > 0) {
            group_skip(&groups[i], groups[i].last);
            group_save(&groups[i]);
        }
    }
    stream_end_runs(state);
}

static void value_xsetid(struct value_op *op) {
    struct setting setting = {0};
    if (!parse_setting(op, &setting) || value_checked(op) || !stream_is_there(op) ||
        !check_setting(op, &setting)) {
        return;
    }
    struct stream_state state = stream_state(op->elements);
    if (stream_id_compare(setting.last, state.last) < 0) {
        step_back(op->elements, &state, setting.last);
    }
    state.last = setting.last;
    state.added = setting.added != -1 ? (uint64_t)setting.added : state.added;
    if (setting.deleted.ms != 0 || setting.deleted.seq != 0) {
        state.deleted = setting.deleted;
    }
    stream_set_state(op->elements, &state);
    resp_write_ok(&op->w);
}

/* ---- rows ------------------------------------------------------------------------------------ */

#define REFERENCES "[condition: KEEPREF|DELREF|ACKED]"
#define TRIMMING                                                                                   \
    "O(log(N)) where N is the length of the stream. ACKED and DELREF add O(M), where M is the "    \
    "number of groups and of the entries that they look at"
#define DELETING "O(N) where N is the number of ids given; with ACKED or DELREF also of groups"
#define STREAMS .acl = COMMAND_ACL_STREAM, .group = "stream"

static const struct command group_subcommands[] = {
    {"xgroup|create", ROUTE(CHANGE), -5, KEYS(2, 2, 1, "RW insert"), .flags = WRITE | OOM, STREAMS,
     .since = "5.0.0", .complexity = "O(1)",
     .summary = "Creates a consumer group that delivers the entries after an id.",
     .syntax = "key group <id-selector: id|$> [MKSTREAM] [ENTRIESREAD entries-read]",
     .value = value_xgroup_create, EVENTS(EVENT("xgroup-create", STREAM, IF_POSITIVE))},
    {"xgroup|createconsumer", ROUTE(CHANGE), 5, KEYS(2, 2, 1, "RW insert"), .flags = WRITE | OOM,
     STREAMS, .since = "6.2.0", .complexity = "O(1)", .summary = "Adds a consumer to a group.",
     .syntax = "key group consumer", .value = value_xgroup_createconsumer,
     EVENTS(EVENT("xgroup-createconsumer", STREAM, IF_POSITIVE))},
    {"xgroup|delconsumer", ROUTE(CHANGE), 5, KEYS(2, 2, 1, "RW delete"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of the consumer's pending entries",
     .summary = "Removes a consumer with its pending entries; replies how many these were.",
     .syntax = "key group consumer", .value = value_xgroup_delconsumer,
     EVENTS(EVENT("xgroup-delconsumer", STREAM, IF_LEFT))},
    {"xgroup|destroy", ROUTE(CHANGE), 4, KEYS(2, 2, 1, "RW delete"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = "O(log(N)) where N is the length of the stream",
     .summary = "Removes a consumer group.", .syntax = "key group", .value = value_xgroup_destroy,
     EVENTS(EVENT("xgroup-destroy", STREAM, IF_POSITIVE))},
    {"xgroup|help", ROUTE(XGROUP_HELP), 2, .flags = ANYTIME | AT_ONCE, STREAMS, .since = "5.0.0",
     HELP_TEXT},
    {"xgroup|setid", ROUTE(CHANGE), -5, KEYS(2, 2, 1, "RW update"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = "O(1)",
     .summary = "Has a consumer group go on with the entries after an id.",
     .syntax = "key group <id-selector: id|$> [ENTRIESREAD entries-read]",
     .value = value_xgroup_setid, EVENTS(EVENT("xgroup-setid", STREAM, IF_POSITIVE))},
};

static const struct command info_subcommands[] = {
    {"xinfo|consumers", ROUTE(READ), 4, KEYS(2, 2, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of consumers",
     .summary = "Lists the consumers of a group.", .syntax = "key group",
     .tips = "nondeterministic_output", .value = value_xinfo_consumers},
    {"xinfo|groups", ROUTE(READ), 3, KEYS(2, 2, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of consumers",
     .summary = "Lists the consumer groups of a stream, and how far each has come.",
     .syntax = "key", .value = value_xinfo_groups},
    {"xinfo|help", ROUTE(XINFO_HELP), 2, .flags = ANYTIME | AT_ONCE, STREAMS, .since = "5.0.0",
     HELP_TEXT},
    {"xinfo|stream", ROUTE(READ), -3, KEYS(2, 2, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of groups and IDMP producers; with FULL also of "
                   "consumers and entries shown",
     .summary = "Shows how long a stream is, its greatest id, and its first and last entry.",
     .syntax = "key [options: FULL [COUNT count]]", .value = value_xinfo_stream},
};

static const struct command rows[] = {
    {"xack", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Acknowledges entries that a group has delivered; replies how many were pending.",
     .syntax = "key group id...", .value = value_xack},
    {"xackdel", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update delete"), .flags = WRITE | FAST,
     STREAMS, .since = "8.2.0", .complexity = DELETING,
     .summary = "Acknowledges entries and removes them from the stream.",
     .syntax = "key group " REFERENCES " <ids: IDS numids id...>", .value = value_xdelex,
     EVENTS(EVENT("xdel", STREAM, IF_SHRANK))},
    {"xadd", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST, STREAMS,
     .since = "5.0.0", .complexity = TRIMMING,
     .summary = "Adds an entry to a stream, and may trim it; replies the entry's id.",
     .syntax = "key [NOMKSTREAM] " REFERENCES " [idmp: IDMPAUTO pid|IDMP pid iid] "
               "[trim: <strategy: MAXLEN|MINID> [operator: =|~] "
               "threshold [LIMIT count]] <id-selector: *|id> <data: field value>...",
     .tips = "nondeterministic_output", .value = value_xadd,
     EVENTS(EVENT("xadd", STREAM, IF_ADDED), EVENT("xtrim", STREAM, IF_TRIMMED))},
    {"xautoclaim", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST, STREAMS,
     .since = "6.2.0", .complexity = "O(N) where N is the count",
     .summary = "Gives a consumer the pending entries that have been idle for too long.",
     .syntax = "key group consumer min-idle-time start [COUNT count] [JUSTID]",
     .tips = "nondeterministic_output", .value = value_xautoclaim,
     EVENTS(EVENT("xgroup-createconsumer", STREAM, IF_JOINED))},
    {"xcfgset", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST, STREAMS,
     .since = "8.6.0", .complexity = "O(log(N)) where N is the length of the stream",
     .summary = "Sets how long and how many ids of XADD ... IDMP a stream remembers.",
     .syntax = "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]", .value = value_xcfgset},
    {"xclaim", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Gives pending entries to another consumer.",
     .syntax = "key group consumer min-idle-time id... [IDLE ms] [TIME unix-time-milliseconds] "
               "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
     .tips = "nondeterministic_output", .value = value_xclaim,
     EVENTS(EVENT("xgroup-createconsumer", STREAM, IF_JOINED))},
    {"xdel", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Removes entries of a stream; replies how many there were.", .syntax = "key id...",
     .value = value_xdel, EVENTS(EVENT("xdel", STREAM, IF_POSITIVE))},
    {"xdelex", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST, STREAMS,
     .since = "8.2.0", .complexity = DELETING,
     .summary = "Removes entries of a stream, with a choice of what that means for its groups.",
     .syntax = "key " REFERENCES " <ids: IDS numids id...>", .value = value_xdelex,
     EVENTS(EVENT("xdel", STREAM, IF_SHRANK))},
    {"xgroup", NULL, -2, .group = "stream", .since = "5.0.0",
     .complexity = "Depends on subcommand.",
     .summary = "Holds the commands that manage consumer groups.", SUBCOMMANDS(group_subcommands)},
    {"xidmprecord", ROUTE(CHANGE), 5, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST,
     STREAMS, .since = "8.6.2", .complexity = "O(log(N)) where N is the length of the stream",
     .summary = "Has a stream remember an entry as if XADD ... IDMP had added it.",
     .syntax = "key pid iid stream-id", .value = value_xidmprecord},
    {"xinfo", NULL, -2, .group = "stream", .since = "5.0.0", .complexity = "Depends on subcommand.",
     .summary = "Holds the commands that describe streams.", SUBCOMMANDS(info_subcommands)},
    {"xlen", ROUTE(READ), 2, KEYS(1, 1, 1, "RO"), .flags = READS | FAST, STREAMS, .since = "5.0.0",
     .complexity = "O(1)", .summary = "Counts the entries of a stream.", .syntax = "key",
     .value = value_xlen},
    {"xnack", ROUTE(CHANGE), -7, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST, STREAMS,
     .since = "8.8.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Gives pending entries back to their group, so that they can be claimed at once.",
     .syntax = "key group <mode: SILENT|FAIL|FATAL> <ids: IDS numids id...> [RETRYCOUNT count] "
               "[FORCE]",
     .value = value_xnack},
    {"xpending", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of entries or consumers replied",
     .summary = "Shows the entries that a group has delivered and that are not acknowledged.",
     .syntax = "key group [filters: [IDLE min-idle-time] start end count [consumer]]",
     .tips = "nondeterministic_output", .value = value_xpending},
    {"xrange", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of entries replied",
     .summary = "Replies the entries from one id to another.",
     .syntax = "key start end [COUNT count]", .value = value_xrange},
    {"xread", ROUTE(XREAD), -4, .flags = READS | COMMAND_BLOCKING | COMMAND_STREAMS | COMMAND_WHOLE,
     .key_flags = "RO access", STREAMS, .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries replied",
     .summary = "Replies the entries of streams that come after given ids. With BLOCK it waits for "
                "some.",
     .syntax = "[COUNT count] [BLOCK milliseconds] <streams: STREAMS key... id...>",
     .value = value_xread, .joint = VALUE_PLACES},
    {"xreadgroup", ROUTE(XREAD), -7, .flags = WAITS | COMMAND_STREAMS, .key_flags = "RO access",
     STREAMS, .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries replied; with CLAIM, of those pending",
     .summary = "Delivers entries that no other consumer of the group has got, or its own pending "
                "ones again. With BLOCK it waits for some.",
     .syntax = "<group-block: GROUP group consumer> [COUNT count] [BLOCK milliseconds] "
               "[CLAIM min-idle-time] [NOACK] <streams: STREAMS key... id...>",
     .value = value_xreadgroup, .joint = VALUE_PLACES,
     EVENTS(EVENT("xgroup-createconsumer", STREAM, IF_JOINED, .key = EACH_KEY))},
    {"xrevrange", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of entries replied",
     .summary = "Replies the entries from one id back to another.",
     .syntax = "key end start [COUNT count]", .value = value_xrange},
    {"xsetid", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(1)",
     .summary = "Sets the greatest id of a stream, behind which new ones begin.",
     .syntax = "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
     .value = value_xsetid, EVENTS(EVENT("xsetid", STREAM, IF_POSITIVE))},
    {"xtrim", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW delete"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = TRIMMING,
     .summary = "Removes the oldest entries of a stream; replies how many.",
     .syntax =
         "key <trim: <strategy: MAXLEN|MINID> [operator: =|~] threshold [LIMIT count] " REFERENCES
         ">",
     .tips = "nondeterministic_output", .value = value_xtrim,
     EVENTS(EVENT("xtrim", STREAM, IF_POSITIVE))},
};

const struct command_table stream_rows = {.rows = rows, .count = COUNT(rows), .next = &zset_rows};
