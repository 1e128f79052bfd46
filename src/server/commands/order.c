/* Transactions with scripts on their way; see order.h.
 *
 * Of scripts about one slot a node has one order under way. Those that come meanwhile wait, and go
 * together in the next one: a home computes them one after the other, and writes once. So clients
 * that use the same keys do not take turns with a round trip for each.
 *
 * Such an order shares its fate. Where one script spoils it for the others (it is stopped, or is
 * about too many keys) all of them are sent again, each for itself.
 *
 * An order that needs more than busy-reply-threshold is given up at the home replica. It waits in
 * the lane for long ones, of which a node runs one at a time, and then goes through these stages:
 *
 *     STAGE_SNAPSHOT --> STAGE_BACKGROUND --> STAGE_APPLY --> reply
 *           ^              | more keys          | a key has changed meanwhile
 *           +--------------+--------------------+
 */
#include "server/commands/order.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "exec/table/key_events.h"
#include "exec/table/pubsub_facts.h"
#include "exec/table/questions.h"
#include "exec/types/value.h"
#include "replication/values/bytes.h"
#include "replication/values/slot.h"
#include "server/acl/describe.h"
#include "server/clients/access.h"
#include "server/clients/call.h"
#include "server/clients/channels.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/clients/monitor.h"
#include "server/commands/cmd_pubsub.h"
#include "server/commands/cmd_scan.h"
#include "server/commands/exec_reply.h"
#include "server/commands/options.h"
#include "server/commands/reading.h"
#include "server/commands/slot_submit.h"
#include "server/compute.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/script_worker.h"
#include "server/server.h"

/* A script is sent so often: each time it may have found the name of another key in the last. One
 * that takes the next job of a queue finds a new name whenever another worker has been quicker. */
#define MOST_TRIES 128

/* A long one runs so often while others change its keys. */
#define MOST_OVERTAKEN 5

/* Behind the lanes of the slots. */
#define LONG_LANE SLOT_COUNT

/* What goes together: so many scripts, and so many bytes of them. */
#define MOST_TOGETHER 64
#define MOST_TOGETHER_BYTES (1u << 20)

enum stage {
    STAGE_AT_HOME,    /* a home replica computes it */
    STAGE_SNAPSHOT,   /* a home replica sends what its keys hold */
    STAGE_BACKGROUND, /* a thread of this node computes it on that */
    STAGE_APPLY       /* a home replica takes the changes */
};

/* What is kept while it is computed, since it may have to be sent again. */
struct order {
    struct transaction transaction; /* owned */
    struct call *call;              /* whose state it is */
    struct order *next;             /* behind it in its lane, or in the crew */
    struct order *crew;             /* list: those that go with it */
    struct order_lane *lane;        /* that it holds until it has been answered, or NULL */
    uint64_t now_ms, seed;
    unsigned tries;
    size_t key_count;
    bool only;
    bool alone; /* it goes with no others */
    enum stage stage;
    struct script_worker *worker; /* owned: from STAGE_BACKGROUND on */
    unsigned overtaken;
    bool killed;
    struct buf questions;      /* of its last run (questions.h), */
    size_t answered;           /* the bytes of those that have been looked at, */
    struct resp_slice listing; /* and the one whose keys are being listed */
};

/* The scripts about one slot that wait for the one that is under way. */
struct order_lane {
    struct order *first, *last;
    struct order *holder; /* NULL: none is under way */
};

static void free_order(void *arg) {
    struct order *order = arg;
    script_worker_free(&order->worker);
    transaction_free(&order->transaction);
    buf_free(&order->questions);
    free(order);
}

static enum call_progress send(struct call *call);
static enum call_progress on_reply(struct call *call, uint32_t part_number,
                                   struct client_reply *reply);

/* ---- lanes ----------------------------------------------------------------------------------- */

static bool goes_with(const struct order *lead, const struct order *other) {
    const struct call *a = lead->call, *b = other->call;
    return !other->alone && a->proto == b->proto && a->database == b->database && a->r == b->r &&
           a->w == b->w && a->monotonic == b->monotonic && a->account == b->account;
}

/* Takes the first one that waits. */
static struct order *take_first(struct order_lane *lane) {
    struct order *order = lane->first;
    lane->first = order->next;
    order->next = NULL;
    return order;
}

