/* The fresh node's side of a claim by command; see claim.h. The member's is in node_places.c.
 *
 * Invariant: peers->claim is open while, and only while, commands wait and this node is not born. */
#include "replication/rebalance/claim.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"

static void answer(const struct claim *claim, uint64_t tag, enum rd_err err, const char *text) {
    coordinator_turn_away(claim->co, &(struct requester){.tag = tag}, err, text);
}

static void answer_all(struct claim *claim, enum rd_err err, const char *text) {
    assert(claim->count > 0 && claim->count <= CLAIM_WAITERS);
    for (size_t i = 0; i < claim->count; i++)
        answer(claim, claim->tags[i], err, text);
    claim->count = 0;
    claim->row = 0;
    claim->co->peers->claim.open = false;
}

bool claim_read_id(struct resp_slice typed, char out[NODE_ID_HEX + 1]) {
    if (typed.len == 0 || typed.len > NODE_ID_HEX)
        return false;
    for (size_t i = 0; i < typed.len; i++) {
        if (!isxdigit(typed.data[i]))
            return false;
        out[i] = (char)tolower(typed.data[i]);
    }
    out[typed.len] = 0;
    return true;
}

/* True if this node has come for the places of a member whose id begins with `gone`, and has them. */
static bool has_places_of(const struct claim *claim, const char *gone) {
    const struct members *members = claim->co->members;
    for (uint16_t i = 1; i < members->count; i++) {
        char hex[NODE_ID_HEX + 1];
        text_hex(members->items[i].id.bytes, NODE_ID_BYTES, hex);
        if (strncmp(hex, gone, strlen(gone)) == 0 &&
            peers_holds(claim->co->peers, MEMBER_SELF, &members->items[i].id))
            return true;
    }
    return false;
}

/* True if both may be the beginning of one id. */
static bool is_same(const char *a, const char *b) {
    size_t len = strlen(a) < strlen(b) ? strlen(a) : strlen(b);
    return strncmp(a, b, len) == 0;
}

/* Why this node, for which no command waits, can ask nobody for the places of `gone`; NULL: it can. */
static const char *find_obstacle(const struct claim *claim, const char *gone) {
    const struct birth *birth = claim->co->birth;
    const struct peers *peers = claim->co->peers;
    if (birth->state == BIRTH_BORN)
        return has_places_of(claim, gone)
                   ? NULL
                   : "this node is a member already: only a new one, started with an empty dir and "
                     "the members as seeds, can replace another";
    if (birth->state == BIRTH_BOUND)
        return "this node is about to found a cluster with its seeds";
    if (peers->seed_count == 0)
        return "this node has no seeds: start it with members of the cluster as its seeds";
    if (peers->claim.asked_us != 0 && peers->claim.refused[0] == 0 &&
        !is_same(peers->claim.gone, gone))
        return "this node may still replace the member that you named before: repeat that command, "
               "or restart the node with an empty dir";
    return NULL;
}

void claim_ask(struct claim *claim, const struct client_request *client) {
    char gone[NODE_ID_HEX + 1];
    struct core *core = claim->co->core;
    struct peers *peers = claim->co->peers;
    const char *obstacle = NULL;
    if (!claim_read_id((struct resp_slice){client->key, client->key_len}, gone))
        obstacle = CLAIM_NO_ID;
    else if (core->store_err != RD_OK)
        obstacle = "the disk of this node rejects writes, as its log says, so it cannot replace "
                   "another one";
    else if (claim->count == 0)
        obstacle = find_obstacle(claim, gone);
    else if (!is_same(peers->claim.gone, gone))
        obstacle = "this node is already asking to replace another member";
    else if (claim->count == CLAIM_WAITERS)
        obstacle = "too many such commands are waiting already: try again later";
    if (obstacle != NULL) {
        answer(claim, client->tag, RD_EREFUSED, obstacle);
        return;
    }
    if (claim->count == 0) {
        claim->deadline_us = core->now.mono_us + (uint64_t)core->conf.failure_timeout_ms * 1000;
        peers_claim(peers, gone);
    }
    claim->tags[claim->count++] = client->tag;
}

/* This node is born: whether with the places that it asked for is known now. */
static void end(struct claim *claim) {
    const struct birth *birth = claim->co->birth;
    if (!has_places_of(claim, claim->co->peers->claim.gone)) {
        answer_all(claim, RD_EREFUSED,
                   claim->co->peers->outdated
                       ? "another node was chosen at the same time to replace that member"
                       : "this node has replaced another member");
        return;
    }
    if (claim->row == 0)
        claim->row = birth->row;
    if (birth->row_durable >= claim->row)
        answer_all(claim, RD_OK, "");
}

static void give_up(struct claim *claim) {
    if (claim->row != 0)
        answer_all(claim, RD_EUNKNOWN,
                   "this node replaces that member, but its disk could not store that");
    else if (claim->co->core->store_err != RD_OK)
        answer_all(claim, RD_EUNKNOWN, "the disk of this node rejects writes, as its log says");
    else if (claim->co->peers->claim.asked_us != 0)
        answer_all(claim, RD_EUNKNOWN,
                   "a member was asked and has not answered in time: repeat the command");
    else
        answer_all(claim, RD_ECLUSTERDOWN,
                   "no member of a founded cluster could be reached through the seeds");
}

void claim_tick(struct claim *claim) {
    const struct peers_claim *asked = &claim->co->peers->claim;
    if (claim->count == 0)
        return;
    if (claim->co->birth->state == BIRTH_BORN)
        end(claim);
    else if (asked->refused[0] != 0)
        answer_all(claim, RD_EREFUSED, asked->refused);
    if (claim->count > 0 && claim->co->core->now.mono_us >= claim->deadline_us)
        give_up(claim);
}
