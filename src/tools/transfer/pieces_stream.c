/* The entries of a stream in pieces; see pieces.h. */
#include <inttypes.h>
#include <stdio.h>

#include "exec/types/rdb/rdb_stream.h"
#include "tools/transfer/pieces.h"

#define ID_BYTES (2 * (size_t)TRANSFER_NUMBER_BYTES)
#define ROOM_WORDS (2 + 2 * PIECE_ELEMENTS)
#define SCRIPT_WORDS 4 /* before its arguments */

/* Each entry is the number of its strings, its id, and these strings. An entry that is there
 * already was added by an earlier try. */
#define SCRIPT                                                                                     \
    "local i = 1 while i <= #ARGV do local last = i + 1 + tonumber(ARGV[i]) "                      \
    "local r = redis.pcall('XADD', KEYS[1], unpack(ARGV, i + 1, last)) "                           \
    "if type(r) == 'table' and not string.find(r.err, 'equal or smaller') then return r end "      \
    "i = last + 1 end return 1"

/* Each pending entry is its group, consumer, id, time and count of deliveries. */
#define CLAIM_WORDS 5
#define CLAIM_SCRIPT                                                                               \
    "for i = 1, #ARGV, 5 do redis.call('XCLAIM', KEYS[1], ARGV[i], ARGV[i + 1], 0, ARGV[i + 2], "  \
    "'TIME', ARGV[i + 3], 'RETRYCOUNT', ARGV[i + 4], 'FORCE', 'JUSTID') end return 1"

enum rd_err pieces_first_of_stream(struct pieces *pieces, uint64_t bulk_bytes,
                                   struct buf *payload) {
    struct elements *stream = (struct elements *)pieces->elements;
    const size_t from = buf_len(payload);
    const enum rd_err err = rdb_dump_stream_groups(stream, true, payload);
    if (err != RD_OK || buf_len(payload) - from <= bulk_bytes || pieces->has_no_scripts) {
        return err;
    }
    pieces->state = stream_state(stream);
    pieces->groups = group_list(stream, &pieces->state, &pieces->group_count);
    buf_truncate(payload, from);
    return rdb_dump_stream_groups(stream, false, payload);
}

static void *allocate(struct pieces *pieces, size_t bytes) {
    void *room = arena_alloc(&pieces->arena, bytes);
    pieces->err = room == NULL ? RD_ENOMEM : pieces->err;
    return room;
}

static struct resp_slice id_word(struct pieces *pieces, struct stream_id id) {
    char *text = allocate(pieces, ID_BYTES);
    if (text != NULL) {
        snprintf(text, ID_BYTES, "%" PRIu64 "-%" PRIu64, id.ms, id.seq);
    }
    return resp_slice_text(text != NULL ? text : "");
}

static struct resp_slice number_word(struct pieces *pieces, uint64_t number) {
    char *text = allocate(pieces, TRANSFER_NUMBER_BYTES);
    return text != NULL ? transfer_number(text, number) : resp_slice_text("");
}

/* False: there is no further entry, or see pieces->err. */
static bool open_entry(struct pieces *pieces, struct stream_strings *out) {
    if (pieces->err != RD_OK || pieces->next >= elements_count(pieces->elements)) {
        return false;
    }
    if (!stream_strings_open(elements_at(pieces->elements, pieces->next)->value, out)) {
        pieces->err = RD_ECORRUPT;
    }
    return pieces->err == RD_OK;
}

/* Puts its id and strings behind `count` words, and returns how many there are then. */
static size_t take_entry(struct pieces *pieces, size_t count, struct stream_strings *strings) {
    struct resp_slice string;
    pieces->words[count++] = id_word(pieces, stream_id_at(pieces->elements, pieces->next++));
    while (stream_strings_next(strings, &string)) {
        pieces->words[count++] = string;
    }
    return count;
}

