/* See key_group.h.
 *
 * Most writes add a random number, so a reply tells which writes have run before it. That keeps the
 * search short. */
#include "sim/servers/key_group.h"

#include <stdlib.h>
#include <string.h>

#include "sim/checks/serial_order.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { MOST_OPS = 30, MOST_OPEN = 3, MODEL_DATABASE = 1 };

/* In these @ stands for the beginning of the group's keys, and # for a random number. */
struct form {
    enum group_verb verb;
    const char *text; /* as the model runs it */
};

static const struct form forms[] = {
    /* The first are for groups that have a database. */
    {GROUP_FLUSH, "EVAL \"redis.call('del', KEYS[1], KEYS[2]) return {ok='OK'}\" 2 @a @b"},
    {GROUP_DBSIZE, "EXISTS @a @b"},
    {GROUP_DBSIZE, "EXISTS @a @b"},
    {GROUP_DBSIZE, "EXISTS @a @b"},
    /* These are for all. */
    {GROUP_PLAIN, "INCRBY @a #"},
    {GROUP_PLAIN, "INCRBY @a #"},
    {GROUP_PLAIN, "INCRBY @b #"},
    {GROUP_SET, "SET @a #"},
    {GROUP_PLAIN, "SET @b # NX"},
    {GROUP_PLAIN, "GETDEL @b"},
    {GROUP_PLAIN, "GET @a"},
    {GROUP_PLAIN, "MGET @a @b"},
    /* These are for the others. */
    {GROUP_PLAIN, "MSET @a # @b #"},
    {GROUP_PLAIN, "HINCRBY @h f #"},
    {GROUP_PLAIN, "HGETALL @h"},
    {GROUP_PLAIN, "RPUSH @q #"},
    {GROUP_PLAIN, "RPUSH @q #"},
    {GROUP_PLAIN, "LPOP @q"},
    {GROUP_BLOCK, "BLPOP @q 0.2"},
    {GROUP_TRANSACTION, "INCRBY @a #\nDECRBY @b #"},
    {GROUP_TRANSACTION, "HINCRBY @h f #\nLRANGE @q 0 -1\nGET @b"},
    {GROUP_SCRIPT, "EVAL \"redis.call('incrby', KEYS[1], ARGV[1]) "
                   "return redis.call('decrby', KEYS[2], ARGV[1])\" 2 @a @b #"},
};

enum { FIRST_COMMON = 4, LAST_COMMON = 11, LAST_FORM = sizeof forms / sizeof *forms - 1 };

