/* Scenarios: a key has two names while it moves (exec/table/spread/key_move.h). No sweep runs, and
 * the stories take each move step by step. */
#include <string.h>

#include "exec/table/spread/key_move.h"
#include "replication/values/ring/database.h"
#include "resp/words.h"
#include "sim/scenarios/scenario.h"
#include "sim/world/commands.h"
#include "sim/world/parts/mem.h"

enum { NODES = 5, DATABASE = 1, KEYS = 8, TTL_MS = 1000 };

/* One node's move of the key "s:NUMBER". */
struct told_move {
    struct key_move steps;
    struct cluster *cluster;
    struct buf old_name, new_name;
    struct client_request request; /* that is to be sent next; has a reference to its value */
    unsigned node;
};

static void give(struct cluster *c, unsigned node, const struct notice *notice) {
    world_give(cluster_world(c), node - 1, &(struct event){.kind = EV_NOTICE, .notice = notice});
}

static const struct spread_record *record_of(struct cluster *c, unsigned node) {
    return node_live(world_node(cluster_world(c), node - 1))->spread;
}

/* The keys of "s:" move, and a client listens to events. */
static struct cluster *begin(void) {
    struct world_conf conf;
    cluster_conf(&conf, NODES);
    conf.node.databases = DATABASE + 1;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "founded", "yes");
    cluster_elapse_ms(c, 1000);
    struct buf prefixes = {0};
    mem_must(client_reply_add_key(&prefixes, resp_slice_text("s:")));
    const struct op spread = {.kind = CLIENT_SPREAD,
                              .database = DATABASE,
                              .others = mem_blob(buf_data(&prefixes), buf_len(&prefixes))};
    const struct op *op = cluster_ask(c, &spread);
    while (!op->answered) {
        cluster_elapse_ms(c, 10);
        for (unsigned node = 1; node <= NODES; node++) {
            give(c, node,
                 &(struct notice){.kind = NOTICE_SPREAD_QUIET,
                                  .change = spread_change_id(record_of(c, node))});
        }
    }
    blob_unref(spread.others);
    buf_free(&prefixes);
    give(c, 1, &(struct notice){.kind = NOTICE_CLASSES, .classes = 1});
    world_give(cluster_world(c), 0, &(struct event){.kind = EV_LISTEN, .listens = true});
    cluster_elapse_ms(c, 200);
    cluster_expect_true(c, record_of(c, NODES)->stage == SPREAD_MOVING, "the keys move");
    return c;
}

static struct world_notices count_notices(struct cluster *c) {
    struct world_notices sum = {0};
    for (uint32_t i = 0; i < NODES; i++) {
        const struct world_notices own = world_notices(cluster_world(c), i);
        sum.heard_keys += own.heard_keys;
        sum.heard_fields += own.heard_fields;
        sum.evicted += own.evicted;
    }
    return sum;
}

/* ---- moves ----------------------------------------------------------------------------------- */

static enum rd_err keep_request(void *arg, uint32_t index, struct client_request *request) {
    struct told_move *move = arg;
    (void)index;
    move->request = *request;
    move->request.is_move = true;
    blob_ref(request->value);
    return RD_OK;
}

static void send_request(struct told_move *move, struct client_reply *reply) {
    struct client_request *request = &move->request;
    struct blob *key = mem_blob(request->key, request->key_len);
    struct op *op = cluster_ask(move->cluster, &(struct op){.kind = request->op,
                                                            .node = move->node - 1,
                                                            .key = key,
                                                            .given = request,
                                                            .whole_reply = reply});
    if (request->op == CLIENT_RMW) {
        commands_prepare_request(op, request);
        blob_unref(request->value);
        request->value = blob_ref(op->value);
    }
    cluster_expect_outcome(move->cluster, op, RD_OK);
    blob_unref(request->value);
    request->value = NULL;
    blob_unref(key);
}

static struct instant now_of(const struct told_move *move) {
    return world_instant(cluster_world(move->cluster), move->node - 1);
}