static size_t put_xadd(struct pieces *pieces, struct stream_strings *strings) {
    struct resp_slice *words = allocate(pieces, (3 + strings->left) * sizeof *words);
    if (words == NULL) {
        return 0;
    }
    pieces->words = words;
    words[0] = resp_slice_text("XADD");
    words[1] = pieces->name;
    return take_entry(pieces, 2, strings);
}

static bool fits_script(size_t count, const struct stream_strings *strings) {
    return count + 2 + strings->left <= ROOM_WORDS;
}

/* Returns how many words that are. */
static size_t begin_script(struct pieces *pieces, const char *script) {
    pieces->words[0] = resp_slice_text("EVAL");
    pieces->words[1] = resp_slice_text(script);
    pieces->words[2] = resp_slice_text("1");
    pieces->words[3] = pieces->name;
    return SCRIPT_WORDS;
}

static size_t put_script(struct pieces *pieces) {
    struct stream_strings strings;
    size_t count = begin_script(pieces, SCRIPT);
    for (size_t bytes = 0;
         bytes < PIECE_BYTES && open_entry(pieces, &strings) && fits_script(count, &strings);) {
        bytes += strings.value.len;
        pieces->words[count] = number_word(pieces, strings.left);
        count = take_entry(pieces, count + 1, &strings);
    }
    return count;
}

static size_t put_state(struct pieces *pieces) {
    const struct stream_state state = stream_state((struct elements *)pieces->elements);
    const struct resp_slice words[] = {
        resp_slice_text("XSETID"),        pieces->name,
        id_word(pieces, state.last),      resp_slice_text("ENTRIESADDED"),
        number_word(pieces, state.added), resp_slice_text("MAXDELETEDID"),
        id_word(pieces, state.deleted)};
    pieces->has_state = true;
    memcpy(pieces->words, words, sizeof words);
    return sizeof words / sizeof words[0];
}

/* The next pending entry of pieces->groups[0] that the first piece lacks. False: there is none. */
static bool next_claimable(struct pieces *pieces, struct stream_pending *out) {
    for (; pieces->group_count > 0; pieces->group_count--, pieces->groups++, pieces->claimed = 0) {
        const struct stream_span all = group_pending_from(pieces->groups, STREAM_NONE);
        while (pieces->claimed < all.end - all.first) {
            *out = group_pending_at(pieces->groups, all.first + pieces->claimed++);
            if (out->release == 0 && stream_find(pieces->elements, out->id) != NULL) {
                return true;
            }
        }
    }
    return false;
}

static size_t put_claims(struct pieces *pieces) {
    struct stream_pending pending;
    size_t count = begin_script(pieces, CLAIM_SCRIPT);
    while (count + CLAIM_WORDS <= ROOM_WORDS && next_claimable(pieces, &pending)) {
        pieces->words[count++] = pieces->groups->name;
        pieces->words[count++] = pending.consumer;
        pieces->words[count++] = id_word(pieces, pending.id);
        pieces->words[count++] = number_word(pieces, pending.delivered_ms);
        pieces->words[count++] = number_word(pieces, pending.deliveries);
    }
    pieces->err = pieces->err == RD_OK ? elements_error(pieces->elements) : pieces->err;
    return count > SCRIPT_WORDS ? count : 0;
}

size_t pieces_next_of_stream(struct pieces *pieces) {
    struct stream_strings strings;
    size_t count = 0;
    arena_reset(&pieces->arena);
    pieces->next = pieces->next == 0 ? stream_first(pieces->elements) : pieces->next;
    if (open_entry(pieces, &strings)) {
        const bool is_alone = pieces->has_no_scripts || !fits_script(SCRIPT_WORDS, &strings);
        count = is_alone ? put_xadd(pieces, &strings) : put_script(pieces);
    } else if (!pieces->has_state) {
        count = put_state(pieces);
    } else {
        count = put_claims(pieces);
    }
    return pieces->err == RD_OK ? count : 0;
}
