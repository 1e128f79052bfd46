/* Deadlines of hashes with fields that expire. See expired_fields.h. */
#include "replication/eviction/expired_fields.h"

#include "replication/values/object_elements.h"

#define SPACE_OBJECTS 0
#define MOST_BYTES (64U << 20) /* of deadlines: further hashes get none */
#define MOST_BEGUN 512         /* in one tick */

/* After the expiry: its event is published first, and the owner's clock may be a little behind. */
#define DELAY_MS 1000
#define NEXT_REPLICA_MS 2000

void expired_fields_free(struct expired_fields *fields) {
    key_deadlines_free(&fields->deadlines);
}

/* `first_ms`: when the first field expires; 0: none does. */
static void set_deadline(struct expired_fields *fields, struct resp_slice key, uint64_t first_ms) {
    const struct coordinator *co = fields->co;
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count =
        first_ms == 0
            ? 0
            : placement_homes(co->placement, node_conf_partition(&co->core->conf, key), homes);
    size_t rank = 0;
    while (rank < count && homes[rank] != MEMBER_SELF) {
        rank++;
    }
    if (rank == count) {
        key_deadlines_cancel(&fields->deadlines, key);
    } else if (fields->deadlines.bytes < MOST_BYTES ||
               key_deadlines_of(&fields->deadlines, key) != KEY_DEADLINES_NEVER) {
        /* Without memory the scrub finds the hash. */
        (void)key_deadlines_set(&fields->deadlines, key,
                                first_ms + DELAY_MS + rank * NEXT_REPLICA_MS);
    }
}

void expired_fields_note_writes(struct expired_fields *fields, size_t first) {
    const struct effects *effects = fields->co->core->effects;
    for (size_t i = first; i < effects->count; i++) {
        const struct effect *put = &effects->items[i];
        if (put->kind == EFF_STORE_PUT && put->store_put.at.space == SPACE_OBJECTS &&
            (put->store_put.first_field_ms != 0 || fields->deadlines.count > 0)) {
            const struct blob *key = put->store_put.at.key;
            set_deadline(fields, (struct resp_slice){key->bytes, key->len},
                         put->store_put.first_field_ms);
        }
    }
}

/* Releases up to 0.10.0 have not made such a row due for its first field (reap/expirations.h). One
 * with a field that has expired long ago is written by its owner. Without memory the next scrub
 * tries again. */
static void mend_due_time(const struct expired_fields *fields, const struct scanned_row *row,
                          uint64_t first_ms) {
    struct blob *key = NULL;
    const bool is_right = row->due_ms != 0 && row->due_ms <= first_ms;
    if (first_ms > fields->co->core->husks_ms && !is_right &&
        blob_new(row->key.data, row->key.len, &key) == RD_OK) {
        (void)replica_store_again(fields->co->replica, key);
    }
    blob_unref(key);
}

/* A deadline that is there comes from a row that is at least as new. */
static void note_row(struct expired_fields *fields, const struct scanned_row *row) {
    struct object_glance seen;
    struct object object;
    if (row->value == NULL || !row->is_live ||
        object_glance(row->value->bytes, row->value->len, 0, &seen) == RD_OK ||
        key_deadlines_of(&fields->deadlines, row->key) != KEY_DEADLINES_NEVER ||
        object_decode_stored(row->value, &object) != RD_OK) {
        return;
    }
    const uint64_t first_ms = object_first_field_expiry_ms(&object);
    object_free(&object);
    set_deadline(fields, row->key, first_ms);
    mend_due_time(fields, row, first_ms);
}

void expired_fields_note_scanned(struct expired_fields *fields, const struct scanned_row *rows,
                                 size_t count) {
    for (size_t i = 0; i < count; i++) {
        note_row(fields, &rows[i]);
    }
}

/* `husks_ms` is ahead only while the time is held (node_time.h). That is about to go back, so no
 * expired field can wait. */
static uint64_t last_due_ms(const struct core *core) {
    const uint64_t now_ms = core->now.wall_us / 1000;
    if (core->husks_ms > now_ms) {
        return now_ms + DELAY_MS;
    }
    return memory_limit_is_set(&core->limit) ? now_ms : core->husks_ms;
}

void expired_fields_tick(struct expired_fields *fields) {
    struct core *core = fields->co->core;
    const uint64_t until_ms = last_due_ms(core);
    core->has_timed_fields = fields->deadlines.count > 0;
    for (unsigned i = 0; i < MOST_BEGUN && core->store_err == RD_OK; i++) {
        uint64_t at_ms = 0;
        struct blob *key = key_deadlines_take(&fields->deadlines, until_ms, &at_ms);
        if (key == NULL) {
            return;
        }
        owners_renew(fields->owners, key);
        blob_unref(key);
    }
}
