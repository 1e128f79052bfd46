/* The refusal of DYNCLUSTER SPREAD. See rehearsal_check.h.
 *
 * The question has a pair for each prefix: its database, in 8 bytes, and itself. A member with
 * conflicts answers their number, and an example as its refusal. */
#include "server/commands/admin/rehearsal_check.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "replication/version/bytes.h"
#include "server/clients/calls/call.h"
#include "server/clients/spread/rehearsal.h"
#include "server/driver.h"
#include "server/server.h"

struct check {
    command_fn *next;
    struct buf pairs;
};

static void free_check(void *state) {
    struct check *check = state;
    buf_free(&check->pairs);
    free(check);
}

/* Of all the prefixes at this node. `*example` is left alone if there are none. */
static uint64_t count_conflicts(const struct clients *clients, const struct buf *pairs,
                                const char **example) {
    struct resp_slice database;
    struct resp_slice prefix;
    uint64_t sum = 0;
    for (size_t at = 0; client_reply_next_key(pairs, &at, &database) &&
                        client_reply_next_key(pairs, &at, &prefix);) {
        const char *own = NULL;
        const uint64_t count =
            database.len == sizeof(uint64_t)
                ? rehearsal_conflicts(clients, (uint32_t)bytes_get_u64(database.data), prefix, &own)
                : 0;
        *example = count > 0 && sum == 0 ? own : *example;
        sum += count;
    }
    return sum;
}

#define CONFLICTS "ERR the rehearsal has seen %" PRIu64 " commands that would fail, such as "
#define WAY_OUT                                                                                    \
    ". Nothing was spread. Leave that prefix whole, give such keys one hash tag, or add FORCE"

static enum call_progress on_answers(struct call *call, uint32_t part, struct client_reply *reply) {
    struct check *check = call->state;
    const char *example = "";
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    const uint64_t own = count_conflicts(call->clients, &check->pairs, &example);
    if (own > 0) {
        return call_errorf(call, CONFLICTS "%s" WAY_OUT, own + reply->number, example);
    }
    if (reply->number > 0) {
        const struct resp_slice others = resp_slice_of(&reply->reply);
        return call_errorf(call, CONFLICTS "at %.*s" WAY_OUT, reply->number,
                           (int)least(others.len, REHEARSAL_EXAMPLE_BYTES),
                           others.len > 0 ? (const char *)others.data : "");
    }
    command_fn *next = check->next;
    free_check(check);
    call->state = NULL;
    call->free_state = NULL;
    return next(call);
}

enum call_progress rehearsal_check(struct call *call, size_t first, size_t count,
                                   command_fn *next) {
    uint8_t database[sizeof(uint64_t)];
    struct check *check = call_keep_args(call) == RD_OK ? calloc(1, sizeof *check) : NULL;
    if (check == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    check->next = next;
    call->state = check;
    call->free_state = free_check;
    call->on_reply = on_answers;
    bytes_put_u64(database, call->database);
    enum rd_err err = RD_OK;
    /* More are refused by the change, and would not fit into the question. */
    for (size_t i = 0; i < least(count, SPREAD_MOST_RULES) && err == RD_OK; i++) {
        const struct resp_slice prefix = call->argv[first + i];
        err = client_reply_add_key(&check->pairs, (struct resp_slice){database, sizeof database});
        err = err != RD_OK
                  ? err
                  : client_reply_add_key(
                        &check->pairs,
                        (struct resp_slice){prefix.data, least(prefix.len, SPREAD_PREFIX_BYTES)});
    }
    struct client_request request = {
        .op = CLIENT_CONFIG,
        .config = {.command = RELAYED_REHEARSAL, .pairs = resp_slice_of(&check->pairs)}};
    err = err != RD_OK ? err : call_submit(call, 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

bool rehearsal_check_answer(struct server *server, const struct notice *notice) {
    struct notice answer = {.kind = NOTICE_CONFIGURED,
                            .member = notice->member,
                            .change = notice->change,
                            .refusal = ""};
    if (notice->command != RELAYED_REHEARSAL) {
        return false;
    }
    answer.killed = count_conflicts(server->clients, &notice->keys, &answer.refusal);
    driver_notice(server->driver, &answer);
    return true;
}
