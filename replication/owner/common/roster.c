/* Sets of voters, rosters, and their encoding. See roster.h, and owners.h for the terms.
 *
 * A packed roster is its version as a varint. Unless that is 0, the ids of the voters follow behind
 * their length in bytes, and likewise those of the giver and the taker, or none. A packed state is
 * the decided roster, the two ballots as varints, and the proposed roster. */
#include "replication/owner/common/roster.h"

#include <assert.h>
#include <string.h>

bool voter_set_has(const struct voter_set *set, const struct node_id *id) {
    for (uint8_t i = 0; i < set->count; i++)
        if (node_id_compare(&set->ids[i], id) == 0)
            return true;
    return false;
}

void voter_set_add(struct voter_set *set, const struct node_id *id) {
    if (voter_set_has(set, id))
        return;
    assert(set->count < PREFLIST_MAX_N);
    uint8_t at = set->count++;
    for (; at > 0 && node_id_compare(&set->ids[at - 1], id) > 0; at--)
        set->ids[at] = set->ids[at - 1];
    set->ids[at] = *id;
}

bool voter_set_includes(const struct voter_set *whole, const struct voter_set *part) {
    for (uint8_t i = 0; i < part->count; i++)
        if (!voter_set_has(whole, &part->ids[i]))
            return false;
    return true;
}

bool voter_set_equal(const struct voter_set *a, const struct voter_set *b) {
    return a->count == b->count && voter_set_includes(a, b);
}

struct voter_set roster_after_move(const struct roster *roster) {
    struct voter_set after = {0};
    assert(roster->has_move);
    for (uint8_t i = 0; i < roster->voters.count; i++) {
        const struct node_id *id = &roster->voters.ids[i];
        voter_set_add(&after, node_id_compare(id, &roster->giver) == 0 ? &roster->taker : id);
    }
    return after;
}

int roster_compare(const struct roster *a, const struct roster *b) {
    if (a->version != b->version)
        return a->version < b->version ? -1 : 1;
    if (a->voters.count != b->voters.count)
        return a->voters.count - b->voters.count;
    if (a->has_move != b->has_move)
        return a->has_move - b->has_move;
    int order = memcmp(a->voters.ids, b->voters.ids, a->voters.count * sizeof(struct node_id));
    if (order == 0 && a->has_move)
        order = node_id_compare(&a->giver, &b->giver);
    return order == 0 && a->has_move ? node_id_compare(&a->taker, &b->taker) : order;
}

static void pack_ids(struct packer *packer, const struct node_id *ids, size_t count) {
    pack_bytes(packer, (struct resp_slice){(const uint8_t *)ids, count * sizeof(*ids)});
}

static void pack_roster(struct packer *packer, const struct roster *roster) {
    const struct node_id move[] = {roster->giver, roster->taker};
    pack_number(packer, roster->version);
    if (roster->version == 0)
        return;
    pack_ids(packer, roster->voters.ids, roster->voters.count);
    pack_ids(packer, move, roster->has_move ? 2 : 0);
}

void roster_state_pack(struct packer *packer, const struct roster_state *state) {
    pack_roster(packer, &state->decided);
    pack_number(packer, state->ballot);
    pack_number(packer, state->proposed_ballot);
    pack_roster(packer, &state->proposed);
}

/* Returns how many there are, which is at most `room`. */
static uint8_t unpack_ids(struct unpacker *unpacker, struct node_id *out, size_t room) {
    const struct resp_slice bytes = unpack_bytes(unpacker);
    unpacker->has_failed |= bytes.len % sizeof(*out) != 0 || bytes.len > room * sizeof(*out);
    if (unpacker->has_failed || bytes.len == 0)
        return 0;
    memcpy(out, bytes.data, bytes.len);
    return (uint8_t)(bytes.len / sizeof(*out));
}

static void unpack_roster(struct unpacker *unpacker, struct roster *out) {
    struct voter_set *voters = &out->voters;
    struct node_id move[2] = {0};
    *out = (struct roster){.version = unpack_number(unpacker, MESSAGE_MOST_COUNTED)};
    if (out->version == 0)
        return;
    voters->count = unpack_ids(unpacker, voters->ids, PREFLIST_MAX_N);
    const uint8_t movers = unpack_ids(unpacker, move, 2);
    out->has_move = movers == 2;
    out->giver = move[0];
    out->taker = move[1];
    unpacker->has_failed |= voters->count == 0 || movers == 1 ||
                            (out->has_move && (!voter_set_has(voters, &out->giver) ||
                                               node_id_compare(&out->giver, &out->taker) == 0));
    for (uint8_t i = 1; i < voters->count; i++)
        unpacker->has_failed |= node_id_compare(&voters->ids[i - 1], &voters->ids[i]) >= 0;
}

void roster_state_unpack(struct unpacker *unpacker, struct roster_state *out) {
    unpack_roster(unpacker, &out->decided);
    out->ballot = unpack_number(unpacker, MESSAGE_MOST_COUNTED);
    out->proposed_ballot = unpack_number(unpacker, out->ballot);
    unpack_roster(unpacker, &out->proposed);
    unpacker->has_failed |=
        out->proposed.version != (out->proposed_ballot != 0 ? out->decided.version + 1 : 0);
}
