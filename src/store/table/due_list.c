/* The bytes of a due list; see due_list.h. */
#include "store/table/due_list.h"

#include <stdlib.h>

#include "replication/version/codec.h"

enum { FIRST_MS, FIRST_PLACE, LAST_MS, CHECKSUM, UNIT_AND_BYTES, DENSE_AND_LEFT, WORDS };

void due_list_free(struct due_list *list) {
    free(list->blocks);
    *list = (struct due_list){};
}

enum rd_err due_list_encode(const struct due_list *list, struct buf *out) {
    const size_t len = sizeof(uint64_t) * (1 + WORDS * list->count);
    uint8_t *to = nullptr;
    assert(list->count > 0);
    if (buf_reserve(out, len, &to) != RD_OK) {
        return RD_ENOMEM;
    }
    to = put_word(to, list->count);
    for (const struct due_block *block = list->blocks; block < list->blocks + list->count;
         block++) {
        const uint64_t words[WORDS] = {
            [FIRST_MS] = block->first_ms,
            [FIRST_PLACE] = block->ref.first,
            [LAST_MS] = block->last_ms,
            [CHECKSUM] = block->ref.checksum,
            [UNIT_AND_BYTES] = (uint64_t)block->ref.unit << 32 | block->ref.bytes,
            [DENSE_AND_LEFT] = (uint64_t)block->ref.dense << 32 | block->left};
        for (size_t i = 0; i < WORDS; i++) {
            to = put_word(to, words[i]);
        }
    }
    buf_commit(out, len);
    return RD_OK;
}

/* `rest` has enough bytes. */
static struct due_block take_block(struct resp_slice *rest) {
    uint64_t words[WORDS] = {};
    for (size_t i = 0; i < WORDS; i++) {
        (void)take_word(rest, &words[i]);
    }
    return (struct due_block){.ref = {.first = words[FIRST_PLACE],
                                      .checksum = words[CHECKSUM],
                                      .unit = (uint32_t)(words[UNIT_AND_BYTES] >> 32),
                                      .bytes = (uint32_t)words[UNIT_AND_BYTES],
                                      .dense = (uint32_t)(words[DENSE_AND_LEFT] >> 32)},
                              .left = (uint32_t)words[DENSE_AND_LEFT],
                              .first_ms = words[FIRST_MS],
                              .last_ms = words[LAST_MS]};
}

static bool is_sound(const struct due_block *block) {
    const struct block_ref *ref = &block->ref;
    return ref->bytes > 0 && ref->bytes <= BLOCK_BYTES && !block_is_compressed(ref);
}

static bool follows(const struct due_block *block, const struct due_block *before) {
    return block->left == before->left - 1 &&
           !due_point_before(due_block_first(block), due_block_first(before));
}

enum rd_err due_list_decode(struct resp_slice *rest, struct due_list *out) {
    uint64_t count = 0;
    if (!take_word(rest, &count) || count == 0 || count > rest->len / (sizeof count * WORDS)) {
        return RD_ECORRUPT;
    }
    out->blocks = malloc(count * sizeof *out->blocks);
    if (out->blocks == nullptr) {
        return RD_ENOMEM;
    }
    for (struct due_block *block = out->blocks; out->count < count; out->count++, block++) {
        *block = take_block(rest);
        const bool begins_part = out->count == 0 || block[-1].left == 1;
        const bool fits = begins_part ? block->left > 0 && block->left <= count - out->count
                                      : follows(block, block - 1);
        if (!fits || !is_sound(block)) {
            return RD_ECORRUPT;
        }
        out->bytes += block->ref.bytes;
    }
    return RD_OK;
}

struct due_entry due_entry_of(const struct block_row *row) {
    const struct due_point point = {row->due_ms, row->place};
    if (row->live && row->at.key_len <= DUE_KEY_MOST && row->at.sub_len == 0) {
        return (struct due_entry){point, DUE_NAMED, {row->at.key, row->at.key_len}};
    }
    return (struct due_entry){.point = point, .kind = row->live ? DUE_NAMELESS : DUE_DEAD};
}

uint8_t *due_entry_put_tail(const struct due_entry *entry, uint8_t *to) {
    to = put_number(put_word(to, entry->point.place), entry->kind + entry->key.len);
    return put_bytes(to, entry->key);
}

enum rd_err due_reader_next(struct due_reader *reader) {
    struct resp_slice *rest = &reader->rest;
    const struct due_point last = reader->entry.point;
    uint64_t step_ms = 0;
    uint64_t place = 0;
    uint64_t tag = 0;
    if (rest->len == 0) {
        return RD_ENOTFOUND;
    }
    if (!take_number(rest, &step_ms) || !take_word(rest, &place) || !take_number(rest, &tag)) {
        return RD_ECORRUPT;
    }
    const uint64_t key_len = tag < DUE_NAMED ? 0 : tag - DUE_NAMED;
    const struct due_point point = {last.due_ms + step_ms, place};
    if (key_len > DUE_KEY_MOST || key_len > rest->len || reader->count == DUE_BLOCK_ENTRIES) {
        return RD_ECORRUPT;
    }
    if (due_point_before(point, last) || place > BLOCK_LAST_PLACE) {
        return RD_ECORRUPT;
    }
    reader->entry =
        (struct due_entry){point, (enum due_kind)(tag - key_len), {rest->data, key_len}};
    reader->count++;
    *rest = bytes_from(*rest, key_len);
    return RD_OK;
}
