/* Maps; see map.h. An entry is encoded as its name, its stamp and its text: numbers as
 * varints, and bytes behind their length. */
#include "replication/values/lww_map.h"

#include "base/hash.h"
#include "replication/version/codec.h"

/* No clock gets there, and a stamp below it can always be outbid. */
#define STAMP_END (UINT64_C(1) << 63)

enum rd_err lww_map_add(struct buf *map, const struct lww_map_entry *entry) {
    enum rd_err err = append_string(map, entry->name);
    if (err == RD_OK)
        err = append_number(map, entry->stamp);
    return err != RD_OK ? err : append_string(map, entry->text);
}

bool lww_map_next(struct resp_slice map, size_t *at, struct lww_map_entry *out) {
    struct lww_map_entry entry;
    struct resp_slice rest = bytes_from(map, *at);
    if (!take_string(&rest, &entry.name) || !take_number(&rest, &entry.stamp) ||
        !take_string(&rest, &entry.text))
        return false;
    *at = map.len - rest.len;
    *out = entry;
    return true;
}

bool lww_map_find(struct resp_slice map, struct resp_slice name, struct lww_map_entry *out) {
    struct lww_map_entry entry;
    for (size_t at = 0; lww_map_next(map, &at, &entry);) {
        if (resp_slice_equal(entry.name, name)) {
            *out = entry;
            return true;
        }
    }
    return false;
}

enum rd_err lww_map_put(struct buf *map, const struct lww_map_entry *entry) {
    struct buf made = {0};
    struct lww_map_entry old;
    bool is_put = false;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(map), &at, &old);) {
        const int order = resp_slice_compare(old.name, entry->name);
        if (order >= 0 && !is_put)
            err = lww_map_add(&made, entry);
        is_put |= order >= 0;
        if (order != 0 && err == RD_OK)
            err = lww_map_add(&made, &old);
    }
    if (err == RD_OK && !is_put)
        err = lww_map_add(&made, entry);
    if (err != RD_OK) {
        buf_free(&made);
        return err;
    }
    buf_free(map);
    *map = made;
    return RD_OK;
}

bool lww_map_is_valid(struct resp_slice map) {
    struct lww_map_entry entry;
    struct resp_slice before = {0};
    size_t at = 0;
    for (bool first = true; lww_map_next(map, &at, &entry); first = false) {
        if (entry.stamp >= STAMP_END || (!first && resp_slice_compare(before, entry.name) >= 0))
            return false;
        before = entry.name;
    }
    return at == map.len;
}

/* Of two entries with one name. With equal stamps a deletion wins, else the lesser text. */
static const struct lww_map_entry *newer(const struct lww_map_entry *a,
                                         const struct lww_map_entry *b) {
    if (a->stamp != b->stamp)
        return a->stamp > b->stamp ? a : b;
    return resp_slice_compare(a->text, b->text) <= 0 ? a : b;
}

enum rd_err lww_map_merge(struct resp_slice a, struct resp_slice b, struct buf *out) {
    struct lww_map_entry left = {0}, right = {0};
    size_t in_a = 0, in_b = 0;
    bool has_left = lww_map_next(a, &in_a, &left), has_right = lww_map_next(b, &in_b, &right);
    enum rd_err err = RD_OK;
    while (err == RD_OK && (has_left || has_right)) {
        int order = !has_right ? -1 : !has_left ? 1 : resp_slice_compare(left.name, right.name);
        err = lww_map_add(out, order < 0 ? &left : order > 0 ? &right : newer(&left, &right));
        if (order <= 0)
            has_left = lww_map_next(a, &in_a, &left);
        if (order >= 0)
            has_right = lww_map_next(b, &in_b, &right);
    }
    return err;
}

enum rd_err lww_map_stamp(struct resp_slice changes, struct resp_slice map, uint64_t now_us,
                          struct buf *out) {
    struct lww_map_entry change, old = {0};
    size_t in_changes = 0, in_map = 0;
    bool has_old = lww_map_next(map, &in_map, &old);
    enum rd_err err = RD_OK;
    while (err == RD_OK && lww_map_next(changes, &in_changes, &change)) {
        while (has_old && resp_slice_compare(old.name, change.name) < 0)
            has_old = lww_map_next(map, &in_map, &old);
        bool replaces = has_old && resp_slice_compare(old.name, change.name) == 0;
        change.stamp = replaces && old.stamp >= now_us ? old.stamp + 1 : now_us;
        err = lww_map_add(out, &change);
    }
    return err;
}

uint64_t lww_map_hash(struct resp_slice map) {
    return map.len == 0 ? 0 : hash_xxh64(map.data, map.len, 0) | 1;
}
