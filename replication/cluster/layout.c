/* What has changed since the birth; see layout.h.
 *
 * Packed: the number of members, and of each its id and a byte for its status; the number of holders, and their ids; then the changed places in ascending order, each as the distance
 * from the one before, its version, and 0 (nobody) or the holder's index + 1. Numbers are varints.
 * With a replica record all this comes behind RECORD_MARK, the width and the record.
 *
 * Invariants: members are sorted, each once; `hash` is the sum of the hashes of all members and changed places. */
#include "replication/cluster/layout.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/values/ring/ring.h"
#include "replication/version/codec.h"

#define RECORD_MARK (RING_MAX_MEMBERS + 1) /* is no number of members */

void layout_free(struct layout *layout) {
    free(layout->members);
    free(layout->places);
    free(layout->holders);
    *layout = (struct layout){0};
}

static uint64_t hash_member(const struct layout_member *member) {
    return hash_xxh64(member->id.bytes, NODE_ID_BYTES, (uint64_t)member->status);
}

/* 0 of one that is as at birth. */
static uint64_t hash_place(const struct layout *layout, uint32_t place) {
    static const struct node_id nobody;
    const struct layout_place *at = &layout->places[place];
    if (at->version == 0)
        return 0;
    const struct node_id *holder =
        at->holder == LAYOUT_NOBODY ? &nobody : &layout->holders[at->holder];
    return hash_xxh64(holder->bytes, NODE_ID_BYTES, (uint64_t)place << 32 | at->version);
}

/* ---- members --------------------------------------------------------------------------------------- */