/* Sends what has waited, as much as goes together. */
static void lane_go_on(struct order_lane *lane) {
    if (lane->first == NULL) {
        lane->holder = NULL;
        return;
    }
    struct order *lead = take_first(lane), **end = &lead->crew;
    size_t keys = lead->key_count, bytes = buf_len(&lead->transaction.commands);
    for (unsigned count = 1; lane->first != NULL && count < MOST_TOGETHER; count++) {
        const struct order *next = lane->first;
        keys += next->key_count;
        bytes += buf_len(&next->transaction.commands);
        if (!goes_with(lead, next) || keys > TRANSACTION_FEW_KEYS || bytes > MOST_TOGETHER_BYTES) {
            break;
        }
        *end = take_first(lane);
        end = &(*end)->next;
    }
    lead->lane = lane;
    lane->holder = lead;
    if (send(lead->call) == CALL_DONE) {
        call_end(lead->call);
    }
}

/* NULL: there is no memory for lanes. */
static struct order_lane *find_lane(struct server *server, size_t index) {
    if (server->order_lanes == NULL) {
        server->order_lanes = calloc(LONG_LANE + 1, sizeof *server->order_lanes);
    }
    return server->order_lanes == NULL ? NULL : &server->order_lanes[index];
}

/* Takes the lane. False: somebody has it, and the order waits. */
static bool enter_lane(struct order *order, struct order_lane *lane) {
    if (lane->holder == NULL) {
        lane->holder = order;
        order->lane = lane;
        return true;
    }
    order->call->on_reply = on_reply;
    if (lane->first == NULL) {
        lane->first = order;
    } else {
        lane->last->next = order;
    }
    lane->last = order;
    return false;
}

/* The same for the lane of the order's slot, if it has to take that. */
static bool enter_slot_lane(struct order *order, const struct transaction_keys *keys) {
    struct server *server = call_server(order->call);
    if (order->lane != NULL || order->alone || !order->only) {
        return true;
    }
    struct order_lane *lane =
        find_lane(server, slot_of_key((enum partitioner)server->config->partitioner,
                                      keys->items[0].data, keys->items[0].len));
    order->key_count = keys->count;
    return lane == NULL || enter_lane(order, lane); /* without memory each goes its way */
}

/* ---- the end --------------------------------------------------------------------------------- */

#define NOT_UNDERSTOOD "another node has sent a reply that is not understood"

/* How an order has ended. */
struct outcome {
    enum rd_err err; /* then `text` says more */
    const char *text;
    struct resp_slice reply; /* of EXEC, or one error for all */
    bool stopped;            /* it is the latter */
};

/* Writes the reply of one call; *at: where in an array of replies its own begins. */
static void write_reply(struct order *order, const struct outcome *outcome, size_t *at) {
    struct call *call = order->call;
    struct resp_slice own;
    if (outcome->err != RD_OK) {
        call_fail(call, outcome->err, outcome->text);
    } else if (outcome->stopped) {
        resp_write_raw(call_reply(call), outcome->reply.data, outcome->reply.len);
    } else if (!order->only) {
        exec_reply_write(call, outcome->reply);
    } else if (exec_reply_next(outcome->reply, at, &own)) {
        resp_write_raw(call_reply(call), own.data, own.len);
    } else {
        call_fail(call, RD_EREFUSED, NOT_UNDERSTOOD);
    }
}

/* Replies to all that were sent together, and lets others have the lane. */
static enum call_progress conclude(struct call *call, const struct outcome *outcome) {
    struct order *order = call->state, *crew = order->crew;
    struct order_lane *lane = order->lane;
    size_t at = exec_reply_first(outcome->reply);
    order->crew = NULL;
    order->lane = NULL;
    write_reply(order, outcome, &at);
    for (struct order *other = crew; other != NULL; other = other->next) {
        write_reply(other, outcome, &at);
    }
    while (crew != NULL) {
        struct order *next = crew->next; /* it goes with its call */
        call_end(crew->call);
        crew = next;
    }
    if (lane != NULL) {
        lane_go_on(lane);
    }
    return CALL_DONE;
}

static enum call_progress fail(struct call *call, enum rd_err err, const char *text) {
    return conclude(call, &(struct outcome){.err = err, .text = text});
}

/* The computation has failed at this node. */
static enum call_progress fail_computing(struct call *call, enum rd_err err) {
    return fail(call, err, err == RD_ETOOLARGE ? RMW_TOO_MUCH "; nothing was written" : NULL);
}

/* `error`: a whole reply. */
static enum call_progress give_up(struct call *call, const char *error) {
    return conclude(call, &(struct outcome){.reply = resp_slice_text(error), .stopped = true});
}

