/* SENTINEL FAILOVER between the nodes. See failover.h. */
#include "replication/node/failover.h"

#include <stdio.h>
#include <string.h>

#include "replication/owner/handover.h"

static bool has_stepped_down(const struct failover *failover, uint16_t member) {
    return (peers_slow_parts(failover->co->peers, member) & TIMINGS_STEPPED_DOWN) != 0;
}

/* ---- the nodes that are asked ---------------------------------------------------------------- */

/* Never 0. */
static uint64_t own_turn(const struct failover *failover) {
    return most((failover->co->core->process + failover->changes) % INT64_MAX, 1);
}

static uint16_t find_member(const struct failover *failover, struct resp_slice bytes) {
    struct node_id id;
    if (bytes.len != sizeof id.bytes) {
        return MEMBER_NONE;
    }
    memcpy(id.bytes, bytes.data, sizeof id.bytes);
    return members_find(failover->co->members, &id);
}

static struct wire_msg answer(struct failover *failover, const struct wire_msg *msg) {
    const uint64_t question = msg->failover.question;
    const uint32_t database = (uint32_t)msg->failover.database;
    const bool steps_down = question == FAILOVER_STEP_DOWN;
    bool is_so = false;
    if (question == FAILOVER_IS_READY) {
        is_so = handover_is_ready(failover->owners, database,
                                  find_member(failover, msg->failover.successor));
    } else if (question == FAILOVER_IS_SERVING) {
        is_so = handover_is_complete(failover->owners, database);
    } else if (msg->failover.turn == own_turn(failover) &&
               has_stepped_down(failover, MEMBER_SELF) != steps_down) {
        failover->changes++;
        timings_set_stepped_down(failover->timings, steps_down);
    }
    return (struct wire_msg){
        .kind = WIRE_FAILOVER_ANSWER,
        .failover = {.id = msg->failover.id, .turn = own_turn(failover), .is_so = is_so}};
}

/* ---- the node that has the command ----------------------------------------------------------- */

static void finish(struct failover *failover, enum rd_err err, const char *text) {
    struct effects *effects = failover->co->core->effects;
    failover->step = FAILOVER_IDLE;
    if (err == RD_OK) {
        effects_reply(effects, failover->tag, effects_reply_new(effects));
    } else {
        coordinator_turn_away(failover->co, &(struct requester){.tag = failover->tag}, err, text);
    }
}

/* Earlier answers no longer count, not even those for an earlier process. */
static void begin_question(struct failover *failover, enum failover_step step, uint16_t target) {
    failover->id = most(failover->co->core->now.wall_us, failover->id + 1);
    failover->step = step;
    failover->target = target;
    failover->turn = 0;
}

static bool precedes_successor(const struct failover *failover, uint16_t member) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = handover_find_homes(failover->owners, failover->database, homes);
    for (size_t i = 0; i < count && homes[i] != failover->successor; i++) {
        if (homes[i] == member) {
            return true;
        }
    }
    return false;
}

/* True if it has brought the command further, so that there is something new to ask. */
static bool take_answer(struct failover *failover, uint16_t member, const struct wire_msg *msg) {
    if (failover->step == FAILOVER_IDLE || msg->failover.id != failover->id) {
        return false;
    }
    if (failover->step == FAILOVER_MOVE) {
        const bool is_news = member == failover->target && failover->turn != msg->failover.turn;
        failover->turn = is_news ? msg->failover.turn : failover->turn;
        return is_news;
    }
    if (msg->failover.is_so == 0) {
        return false;
    }
    if (failover->step == FAILOVER_CHECK) {
        failover->deadline_us = failover->co->core->now.mono_us + FAILOVER_PATIENCE_US;
        begin_question(failover, FAILOVER_MOVE, MEMBER_NONE);
        return true;
    }
    /* A later home replica serves only until it hears that the successor is back. */
    if (member == failover->successor ||
        (member != failover->master && precedes_successor(failover, member))) {
        finish(failover, RD_OK, NULL);
    }
    return false;
}

/* Returns as take_answer, if `member` is this node. */
static bool ask(struct failover *failover, uint16_t member, enum failover_question question) {
    struct coordinator *co = failover->co;
    struct wire_msg msg = {.kind = WIRE_FAILOVER,
                           .failover = {.id = failover->id,
                                        .question = question,
                                        .database = failover->database,
                                        .turn = failover->turn}};
    if (question == FAILOVER_IS_READY) {
        msg.failover.successor =
            (struct resp_slice){co->members->items[failover->successor].id.bytes, NODE_ID_BYTES};
    }
    if (member == MEMBER_SELF) {
        const struct wire_msg own = answer(failover, &msg);
        return take_answer(failover, member, &own);
    }
    (void)peers_say(co->peers, member, &msg);
    return false;
}

/* Returns as ask. */
static bool ask_homes(struct failover *failover, enum failover_question question) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = handover_find_homes(failover->owners, failover->database, homes);
    for (size_t i = 0; i < count && failover->step != FAILOVER_IDLE; i++) {
        if (ask(failover, homes[i], question)) {
            return true;
        }
    }
    return false;
}

