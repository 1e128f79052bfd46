/* Patches of an entry's replies. See reply_patch.h.
 *
 * Encoding (message.h): bytes of the update. Then, for each run that is left out: the index of a
 * change, the run's offset in that change's row or delta, its length, and the bytes of the update
 * behind it. Last comes the XXH3 of the update, as a number. */
#include "replication/owner/common/reply_patch.h"

#include <string.h>

#include "base/hash.h"
#include "replication/version/codec.h"

#define PROBE_BYTES 64
#define PROBE_STEP_BYTES 256 /* a shorter run is not left out, either */
#define SEARCHED_PER_BYTE 32 /* of the update: so many bytes of rows are searched at most */

/* A short patch may name a long run many times. No frame would have had a longer update. */
#define UPDATE_MOST_BYTES ((size_t)1 << 30)

/* ---- making one ------------------------------------------------------------------------------ */

/* Bytes that the update and a change have in common. */
struct run {
    size_t at; /* in the update */
    uint32_t change;
    size_t offset, len;
};

struct search {
    const struct entry *entry;
    struct resp_slice update;
    size_t done;         /* so many bytes of it are written or left out */
    uint64_t bytes_left; /* that may still be searched */
};

/* What a follower makes of the change's patch; NULL: it is sent none. */
static const struct blob *patched_bytes(const struct key_change *change) {
    if (!change->has_nodes)
        return change->patch != NULL ? change->row : NULL;
    return change->delta_patch != NULL && change->preview == 0 ? change->delta : NULL;
}

/* Looks for the run around the bytes of the update at `at`. */
static bool find_run(struct search *search, size_t at, struct run *out) {
    const struct resp_slice update = search->update;
    for (uint32_t i = 0; i < search->entry->count && search->bytes_left > 0; i++) {
        const struct blob *in = patched_bytes(&search->entry->changes[i]);
        search->bytes_left--;
        if (in == NULL || in->len < PROBE_STEP_BYTES || in->len > search->bytes_left)
            continue;
        search->bytes_left -= in->len;
        const uint8_t *found = memmem(in->bytes, in->len, update.data + at, PROBE_BYTES);
        if (found == NULL)
            continue;
        struct run run = {at, i, (size_t)(found - in->bytes), 0};
        while (run.at > search->done && run.offset > 0 &&
               update.data[run.at - 1] == in->bytes[run.offset - 1]) {
            run.at--;
            run.offset--;
        }
        run.len = bytes_common_len(update.data + run.at, in->bytes + run.offset,
                                   least(update.len - run.at, in->len - run.offset));
        if (run.len >= PROBE_STEP_BYTES) {
            *out = run;
            return true;
        }
    }
    return false;
}

/* At most so many bytes can be left out. A run of writes (`is_divisible`) replies only numbers, ids
 * and what it has removed. */
static size_t count_long_replies(const struct entry *entry) {
    size_t bytes = 0;
    for (const struct owner_command *at = entry->commands; at != NULL; at = at->running.next)
        if (!at->is_divisible && buf_len(&at->result.bytes) >= PROBE_STEP_BYTES)
            bytes += buf_len(&at->result.bytes);
    return bytes;
}

struct blob *reply_patch_make(const struct entry *entry) {
    const struct resp_slice update = resp_slice_of(&entry->sessions);
    if (count_long_replies(entry) < update.len / 2)
        return NULL;
    struct search search = {entry, update, 0, (uint64_t)SEARCHED_PER_BYTE * update.len};
    struct buf bytes = {0};
    struct packer packer = {.out = &bytes};
    struct blob *patch = NULL;
    struct run run;
    for (size_t at = PROBE_STEP_BYTES; at + PROBE_BYTES <= update.len; at += PROBE_STEP_BYTES) {
        if (!find_run(&search, at, &run)) {
            if (buf_len(&bytes) + at - search.done > update.len / 2)
                break; /* what is left out later cannot make it pay */
            continue;
        }
        pack_bytes(&packer, (struct resp_slice){update.data + search.done, run.at - search.done});
        pack_number(&packer, run.change);
        pack_number(&packer, run.offset);
        pack_number(&packer, run.len);
        at = search.done = run.at + run.len;
    }
    if (search.done > 0) {
        pack_bytes(&packer, bytes_from(update, search.done));
        pack_number(&packer, hash_xxh64(update.data, update.len, 0));
        if (!packer.has_failed && buf_len(&bytes) <= update.len / 2)
            (void)blob_new(buf_data(&bytes), buf_len(&bytes), &patch);
    }
    buf_free(&bytes);
    return patch;
}

/* ---- applying it ----------------------------------------------------------------------------- */

/* Reads the rest of a run in the change at `index`. */
static struct resp_slice take_run(const struct entry *entry, uint64_t index,
                                  struct unpacker *unpacker) {
    const struct key_change *change = index < entry->count ? &entry->changes[index] : NULL;
    const struct blob *in = change == NULL          ? NULL
                            : change->delta != NULL ? change->delta
                                                    : change->row;
    if (in == NULL) {
        unpacker->has_failed = true;
        return (struct resp_slice){0};
    }
    const uint64_t offset = unpack_number(unpacker, in->len);
    const uint64_t len = unpacker->has_failed ? 0 : unpack_number(unpacker, in->len - offset);
    return unpacker->has_failed ? (struct resp_slice){0}
                                : (struct resp_slice){in->bytes + offset, (size_t)len};
}

enum rd_err reply_patch_apply(const struct entry *entry, struct resp_slice patch, struct buf *out) {
    struct unpacker unpacker = {.bytes = patch};
    struct packer packer = {.out = out};
    uint64_t number = 0; /* the index of a change, and at the end the checksum */
    while (!unpacker.has_failed && !packer.has_failed && buf_len(out) <= UPDATE_MOST_BYTES) {
        pack_raw(&packer, unpack_bytes(&unpacker));
        number = unpack_number(&unpacker, UINT64_MAX);
        if (!unpack_has_more(&unpacker))
            break;
        pack_raw(&packer, take_run(entry, number, &unpacker));
    }
    if (packer.has_failed)
        return RD_ENOMEM;
    return !unpacker.has_failed && number == hash_xxh64(buf_data(out), buf_len(out), 0)
               ? RD_OK
               : RD_EREFUSED;
}