/* Sends each for itself. */
static enum call_progress part(struct call *call) {
    struct order *order = call->state, *crew = order->crew;
    order->crew = NULL;
    order->tries = 0;
    while (crew != NULL) {
        struct order *next = crew->next;
        crew->next = NULL;
        crew->alone = true;
        if (send(crew->call) == CALL_DONE) {
            call_end(crew->call);
        }
        crew = next;
    }
    return send(call);
}

/* ---- the answer ------------------------------------------------------------------------------ */

static void publish(struct call *call, struct resp_slice messages) {
    struct message message;
    for (size_t at = 0; transaction_next_message(messages, &at, &message);) {
        driver_publish(call_server(call)->driver, &message);
    }
}

/* Those that went together are of one user, and ACL LOG names the connection of the first. */
static void note_denials(const struct call *call, struct resp_slice messages) {
    struct transaction_denial denial;
    for (size_t at = 0; call->account != NULL && transaction_next_denial(messages, &at, &denial);) {
        if (denial.reason > ACL_ALLOWED && denial.reason < ACL_REASONS) {
            access_note(call,
                        &(struct acl_verdict){(enum acl_reason)denial.reason, denial.object, NULL},
                        "lua");
        }
    }
}

#define NEVER_ENDS                                                                                 \
    "-ERR the script was given up: each time it ran it needed further keys, or another list of "   \
    "keys. Nothing was written. Pass its keys to EVAL, or give SCAN a larger COUNT\r\n"

static enum call_progress answer_questions(struct call *call);

static enum rd_err tell(struct call *call, struct resp_slice question, const struct buf *facts) {
    struct order *order = call->state;
    return questions_tell(&order->transaction.told, question, resp_slice_of(facts),
                          config_transaction_bytes(call_server(call)->config));
}

static enum call_progress on_listed(struct call *call, const struct scan_result *result) {
    struct order *order = call->state;
    struct buf facts = {0};
    uint8_t cursor[sizeof result->cursor];
    if (result->err != RD_OK) {
        return fail(call, result->err, result->text);
    }
    order->now_ms = 0; /* the list may have taken seconds, which would shorten its TTLs */
    bytes_put_u64(cursor, result->cursor);
    enum rd_err err = buf_append(&facts, cursor, sizeof cursor);
    err = err != RD_OK ? err : buf_append(&facts, result->names.data, result->names.len);
    err = err != RD_OK ? err : tell(call, order->listing, &facts);
    buf_free(&facts);
    return err != RD_OK ? fail_computing(call, err) : answer_questions(call);
}

/* Answers a question at once, or fills `*listing` and returns RD_EAGAIN. */
static enum rd_err answer_one(struct call *call, struct resp_slice question,
                              struct key_listing *listing) {
    const struct command *parent;
    struct resp_slice *argv;
    struct buf facts = {0};
    size_t argc, at = 0;
    enum rd_err err = value_take_args(question, &at, &argv, &argc);
    if (err != RD_OK) {
        return err;
    }
    const struct command *row = command_resolve(call->clients->commands, argv, argc, &parent);
    if (row != NULL && key_listing_is(row)) {
        err = key_listing_read(row, argv, argc, listing) == RD_OK ? RD_EAGAIN : RD_EREFUSED;
    } else if (row != NULL && pubsub_shape(row) != PUBSUB_NO_FACTS) {
        err = cmd_pubsub_find_facts(call, row, argv, argc, &facts);
        err = err != RD_OK ? err : tell(call, question, &facts);
    } else {
        err = RD_EREFUSED;
    }
    buf_free(&facts);
    free(argv);
    return err;
}

/* From now on the order goes with no others, and those of its slot need not wait for it. */
static void leave_slot_lane(struct order *order) {
    struct order_lane *lane = order->lane;
    order->alone = true;
    order->lane = NULL;
    if (lane != NULL) {
        lane_go_on(lane);
    }
}

/* Answers those that are left, and sends the order again. */
static enum call_progress answer_questions(struct call *call) {
    struct order *order = call->state;
    struct key_listing listing;
    enum rd_err err = RD_OK;
    while (err == RD_OK &&
           client_reply_take_key(&order->questions, &order->answered, &order->listing) == RD_OK) {
        err = answer_one(call, order->listing, &listing);
    }
    if ((err == RD_EAGAIN || err == RD_ETOOLARGE) && order->crew != NULL) {
        buf_free(&order->transaction.told);
        return part(call);
    }
    if (err != RD_EAGAIN) {
        return err != RD_OK ? fail(call, err, NULL) : send(call);
    }
    if (order->stage == STAGE_AT_HOME) { /* a list may take long */
        leave_slot_lane(order);
    }
    return scan_list(call, &listing, on_listed);
}