/* The first member that is not below `id`. */
static size_t member_place(const struct layout *layout, const struct node_id *id) {
    size_t low = 0, high = layout->member_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (node_id_compare(&layout->members[middle].id, id) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

enum layout_status layout_status(const struct layout *layout, const struct node_id *id) {
    size_t at = member_place(layout, id);
    return at < layout->member_count && node_id_compare(&layout->members[at].id, id) == 0
               ? layout->members[at].status
               : LAYOUT_UNKNOWN;
}

static enum rd_err insert_member(struct layout *layout, size_t at, const struct node_id *id) {
    assert(at <= layout->member_count);
    if (layout->member_count == RING_MAX_MEMBERS)
        return RD_ETOOBIG;
    if (layout->member_count == layout->member_cap) {
        size_t cap = layout->member_cap == 0 ? 4 : layout->member_cap * 2;
        struct layout_member *grown = realloc(layout->members, cap * sizeof(*grown));
        if (grown == NULL)
            return RD_ENOMEM;
        layout->members = grown;
        layout->member_cap = cap;
    }
    memmove(layout->members + at + 1, layout->members + at,
            (layout->member_count - at) * sizeof(*layout->members));
    layout->members[at] = (struct layout_member){.id = *id};
    layout->member_count++;
    return RD_OK;
}

enum rd_err layout_raise(struct layout *layout, const struct node_id *id, enum layout_status status,
                         bool *changed) {
    size_t at = member_place(layout, id);
    bool is_new = layout_status(layout, id) == LAYOUT_UNKNOWN;
    *changed = false;
    enum rd_err err = is_new ? insert_member(layout, at, id) : RD_OK;
    if (err != RD_OK || layout->members[at].status >= status)
        return err;
    uint64_t change = is_new ? 0 : -hash_member(&layout->members[at]);
    layout->members[at].status = status;
    change += hash_member(&layout->members[at]);
    layout->hash += change;
    layout->member_hash += change;
    *changed = true;
    return RD_OK;
}

/* ---- places ---------------------------------------------------------------------------------------- */

bool layout_holder(const struct layout *layout, uint32_t place, const struct node_id **holder) {
    if (layout->places == NULL || layout->places[place].version == 0)
        return false;
    uint16_t index = layout->places[place].holder;
    *holder = index == LAYOUT_NOBODY ? NULL : &layout->holders[index];
    return true;
}

uint32_t layout_moved_at(const struct layout *layout, uint32_t first, uint32_t count) {
    uint32_t last = 0;
    for (uint32_t i = first; layout->places != NULL && i < first + count; i++)
        if (layout->places[i].moved_at > last)
            last = layout->places[i].moved_at;
    return last;
}

/* The index of a holder, added if it is new; NULL is nobody. */
static enum rd_err name_holder(struct layout *layout, const struct node_id *id, uint16_t *out) {
    *out = LAYOUT_NOBODY;
    if (id == NULL)
        return RD_OK;
    size_t at = 0;
    while (at < layout->holder_count && node_id_compare(&layout->holders[at], id) != 0)
        at++;
    if (at == RING_MAX_MEMBERS)
        return RD_ETOOBIG;
    if (at == layout->holder_cap) {
        size_t cap = at == 0 ? 4 : at * 2;
        struct node_id *grown = realloc(layout->holders, cap * sizeof(*grown));
        if (grown == NULL)
            return RD_ENOMEM;
        layout->holders = grown;
        layout->holder_cap = cap;
    }
    if (at == layout->holder_count)
        layout->holders[layout->holder_count++] = *id;
    *out = (uint16_t)at;
    return RD_OK;
}

static enum rd_err have_places(struct layout *layout, uint32_t count) {
    assert(layout->places == NULL || layout->place_count == count);
    if (layout->places == NULL)
        layout->places = calloc(count, sizeof(*layout->places));
    layout->place_count = layout->places == NULL ? 0 : count;
    return layout->places == NULL ? RD_ENOMEM : RD_OK;
}

static void set_place(struct layout *layout, uint32_t place, uint32_t version, uint16_t holder) {
    layout->hash -= hash_place(layout, place);
    layout->places[place] =
        (struct layout_place){.version = version, .moved_at = ++layout->moves, .holder = holder};
    layout->hash += hash_place(layout, place);
}

enum rd_err layout_promise(struct layout *layout, uint32_t place, uint32_t place_count,
                           const struct node_id *next) {
    uint16_t index;
    assert(place < place_count);
    enum rd_err err = have_places(layout, place_count);
    if (err == RD_OK)
        err = name_holder(layout, next, &index);
    if (err != RD_OK)
        return err;
    layout->places[place].next = index;
    layout->places[place].promised = true;
    return RD_OK;
}

bool layout_has_promises(const struct layout *layout) {
    for (uint32_t i = 0; layout->places != NULL && i < layout->place_count; i++)
        if (layout->places[i].promised)
            return true;
    return false;
}

void layout_give(struct layout *layout, uint32_t place) {
    const struct layout_place *at = &layout->places[place];
    if (at->promised)
        set_place(layout, place, at->version + 1, at->next);
}

/* ---- the record ------------------------------------------------------------------------------ */

static uint64_t hash_record(const struct layout *layout) {
    return layout->record.version == 0 ? 0 : replica_record_hash(&layout->record) + layout->width;
}

static enum rd_err widen(struct layout *layout, uint32_t partitions, uint32_t width) {
    const uint32_t old_width = layout->place_count / partitions;
    if (layout->places == NULL || old_width == width)
        return RD_OK;
    struct layout_place *wider = calloc((size_t)partitions * width, sizeof(*wider));
    if (wider == NULL)
        return RD_ENOMEM;
    for (uint32_t i = 0; i < layout->place_count; i++)
        wider[layout_renumber(i, old_width, width)] = layout->places[i];
    free(layout->places);
    layout->places = wider;
    layout->place_count = partitions * width;
    layout->hash = layout->member_hash;
    for (uint32_t i = 0; i < layout->place_count; i++)
        layout->hash += hash_place(layout, i);
    return RD_OK;
}

static enum rd_err merge_record(struct layout *layout, const struct replica_record *record,
                                uint32_t partitions, uint32_t least_width) {
    const uint64_t before = hash_record(layout);
    const uint64_t needed = most(replica_record_n(record), most(record->founded_n, least_width));
    const uint32_t width =
        (uint32_t)most(needed, layout_width(layout, layout->place_count / partitions));
    const enum rd_err err = widen(layout, partitions, width);
    if (err != RD_OK)
        return err;
    layout->width = width;
    if (replica_record_compare(record, &layout->record) > 0)
        layout->record = *record;
    const uint64_t change = hash_record(layout) - before;
    layout->hash += change;
    layout->member_hash += change;
    return RD_OK;
}

enum rd_err layout_set_record(struct layout *layout, const struct replica_record *record,
                              uint32_t partitions) {
    return merge_record(layout, record, partitions, 0);
}

/* ---- packed ---------------------------------------------------------------------------------------- */

static enum rd_err pack_record(const struct layout *layout, struct buf *out) {
    enum rd_err err = append_number(out, RECORD_MARK);
    err = err != RD_OK ? err : append_number(out, layout->width);
    return err != RD_OK ? err : replica_record_pack(&layout->record, out);
}

static enum rd_err pack_names(const struct layout *layout, struct buf *out) {
    enum rd_err err = layout->record.version != 0 ? pack_record(layout, out) : RD_OK;
    if (err == RD_OK)
        err = append_number(out, layout->member_count);
    for (size_t i = 0; err == RD_OK && i < layout->member_count; i++) {
        uint8_t status = (uint8_t)layout->members[i].status;
        err = buf_append(out, layout->members[i].id.bytes, NODE_ID_BYTES);
        if (err == RD_OK)
            err = buf_append(out, &status, 1);
    }
    if (err == RD_OK)
        err = append_number(out, layout->holder_count);
    for (size_t i = 0; err == RD_OK && i < layout->holder_count; i++)
        err = buf_append(out, layout->holders[i].bytes, NODE_ID_BYTES);
    return err;
}

/* `*last`: the place before, or UINT32_MAX. */
static enum rd_err pack_place(const struct layout *layout, uint32_t place, bool for_disk,
                              uint32_t *last, struct buf *out) {
    const struct layout_place *at = &layout->places[place];
    bool ahead = for_disk && at->promised;
    uint32_t version = at->version + ahead;
    uint16_t holder = ahead ? at->next : at->holder;
    if (version == 0)
        return RD_OK;
    enum rd_err err = append_number(out, place - *last);
    if (err == RD_OK)
        err = append_number(out, version);
    if (err == RD_OK)
        err = append_number(out, holder == LAYOUT_NOBODY ? 0 : holder + 1u);
    *last = place;
    return err;
}

enum rd_err layout_pack(const struct layout *layout, bool for_disk, struct buf *out) {
    uint32_t last = UINT32_MAX;
    enum rd_err err = pack_names(layout, out);
    for (uint32_t i = 0; err == RD_OK && i < layout->place_count; i++)
        err = pack_place(layout, i, for_disk, &last, out);
    return err;
}

enum rd_err layout_pack_range(const struct layout *layout, uint32_t first, uint32_t count,
                              struct buf *out) {
    uint32_t last = UINT32_MAX;
    enum rd_err err = pack_names(layout, out);
    for (uint32_t i = first; err == RD_OK && i < layout->place_count && i < first + count; i++)
        err = pack_place(layout, i, false, &last, out);
    return err;
}

enum rd_err layout_pack_some(const struct layout *layout, const uint32_t *places, size_t count,
                             uint32_t n, struct buf *out) {
    uint32_t last = UINT32_MAX;
    enum rd_err err = pack_names(layout, out);
    for (size_t i = 0; i < count; i++)
        for (uint32_t k = 0; err == RD_OK && k < n; k++)
            err = pack_place(layout, places[i] / n * n + k, false, &last, out);
    return err;
}

/* A packed layout, taken apart. */
struct packed {
    const uint8_t *members, *holders; /* ids, each behind the other; members with their status */
    uint64_t member_count, holder_count;
    struct resp_slice places;
};

static bool take_names(struct resp_slice bytes, size_t *at, size_t each, const uint8_t **out,
                       uint64_t *count) {
    if (varint_get(bytes.data, bytes.len, at, count) != RD_OK || *count > RING_MAX_MEMBERS ||
        *count * each > bytes.len - *at)
        return false;
    *out = bytes.data + *at;
    *at += *count * each;
    return true;
}

/* The next place of the packed ones. False: there is none, or it makes no sense (`*sound`). */
static bool next_place(const struct packed *packed, uint32_t place_count, size_t *at,
                       uint32_t *place, struct layout_place *out, bool *sound) {
    struct resp_slice bytes = packed->places;
    uint64_t step, version, holder;
    if (*at == bytes.len)
        return false;
    *sound = varint_get(bytes.data, bytes.len, at, &step) == RD_OK &&
             varint_get(bytes.data, bytes.len, at, &version) == RD_OK &&
             varint_get(bytes.data, bytes.len, at, &holder) == RD_OK && step > 0 &&
             step <= place_count && (uint64_t)(uint32_t)(*place + 1) + step - 1 < place_count &&
             version > 0 && version < UINT32_MAX && holder <= packed->holder_count;
    if (!*sound)
        return false;
    *place += (uint32_t)step;
    out->version = (uint32_t)version;
    out->holder = holder == 0 ? LAYOUT_NOBODY : (uint16_t)(holder - 1);
    return true;
}

static bool take_apart(struct resp_slice bytes, uint32_t place_count, struct packed *out) {
    size_t at = 0;
    if (!take_names(bytes, &at, NODE_ID_BYTES + 1, &out->members, &out->member_count) ||
        !take_names(bytes, &at, NODE_ID_BYTES, &out->holders, &out->holder_count))
        return false;
    for (uint64_t i = 0; i < out->member_count; i++) {
        uint8_t status = out->members[i * (NODE_ID_BYTES + 1) + NODE_ID_BYTES];
        if (status == LAYOUT_UNKNOWN || status > LAYOUT_LEFT)
            return false;
    }
    out->places = (struct resp_slice){bytes.data + at, bytes.len - at};
    struct layout_place entry;
    uint32_t place = UINT32_MAX;
    bool sound = true;
    at = 0;
    while (next_place(out, place_count, &at, &place, &entry, &sound))
        ;
    return sound;
}

static struct node_id id_at(const uint8_t *bytes) {
    struct node_id id;
    memcpy(id.bytes, bytes, NODE_ID_BYTES);
    return id;
}

/* Takes a place if it is newer. Two holders under one version would be a fault of somebody's; all settle on the lower one. */
static enum rd_err merge_place(struct layout *layout, uint32_t place,
                               const struct layout_place *theirs, const struct node_id *holder,
                               bool *changed) {
    const struct layout_place *ours = &layout->places[place];
    uint16_t index;
    if (theirs->version < ours->version)
        return RD_OK;
    enum rd_err err = name_holder(layout, holder, &index);
    if (err != RD_OK)
        return err;
    if (theirs->version == ours->version) {
        bool same = index == ours->holder;
        bool lower =
            ours->holder != LAYOUT_NOBODY &&
            (holder == NULL || node_id_compare(holder, &layout->holders[ours->holder]) < 0);
        if (same || !lower)
            return RD_OK;
    }
    set_place(layout, place, theirs->version, index);
    *changed = true;
    return RD_OK;
}

/* Takes the record and the width from the front of `bytes`, if they are there. */
static bool take_record(struct resp_slice *bytes, struct replica_record *record, uint32_t *width) {
    struct resp_slice rest = *bytes;
    uint64_t number;
    if (!take_number(&rest, &number) || number != RECORD_MARK)
        return true;
    if (!take_number(&rest, &number) || number < 1 || number > PREFLIST_MAX_N)
        return false;
    *width = (uint32_t)number;
    *bytes = rest;
    return replica_record_take(bytes, record);
}

enum rd_err layout_merge(struct layout *layout, struct resp_slice bytes, uint32_t partitions,
                         uint32_t n, bool *changed) {
    const uint64_t hash = layout->hash;
    struct replica_record record = {0};
    uint32_t their_width = layout->record.version != 0 ? layout->record.founded_n : n;
    struct packed packed;
    struct layout_place entry = {0};
    uint32_t place = UINT32_MAX;
    size_t at = 0;
    bool sound, raised;
    *changed = false;
    if (bytes.len == 0)
        return RD_OK;
    if (!take_record(&bytes, &record, &their_width) ||
        !take_apart(bytes, partitions * their_width, &packed))
        return RD_EPROTO;
    enum rd_err err =
        record.version != 0 ? merge_record(layout, &record, partitions, their_width) : RD_OK;
    const uint32_t width = layout_width(layout, n);
    *changed = layout->hash != hash;
    if (err == RD_OK && packed.places.len > 0)
        err = have_places(layout, partitions * width);
    for (uint64_t i = 0; err == RD_OK && i < packed.member_count; i++) {
        const uint8_t *member = packed.members + i * (NODE_ID_BYTES + 1);
        struct node_id id = id_at(member);
        err = layout_raise(layout, &id, (enum layout_status)member[NODE_ID_BYTES], &raised);
        *changed |= raised;
    }
    while (err == RD_OK &&
           next_place(&packed, partitions * their_width, &at, &place, &entry, &sound)) {
        struct node_id holder;
        if (entry.holder != LAYOUT_NOBODY)
            holder = id_at(packed.holders + (size_t)entry.holder * NODE_ID_BYTES);
        err = merge_place(layout, layout_renumber(place, their_width, width), &entry,
                          entry.holder == LAYOUT_NOBODY ? NULL : &holder, changed);
    }
    return err;
}

void layout_check(const struct layout *layout) {
    uint64_t hash = hash_record(layout);
    for (size_t i = 0; i < layout->member_count; i++) {
        const struct layout_member *member = &layout->members[i];
        assert(i == 0 || node_id_compare(&member[-1].id, &member->id) < 0);
        assert(member->status > LAYOUT_UNKNOWN && member->status <= LAYOUT_LEFT);
        hash += hash_member(member);
    }
    assert(hash == layout->member_hash);
    for (uint32_t i = 0; i < layout->place_count; i++) {
        const struct layout_place *place = &layout->places[i];
        assert(place->version == 0 || place->holder == LAYOUT_NOBODY ||
               place->holder < layout->holder_count);
        assert(!place->promised || place->next == LAYOUT_NOBODY ||
               place->next < layout->holder_count);
        hash += hash_place(layout, i);
    }
    assert(hash == layout->hash); /* else two that know the same would go on telling each other */
}
