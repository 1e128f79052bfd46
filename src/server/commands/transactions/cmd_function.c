/* FUNCTION LIST, DUMP, STATS and HELP: they answer from this node's copy of the libraries. */
#include "server/commands/transactions/cmd_function.h"

#include "base/text.h"
#include "exec/table/command_table.h"
#include "exec/types/rdb/rdb_string.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/common/command_docs.h"
#include "server/commands/transactions/script_copies.h"

#define ENGINE "LUA"
#define MATCH_STEPS 10000000 /* for all names together: some milliseconds */

/* ---- LIST ------------------------------------------------------------------------------------ */

struct listing {
    bool with_code;
    const struct resp_slice *pattern; /* NULL: all libraries */
};

/* False: the error is written. */
static bool parse_listing(struct call *call, struct listing *out) {
    *out = (struct listing){0};
    for (size_t i = 2; i < call->argc; i++) {
        if (!out->with_code && call_arg_is(call, i, "withcode")) {
            out->with_code = true;
        } else if (out->pattern != NULL || !call_arg_is(call, i, "libraryname")) {
            call_errorf(call, "ERR Unknown argument %.*s",
                        (int)(call->argv[i].len < 128 ? call->argv[i].len : 128),
                        (const char *)call->argv[i].data);
            return false;
        } else if (i + 1 == call->argc) {
            call_error(call, "ERR library name argument was not given");
            return false;
        } else {
            out->pattern = &call->argv[++i];
        }
    }
    return true;
}

static void write_function(struct resp_writer *w, const struct library_function *function) {
    struct resp_deferred flags;
    resp_write_map(w, 3);
    resp_write_text(w, "name");
    resp_write_bulk(w, function->name.data, function->name.len);
    resp_write_text(w, "description");
    if (function->description.data == NULL) {
        resp_write_null(w);
    } else {
        resp_write_bulk(w, function->description.data, function->description.len);
    }
    resp_write_text(w, "flags");
    resp_write_open(w, &flags);
    for (unsigned bit = 0; bit < LIBRARY_FLAG_COUNT; bit++) {
        if ((function->flags >> bit & 1) != 0) {
            resp_write_simple(w, library_flag_name(bit));
        }
    }
    resp_write_close_set(w, &flags);
}

static void write_library(struct resp_writer *w, const struct library *library, bool with_code) {
    resp_write_map(w, with_code ? 4 : 3);
    resp_write_text(w, "library_name");
    resp_write_bulk(w, library->name.data, library->name.len);
    resp_write_text(w, "engine");
    resp_write_text(w, ENGINE);
    resp_write_text(w, "functions");
    resp_write_array(w, library->function_count);
    for (size_t i = 0; i < library->function_count; i++) {
        write_function(w, &library->functions[i]);
    }
    if (with_code) {
        resp_write_text(w, "library_code");
        resp_write_bulk(w, library->code.data, library->code.len);
    }
}

static enum call_progress list(struct call *call) {
    const struct library_set *set = script_library_set(call);
    struct listing listing;
    struct resp_deferred all;
    size_t steps = MATCH_STEPS;
    if (!parse_listing(call, &listing)) {
        return CALL_DONE;
    }
    struct resp_writer *w = call_reply(call);
    resp_write_open(w, &all);
    for (size_t i = 0; i < set->count; i++) {
        const struct resp_slice name = set->libraries[i].name, *pattern = listing.pattern;
        int matches = pattern == NULL
                          ? 1
                          : text_glob_within((const char *)pattern->data, pattern->len,
                                             (const char *)name.data, name.len, 1, &steps);
        if (matches < 0) {
            return call_error(call, "ERR the pattern takes too long to match: use a simpler one");
        }
        if (matches > 0) {
            write_library(w, &set->libraries[i], listing.with_code);
        }
    }
    resp_write_close_array(w, &all);
    return CALL_DONE;
}

enum call_progress cmd_function_list(struct call *call) {
    return lease_use(call, &script_libraries, list);
}

/* ---- the rest -------------------------------------------------------------------------------- */

static enum call_progress dump(struct call *call) {
    static const uint8_t kind = FUNCTION_RDB_LIBRARY;
    const struct library_set *set = script_library_set(call);
    struct buf payload = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < set->count && err == RD_OK; i++) {
        const struct resp_slice code = set->libraries[i].code;
        err = buf_append(&payload, &kind, 1);
        err = err != RD_OK ? err : rdb_put_string(&payload, code.data, code.len);
    }
    err = err != RD_OK ? err : rdb_close(&payload, 0);
    if (err == RD_OK) {
        resp_write_bulk(call_reply(call), buf_data(&payload), buf_len(&payload));
    }
    buf_free(&payload);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_DONE;
}

enum call_progress cmd_function_dump(struct call *call) {
    return lease_use(call, &script_libraries, dump);
}

static enum call_progress stats(struct call *call) {
    const struct library_set *set = script_library_set(call);
    struct resp_writer *w = call_reply(call);
    resp_write_map(w, 2);
    resp_write_text(w, "running_script");
    resp_write_null(w); /* one in the background is not shown */
    resp_write_text(w, "engines");
    resp_write_map(w, 1);
    resp_write_text(w, ENGINE);
    resp_write_map(w, 2);
    resp_write_text(w, "libraries_count");
    resp_write_int(w, (int64_t)set->count);
    resp_write_text(w, "functions_count");
    resp_write_int(w, (int64_t)set->entry_count);
    return CALL_DONE;
}

enum call_progress cmd_function_stats(struct call *call) {
    return lease_use(call, &script_libraries, stats);
}

enum call_progress cmd_function_help(struct call *call) {
    const struct resp_slice name = call->argv[0];
    command_write_help(command_find(call->clients->commands, name.data, name.len),
                       call_reply(call));
    return CALL_DONE;
}