bool key_group_is_full(const struct key_group *group) {
    return group->has_unknown || group->count >= MOST_OPS || group->open_count > MOST_OPEN;
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* Returns a new op of the group, without a connection. */
static struct op *add_op(struct key_group *group, struct site *site, const char *form) {
    struct buf text = {0};
    for (; *form != '\0'; form++) {
        if (*form == '@') {
            mem_printf(&text, "%c:{%u}", group->kind == GROUP_SPREAD ? 's' : 'w', group->number);
        } else if (*form == '#') {
            mem_printf(&text, "%u", (unsigned)kernel_draw(&site->kernel, 1, 999999));
        } else {
            mem_append(&text, form, 1);
        }
    }
    const struct op request = {.command = mem_blob(buf_data(&text), buf_len(&text)),
                               .database = MODEL_DATABASE};
    struct op *op = history_add(&site->history, &request, site->kernel.now_us);
    commands_prepare_transaction(site->commands, op);
    blob_unref(request.command);
    buf_free(&text);
    group->ops =
        (struct op **)mem_grow((void *)group->ops, &group->cap, group->count + 1, sizeof op);
    group->ops[group->count++] = op;
    return op;
}

/* Returns how many there were. */
static unsigned queue_lines(struct caller *caller, const struct blob *text) {
    unsigned count = 0;
    for (size_t at = 0; at < text->len; count++) {
        const uint8_t *end = memchr(text->bytes + at, '\n', text->len - at);
        const size_t len = end != NULL ? (size_t)(end - text->bytes) - at : text->len - at;
        caller_add(caller, "%.*s", (int)len, (const char *)text->bytes + at);
        at += len + 1;
    }
    return count;
}

static struct group_call queue(struct key_group *group, struct caller *caller, struct form form) {
    struct group_call call = {.verb = form.verb, .op = add_op(group, caller->site, form.text)};
    call.op->node = (uint32_t)caller->node - 1;
    call.op->connection = caller->connection;
    call.op->needs_predecessors = caller->port == SITE_STANDALONE_PORT;
    if (group->kind == GROUP_SHARDED && call.op->only_reads) {
        call.op->kind = CLIENT_READ; /* two reads of a pipeline may go backwards there */
    }
    group->open_count++;
    if (form.verb == GROUP_DBSIZE || form.verb == GROUP_FLUSH) {
        caller_add(caller, form.verb == GROUP_FLUSH ? "FLUSHDB" : "DBSIZE");
    } else if (form.verb == GROUP_TRANSACTION) {
        caller_add(caller, "MULTI");
        call.early_replies = 1 + queue_lines(caller, call.op->command);
        caller_add(caller, "EXEC");
    } else {
        (void)queue_lines(caller, call.op->command);
    }
    return call;
}

struct group_call key_group_draw(struct key_group *group, struct caller *caller, bool is_alone) {
    const bool has_database = group->kind >= GROUP_COUNTED;
    for (;;) {
        const struct form form =
            forms[kernel_draw(&caller->site->kernel, has_database ? 0 : FIRST_COMMON,
                              has_database ? LAST_COMMON : LAST_FORM)];
        if ((form.verb != GROUP_FLUSH || is_alone) &&
            (form.verb != GROUP_DBSIZE || group->kind == GROUP_COUNTED)) {
            return queue(group, caller, form);
        }
    }
}

struct group_call key_group_draw_short_write(struct key_group *group, struct caller *caller) {
    static const struct form writes[] = {{GROUP_PLAIN, "INCRBY @a #"},
                                         {GROUP_PLAIN, "INCRBY @b #"},
                                         {GROUP_SET, "SET @a #"},
                                         {GROUP_PLAIN, "HINCRBY @h f #"},
                                         {GROUP_PLAIN, "RPUSH @q #"}};
    const bool has_database = group->kind >= GROUP_COUNTED; /* and so only the two strings */
    return queue(group, caller,
                 writes[kernel_draw(&caller->site->kernel, 0, has_database ? 2 : 4)]);
}

struct group_call key_group_read_all(struct key_group *group, struct caller *caller) {
    return queue(group, caller,
                 (struct form){GROUP_TRANSACTION, "MGET @a @b\nHGETALL @h\nLRANGE @q 0 -1"});
}

/* ---- outcomes -------------------------------------------------------------------------------- */

/* A node puts an element back that it has taken for a blocked client that has gone. */
static void allow_putting_back(struct key_group *group, struct site *site, const struct op *pop) {
    add_op(group, site, "LMOVE @q @taken LEFT LEFT")->asked_us = pop->asked_us;
    add_op(group, site, "LMOVE @taken @q LEFT LEFT")->asked_us = pop->asked_us;
}

static void drop_op(struct key_group *group, const struct op *op) {
    size_t i = 0;
    while (group->ops[i] != op) {
        i++;
    }
    memmove((void *)&group->ops[i], (void *)&group->ops[i + 1], (--group->count - i) * sizeof op);
}

/* Takes `reply`. */
static void end_call(struct key_group *group, struct site *site, struct group_call call,
                     enum caller_outcome outcome, struct blob *reply) {
    static const enum site_event events[] = {[GROUP_TRANSACTION] = SITE_EVENT_TRANSACTION,
                                             [GROUP_SCRIPT] = SITE_EVENT_SCRIPT,
                                             [GROUP_BLOCK] = SITE_EVENT_BLOCKED,
                                             [GROUP_DBSIZE] = SITE_EVENT_DBSIZE,
                                             [GROUP_FLUSH] = SITE_EVENT_FLUSH};
    const bool may_have_written = outcome == CALLER_UNKNOWN && !call.op->only_reads;
    const bool was_cut_off = call.op->asked_us < site->nodes[call.op->node + 1].isolated_until_us;
    call.op->answered_us = site->kernel.now_us;
    call.op->result = outcome == CALLER_REPLIED ? blob_ref(reply) : NULL;
    blob_unref(reply);
    group->open_count -= !may_have_written;
    group->has_unknown |= may_have_written;
    group->has_lone_set |= call.verb == GROUP_SET && group->kind == GROUP_SHARDED &&
                           (may_have_written || (outcome == CALLER_REPLIED && was_cut_off));
    if (outcome != CALLER_REPLIED && (!may_have_written || call.verb == GROUP_BLOCK)) {
        drop_op(group, call.op);
    }
    if (call.verb == GROUP_BLOCK && may_have_written) {
        allow_putting_back(group, site, call.op);
    }
    if (may_have_written) {
        site_count(site, SITE_EVENT_UNKNOWN);
    } else if (outcome == CALLER_REPLIED && call.verb > GROUP_SET) {
        site_count(site, events[call.verb]);
    }
}

bool key_group_await(struct key_group *group, struct caller *caller, struct group_call call) {
    for (unsigned i = 0; i < call.early_replies; i++) {
        blob_unref(caller_receive(caller));
    }
    struct blob *reply = caller_receive(caller);
    const enum caller_outcome outcome = caller_outcome(caller, reply);
    /* Nil says nothing of the list: after a fault a blocked client may be served a second late. */
    const bool has_timed_out =
        call.verb == GROUP_BLOCK && outcome == CALLER_REPLIED && reply_is(reply, "(nil)");
    end_call(group, caller->site, call, has_timed_out ? CALLER_NOT_RUN : outcome, reply);
    return outcome == CALLER_REPLIED;
}

void key_group_withdraw(struct key_group *group, struct site *site, struct group_call call) {
    end_call(group, site, call, CALLER_NOT_RUN, NULL);
}

/* ---- the verdict ----------------------------------------------------------------------------- */

static int by_request(const void *left, const void *right) {
    const struct op *a = *(const struct op *const *)left;
    const struct op *b = *(const struct op *const *)right;
    if (a->asked_us != b->asked_us) {
        return a->asked_us < b->asked_us ? -1 : 1;
    }
    return a->tag < b->tag ? -1 : a->tag > b->tag;
}

void key_group_judge(struct key_group *group, struct site *site) {
    struct buf violation = {0};
    if (group->has_lone_set || (group->kind == GROUP_SHARDED && site_has_been_sloppy(site))) {
        group->count = 0;
    }
    qsort((void *)group->ops, group->count, sizeof(struct op *), by_request);
    serial_order_find(site->commands, (const struct op *const *)group->ops, group->count,
                      &violation);
    site_fail_if_violated(site, &violation);
    for (size_t i = 0; i < group->count; i++) {
        site->result->events[SITE_EVENT_SERIAL] += group->ops[i]->result != NULL;
    }
    free((void *)group->ops);
    group->ops = NULL;
}
