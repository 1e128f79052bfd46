/* Parts and floors. See old_counter.h.
 *
 * The value of a part is (ormap_bytes.h): what its writer replied; its id and a hash of the
 * counter's total as words; its writes as a number; its sum; and in one byte the length of all
 * behind the reply. A floor is: the id as a word; the actor and the writes as a dot; the sum. */
#include "compat/old_counter.h"

#include "base/bounds.h"
#include "compat/old_packed.h"
#include "replication/collection/element/score.h"

struct part {
    struct resp_slice shown;
    uint64_t id, total, writes;
    struct amount sum;
};

static bool take_amount(struct resp_slice *rest, struct amount *out) {
    struct resp_slice passed;
    size_t len = 0;
    return amount_read(*rest, &len, out) == RD_OK && take_bytes(rest, len, &passed);
}

/* ---- floors ---------------------------------------------------------------------------------- */

static bool take_floor(struct resp_slice *rest, struct old_floor *out) {
    struct dot dot;
    if (!take_word(rest, &out->part) || !take_dot(rest, &dot) || !take_amount(rest, &out->sum))
        return false;
    out->writes = dot.counter;
    return true;
}

bool old_ttl_split(struct resp_slice value, struct resp_slice *saw, struct resp_slice *floors) {
    struct old_floor floor;
    uint64_t count = 0;
    *floors = value;
    if (!old_skip_vector(floors) || !take_number(&value, &count) || count > VERSION_MAX_ENTRIES)
        return false;
    *saw = bytes_between(value.data, floors->data);
    for (struct resp_slice rest = *floors; rest.len > 0;)
        if (!take_floor(&rest, &floor))
            return false;
    return vector_is_valid(*saw);
}

static int by_part(const void *left, const void *right) {
    const struct old_floor *a = left, *b = right;
    if (a->part != b->part)
        return a->part < b->part ? -1 : 1;
    return (a->writes < b->writes) - (a->writes > b->writes);
}

enum rd_err old_floors_read(struct arena *arena, const struct old_row *row,
                            struct old_floors *out) {
    struct old_floors floors = {0};
    struct old_floor floor;
    struct resp_slice saw, rest;
    for (const struct old_sibling *at = row->siblings; at < row->siblings + row->count; at++) {
        if (at->kind != OLD_KIND_TTL)
            continue;
        if (!old_ttl_split(at->value, &saw, &rest))
            return RD_EPROTO;
        while (at->key_expires_ms == OLD_FLOORS_MS && take_floor(&rest, &floor)) {
            floors.items = array_with_room(arena, floors.items, floors.count, sizeof floor);
            if (floors.items == NULL)
                return RD_ENOMEM;
            floors.items[floors.count++] = floor;
        }
    }
    if (floors.count > 1)
        qsort(floors.items, floors.count, sizeof floor, by_part);
    *out = floors;
    return RD_OK;
}

/* The latest floor of a part; a zeroed one if it has none. */
static struct old_floor floor_of(const struct old_floors *floors, uint64_t part) {
    size_t low = 0, high = floors->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (floors->items[middle].part < part)
            low = middle + 1;
        else
            high = middle;
    }
    return low < floors->count && floors->items[low].part == part ? floors->items[low]
                                                                  : (struct old_floor){0};
}

/* ---- parts ----------------------------------------------------------------------------------- */

/* False: it is an ordinary value. */
static bool read_part(const struct old_sibling *sibling, struct part *out) {
    struct resp_slice rest = sibling->value;
    const size_t tail_len = sibling->is_part && rest.len > 0 ? rest.data[rest.len - 1] : 0;
    return tail_len > 0 && take_bytes(&rest, rest.len - tail_len, &out->shown) &&
           take_word(&rest, &out->id) && take_word(&rest, &out->total) &&
           take_number(&rest, &out->writes) && out->writes > 0 && take_amount(&rest, &out->sum) &&
           rest.len == 1;
}

/* True if the total of the part prints as what its writer replied. Not so with most fractions. */
static bool is_shown_as_printed(const struct part *part, bool is_score) {
    uint8_t room[AMOUNT_TEXT_BYTES];
    struct amount shown;
    return amount_parse(part->shown, is_score, &shown) && amount_hash(&shown) == part->total &&
           resp_slice_equal(part->shown,
                            (struct resp_slice){room, amount_print(&shown, is_score, room)});
}

/* Of two rows that have the part, one may know of a floor that the other lacks. Its increment is
 * made the wider one, so that it wins the join. */
static enum rd_err make_increment(struct arena *arena, struct part part,
                                  const struct old_floor *floor, bool is_score,
                                  struct ormap_sibling *sibling) {
    uint8_t *first = arena_alloc(arena, AMOUNT_MAX_BYTES + sizeof part.total + part.shown.len);
    if (first == NULL)
        return RD_ENOMEM;
    if (floor->writes > 0)
        amount_subtract(&part.sum, &floor->sum);
    uint8_t *at = first + amount_write(&part.sum, first);
    struct resp_slice written = bytes_between(first, at);
    if (!take_amount(&written, &part.sum))
        return RD_EPROTO;
    if (part.shown.len > 0 && !is_shown_as_printed(&part, is_score))
        at = put_bytes(put_word(at, part.total), part.shown);
    sibling->value = bytes_between(first, at);
    sibling->increments = least(floor->writes + 1, sibling->dot.counter);
    return RD_OK;
}

/* A part whose floor is all of it adds nothing, and takes the place of older values. It is shown
 * only if no other part adds. */
enum rd_err old_parts_translate(struct arena *arena, const struct old_floors *floors,
                                const struct old_sibling *const *old, size_t count,
                                struct ormap_sibling *siblings) {
    static const uint8_t no_score[SCORE_BYTES];
    const bool is_score = old[0]->kind == KIND_ZSET;
    const struct resp_slice zero =
        is_score ? (struct resp_slice){no_score, sizeof no_score} : resp_slice_text("0");
    struct part part;
    bool adds = false;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && !adds; i++)
        adds = read_part(old[i], &part) && floor_of(floors, part.id).writes < part.writes;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        if (!read_part(old[i], &part))
            continue;
        const struct old_floor floor = floor_of(floors, part.id);
        if (floor.writes < part.writes)
            err = make_increment(arena, part, &floor, is_score, &siblings[i]);
        else
            siblings[i].value = adds ? zero : part.shown;
    }
    return err;
}
