/* See size_check.h. */
#include "server/commands/admin/size_check.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "exec/table/spread/key_move.h"
#include "health/spread_text.h"
#include "replication/values/ring/database.h"
#include "server/clients/calls/call.h"
#include "server/compute.h"

#define MB_SHIFT 20

struct check {
    struct size_question question;
    command_fn *next;
    uint64_t most_bytes;
};

static bool has_prefix(const struct call *call, struct resp_slice name) {
    const struct size_question *question = &((const struct check *)call->state)->question;
    for (size_t i = 0; i < question->count; i++) {
        const struct resp_slice prefix = call->argv[question->first + i];
        if (resp_slice_equal(prefix, (struct resp_slice){name.data, least(name.len, prefix.len)})) {
            return name.len > 0; /* the empty name is never spread */
        }
    }
    return false;
}

static enum call_progress refuse(struct call *call, struct resp_slice name) {
    const struct check *check = call->state;
    char shown[SPREAD_TEXT_PREFIX_BYTES];
    return call_errorf(call,
                       "ERR the key \"%s%s\" has more than %" PRIu64 " MB, and is too large to "
                       "move. Nothing has changed. Split or delete the key%s",
                       spread_text_name(name, shown), name.len > SPREAD_PREFIX_BYTES ? "..." : "",
                       check->most_bytes >> MB_SHIFT,
                       check->most_bytes < KEY_MOVE_MOST_BYTES
                           ? ", or raise max-transaction-size if the nodes have the memory"
                           : "");
}

static enum call_progress go_on(struct call *call) {
    command_fn *next = ((struct check *)call->state)->next;
    free(call->state);
    call->state = NULL;
    call->free_state = NULL;
    return next(call);
}

/* `last`: the page before; NULL: there is none. */
static enum call_progress ask_for_page(struct call *call, const struct client_reply *last) {
    const struct check *check = call->state;
    struct client_request scan = {.op = CLIENT_SCAN,
                                  .cursor = last != NULL ? last->cursor : 0,
                                  .last_slot = SLOT_COUNT - 1,
                                  .count = UINT32_MAX,
                                  .exact = true,
                                  .larger_than = check->most_bytes};
    if (check->question.is_outward) {
        scan.database = call->database;
        scan.last_slot = database_slot(call->database);
        scan.cursor = most(scan.cursor, (uint64_t)scan.last_slot << CLIENT_CURSOR_SLOT_SHIFT);
    } else {
        scan.spread_of = call->database;
    }
    if (last != NULL && last->after_key != NULL) {
        scan.key = last->after_key->bytes;
        scan.key_len = last->after_key->len;
    }
    const enum rd_err err = call_submit(call, 0, &scan);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static enum call_progress on_page(struct call *call, uint32_t part, struct client_reply *reply) {
    struct resp_slice key;
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    for (size_t at = 0; client_reply_next_key(&reply->keys, &at, &key);) {
        if (has_prefix(call, database_shown(key))) {
            return refuse(call, database_shown(key));
        }
    }
    return reply->cursor != 0 ? ask_for_page(call, reply) : go_on(call);
}

enum call_progress size_check(struct call *call, struct size_question question, command_fn *next) {
    struct check *check = call_keep_args(call) == RD_OK ? malloc(sizeof *check) : NULL;
    if (check == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    *check = (struct check){question, next,
                            key_move_most_bytes(server_transaction_bytes(call_server(call)))};
    call->state = check;
    call->free_state = free;
    call->on_reply = on_page;
    /* The change itself refuses the sharded database. */
    return call->database != 0 ? ask_for_page(call, NULL) : go_on(call);
}
