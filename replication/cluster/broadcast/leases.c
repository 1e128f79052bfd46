/* Leases on copies; see leases.h for the rules that are cited here. */
#include "replication/cluster/broadcast/leases.h"

#include <stdlib.h>

#include <utlist.h>

#include "base/bounds.h"
#include "replication/values/ring/database.h"

#define SCRIPT_TEXT_NAME_BYTES 40 /* the other keys of DATABASE_SCRIPTS; no lease covers them */

struct revocation {
    struct revocation *next;
    uint64_t tag;
    uint64_t changes; /* that the members are to confirm */
    uint64_t asked_us;
};

void leases_init(struct leases *leases, struct core *core, struct peers *peers,
                 const struct birth *birth) {
    *leases = (struct leases){.core = core, .peers = peers, .birth = birth};
}

static void drop(struct leases *leases, struct revocation *revocation) {
    LL_DELETE(leases->revocations, revocation);
    free(revocation);
}

void leases_free(struct leases *leases) {
    while (leases->revocations != NULL)
        drop(leases, leases->revocations);
}

static uint64_t now_us(const struct leases *leases) {
    return leases->core->now.mono_us;
}

static bool is_member(const struct leases *leases, uint16_t member) {
    const struct node_id *id = &leases->peers->members->items[member].id;
    return certificate_has_say(&leases->birth->certificate, id);
}

/* A new member gets its struct peer at the next tick. */
static bool knows_all(const struct leases *leases) {
    return leases->peers->peer_count == leases->peers->members->count;
}

/* Over the link that this node would ping, and as good as a PING. `sent_us` 0 asks for no lease. */
static void send_lease(struct leases *leases, uint16_t member, uint64_t sent_us) {
    struct peer *peer = &leases->peers->peers[member];
    struct link *link = peer->outgoing != NULL ? peer->outgoing : peer->incoming;
    const struct wire_msg msg = {.kind = WIRE_LEASE,
                                 .lease = {.sent_us = sent_us, .changes = leases->changes}};
    if (link == NULL || !peers_say_on(leases->peers, link, &msg))
        return;
    link->pinged_us = now_us(leases);
    watch_asked(&leases->peers->failure, &peer->watch);
    peer->lease.asked_us = most(peer->lease.asked_us, sent_us);
}

/* ---- holding --------------------------------------------------------------------------------- */

bool leases_cover(struct leases *leases, uint64_t now_us, uint64_t read_us) {
    leases->wanted_until_us = now_us + LEASES_IDLE_US;
    return read_us > leases->changed_us && now_us < leases->until_us;
}

/* Rule 2. The next tick finds the end of the leases anew: the news may be of a new member. */
static void note_change(struct leases *leases) {
    leases->changed_us = now_us(leases);
    leases->until_us = 0;
}

/* Rules 1 and 3. */
static void renew(struct leases *leases) {
    const struct peers *peers = leases->peers;
    uint64_t until_us = knows_all(leases) ? UINT64_MAX : 0;
    for (uint16_t member = MEMBER_SELF + 1; member < peers->peer_count; member++) {
        const struct peer *peer = &peers->peers[member];
        leases->changed_us = most(leases->changed_us, peer->met_us);
        if (!is_member(leases, member))
            continue;
        if (peer->lease.asked_us == 0 || now_us(leases) - peer->lease.asked_us >= LEASES_RENEW_US)
            send_lease(leases, member, now_us(leases));
        until_us = least(until_us, peers_reachable(peers, member) ? peer->lease.until_us : 0);
    }
    leases->until_us = until_us;
}

/* ---- granting -------------------------------------------------------------------------------- */

/* True if `member` may still use a copy from before the count was `changes`, at `changed_us`. A
 * lease that it has got later came with that count. A node that stops uses no lease. */
static bool may_lag(const struct leases *leases, uint16_t member, uint64_t changes,
                    uint64_t changed_us) {
    const struct peer *peer = &leases->peers->peers[member];
    const uint64_t granted_us = most(peer->lease.granted_us, leases->member_since_us);
    return peer->lease.confirmed < changes && !peer->stops &&
           now_us(leases) < least(granted_us, changed_us) + LEASES_US + LEASES_MARGIN_US &&
           is_member(leases, member);
}

