/* XNACK: a consumer gives pending entries back, so that another one can claim them at once. */
#include "exec/types/collections.h"
#include "exec/types/stream/stream_commands.h"
#include "exec/types/stream/stream_text.h"

#define FIRST_OPTION 4

/* What becomes of an entry's number of deliveries. */
enum mode {
    MODE_SILENT, /* the last one does not count */
    MODE_FAIL,   /* it stays */
    MODE_FATAL,  /* it becomes the greatest there is */
    MODES
};

struct release {
    enum mode mode;
    int64_t deliveries;        /* RETRYCOUNT, which overrides the mode; -1: not given */
    bool forces;               /* entries that are not pending are released too */
    size_t first_id, id_count; /* among the arguments */
};

static void parse_ids(struct value_op *op, size_t *at, struct release *out) {
    int64_t count = 0;
    if (!collection_arg_range(op, ++*at, 1, INT64_MAX, "ERR numids must be a positive integer",
                              &count))
        return;
    if ((uint64_t)count >= op->argc - *at) {
        value_error(op, "ERR number of IDs doesn't match numids");
        return;
    }
    out->first_id = *at + 1;
    out->id_count = (size_t)count;
    *at += out->id_count;
}

/* Parses the option at *at, and moves to its last argument. */
static void parse_option(struct value_op *op, size_t *at, struct release *out) {
    const bool more = *at + 1 < op->argc;
    if (more && value_arg_is(op, *at, "ids")) {
        parse_ids(op, at, out);
    } else if (value_arg_is(op, *at, "force")) {
        out->forces = true;
    } else if (more && value_arg_is(op, *at, "retrycount")) {
        if (value_arg_i64(op, ++*at, NULL, &out->deliveries) && out->deliveries < 0)
            value_error(op, "ERR Invalid RETRYCOUNT value, must be >= 0");
    } else {
        op->replied = true;
        resp_write_errorf(&op->w, "ERR Unrecognized XNACK option '%.*s'",
                          STREAM_NAME(op->argv[*at]));
    }
}

static bool parse_release(struct value_op *op, struct release *out) {
    static const char *const modes[MODES] = {"silent", "fail", "fatal"};
    *out = (struct release){.deliveries = -1};
    while (out->mode < MODES && !value_arg_is(op, FIRST_OPTION - 1, modes[out->mode]))
        out->mode++;
    if (out->mode == MODES)
        value_error(op, "ERR mode must be SILENT, FAIL, or FATAL");
    for (size_t i = FIRST_OPTION; i < op->argc && !op->replied; i++)
        parse_option(op, &i, out);
    if (!op->replied && out->id_count == 0)
        value_error(op, "ERR syntax error, expected IDS keyword");
    return !op->replied && stream_arg_ids(op, out->first_id, out->first_id + out->id_count);
}

static uint64_t deliveries_after(const struct release *release, uint64_t before) {
    if (release->deliveries >= 0)
        return (uint64_t)release->deliveries;
    if (release->mode == MODE_FATAL)
        return INT64_MAX;
    return before - (release->mode == MODE_SILENT && before > 0);
}

void value_xnack(struct value_op *op) {
    struct stream_state state;
    struct stream_group group;
    struct release release;
    int64_t count = 0;
    if (value_checked(op) || !stream_arg_group(op, &state, &group) || !parse_release(op, &release))
        return;
    for (size_t i = 0; i < release.id_count; i++) {
        struct stream_pending pending = {0};
        struct stream_id id = STREAM_NONE;
        (void)stream_id_parse(op->argv[release.first_id + i], 0, &id, NULL);
        if (group_find_pending(&group, id, &pending) ||
            (release.forces && stream_find(op->elements, id) != NULL)) {
            group_release(&group, id, deliveries_after(&release, pending.deliveries));
            count++;
        }
    }
    if (count > 0)
        group_save(&group);
    resp_write_int(&op->w, count);
}
