/* See check_digests.h. */
#include "sim/checks/check_digests.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include <uthash.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/values/counter.h"
#include "sim/world/parts/mem.h"
#include "store/common/types.h"

/* Later than any deadline that passes in a run, and earlier than those that stand for never. */
#define LAST_MS UINT64_C(8000000000000000)

struct digest_row {
    UT_hash_handle hh;
    uint64_t name;    /* a hash of key and digest */
    struct blob *row; /* a reference */
};

void digests_free(struct digests *digests) {
    struct digest_row *at = digests->rows;
    HASH_CLEAR(hh, digests->rows);
    while (at != NULL) {
        struct digest_row *next = at->hh.next;
        blob_unref(at->row);
        free(at);
        at = next;
    }
}

/* The last deadline of what its replica has freed. */
static uint64_t freed_ms(const struct object *object) {
    const struct collection *collection = object->collection;
    uint64_t ms =
        collection != NULL && collection->form == COLLECTION_HUSK ? collection->expiry.last_ms : 0;
    for (uint32_t i = 0; i < object->count; i++)
        if (object->siblings[i].value == NULL)
            ms = most(ms, sibling_freed_ms(&object->siblings[i]));
    return least(ms, LAST_MS);
}

/* Appends what a reader sees. The object becomes a reader's copy. */
static void describe(struct object *object, uint64_t wall_ms, struct buf *out) {
    mem_must(counter_fold_string(object, wall_ms));
    const struct sibling *winner = object_winner(object, wall_ms);
    if (winner == NULL || winner->kind != KIND_STRING) {
        mem_printf(out, "%s", winner == NULL ? "nothing" : "a collection");
        return;
    }
    mem_append(out, winner->value->bytes, winner->value->len);
    mem_printf(out, " (expiry %" PRIu64 ")", winner->expires_ms);
}

static void compare(const struct blob *key, struct blob *row, struct object *object,
                    struct buf *violation) {
    struct object first;
    struct buf one = {0};
    struct buf other = {0};
    mem_must(object_decode_blob(row, true, &first));
    const uint64_t wall_ms = most(freed_ms(&first), freed_ms(object)) + 1;
    describe(&first, wall_ms, &one);
    describe(object, wall_ms, &other);
    if (!resp_slice_equal(resp_slice_of(&one), resp_slice_of(&other))) {
        struct resp_slice name = {key->bytes + key->len, 0}; /* without the prefix of a database */
        for (; name.data > key->bytes && isprint(name.data[-1]); name.data--)
            name.len++;
        mem_printf(violation,
                   "disguised: copies of %.*s have one digest, and read as %.*s and as %.*s",
                   (int)name.len, name.data, (int)buf_len(&one), buf_data(&one),
                   (int)buf_len(&other), buf_data(&other));
    }
    buf_free(&one);
    buf_free(&other);
    object_free(&first);
}

/* True if a replica may ever free one of its strings. */
static bool may_be_freed(const struct object *object) {
    for (uint32_t i = 0; i < object->count; i++)
        if (object->siblings[i].expires_ms != 0)
            return true;
    return object->count > 0 && !object_is_plain(object);
}

void digests_see(struct digests *digests, const struct effect *put, struct buf *violation) {
    const struct blob *key = put->store_put.at.key;
    struct blob *row = put->store_put.value;
    struct object object;
    if (put->store_put.at.space != STORE_OBJECTS || row == NULL || buf_len(violation) > 0 ||
        object_decode_blob(row, true, &object) != RD_OK)
        return;
    if (may_be_freed(&object)) {
        const uint64_t name = hash_xxh64(key->bytes, key->len, object_digest(&object));
        struct digest_row *first = NULL;
        HASH_FIND(hh, digests->rows, &name, sizeof name, first);
        if (first == NULL) {
            first = mem_zero(sizeof *first);
            first->name = name;
            first->row = mem_blob(row->bytes, row->len);
            HASH_ADD(hh, digests->rows, name, sizeof name, first);
        } else if (!resp_slice_equal((struct resp_slice){row->bytes, row->len},
                                     (struct resp_slice){first->row->bytes, first->row->len})) {
            compare(key, first->row, &object, violation);
        }
    }
    object_free(&object);
}