static void name_key(struct buf *name, unsigned number, bool is_spread) {
    uint8_t head[DATABASE_HEAD_BYTES];
    (is_spread ? database_spread_head : database_head)(DATABASE, head);
    mem_append(name, head, sizeof head);
    mem_printf(name, "s:%u", number);
}

static void move_open(struct told_move *move, struct cluster *c, unsigned number) {
    *move = (struct told_move){.cluster = c, .node = 1 + number % NODES};
    name_key(&move->old_name, number, false);
    name_key(&move->new_name, number, true);
    move->steps.port = (struct cross_port){.submit = keep_request, .arg = move, .proto = 2};
    move->steps.most_bytes = KEY_MOVE_MOST_BYTES;
    move->steps.source.name = resp_slice_of(&move->old_name);
    move->steps.target.name = resp_slice_of(&move->new_name);
}

static void move_close(struct told_move *move) {
    key_move_free(&move->steps);
    blob_unref(move->request.value);
    buf_free(&move->old_name);
    buf_free(&move->new_name);
}

/* Goes on until the move enters `step`, whose request it keeps back. */
static void move_until(struct told_move *move, enum key_move_step step) {
    while (move->steps.step != step) {
        cluster_expect_true(move->cluster, move->steps.step < KEY_MOVE_DONE, "the move goes on");
        if (move->steps.step == KEY_MOVE_AWAITS_SYNC) {
            key_move_on_synced(&move->steps);
            continue;
        }
        struct client_reply reply;
        client_reply_init(&reply);
        send_request(move, &reply);
        key_move_on_reply(&move->steps, &reply, now_of(move));
        client_reply_release(&reply);
    }
}

static void move_begin(struct told_move *move, enum key_move_step step) {
    key_move_begin(&move->steps, now_of(move));
    move_until(move, step);
}

/* Runs a command on one name, which stands behind its first word. Expects `reply`. */
static void ask(struct told_move *move, struct cross_key *key, const char *command,
                const char *reply) {
    struct resp_words words = {0};
    struct client_reply answer;
    mem_must(resp_words_split(&words, (const uint8_t *)command, strlen(command), SIZE_MAX));
    words.items[1] = key->name;
    mem_must(cross_key_command(&move->steps.port, key, words.items, words.count, 0));
    client_reply_init(&answer);
    send_request(move, &answer);
    cluster_expect_true(move->cluster, resp_slice_begins(cross_key_reply(&answer), reply), command);
    client_reply_release(&answer);
    resp_words_free(&words);
}

/* ---- events ---------------------------------------------------------------------------------- */

/* Each key expires in another step of its move: before its copy, under both names, or moved. */
static void expire_keys(struct cluster *c, bool of_fields) {
    static const enum key_move_step steps[] = {KEY_MOVE_WRITE_TARGET, KEY_MOVE_AWAITS_SYNC,
                                               KEY_MOVE_DONE, KEY_MOVE_AWAITS_SYNC};
    for (unsigned i = 0; i < KEYS; i++) {
        struct told_move move;
        move_open(&move, c, i);
        if (of_fields) {
            ask(&move, &move.steps.source, "HSET @ brief 1 stays 2", ":2");
            ask(&move, &move.steps.source, "HPEXPIRE @ 1000 FIELDS 1 brief", "*1");
        } else {
            ask(&move, &move.steps.source, "SET @ 1 PX 1000", "+OK");
        }
        move_begin(&move, steps[i % (sizeof steps / sizeof *steps)]);
        cluster_elapse_ms(c, i < KEYS / 2 ? TTL_MS : 2 * TTL_MS);
        move_until(&move, KEY_MOVE_DONE);
        cluster_elapse_ms(c, TTL_MS);
        const struct world_notices counts = count_notices(c);
        cluster_expect_true(c, (of_fields ? counts.heard_fields : counts.heard_keys) == i + 1,
                            "the subscriber hears of the expiry once");
        move_close(&move);
    }
}