/* The scripts need more keys, or facts of this node: the order is sent again, with them. */
static enum call_progress send_again(struct call *call, const struct transaction_answer *answer) {
    struct order *order = call->state;
    const bool for_keys = answer->outcome == TRANSACTION_ASKS;
    if (++order->tries == MOST_TRIES) {
        return order->crew != NULL ? part(call) : give_up(call, NEVER_ENDS);
    }
    order->now_ms = answer->now_ms;
    order->answered = 0;
    buf_truncate(&order->questions, 0);
    enum rd_err err = buf_append(for_keys ? &order->transaction.asked : &order->questions,
                                 answer->keys.data, answer->keys.len);
    return err != RD_OK ? fail(call, err, NULL) : answer_questions(call);
}

static enum call_progress run_in_background(struct call *call, struct resp_slice snapshot);

/* The order has needed more time than a home replica gives it. */
static enum call_progress become_long(struct call *call) {
    struct order *order = call->state;
    struct order_lane *lane = find_lane(call_server(call), LONG_LANE);
    if (lane == NULL) {
        return fail(call, RD_ENOMEM, NULL);
    }
    order->now_ms = 0;
    order->stage = STAGE_SNAPSHOT;
    leave_slot_lane(order);
    return enter_lane(order, lane) ? send(call) : CALL_WAITS;
}

static bool may_become_long(const struct call *call) {
    const struct order *order = call->state;
    const struct server *server = call_server(call);
    return order->stage == STAGE_AT_HOME &&
           server_script_hold_us(server) < (uint64_t)server->config->script_time_limit_ms * 1000;
}

#define OVERTAKEN                                                                                  \
    "-ERR the script was given up: it ran in the background, and each time other clients changed " \
    "its keys before it had ended. Nothing was written. Make it shorter, or raise "                \
    "busy-reply-threshold\r\n"

static enum call_progress take_answer(struct call *call, struct resp_slice bytes) {
    struct order *order = call->state;
    struct transaction_answer answer;
    enum rd_err err = transaction_read_answer(bytes, &answer);
    if (err == RD_OK && answer.outcome == TRANSACTION_DONE && order->stage == STAGE_APPLY) {
        err = transaction_read_answer(script_worker_result(order->worker).answer, &answer);
    }
    if (err != RD_OK) {
        return fail(call, RD_EREFUSED, NOT_UNDERSTOOD);
    }
    const bool done = answer.outcome == TRANSACTION_DONE;
    if (done && order->stage == STAGE_SNAPSHOT) {
        return run_in_background(call,
                                 (struct resp_slice){answer.reply.data + 1, answer.reply.len - 1});
    }
    if (done && order->stage == STAGE_BACKGROUND) {
        order->stage = STAGE_APPLY;
        return send(call);
    }
    if (order->stage != STAGE_AT_HOME) {
        order->stage = STAGE_SNAPSHOT; /* if it is sent again */
    }
    if (answer.outcome == TRANSACTION_ASKS || answer.outcome == TRANSACTION_ASKS_NODE) {
        return send_again(call, &answer);
    }
    if (answer.outcome == TRANSACTION_OVERTAKEN) {
        order->now_ms = 0;
        return ++order->overtaken == MOST_OVERTAKEN ? give_up(call, OVERTAKEN) : send(call);
    }
    if (!done && order->crew != NULL) {
        return part(call);
    }
    if (answer.outcome == TRANSACTION_LATE && may_become_long(call)) {
        return become_long(call);
    }
    publish(call, answer.messages);
    note_denials(call, answer.messages);
    monitor_show_script(call->clients, transaction_call_trace(answer.messages));
    return conclude(call, &(struct outcome){.reply = answer.reply, .stopped = !done});
}

static enum call_progress on_reply(struct call *call, uint32_t part_number,
                                   struct client_reply *reply) {
    const struct order *order = call->state;
    bool only_reads = call->number == 0; /* which the node that has forwarded it does not know */
    (void)part_number;
    if (reply->err == RD_EUNKNOWN && only_reads) {
        return fail(call, RD_ENOQUORUM, reading_failure(call));
    }
    if ((reply->err == RD_ETOOLARGE || reply->err == RD_ENOSPACE) && order->crew != NULL) {
        return part(call);
    }
    return reply->err != RD_OK ? fail(call, reply->err, reply->text)
                               : take_answer(call, resp_slice_of(&reply->reply));
}

