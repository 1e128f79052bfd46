/* The subcommands of XGROUP: groups and consumers are created and removed. */
#include "exec/types/collections.h"
#include "exec/types/stream/stream_commands.h"
#include "exec/types/stream/stream_text.h"

/* What follows the id of CREATE and SETID. */
struct options {
    bool makes_stream;
    int64_t entries_read;
};

static bool parse_options(struct value_op *op, bool creates, struct options *out) {
    *out = (struct options){.entries_read = GROUP_UNKNOWN};
    for (size_t i = 5; i < op->argc && !op->replied; i++) {
        if (creates && value_arg_is(op, i, "mkstream")) {
            out->makes_stream = true;
        } else if (i + 1 == op->argc || !value_arg_is(op, i, "entriesread")) {
            stream_bad_subcommand(op, "XGROUP");
        } else if (value_arg_i64(op, ++i, NULL, &out->entries_read) &&
                   out->entries_read < GROUP_UNKNOWN) {
            value_error(op, "ERR value for ENTRIESREAD must be positive or -1");
        }
    }
    return !op->replied;
}

/* True if the command can go on: the key holds a stream, or `may_be_new`. */
static bool has_stream(struct value_op *op, bool may_be_new) {
    if (value_checked(op) || !collection_is(op, KIND_STREAM)) {
        return false;
    }
    if (!may_be_new && elements_count(op->elements) == 0) {
        value_error(op, "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE "
                        "you may want to use the MKSTREAM option to create an empty stream "
                        "automatically.");
    }
    return !op->replied;
}

/* Stores the group with its cursor at `id`, unless the argument is "$", and replies. */
static void set_cursor(struct value_op *op, struct stream_group *group, struct stream_id id,
                       const struct options *options) {
    group_rewind(group, value_arg_is(op, 4, "$") ? NULL : &id);
    const bool is_beyond = options->entries_read != GROUP_UNKNOWN &&
                           (uint64_t)options->entries_read > group->state->added;
    group->entries_read = is_beyond ? (int64_t)group->state->added : options->entries_read;
    group_save(group);
    resp_write_ok(&op->w);
}

void value_xgroup_create(struct value_op *op) {
    struct options options;
    struct stream_group group;
    struct stream_id id = STREAM_NONE;
    if (!parse_options(op, true, &options) || !stream_arg_name(op, 3) ||
        !has_stream(op, options.makes_stream)) {
        return;
    }
    if (op->argc > 8) {
        stream_bad_subcommand(op, "XGROUP");
        return;
    }
    if (!value_arg_is(op, 4, "$") && !stream_arg_id(op, 4, &id, NULL)) {
        return;
    }
    const struct stream_state state = stream_state(op->elements);
    if (group_open(op->elements, &state, op->argv[3], &group)) {
        value_error(op, "BUSYGROUP Consumer Group name already exists");
        return;
    }
    if (elements_count(op->elements) == 0) {
        stream_set_state(op->elements, &state);
    }
    group_destroy(&group); /* what an expiry may have left of an earlier one */
    set_cursor(op, &group, id, &options);
}

void value_xgroup_setid(struct value_op *op) {
    struct options options;
    struct stream_state state;
    struct stream_group group;
    if (!parse_options(op, false, &options) || !has_stream(op, false) ||
        !stream_sub_group(op, &state, &group)) {
        return;
    }
    struct stream_id id = value_arg_is(op, 4, "+") ? STREAM_LAST : STREAM_NONE;
    bool sign = value_arg_is(op, 4, "$") || value_arg_is(op, 4, "+") || value_arg_is(op, 4, "-");
    if (op->argc > 7) {
        stream_bad_subcommand(op, "XGROUP");
    } else if (sign || stream_arg_id(op, 4, &id, NULL)) {
        set_cursor(op, &group, id, &options);
    }
}

void value_xgroup_destroy(struct value_op *op) {
    struct stream_group group;
    if (!has_stream(op, false)) {
        return;
    }
    const struct stream_state state = stream_state(op->elements);
    resp_write_int(&op->w, group_open(op->elements, &state, op->argv[3], &group));
    group_destroy(&group);
}

void value_xgroup_createconsumer(struct value_op *op) {
    struct stream_state state;
    struct stream_group group;
    struct stream_consumer consumer;
    if (!stream_arg_name(op, 4) || !has_stream(op, false) ||
        !stream_sub_group(op, &state, &group)) {
        return;
    }
    bool new = !group_find_consumer(&group, op->argv[4], &consumer);
    if (new) {
        consumer.seen_ms = op->now_ms;
        group_put_consumer(&group, &consumer);
    }
    resp_write_int(&op->w, new);
}

void value_xgroup_delconsumer(struct value_op *op) {
    struct stream_state state;
    struct stream_group group;
    if (has_stream(op, false) && stream_sub_group(op, &state, &group)) {
        resp_write_int(&op->w, group_remove_consumer(&group, op->argv[4]));
    }
}
