/* Keys whose expiry is to be written again. See renewals.h. */
#include "replication/core/renewals.h"

#include "base/hash.h"
#include "replication/core/client_op.h"

static uint64_t hash_of(struct resp_slice key) {
    return hash_xxh64(key.data, key.len, 0) | UINT64_C(1) << 63;
}

void renewals_add(struct renewals *renewals, struct resp_slice key) {
    const uint64_t hash = hash_of(key);
    uint64_t *remembered = &renewals->hashes[hash % RENEWALS_REMEMBERED];
    if (*remembered == hash || buf_len(&renewals->keys) + key.len > RENEWALS_MOST_BYTES ||
        client_reply_add_key(&renewals->keys, key) != RD_OK)
        return;
    *remembered = hash;
    renewals->count++;
}

struct blob *renewals_take(struct renewals *renewals) {
    struct resp_slice key;
    struct blob *taken;
    size_t at = 0;
    if (!client_reply_next_key(&renewals->keys, &at, &key) ||
        blob_new(key.data, key.len, &taken) != RD_OK)
        return NULL;
    renewals->hashes[hash_of(key) % RENEWALS_REMEMBERED] = 0;
    buf_consume(&renewals->keys, at);
    if (--renewals->count == 0)
        buf_free(&renewals->keys);
    return taken;
}

void renewals_free(struct renewals *renewals) {
    buf_free(&renewals->keys);
    *renewals = (struct renewals){0};
}
