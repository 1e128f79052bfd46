/* A transaction with local commands, step by step; see exec_steps.h. */
#include "server/commands/transactions/exec_steps.h"

#include <stdlib.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "exec/table/transactions/node_facts.h"
#include "exec/types/values.h"
#include "replication/values/ring/database.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/pubsub/invalidation.h"
#include "server/clients/pubsub/tracking.h"
#include "server/commands/common/exec_reply.h"
#include "server/commands/connection/cmd_acl.h"
#include "server/driver.h"
#include "server/server.h"

static const struct resp_slice exec_name = {(const uint8_t *)"exec", 4};

struct queued {
    const struct command *row;
    struct resp_slice *argv; /* owned; the bytes are in `commands` */
    size_t argc;
    uint32_t database; /* that is selected at its place */
    bool is_local;     /* it is no part of the step on keys */
    struct buf reply;  /* of a local one that has run */
};

struct exec_steps {
    struct call_steps steps; /* first: the call knows only this */
    const struct command *exec;
    bool muted;
    uint32_t database;   /* that is selected at the end */
    struct buf commands; /* all of them, packed */
    struct queued *queued;
    size_t count;
    size_t next;    /* the next one to be looked at */
    size_t keys_at; /* the step on keys comes before this one */

    struct transaction on_keys; /* the commands that are not local; open until they are sent */
    struct buf keys_reply;
    struct buf *awaited; /* where the reply of the step under way goes */
    bool local_ran;
    bool reads_first; /* keys are read before a CLIENT command that stands before those reads */
    bool failed;      /* the step on keys has not been carried out */
};

static void free_steps(struct call_steps *steps) {
    struct exec_steps *exec = (struct exec_steps *)steps;
    for (size_t i = 0; i < exec->count; i++) {
        free(exec->queued[i].argv);
        buf_free(&exec->queued[i].reply);
    }
    free(exec->queued);
    buf_free(&exec->commands);
    buf_free(&exec->keys_reply);
    buf_free(&steps->messages);
    transaction_free(&exec->on_keys);
    free(exec);
}

/* ---- the end --------------------------------------------------------------------------------- */

/* If the step on keys has failed after local commands had run, its error is the reply of each
 * command that has not run. */
static enum rd_err join_replies(const struct exec_steps *exec, struct buf *out) {
    const struct resp_slice on_keys = resp_slice_of(&exec->keys_reply);
    if (exec->failed && !exec->local_ran) {
        return buf_append(out, on_keys.data, on_keys.len);
    }
    size_t at = exec_reply_first(on_keys);
    enum rd_err err = buf_printf(out, "*%zu\r\n", exec->count);
    for (size_t i = 0; i < exec->count && err == RD_OK; i++) {
        struct resp_slice one = resp_slice_of(&exec->queued[i].reply);
        if (one.len == 0 && exec->failed) {
            one = on_keys;
        } else if (one.len == 0 && !exec_reply_next(on_keys, &at, &one)) {
            return RD_EREFUSED;
        }
        err = buf_append(out, one.data, one.len);
    }
    return err;
}

static enum call_progress conclude(struct call *call, struct exec_steps *exec, enum rd_err err) {
    struct client *client = call->client;
    struct buf reply = {0};
    call_become(call, exec->exec, &exec_name, 1);
    call->steps = NULL;
    if (exec->reads_first && !exec->failed && client != NULL && client->tracker != NULL) {
        call->observation.begun = call->observation.holds_back = true;
        invalidation_send(client, NULL); /* it may take those keys for tracked */
    }
    call->muted = exec->muted && buf_len(&exec->steps.messages) == 0;
    if (err == RD_OK && !exec->muted) {
        err = join_replies(exec, &reply);
    }
    if (err == RD_OK) {
        err = buf_append(&reply, buf_data(&exec->steps.messages), buf_len(&exec->steps.messages));
    }
    if (err != RD_OK && client != NULL) {
        client->doomed = true; /* it could not tell what has been done */
        client_touch(client);
    }
    if (err != RD_OK) {
        call_fail(call, err, NULL);
    } else if (buf_len(&reply) > 0) {
        resp_write_raw(call_reply(call), buf_data(&reply), buf_len(&reply));
    }
    buf_free(&reply);
    free_steps(&exec->steps);
    return CALL_DONE;
}

/* ---- the steps ------------------------------------------------------------------------------- */

static enum call_progress run_local(struct call *call, struct exec_steps *exec,
                                    struct queued *local) {
    exec->awaited = &local->reply;
    exec->local_ran = true;
    call_become(call, local->row, local->argv, local->argc);
    call->database = local->database;
    return cmd_acl_refuses_step(call) ? CALL_DONE : call_function(call)(call);
}

static enum call_progress run_on_keys(struct call *call, struct exec_steps *exec) {
    struct client *client = call->client;
    exec->awaited = &exec->keys_reply;
    call_become(call, exec->exec, &exec_name, 1);
    if (client == NULL) {
        call->state = &exec->on_keys; /* where EXEC looks for it then */
        return exec->exec->run(call);
    }
    client->transaction = exec->on_keys;
    exec->on_keys = (struct transaction){0};
    if (exec->local_ran && client->tracker != NULL) { /* they may have changed what it tracks */
        call->observation.begun = true;
        tracking_begin(call);
    }
    return exec->exec->run(call);
}