/* ---- the question ---------------------------------------------------------------------------- */

/* Makes one transaction of all that go together; free it with transaction_free. */
static enum rd_err combine(const struct order *lead, struct transaction *out) {
    const struct buf *told = &lead->transaction.told; /* the lead asks for all */
    *out = (struct transaction){0};
    enum rd_err err = buf_append(&out->told, buf_data(told), buf_len(told));
    for (const struct order *order = lead; order != NULL && err == RD_OK;
         order = order == lead ? lead->crew : order->next) {
        const struct transaction *one = &order->transaction;
        out->count += one->count;
        err = buf_append(&out->commands, buf_data(&one->commands), buf_len(&one->commands));
        if (err == RD_OK) {
            err = buf_append(&out->asked, buf_data(&one->asked), buf_len(&one->asked));
        }
    }
    return err;
}

/* The name of the call's user and its rights as they are now; nothing if it may do everything. */
static enum rd_err pack_rights(const struct call *call, struct buf *out) {
    const struct acl_account *account = call->account;
    if (account == NULL || acl_allows_all(&account->user)) {
        return RD_OK;
    }
    enum rd_err err =
        buf_printf(out, "%.*s ", (int)account->name.len, (const char *)account->name.data);
    bool has_none = account->user.selector_count == 0; /* it has just been deleted */
    return err != RD_OK || has_none ? err : acl_describe_rights(&account->user, out);
}

static enum rd_err pack(const struct call *call, const struct transaction *transaction,
                        const struct transaction_keys *keys, struct blob **out) {
    const struct order *order = call->state;
    struct buf rights = {0};
    struct transaction other = {0}; /* in place of its commands */
    enum rd_err err = pack_rights(call, &rights);
    const struct transaction_head head = {
        .task = order->stage == STAGE_SNAPSHOT ? TRANSACTION_SNAPSHOT
                : order->stage == STAGE_APPLY  ? TRANSACTION_APPLY
                                               : TRANSACTION_COMPUTE,
        .key = keys->count > 0 ? &keys->items[0] : NULL,
        .now_ms = order->now_ms,
        .seed = order->seed,
        .database = order->only ? call->database : transaction->began_in,
        .rights = resp_slice_of(&rights),
        .traced = call->clients->monitors != NULL,
    };
    if (err == RD_OK && order->stage == STAGE_APPLY) {
        const struct script_result result = script_worker_result(order->worker);
        const struct resp_slice parts[] = {result.changes, result.events};
        err = transaction_add(&other, parts, 2, UINT64_MAX);
    }
    if (err == RD_OK) {
        err = transaction_pack_scripted(head.task == TRANSACTION_COMPUTE ? transaction : &other,
                                        &head, call->proto, out);
    }
    transaction_free(&other);
    buf_free(&rights);
    return err;
}

/* Without keys there is nothing that another node would know better. */
static enum call_progress compute_here(struct call *call, const struct transaction *transaction,
                                       const struct transaction_keys *keys) {
    struct rmw_input in = {.now_ms = call_time_ms(call)};
    struct rmw_output out = {0};
    struct blob *packed = NULL;
    enum rd_err err = pack(call, transaction, keys, &packed);
    in.order = packed;
    if (err == RD_OK) {
        err = server_compute(call_server(call), call->clients->commands, &in, &out);
    }
    enum call_progress progress =
        err != RD_OK ? fail_computing(call, err) : take_answer(call, resp_slice_of(&out.reply));
    blob_unref(packed);
    buf_free(&out.reply);
    return progress;
}

static void note_writes(const struct order *lead, const struct transaction_keys *keys) {
    for (const struct order *order = lead; order != NULL && keys->writes;
         order = order == lead ? lead->crew : order->next) {
        if (order->call->client != NULL) {
            client_note_write(order->call->client, &keys->last_written);
        }
    }
}

static enum call_progress submit(struct call *call, const struct transaction *transaction,
                                 struct transaction_keys *keys) {
    const struct order *order = call->state;
    struct client_request request = {0};
    keys->writes = keys->writes && order->stage != STAGE_SNAPSHOT;
    enum rd_err err = pack(call, transaction, keys, &request.value);
    if (err == RD_OK) {
        call->on_reply = on_reply;
        note_writes(order, keys);
        err = slot_submit(call, 0, keys, &request);
    }
    blob_unref(request.value);
    return err != RD_OK ? fail(call, err, NULL) : CALL_WAITS;
}

