/* See place_set.h. */
#include "store/common/place_set.h"

#include <stdlib.h>
#include <string.h>

#define PIECE_PLACES 64

struct place_piece {
    size_t count;
    uint64_t places[PIECE_PLACES];
};

/* The first piece whose last place is not below `place`, or `count`. */
static size_t find_piece(const struct place_set *set, uint64_t place) {
    size_t low = 0, high = set->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const struct place_piece *piece = set->pieces[middle];
        if (piece->places[piece->count - 1] < place)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static size_t count_below(const struct place_piece *piece, uint64_t place) {
    size_t count = 0;
    while (count < piece->count && piece->places[count] < place)
        count++;
    return count;
}

/* Puts an empty piece before number `at`. NULL without memory. */
static struct place_piece *insert_piece(struct place_set *set, size_t at) {
    if (set->count == set->cap) {
        const size_t cap = 2 * set->cap + 1;
        struct place_piece **pieces = realloc(set->pieces, cap * sizeof(struct place_piece *));
        if (pieces == NULL)
            return NULL;
        set->pieces = pieces;
        set->cap = cap;
    }
    struct place_piece *piece = calloc(1, sizeof *piece);
    if (piece == NULL)
        return NULL;
    memmove(set->pieces + at + 1, set->pieces + at,
            (set->count++ - at) * sizeof(struct place_piece *));
    set->pieces[at] = piece;
    return piece;
}

enum rd_err place_set_add(struct place_set *set, uint64_t place) {
    size_t at = find_piece(set, place);
    if (set->count == 0 && insert_piece(set, 0) == NULL)
        return RD_ENOMEM;
    at -= at == set->count;
    struct place_piece *piece = set->pieces[at];
    if (piece->count == PIECE_PLACES) {
        struct place_piece *upper = insert_piece(set, at + 1);
        if (upper == NULL)
            return RD_ENOMEM;
        piece->count = upper->count = PIECE_PLACES / 2;
        memcpy(upper->places, piece->places + piece->count, upper->count * sizeof place);
        piece = place < upper->places[0] ? piece : upper;
    }
    const size_t below = count_below(piece, place);
    memmove(piece->places + below + 1, piece->places + below,
            (piece->count++ - below) * sizeof place);
    piece->places[below] = place;
    return RD_OK;
}

void place_set_remove(struct place_set *set, uint64_t place) {
    const size_t at = find_piece(set, place);
    if (at == set->count)
        return;
    struct place_piece *piece = set->pieces[at];
    const size_t below = count_below(piece, place);
    if (piece->places[below] != place)
        return;
    memmove(piece->places + below, piece->places + below + 1,
            (--piece->count - below) * sizeof place);
    if (piece->count > 0)
        return;
    free(piece);
    memmove(set->pieces + at, set->pieces + at + 1,
            (--set->count - at) * sizeof(struct place_piece *));
}

uint64_t place_set_next(const struct place_set *set, uint64_t from) {
    const size_t at = find_piece(set, from);
    return at < set->count ? set->pieces[at]->places[count_below(set->pieces[at], from)]
                           : UINT64_MAX;
}

void place_set_free(struct place_set *set) {
    for (size_t i = 0; i < set->count; i++)
        free(set->pieces[i]);
    free(set->pieces);
    *set = (struct place_set){0};
}
