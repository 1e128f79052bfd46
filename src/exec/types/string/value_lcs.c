/* LCS: its options and replies. */
#include "exec/types/string/lcs.h"
#include "exec/types/value_kind.h"
#include "exec/types/values.h"

struct lcs_options {
    bool len, idx, with_len;
    int64_t min_len;
};

static bool parse_lcs(struct value_op *op, struct lcs_options *out) {
    for (size_t i = 3; i < op->argc; i++) {
        if (value_arg_is(op, i, "idx")) {
            out->idx = true;
        } else if (value_arg_is(op, i, "len")) {
            out->len = true;
        } else if (value_arg_is(op, i, "withmatchlen")) {
            out->with_len = true;
        } else if (value_arg_is(op, i, "minmatchlen") && i + 1 < op->argc) {
            if (!value_arg_i64(op, ++i, NULL, &out->min_len)) {
                return false;
            }
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    if (out->idx && out->len) {
        value_error(op, "ERR If you want both the length and indexes, please just use IDX.");
        return false;
    }
    return true;
}

static void write_runs(struct resp_writer *w, const struct lcs *lcs,
                       const struct lcs_options *options) {
    struct resp_deferred matches;
    resp_write_map(w, 2);
    resp_write_text(w, "matches");
    resp_write_open(w, &matches);
    for (size_t i = 0; i < lcs->run_count; i++) {
        const struct lcs_run *run = &lcs->runs[i];
        uint32_t len = run->a_end - run->a_start + 1;
        if (len < options->min_len) {
            continue;
        }
        resp_write_array(w, options->with_len ? 3 : 2);
        resp_write_array(w, 2);
        resp_write_int(w, run->a_start);
        resp_write_int(w, run->a_end);
        resp_write_array(w, 2);
        resp_write_int(w, run->b_start);
        resp_write_int(w, run->b_end);
        if (options->with_len) {
            resp_write_int(w, len);
        }
    }
    resp_write_close_array(w, &matches);
    resp_write_text(w, "len");
    resp_write_int(w, lcs->len);
}

static struct resp_slice string_of(const struct rmw_key *place) {
    const struct blob *value = place->value;
    return value != NULL ? (struct resp_slice){value->bytes, value->len} : resp_slice_text("");
}

void value_lcs(struct value_op *op) {
    struct lcs_options options = {0};
    struct lcs lcs = {0};
    if (!parse_lcs(op, &options) || value_checked(op)) {
        return;
    }
    for (size_t i = 0; i < op->place_count; i++) {
        if (op->places[i]->value == NULL && value_collects(op->places[i]->elements)) {
            value_error(op, VALUE_LCS_WRONG_TYPE);
            return;
        }
    }
    const struct resp_slice a = string_of(op->places[0]), b = string_of(op->places[1]);
    if (lcs_memory(a.len, b.len) > op->max_bytes) {
        value_error(op, "ERR Insufficient memory, transient memory for LCS exceeds "
                        "proto-max-bulk-len");
        return;
    }
    if (!value_may_work(op, lcs_memory(a.len, b.len))) {
        return;
    }
    op->err = lcs_compute(a.data, a.len, b.data, b.len, &lcs);
    if (op->err != RD_OK) {
        return;
    }
    if (options.idx) {
        write_runs(&op->w, &lcs, &options);
    } else if (options.len) {
        resp_write_int(&op->w, lcs.len);
    } else {
        resp_write_bulk(&op->w, lcs.bytes, lcs.len);
    }
    lcs_free(&lcs);
}