#define TOO_MANY_KEYS                                                                              \
    "-ERR the script was stopped: it is about more than 8192 keys. Nothing was written\r\n"
static_assert(TRANSACTION_MOST_KEYS == 8192, "the text says so");

static enum call_progress send_keys(struct call *call, const struct transaction *transaction,
                                    struct transaction_keys *keys) {
    struct order *order = call->state;
    if (!keys->one_slot) {
        return give_up(call, "-" EXEC_ONE_SLOT "\r\n");
    }
    if (keys->count > TRANSACTION_MOST_KEYS) {
        return order->crew != NULL ? part(call) : give_up(call, TOO_MANY_KEYS);
    }
    if (keys->count == 0) {
        return compute_here(call, transaction, keys);
    }
    return enter_slot_lane(order, keys) ? submit(call, transaction, keys) : CALL_WAITS;
}

static enum call_progress send(struct call *call) {
    const struct order *order = call->state;
    struct transaction all = {0};
    struct transaction_keys keys = {0};
    enum rd_err err = order->crew != NULL ? combine(order, &all) : RD_OK;
    const struct transaction *transaction = order->crew != NULL ? &all : &order->transaction;
    if (err == RD_OK) {
        err = transaction_keys(transaction, call->clients->commands,
                               (enum partitioner)call_server(call)->config->partitioner, &keys);
    }
    enum call_progress progress =
        err != RD_OK ? fail(call, err, NULL) : send_keys(call, transaction, &keys);
    free(keys.items);
    transaction_free(&all);
    return progress;
}

/* ---- in the background ----------------------------------------------------------------------- */

static void on_worker_end(void *arg) {
    struct call *call = arg;
    const struct order *order = call->state;
    const struct script_result result = script_worker_result(order->worker);
    call->clients->now_us = driver_read_clock(call_server(call)->driver).mono_us;
    enum call_progress progress =
        call_server(call)->stopping
            ? give_up(call, "-ERR the script was stopped: this node is shutting down. Nothing was "
                            "written\r\n")
        : order->killed       ? give_up(call, "-ERR Script killed by user with SCRIPT KILL...\r\n")
        : result.err != RD_OK ? fail_computing(call, result.err)
                              : take_answer(call, result.answer);
    if (progress == CALL_DONE) {
        call_end(call);
    }
}

static enum call_progress run_in_background(struct call *call, struct resp_slice snapshot) {
    struct order *order = call->state;
    struct server *server = call_server(call);
    struct script_work work = {
        .snapshot = snapshot, .now_ms = call_time_ms(call), .on_end = on_worker_end, .arg = call};
    script_worker_free(&order->worker);
    order->stage = STAGE_BACKGROUND;
    enum rd_err err = pack(call, &order->transaction, &(struct transaction_keys){0}, &work.order);
    if (err == RD_OK && call->clients->observed) {
        work.order->bytes[0] |= KEY_EVENTS_WANTED;
    }
    if (err == RD_OK) {
        err = script_worker_start(server, call->clients->commands, &work, &order->worker);
    }
    if (err != RD_OK) {
        return fail(call, err, NULL);
    }
    if (order->killed || server->stopping) {
        script_worker_cancel(order->worker);
    }
    call->on_reply = on_reply;
    return CALL_WAITS;
}

bool order_kill_long(struct server *server) {
    struct order *order =
        server->order_lanes == NULL ? NULL : server->order_lanes[LONG_LANE].holder;
    if (order == NULL || order->stage == STAGE_APPLY) {
        return false;
    }
    order->killed = true;
    if (order->worker != NULL) {
        script_worker_cancel(order->worker);
    }
    return true;
}

enum call_progress order_run(struct call *call, struct transaction *transaction, bool only) {
    struct order *order = calloc(1, sizeof *order);
    if (order == NULL) {
        transaction_free(transaction);
        return call_fail(call, RD_ENOMEM, NULL);
    }
    order->transaction = *transaction;
    order->call = call;
    order->only = only;
    order->seed = driver_now(call_server(call)->driver).mono_us ^
                  call_server(call)->counters.commands_processed << 40;
    *transaction = (struct transaction){0};
    if (call->state != NULL && call->free_state != NULL) {
        call->free_state(call->state); /* where `transaction` was */
    }
    call->state = order;
    call->free_state = free_order;
    return send(call);
}
