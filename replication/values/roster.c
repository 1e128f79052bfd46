/* Rosters; see roster.h. An entry is encoded as its name, its stamp and its text: numbers as
 * varints, and bytes behind their length. */
#include "replication/values/roster.h"

#include "base/hash.h"
#include "replication/version/codec.h"

/* No clock gets there, and a stamp below it can always be outbid. */
#define STAMP_END (UINT64_C(1) << 63)

enum rd_err roster_add(struct buf *roster, const struct roster_entry *entry) {
    enum rd_err err = append_string(roster, entry->name);
    if (err == RD_OK)
        err = append_number(roster, entry->stamp);
    return err != RD_OK ? err : append_string(roster, entry->text);
}

bool roster_next(struct resp_slice roster, size_t *at, struct roster_entry *out) {
    struct roster_entry entry;
    struct resp_slice rest = bytes_from(roster, *at);
    if (!take_string(&rest, &entry.name) || !take_number(&rest, &entry.stamp) ||
        !take_string(&rest, &entry.text))
        return false;
    *at = roster.len - rest.len;
    *out = entry;
    return true;
}

bool roster_is_valid(struct resp_slice roster) {
    struct roster_entry entry;
    struct resp_slice before = {0};
    size_t at = 0;
    for (bool first = true; roster_next(roster, &at, &entry); first = false) {
        if (entry.stamp >= STAMP_END || (!first && resp_slice_compare(before, entry.name) >= 0))
            return false;
        before = entry.name;
    }
    return at == roster.len;
}

/* Of two entries with one name. With equal stamps a deletion wins, else the lesser text. */
static const struct roster_entry *newer(const struct roster_entry *a,
                                        const struct roster_entry *b) {
    if (a->stamp != b->stamp)
        return a->stamp > b->stamp ? a : b;
    return resp_slice_compare(a->text, b->text) <= 0 ? a : b;
}

enum rd_err roster_merge(struct resp_slice a, struct resp_slice b, struct buf *out) {
    struct roster_entry left = {0}, right = {0};
    size_t in_a = 0, in_b = 0;
    bool has_left = roster_next(a, &in_a, &left), has_right = roster_next(b, &in_b, &right);
    enum rd_err err = RD_OK;
    while (err == RD_OK && (has_left || has_right)) {
        int order = !has_right ? -1 : !has_left ? 1 : resp_slice_compare(left.name, right.name);
        err = roster_add(out, order < 0 ? &left : order > 0 ? &right : newer(&left, &right));
        if (order <= 0)
            has_left = roster_next(a, &in_a, &left);
        if (order >= 0)
            has_right = roster_next(b, &in_b, &right);
    }
    return err;
}

enum rd_err roster_stamp(struct resp_slice changes, struct resp_slice roster, uint64_t now_us,
                         struct buf *out) {
    struct roster_entry change, old = {0};
    size_t in_changes = 0, in_roster = 0;
    bool has_old = roster_next(roster, &in_roster, &old);
    enum rd_err err = RD_OK;
    while (err == RD_OK && roster_next(changes, &in_changes, &change)) {
        while (has_old && resp_slice_compare(old.name, change.name) < 0)
            has_old = roster_next(roster, &in_roster, &old);
        bool replaces = has_old && resp_slice_compare(old.name, change.name) == 0;
        change.stamp = replaces && old.stamp >= now_us ? old.stamp + 1 : now_us;
        err = roster_add(out, &change);
    }
    return err;
}

uint64_t roster_hash(struct resp_slice roster) {
    return roster.len == 0 ? 0 : hash_xxh64(roster.data, roster.len, 0) | 1;
}
