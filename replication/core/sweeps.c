/* Keys that are to be swept. See sweeps.h. */
#define HASH_NONFATAL_OOM 1 /* without memory a key is forgotten */
#include "replication/core/sweeps.h"

#include <assert.h>
#include <stdlib.h>

#include <uthash.h>

#include "base/hash.h"

struct listed_sweep {
    struct sweep sweep;
    uint64_t name; /* made of key and kind */
    UT_hash_handle hh;
};

static size_t bytes_of(size_t key_len) {
    return sizeof(struct listed_sweep) + sizeof(struct blob) + key_len;
}

void sweeps_add(struct sweeps *sweeps, struct resp_slice key, enum kind kind) {
    const uint64_t name = hash_xxh64(key.data, key.len, kind);
    struct listed_sweep *listed;
    HASH_FIND(hh, sweeps->listed, &name, sizeof name, listed);
    if (listed != NULL || sweeps->bytes + bytes_of(key.len) > SWEEPS_MOST_BYTES ||
        (listed = calloc(1, sizeof *listed)) == NULL)
        return;
    listed->name = name;
    listed->sweep.kind = (uint8_t)kind;
    if (blob_new(key.data, key.len, &listed->sweep.key) == RD_OK)
        HASH_ADD(hh, sweeps->listed, name, sizeof name, listed);
    if (listed->hh.tbl != NULL) {
        sweeps->bytes += bytes_of(key.len);
        return;
    }
    blob_unref(listed->sweep.key);
    free(listed);
}

bool sweeps_take(struct sweeps *sweeps, struct sweep *out) {
    struct listed_sweep *first = sweeps->listed;
    if (first == NULL)
        return false;
    assert(first->hh.prev == NULL);
    *out = first->sweep;
    sweeps->bytes -= bytes_of(out->key->len);
    HASH_DEL(sweeps->listed, first);
    free(first);
    return true;
}

void sweeps_free(struct sweeps *sweeps) {
    for (struct sweep sweep; sweeps_take(sweeps, &sweep);)
        blob_unref(sweep.key);
}
