/* Patches of an entry's replies. Any bytes may be applied as one, and the patch of an update gives
 * that update again.
 *
 * The input is the row of the entry's only change. Its first two bytes say which part of it is the
 * reply, and the rest also serves as a patch. */
#include <assert.h>

#include "replication/owner/common/entry.h"
#include "replication/owner/common/reply_patch.h"
#include "replication/version/codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REPEATS 16 /* of the input in the row, so that a short one makes a patch too */

static void must(enum rd_err err) {
    assert(err == RD_OK);
}

static void try_round_trip(const struct entry *entry) {
    struct buf made = {0};
    struct blob *patch = reply_patch_make(entry);
    if (patch == NULL)
        return;
    must(reply_patch_apply(entry, (struct resp_slice){patch->bytes, patch->len}, &made));
    assert(resp_slice_equal(resp_slice_of(&made), resp_slice_of(&entry->sessions)));
    buf_free(&made);
    for (size_t len = patch->len - least(patch->len, 32); len < patch->len; len++) {
        assert(reply_patch_apply(entry, (struct resp_slice){patch->bytes, len}, &made) != RD_OK);
        buf_free(&made);
    }
    blob_unref(patch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct buf row = {0}, made = {0};
    if (size < 2)
        return 0;
    struct entry *entry = entry_new(0, 1);
    assert(entry != NULL);
    struct key_change *change = &entry->changes[entry->count++];
    *change = (struct key_change){0};
    for (int i = 0; i < REPEATS; i++)
        must(buf_append(&row, data, size));
    must(blob_new(buf_data(&row), buf_len(&row), &change->row));
    change->patch = blob_ref(change->row);
    const struct resp_slice reply = bytes_from(resp_slice_of(&row), data[0] % size);
    must(buf_append(&entry->sessions, "front", 1 + (data[1] % 5)));
    must(buf_append(&entry->sessions, reply.data, reply.len - (data[1] % size)));
    must(buf_append(&entry->sessions, "\r\n", 2));
    struct owner_command command = {.result.bytes = entry->sessions};
    entry->commands = &command;
    try_round_trip(entry);
    entry->commands = NULL;
    (void)reply_patch_apply(entry, (struct resp_slice){data + 2, size - 2}, &made);
    buf_free(&made);
    buf_free(&row);
    entry_free(NULL, entry);
    return 0;
}
