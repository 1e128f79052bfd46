/* A list of (id, round): the id in 8 bytes, the round as a varint. See acks.h. */
#include "replication/cluster/peers/acks.h"

#include <assert.h>

#include "replication/version/codec.h"

static void say_one(struct peers *peers, const struct ack *ack) {
    struct wire_msg msg = {.kind = WIRE_WRITE_ANSWER};
    msg.write_answer.id = ack->id;
    msg.write_answer.round = ack->round;
    peers_say(peers, ack->member, &msg);
}

void acks_add(struct acks *acks, struct peers *peers, uint16_t member, uint64_t id,
              uint64_t round) {
    assert(member != MEMBER_NONE);
    if (acks->count == ACKS_MAX)
        acks_send(acks, peers);
    acks->items[acks->count++] = (struct ack){id, round, member};
}

/* Sends all for the member of acks->items[first]. */
static void say_all_of(struct acks *acks, size_t first, struct peers *peers) {
    uint8_t list[ACKS_MAX * (8 + VARINT_MAX_BYTES)];
    uint16_t member = acks->items[first].member;
    struct wire_msg msg = {.kind = WIRE_STORED};
    size_t len = 0;
    for (size_t i = first; i < acks->count; i++) {
        struct ack *ack = &acks->items[i];
        if (ack->member != member)
            continue;
        bytes_put_u64(list + len, ack->id);
        len += 8;
        len += varint_write(list + len, ack->round);
        ack->member = MEMBER_NONE;
    }
    msg.stored.acks = (struct resp_slice){list, len};
    peers_say(peers, member, &msg);
}

void acks_send(struct acks *acks, struct peers *peers) {
    if (acks->count == 1)
        say_one(peers, &acks->items[0]);
    for (size_t i = 0; acks->count > 1 && i < acks->count; i++)
        if (acks->items[i].member != MEMBER_NONE)
            say_all_of(acks, i, peers);
    acks->count = 0;
}

bool acks_next(struct resp_slice *rest, uint64_t *id, uint64_t *round) {
    struct resp_slice at = *rest;
    if (!take_word(&at, id) || !take_number(&at, round))
        return false;
    *rest = at;
    return true;
}
