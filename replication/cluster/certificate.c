/* Packed: cluster id, key, entries. */
#include "replication/cluster/certificate.h"

#include <assert.h>
#include <string.h>

#include "base/hash.h"

void certificate_free(struct certificate *certificate) {
    members_free(&certificate->members);
    successors_free(&certificate->successors);
    layout_free(&certificate->layout);
    *certificate = (struct certificate){0};
}

bool certificate_names(const struct certificate *certificate, const struct node_id *id) {
    return members_find(&certificate->members, id) != MEMBER_NONE ||
           successors_has_come(&certificate->successors, id) ||
           layout_status(&certificate->layout, id) != LAYOUT_UNKNOWN;
}

/* True if `id` is who holds the places that were `place`'s at first. */
static bool holds(const struct certificate *certificate, const struct node_id *place,
                  const struct node_id *id) {
    struct node_id holder = successors_holder(&certificate->successors, place);
    return node_id_compare(&holder, id) == 0 && !successors_is_gone(&certificate->successors, id);
}

bool certificate_has_holder(const struct certificate *certificate, const struct node_id *id) {
    const struct layout *layout = &certificate->layout;
    if (layout_is_gone(layout, id))
        return false;
    if (certificate->successors.count == 0)
        return certificate_names(certificate, id);
    for (uint16_t i = 0; i < certificate->members.count; i++)
        if (holds(certificate, &certificate->members.items[i].id, id))
            return true;
    for (size_t i = 0; i < layout->member_count; i++)
        if (holds(certificate, &layout->members[i].id, id))
            return true;
    return false;
}

bool certificate_is_gone(const struct certificate *certificate, const struct node_id *id) {
    return successors_is_gone(&certificate->successors, id) ||
           layout_is_gone(&certificate->layout, id);
}

bool certificate_awaits_any(const struct certificate *certificate) {
    const struct layout *layout = &certificate->layout;
    for (size_t i = 0; i < layout->member_count; i++)
        if (layout->members[i].status == LAYOUT_LEAVING &&
            node_id_is_estate(&layout->members[i].id))
            return true;
    return false;
}

/* The mark may be on one that came for its places since. */
bool certificate_is_forced_out(const struct certificate *certificate, const struct node_id *id) {
    const struct successors *all = &certificate->successors;
    if (!successors_is_gone(all, id))
        return false;
    const struct node_id holder = successors_holder(all, id);
    for (size_t i = 0; i < all->count; i++) {
        const struct node_id *gone = &all->items[i].gone;
        if (layout_status(&certificate->layout, gone) == LAYOUT_LEFT &&
            (node_id_compare(gone, id) == 0 || node_id_compare(&all->items[i].by, &holder) == 0))
            return true;
    }
    return false;
}

bool certificate_awaits(const struct certificate *certificate, const struct node_id *id) {
    struct node_id holder = successors_holder(&certificate->successors, id);
    return node_id_is_estate(&holder) &&
           layout_status(&certificate->layout, &holder) == LAYOUT_LEAVING;
}

bool certificate_lost_claim(const struct certificate *certificate, const struct node_id *id) {
    return successors_has_come(&certificate->successors, id) &&
           !certificate_is_gone(certificate, id) && !certificate_has_holder(certificate, id);
}

void certificate_mask(const char *secret, const struct node_id *owner,
                      uint8_t key[CONTEXT_KEY_BYTES]) {
    uint8_t text[16 + NODE_ID_BYTES] = "redynamo/seal/1";
    uint8_t mac[HASH_HMAC_BYTES];
    memcpy(text + 16, owner->bytes, NODE_ID_BYTES);
    hash_hmac(secret, strlen(secret), text, sizeof(text), mac);
    for (int i = 0; i < CONTEXT_KEY_BYTES; i++)
        key[i] ^= mac[i];
}

enum rd_err certificate_make(const struct members *known, struct resp_slice view,
                             const char *secret, struct certificate *out) {
    struct certificate made = {0};
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && at < view.len; at += NODE_ID_BYTES) {
        struct node_id id;
        uint16_t to;
        memcpy(id.bytes, view.data + at, NODE_ID_BYTES);
        uint16_t from = members_find(known, &id);
        if (from == MEMBER_NONE || known->items[from].generation == 0)
            err = RD_ENOTFOUND;
        else
            err = members_add(&made.members, &id, &to);
        if (err == RD_OK)
            made.members.items[to] = known->items[from];
    }
    if (err == RD_OK && made.members.count == 0)
        err = RD_ENOTFOUND;
    if (err != RD_OK) {
        certificate_free(&made);
        return err;
    }
    const struct member *first = &made.members.items[0];
    made.cluster = first->id;
    memcpy(made.seal_key, first->masked_key, CONTEXT_KEY_BYTES);
    certificate_mask(secret, &first->id, made.seal_key);
    *out = made;
    return RD_OK;
}

enum rd_err certificate_encode(const struct certificate *certificate, const char *secret,
                               struct buf *out) {
    uint8_t key[CONTEXT_KEY_BYTES];
    assert(certificate->members.count > 0);
    memcpy(key, certificate->seal_key, sizeof(key));
    if (secret != NULL)
        certificate_mask(secret, &certificate->cluster, key);
    enum rd_err err = buf_append(out, certificate->cluster.bytes, NODE_ID_BYTES);
    if (err == RD_OK)
        err = buf_append(out, key, sizeof(key));
    return err != RD_OK ? err : members_encode_all(&certificate->members, out);
}

enum rd_err certificate_decode(struct resp_slice bytes, const char *secret,
                               struct certificate *out) {
    const size_t head = NODE_ID_BYTES + CONTEXT_KEY_BYTES;
    struct certificate read = {0};
    if (bytes.len <= head)
        return RD_EPROTO;
    memcpy(read.cluster.bytes, bytes.data, NODE_ID_BYTES);
    memcpy(read.seal_key, bytes.data + NODE_ID_BYTES, CONTEXT_KEY_BYTES);
    if (secret != NULL)
        certificate_mask(secret, &read.cluster, read.seal_key);
    enum rd_err err =
        members_unpack((struct resp_slice){bytes.data + head, bytes.len - head}, &read.members);
    if (err != RD_OK)
        return err == RD_ENOMEM ? err : RD_EPROTO;
    if (node_id_compare(&read.cluster, &read.members.items[0].id) != 0) {
        certificate_free(&read);
        return RD_EPROTO;
    }
    *out = read;
    return RD_OK;
}

bool certificate_is_preferred(struct resp_slice told, struct resp_slice ours) {
    return told.len != ours.len ? told.len > ours.len : memcmp(told.data, ours.data, told.len) < 0;
}
