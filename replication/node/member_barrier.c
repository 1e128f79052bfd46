/* See member_barrier.h. */
#include "replication/node/member_barrier.h"

#include <stdio.h>
#include <stdlib.h>
#include <utlist.h>

#include "base/hash.h"
#include "base/text.h"

static bool counts(const struct coordinator *co, uint16_t member) {
    return certificate_has_say(&co->birth->certificate, &co->members->items[member].id);
}

uint64_t member_barrier_state(const struct member_barrier *barrier, const void *change,
                              size_t len) {
    const struct certificate *cluster = &barrier->co->birth->certificate;
    return hash_xxh64(change, len, cluster->layout.member_hash + cluster->successors.count) | 1;
}

void member_barrier_say(const struct member_barrier *barrier, const struct wire_msg *msg) {
    struct blob *frame = NULL;
    if (wire_encode(msg, &frame) == RD_OK)
        peers_send_everywhere(barrier->co->peers, frame);
    blob_unref(frame);
}

/* Over a link that only waits for WELCOME the other end may have sent anything. */
bool member_barrier_has_heard(const struct member_barrier *barrier, struct link_step step) {
    const struct coordinator *co = barrier->co;
    for (const struct link *link = co->peers->links; link != NULL; link = link->hh.next) {
        if (link->state == LINK_AWAIT_WELCOME ||
            (link->state == LINK_READY &&
             link_step_of(link, barrier->kind, step.state) < step.number))
            return false;
    }
    for (uint16_t member = MEMBER_SELF + 1; member < co->members->count; member++) {
        if (counts(co, member) && !peers_reachable(co->peers, member))
            return false;
    }
    return true;
}

bool member_barrier_is_drained(const struct member_barrier *barrier, uint64_t state) {
    for (uint16_t member = MEMBER_SELF + 1; member < barrier->co->members->count; member++) {
        if (counts(barrier->co, member) && barrier->drained[member] != state)
            return false;
    }
    return true;
}

uint16_t member_barrier_find_offline(const struct member_barrier *barrier) {
    for (uint16_t member = 0; member < barrier->co->members->count; member++) {
        if (counts(barrier->co, member) && !coordinator_healthy(barrier->co, member))
            return member;
    }
    return MEMBER_NONE;
}

void member_barrier_add(struct member_barrier *barrier, const struct client_request *client) {
    struct barrier_asker asked = {.tag = client->tag,
                                  .op = client->op,
                                  .database = client->database,
                                  .since_us = barrier->co->core->now.mono_us};
    struct barrier_asker *asker = malloc(sizeof *asker);
    if (asker == NULL ||
        buf_append(&asked.others, client->others.data, client->others.len) != RD_OK) {
        free(asker);
        coordinator_turn_away(barrier->co, &(struct requester){.tag = client->tag}, RD_ENOMEM,
                              rd_err_text(RD_ENOMEM));
        return;
    }
    *asker = asked;
    LL_APPEND(barrier->askers, asker);
}

void member_barrier_serve(struct member_barrier *barrier,
                          bool (*serve)(void *arg, struct barrier_asker *asker), void *arg) {
    for (struct barrier_asker **at = &barrier->askers; *at != NULL;) {
        struct barrier_asker *asker = *at;
        if (serve(arg, asker)) {
            *at = asker->next;
            buf_free(&asker->others);
            free(asker);
        } else {
            at = &asker->next;
        }
    }
}

bool member_barrier_refuses(const struct member_barrier *barrier,
                            const struct barrier_asker *asker) {
    const uint16_t offline = member_barrier_find_offline(barrier);
    char why[BIRTH_WHY_BYTES];
    char hex[NODE_ID_HEX + 1];
    if (offline == MEMBER_NONE)
        return false;
    text_hex(barrier->co->members->items[offline].id.bytes, NODE_ID_BYTES, hex);
    (void)snprintf(why, sizeof why,
                   "all members must be online, and node %.8s is not; nothing has changed", hex);
    coordinator_turn_away(barrier->co, &(struct requester){.tag = asker->tag}, RD_ENOQUORUM, why);
    return true;
}

static bool drop(void *, struct barrier_asker *) {
    return true;
}

void member_barrier_free(struct member_barrier *barrier) {
    member_barrier_serve(barrier, drop, NULL);
}