static enum call_progress next_step(struct call *call) {
    struct exec_steps *exec = (struct exec_steps *)call->steps;
    enum rd_err err = exec->awaited == NULL ? RD_OK : call_take_reply(call, exec->awaited);
    call->database = exec->database;
    if (err == RD_OK && exec->awaited == &exec->keys_reply) {
        exec->failed = !exec_reply_is_carried_out(resp_slice_of(&exec->keys_reply));
    }
    for (; err == RD_OK && !exec->failed; exec->next++) {
        if (exec->next == exec->keys_at && exec->on_keys.open) {
            return run_on_keys(call, exec);
        }
        if (exec->next == exec->count) {
            break;
        }
        if (exec->queued[exec->next].is_local) {
            return run_local(call, exec, &exec->queued[exec->next++]);
        }
    }
    return conclude(call, exec, err);
}

/* ---- the beginning --------------------------------------------------------------------------- */

/* An owner of protocol 24 would refuse a transaction with DBSIZE or RANDOMKEY. */
static bool do_all_count_keys(const struct call *call) {
    enum { COUNTING_PROTOCOL = 25 };
    struct driver *driver = call_server(call)->driver;
    const struct node *node = driver_node(driver);
    for (size_t i = 1; i < *node_live(node)->member_count; i++) {
        struct member_view member;
        node_member(node, i, driver_now(driver), &member);
        if (member.protocol != 0 && member.protocol < COUNTING_PROTOCOL) {
            return false;
        }
    }
    return true;
}

/* Leaves the commands of the step on keys in exec->on_keys. DBSIZE and RANDOMKEY join it where they
 * would otherwise miss an earlier write of the transaction, or see a later one. */
static enum rd_err make_step(const struct call *call, struct exec_steps *exec, size_t end) {
    bool may_differ = exec->on_keys.watched > 0;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < end && err == RD_OK; i++) {
        struct queued *one = &exec->queued[i];
        if (one->is_local && may_differ && node_facts_are_about_keys(one->row)) {
            one->is_local = !do_all_count_keys(call);
        }
        if (!one->is_local) {
            may_differ |= command_writes(one->row);
            err = transaction_add(&exec->on_keys, one->argv, one->argc, UINT64_MAX);
        }
    }
    return err;
}

/* Unpacks the commands, and sorts them into steps. */
static enum rd_err sort_out(const struct call *call, struct exec_steps *exec) {
    const struct command_table *commands = call->clients->commands;
    struct transaction *on_keys = &exec->on_keys;
    const uint32_t count = on_keys->count;
    size_t at = 0;
    size_t end = 0; /* behind the last command on keys */
    uint32_t database = on_keys->began_in;
    bool about_client = false;
    exec->commands = on_keys->commands;
    on_keys->commands = (struct buf){0};
    on_keys->count = 0;
    on_keys->has_local = false;
    exec->queued = calloc(count, sizeof *exec->queued);
    enum rd_err err = exec->queued == NULL ? RD_ENOMEM : RD_OK;
    while (exec->count < count && err == RD_OK) {
        struct queued *one = &exec->queued[exec->count++];
        const struct command *parent;
        err = value_take_args(resp_slice_of(&exec->commands), &at, &one->argv, &one->argc);
        if (err != RD_OK) {
            break;
        }
        one->row = command_resolve(commands, one->argv, one->argc, &parent);
        if ((one->row->flags & COMMAND_SELECTS) != 0) { /* a wrong one changes nothing */
            (void)value_parse_database(one->argv[1], DATABASE_SCRIPTS, &database);
        }
        one->database = database;
        about_client = about_client || strncmp(one->row->name, "client|", 7) == 0;
        one->is_local = transaction_is_local(one->row);
        if (!one->is_local) {
            exec->reads_first = about_client && on_keys->watched > 0;
            end = exec->count;
        }
    }
    exec->keys_at = on_keys->watched > 0 ? 0 : end;
    return err != RD_OK ? err : make_step(call, exec, end);
}

enum call_progress exec_steps_run(struct call *call, struct transaction *transaction) {
    struct exec_steps *exec = malloc(sizeof *exec);
    struct transaction_keys keys = {0};
    if (exec == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    *exec = (struct exec_steps){.steps = {.next = next_step, .free = free_steps},
                                .exec = call->row,
                                .muted = call->muted,
                                .database = call->database,
                                .on_keys = *transaction};
    *transaction = (struct transaction){0};
    enum rd_err err = sort_out(call, exec);
    if (err == RD_OK) {
        err = transaction_keys(&exec->on_keys, call->clients->commands,
                               (enum partitioner)call_server(call)->config->partitioner, &keys);
    }
    free(keys.items);
    if (err != RD_OK || !keys.one_slot) {
        free_steps(&exec->steps);
        return err != RD_OK ? call_fail(call, err, NULL) : call_error(call, EXEC_ONE_SLOT);
    }
    call->steps = &exec->steps;
    return next_step(call);
}