static void tell_expiries(struct cluster *model) {
    (void)model;
    for (unsigned of_fields = 0; of_fields <= 1; of_fields++) {
        struct cluster *c = begin();
        expire_keys(c, of_fields == 1);
        cluster_stop(&c);
    }
}

static void tell_eviction(struct cluster *model) {
    (void)model;
    struct cluster *c = begin();
    struct told_move move;
    move_open(&move, c, 0);
    ask(&move, &move.steps.source, "SET @ 1 EX 1000", "+OK");
    move.steps.port.is_move = true; /* it may exceed maxmemory */
    move_begin(&move, KEY_MOVE_WRITE_TARGET);
    for (uint32_t i = 0; i < NODES; i++) {
        node_set_limit(world_node(cluster_world(c), i), 1, POLICY_VOLATILE_LRU);
    }
    cluster_elapse_ms(c, 3000);
    move_until(&move, KEY_MOVE_DONE);
    cluster_elapse_ms(c, 3000);
    ask(&move, &move.steps.target, "EXISTS @", ":0");
    cluster_expect_true(c, count_notices(c).evicted == 1, "the key is evicted once");
    move_close(&move);
    cluster_stop(&c);
}

/* ---- drops ----------------------------------------------------------------------------------- */

/* Two nodes have read the list. The copy of one has been refused, so that one drops the key. */
static void begin_race(struct cluster *c, unsigned number, struct told_move *copy,
                       struct told_move *drop) {
    move_open(copy, c, number);
    move_open(drop, c, number);
    drop->node = 1 + copy->node % NODES;
    ask(copy, &copy->steps.source, "RPUSH @ a b", ":2");
    move_begin(copy, KEY_MOVE_WRITE_TARGET);
    key_move_fail(&drop->steps, RD_ENOSPACE, "");
    key_move_drop(&drop->steps);
}

/* The second time the new name has a history, as after an earlier change. */
static void tell_late_copy(struct cluster *model) {
    (void)model;
    struct cluster *c = begin();
    for (unsigned round = 0; round < 2; round++) {
        struct told_move copy;
        struct told_move drop;
        begin_race(c, 0, &copy, &drop);
        if (round == 1) {
            move_until(&copy, KEY_MOVE_READ_TARGET);
            move_until(&copy, KEY_MOVE_WRITE_TARGET);
        }
        move_until(&drop, KEY_MOVE_DONE);
        move_until(&copy, KEY_MOVE_DONE);
        cluster_expect_true(c, drop.steps.has_dropped && !copy.steps.has_copied,
                            "the copy is refused");
        ask(&drop, &drop.steps.target, "EXISTS @", ":0");
        ask(&drop, &drop.steps.source, "EXISTS @", ":0");
        move_close(&copy);
        move_close(&drop);
    }
    cluster_stop(&c);
}

static void tell_early_copy(struct cluster *model) {
    (void)model;
    struct cluster *c = begin();
    struct told_move copy;
    struct told_move drop;
    begin_race(c, 0, &copy, &drop);
    move_until(&drop, KEY_MOVE_FENCE_TARGET);
    move_until(&copy, KEY_MOVE_DONE);
    ask(&copy, &copy.steps.target, "RPUSH @ c", ":3");
    move_until(&drop, KEY_MOVE_FAILED);
    cluster_expect_true(c, drop.steps.err == RD_EUNKNOWN, "the deletion is not acknowledged");
    ask(&copy, &copy.steps.target, "LLEN @", ":3");
    move_close(&copy);
    move_close(&drop);
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"key_expires_under_two_names", "a key or field that expires in its move is announced once", 0,
     tell_expiries},
    {"key_is_evicted_under_one_name", "the old name of a key that moves is not evicted", 0,
     tell_eviction},
    {"dropped_key_refuses_a_late_copy", "a key that is deleted without its move stays deleted", 0,
     tell_late_copy},
    {"copy_overtakes_a_drop", "the deletion fails, and takes no later write along", 0,
     tell_early_copy},
};

const struct scenario *scenario_list_two_names(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