/* Rule 4. */
static void tell_holders(struct leases *leases) {
    for (uint16_t member = MEMBER_SELF + 1; member < leases->peers->peer_count; member++)
        if (may_lag(leases, member, leases->changes, now_us(leases)))
            send_lease(leases, member, 0);
}

static bool is_over(const struct leases *leases, const struct revocation *revocation) {
    if (!knows_all(leases))
        return false;
    for (uint16_t member = MEMBER_SELF + 1; member < leases->peers->peer_count; member++)
        if (may_lag(leases, member, revocation->changes, revocation->asked_us))
            return false;
    return true;
}

static void answer_revocations(struct leases *leases) {
    struct effects *effects = leases->core->effects;
    while (leases->revocations != NULL && is_over(leases, leases->revocations)) {
        effects_reply(effects, leases->revocations->tag, effects_reply_new(effects));
        drop(leases, leases->revocations);
    }
}

static void note_membership(struct leases *leases) {
    if (leases->member_since_us == 0 && leases->birth->state == BIRTH_BORN)
        leases->member_since_us = now_us(leases);
}

void leases_revoke(struct leases *leases, const struct client_request *client) {
    struct revocation *revocation = malloc(sizeof *revocation);
    leases->changes++;
    note_change(leases);
    note_membership(leases);
    if (revocation == NULL) {
        effects_reply(leases->core->effects, client->tag, NULL);
        return;
    }
    *revocation = (struct revocation){
        .tag = client->tag, .changes = leases->changes, .asked_us = now_us(leases)};
    LL_APPEND(leases->revocations, revocation);
    tell_holders(leases);
    answer_revocations(leases);
}

/* For changes that no command announces: a restore, a repair, a write whose node has died. */
void leases_note_writes(struct leases *leases, size_t first) {
    const struct effects *effects = leases->core->effects;
    for (size_t i = first; i < effects->count; i++) {
        const struct effect *put = &effects->items[i];
        if (put->kind != EFF_STORE_PUT)
            continue;
        const struct resp_slice key = {put->store_put.at.key->bytes, put->store_put.at.key->len};
        if (database_of(key) == DATABASE_SCRIPTS &&
            key.len != DATABASE_HEAD_BYTES + SCRIPT_TEXT_NAME_BYTES) {
            leases->changes++;
            note_change(leases);
        }
    }
}

/* ---- frames and time ------------------------------------------------------------------------- */

void leases_take(struct leases *leases, struct link *link, const struct wire_msg *msg) {
    struct peer_lease *lease = &leases->peers->peers[link->member].lease;
    if (msg->lease.changes > lease->changes) {
        lease->changes = msg->lease.changes;
        note_change(leases);
    }
    if (msg->kind == WIRE_LEASE) {
        const struct wire_msg answer = {.kind = WIRE_LEASE_ANSWER,
                                        .lease = {.sent_us = msg->lease.sent_us,
                                                  .changes = leases->changes,
                                                  .confirmed = msg->lease.changes}};
        if (msg->lease.sent_us != 0)
            lease->granted_us = now_us(leases);
        (void)peers_say_on(leases->peers, link, &answer);
        return;
    }
    if (msg->lease.sent_us != 0 && msg->lease.sent_us <= lease->asked_us)
        lease->until_us = most(lease->until_us, msg->lease.sent_us + LEASES_US);
    lease->confirmed = most(lease->confirmed, least(msg->lease.confirmed, leases->changes));
    answer_revocations(leases);
}

void leases_tick(struct leases *leases) {
    note_membership(leases);
    if (now_us(leases) < leases->wanted_until_us && leases->birth->state == BIRTH_BORN)
        renew(leases);
    if (leases->changes > 0 && leases->birth->state == BIRTH_BORN)
        tell_holders(leases);
    answer_revocations(leases);
}