/* The next member whose bit has to change, or MEMBER_NONE. */
static uint16_t find_target(const struct failover *failover) {
    const struct coordinator *co = failover->co;
    if (failover->master == MEMBER_NONE) {
        for (uint16_t member = 0; member < co->members->count; member++) {
            if (has_stepped_down(failover, member) && coordinator_healthy(co, member)) {
                return member;
            }
        }
        return MEMBER_NONE;
    }
    if (has_stepped_down(failover, failover->successor)) {
        return failover->successor;
    }
    return !has_stepped_down(failover, failover->master) &&
                   precedes_successor(failover, failover->master)
               ? failover->master
               : MEMBER_NONE;
}

/* Returns as ask. */
static bool move(struct failover *failover) {
    const uint16_t target = find_target(failover);
    if (target == MEMBER_NONE && failover->master == MEMBER_NONE) {
        finish(failover, RD_OK, NULL);
        return false;
    }
    if (target == MEMBER_NONE || target != failover->target) {
        begin_question(failover, target == MEMBER_NONE ? FAILOVER_CONFIRM : FAILOVER_MOVE, target);
        return true;
    }
    return ask(failover, target, target == failover->master ? FAILOVER_STEP_DOWN : FAILOVER_RESUME);
}

static void advance(struct failover *failover) {
    if (failover->step == FAILOVER_CHECK) {
        birth_want(failover->co->birth); /* there is no owner before the cluster is founded */
    }
    for (bool goes_on = true; goes_on && failover->step != FAILOVER_IDLE;) {
        if (failover->step == FAILOVER_MOVE) {
            goes_on = move(failover);
        } else {
            goes_on = ask_homes(failover, failover->step == FAILOVER_CHECK ? FAILOVER_IS_READY
                                                                           : FAILOVER_IS_SERVING);
        }
    }
}

/* `why` completes a sentence about `member`. */
static void refuse(struct failover *failover, enum rd_err err, uint16_t member, const char *why) {
    const struct node_address *address = &failover->co->members->items[member].address;
    char text[sizeof address->host + 160];
    (void)snprintf(text, sizeof text, "the node at %s:%u %s; nothing has changed", address->host,
                   (unsigned)address->port, why);
    finish(failover, err, text);
}

static void begin_failover(struct failover *failover, const struct client_request *client) {
    failover->master = members_find(failover->co->members, client->failover.master);
    failover->successor = members_find(failover->co->members, client->failover.successor);
    if (failover->master == MEMBER_NONE || failover->successor == MEMBER_NONE ||
        failover->master == failover->successor || client->database >= DATABASE_SCRIPTS) {
        finish(failover, RD_ENOTFOUND, "there is no successor; nothing has changed");
    } else if ((peers_slow_parts(failover->co->peers, failover->successor) &
                ~TIMINGS_STEPPED_DOWN) != 0) {
        refuse(failover, RD_ENOTFOUND, failover->successor,
               "would be the next master, but its disk or network is slow");
    } else {
        failover->database = client->database;
        begin_question(failover, FAILOVER_CHECK, MEMBER_NONE);
    }
}

void failover_ask(struct failover *failover, const struct client_request *client) {
    if (failover->step != FAILOVER_IDLE) {
        coordinator_turn_away(failover->co, &(struct requester){.tag = client->tag}, RD_EEXIST,
                              "Failover already in progress");
        return;
    }
    failover->tag = client->tag;
    failover->deadline_us = failover->co->core->now.mono_us + FAILOVER_PATIENCE_US;
    failover->master = failover->successor = MEMBER_NONE;
    if (client->op == CLIENT_FAILBACK) {
        begin_question(failover, FAILOVER_MOVE, MEMBER_NONE);
    } else {
        begin_failover(failover, client);
    }
    advance(failover);
}

void failover_tick(struct failover *failover) {
    if (failover->step == FAILOVER_IDLE ||
        failover->co->core->now.mono_us < failover->deadline_us) {
        advance(failover);
    } else if (failover->step == FAILOVER_CHECK) {
        refuse(failover, RD_ENOTFOUND, failover->successor,
               "would be the next master, but has not caught up: try again when redynamo-tools "
               "status says that all is well");
    } else {
        finish(failover, RD_EUNKNOWN,
               "the handover has not finished in time, and may still do so: redynamo-tools status "
               "shows which nodes have stepped down");
    }
}

enum rd_err failover_on_frame(struct failover *failover, uint16_t member,
                              const struct wire_msg *msg) {
    if (msg->kind == WIRE_FAILOVER_ANSWER) {
        if (take_answer(failover, member, msg)) {
            advance(failover);
        }
        return RD_OK;
    }
    if (msg->failover.question < FAILOVER_IS_READY ||
        msg->failover.question > FAILOVER_IS_SERVING ||
        msg->failover.database >= DATABASE_SCRIPTS) {
        return RD_EPROTO;
    }
    const struct wire_msg reply = answer(failover, msg);
    timings_tell(failover->timings, member); /* it may have missed a change of the bit */
    (void)peers_say(failover->co->peers, member, &reply);
    return RD_OK;
}
