/* sim/check_left: see check_left.h. */
#include "sim/checks/check_left.h"

#include "replication/values/object_elements.h"
#include "sim/checks/judge.h"
#include "sim/world/parts/mem.h"
#include "sim/world/stored.h"

struct left left_look(struct world *world, const struct blob *key, bool lww) {
    struct stored_copy copies[JUDGE_MAX_N];
    struct left left = {0};
    size_t count = stored_copies(world, key, copies, JUDGE_MAX_N);
    for (size_t i = 0; i < count; i++) {
        if (copies[i].state == STORED_DAMAGED) {
            left.damaged++;
            left.damaged_at = copies[i].machine;
        }
        mem_must(object_merge(&left.merged, &copies[i].object, NULL));
        object_free(&copies[i].object);
    }
    if (lww) {
        object_keep_newest(&left.merged);
    }
    return left;
}

bool left_is_unreadable(const struct left *left) {
    return left->damaged > 0 && object_is_empty(&left->merged);
}

void check_left(const struct left *left, const struct op *read, struct buf *violation) {
    if (!read->answered || read->err != RD_OK || read->stand_ins > 0) {
        return; /* where a fallback answered for a damaged copy not all replicas were read */
    }
    if (left_is_unreadable(left)) {
        mem_printf(violation,
                   "lie: request %llu says that %.*s is absent, but its copies are "
                   "damaged",
                   (unsigned long long)read->tag, (int)read->key->len,
                   (const char *)read->key->bytes);
    } else if (!object_equal(&left->merged, &read->object)) {
        mem_printf(violation,
                   "lie: request %llu read all replicas of %.*s and shows something else than "
                   "what their stores held: %u values instead of %u",
                   (unsigned long long)read->tag, (int)read->key->len,
                   (const char *)read->key->bytes, read->object.count, left->merged.count);
    }
}
