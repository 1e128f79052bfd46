/* The entries of a stream in pieces; see pieces.h. */
#include <inttypes.h>
#include <stdio.h>

#include "replication/values/stream.h"
#include "tools/pieces.h"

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

static size_t put_script(struct pieces *pieces) {
    struct stream_strings strings;
    size_t count = SCRIPT_WORDS;
    pieces->words[0] = resp_slice_text("EVAL");
    pieces->words[1] = resp_slice_text(SCRIPT);
    pieces->words[2] = resp_slice_text("1");
    pieces->words[3] = pieces->name;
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
    }
    return pieces->err == RD_OK ? count : 0;
}
