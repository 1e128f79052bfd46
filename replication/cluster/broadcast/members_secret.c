/* How the members agree on their secret. See members_secret.h.
 *
 * The entry's text is the key, and while it is offered the id of the member that has signed last,
 * or zeros. Its stamp counts the signatures, so an offer that has come further replaces another
 * one, and nothing replaces an agreed secret. */
#include "replication/cluster/broadcast/members_secret.h"

#include <string.h>

#include "replication/values/lww_map.h"
#include "replication/version/bytes.h"

#define FIRST_PROTOCOL 25 /* a node of an older one would not use it, and would back it up */
#define AGREED_STAMP (UINT64_C(1) << 32)

struct agreement {
    uint8_t key[SECRETS_KEY_BYTES];
    struct node_id signer;
    uint64_t stamp;
};

/* False: there is none. */
static bool read_entry(struct resp_slice map, struct agreement *out) {
    struct lww_map_entry entry;
    if (!lww_map_find(map, resp_slice_text(MEMBERS_SECRET_ENTRY), &entry) ||
        entry.text.len != SECRETS_KEY_BYTES + NODE_ID_BYTES) {
        return false;
    }
    memcpy(out->key, entry.text.data, SECRETS_KEY_BYTES);
    memcpy(out->signer.bytes, entry.text.data + SECRETS_KEY_BYTES, NODE_ID_BYTES);
    out->stamp = entry.stamp;
    return true;
}

static enum rd_err write_entry(const struct agreement *agreement, struct buf *out) {
    uint8_t text[SECRETS_KEY_BYTES + NODE_ID_BYTES];
    memcpy(text, agreement->key, SECRETS_KEY_BYTES);
    memcpy(text + SECRETS_KEY_BYTES, agreement->signer.bytes, NODE_ID_BYTES);
    return lww_map_add(out, &(struct lww_map_entry){.name = resp_slice_text(MEMBERS_SECRET_ENTRY),
                                                    .text = {text, sizeof text},
                                                    .stamp = agreement->stamp});
}

/* The member with the lowest id above `after`; MEMBER_NONE: there is none. */
static uint16_t next_member(const struct members *members, const struct certificate *certificate,
                            const struct node_id *after) {
    uint16_t next = MEMBER_NONE;
    for (uint16_t i = 0; i < members->count; i++) {
        const struct node_id *id = &members->items[i].id;
        if (!certificate_has_say(certificate, id) || node_id_compare(id, after) <= 0) {
            continue;
        }
        if (next == MEMBER_NONE || node_id_compare(id, &members->items[next].id) < 0) {
            next = i;
        }
    }
    return next;
}

static bool can_all_take_it(const struct peers *peers, const struct certificate *certificate) {
    for (uint16_t i = 0; i < peers->members->count; i++) {
        if (i != MEMBER_SELF && certificate_has_say(certificate, &peers->members->items[i].id) &&
            peers_protocol(peers, i) < FIRST_PROTOCOL) {
            return false;
        }
    }
    return true;
}

/* A backup has what the node's generator has made, such as its id, and so may reveal its state. It
 * has neither the secret of the password nor that of the hashes. */
static enum rd_err offer(struct peers *peers, const struct certificate *certificate,
                         struct buf *out) {
    const struct node_secrets *set = &peers->secrets.set;
    struct agreement offered = {.stamp = 1};
    uint8_t random[sizeof(uint64_t) + SECRETS_KEY_BYTES];
    if (!set->by_birth || set->own[0] == '\0') {
        return RD_OK; /* it would not be used, or anybody may join */
    }
    if (next_member(peers->members, certificate, &offered.signer) != MEMBER_SELF ||
        !can_all_take_it(peers, certificate)) {
        return RD_OK;
    }
    bytes_put_u64(random, peers->core->conf.hash_secret);
    prng_fill(&peers->core->prng, random + sizeof(uint64_t), SECRETS_KEY_BYTES);
    hash_hmac(set->own, strlen(set->own), random, sizeof random, offered.key);
    return write_entry(&offered, out);
}

void members_secret_follow(struct peers *peers, struct resp_slice map) {
    struct agreement agreement;
    if (read_entry(map, &agreement)) {
        peers_set_members_secret(peers, agreement.key, agreement.stamp >= AGREED_STAMP);
    }
}

/* Any member ends the agreement, since the last one may leave meanwhile. */
enum rd_err members_secret_advance(struct peers *peers, const struct certificate *certificate,
                                   struct resp_slice map, struct buf *out) {
    struct agreement agreement;
    if (!read_entry(map, &agreement)) {
        return offer(peers, certificate, out);
    }
    if (agreement.stamp >= AGREED_STAMP) {
        return RD_OK;
    }
    const uint16_t next = next_member(peers->members, certificate, &agreement.signer);
    if (next == MEMBER_NONE) {
        agreement.stamp = AGREED_STAMP;
    } else if (next == MEMBER_SELF) {
        agreement.signer = peers->core->self;
        agreement.stamp++;
    } else {
        return RD_OK;
    }
    return write_entry(&agreement, out);
}
