/* Which members use read leases. See lease_users.h, and owners.h for the terms. */
#include "replication/owner/leases/lease_users.h"

static void say(struct owners *owners, uint16_t member, bool wants_answer) {
    struct owner_message message = {.kind = MESSAGE_LEASE_USE};
    message.lease_use.uses_leases = owners->core->conf.holds_read_leases;
    message.lease_use.wants_answer = wants_answer;
    outbox_send(&owners->outbox, member, &message);
}

static void note(struct owners *owners, uint16_t member, bool uses_leases) {
    owners->lease_users[member].process = liveness_process(&owners->liveness, member);
    owners->lease_users[member].uses_leases = uses_leases;
}

static bool objects(struct owners *owners, uint16_t member) {
    const struct peers *peers = owners->co->peers;
    struct lease_user *user = &owners->lease_users[member];
    if (peers_protocol(peers, member) == 0) {
        return user->process != 0 && !user->uses_leases &&
               peers->peers[member].watch.state != WATCH_DOWN;
    }
    if (user->process == liveness_process(&owners->liveness, member)) {
        return !user->uses_leases;
    }
    if (owners_now_us(owners) >= user->asked_us + OWNERS_TICK_US) {
        user->asked_us = owners_now_us(owners);
        say(owners, member, true);
    }
    return true;
}

bool lease_users_are_all(struct owners *owners, uint16_t asker) {
    if (!owners->core->conf.holds_read_leases) {
        return false;
    }
    bool are_all = true;
    note(owners, asker, true);
    for (uint16_t member = MEMBER_SELF + 1; member < owners->co->peers->peer_count; member++) {
        are_all &= !objects(owners, member);
    }
    return are_all;
}

void lease_users_on_message(struct owners *owners, uint16_t member,
                            const struct owner_message *message) {
    note(owners, member, message->lease_use.uses_leases != 0);
    if (message->lease_use.wants_answer != 0) {
        say(owners, member, false);
    }
}
