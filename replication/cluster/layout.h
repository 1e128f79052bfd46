/* Layout (Dynamo 4.8): what has changed since the birth of a cluster of who belongs to it, and of
 * who holds which place.
 *
 * The birth certificate says both for the beginning. Later nodes join and leave, and places go from
 * one holder to the next, one by one (transfer.h). A place is one of the homes of a partition; it
 * is named by partition * width + number, and only who holds it gives it away. So each place has
 * one history, of which the higher version is the newer one, and a node's status only rises: the
 * whole only grows, is merged in any order, and is the same everywhere in the end.
 *
 * The *width* is the highest N that the cluster has had. It grows with the replica record, which
 * renumbers the places, so each packed layout names both. */
#ifndef RD_REPLICATION_CLUSTER_LAYOUT_H
#define RD_REPLICATION_CLUSTER_LAYOUT_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "replication/cluster/replica_record.h"
#include "replication/values/ring/node_id.h"
#include "resp/slice.h"

enum layout_status {
    LAYOUT_UNKNOWN,  /* not here: a member since the birth, or none at all */
    LAYOUT_JOINING,  /* came later, and holds no place */
    LAYOUT_GIVEN_UP, /* was away for long before it held one: it is no member */
    LAYOUT_TAKING,   /* has begun to get places, and has not got its share yet */
    LAYOUT_MEMBER,
    LAYOUT_LEAVING, /* gives away all it has */
    LAYOUT_LEFT
};

struct layout_member {
    struct node_id id;
    enum layout_status status;
};

#define LAYOUT_NOBODY UINT16_MAX

struct layout_place {
    uint32_t version;  /* 0: as the certificate has it */
    uint32_t moved_at; /* layout.moves when it last changed here; not packed */
    uint16_t holder;   /* index in `holders`, or LAYOUT_NOBODY: there is no such home */
    uint16_t next;     /* the same, if `promised` */
    bool promised;     /* to be given away as soon as that is on disk */
};

struct layout {                    /* zeroed: all is as at birth */
    struct layout_member *members; /* owned; by id */
    size_t member_count, member_cap;
    struct layout_place *places; /* owned; NULL: none has changed */
    uint32_t place_count;
    uint32_t moves;          /* how often a place has changed in this copy */
    struct node_id *holders; /* owned */
    size_t holder_count, holder_cap;
    uint64_t hash;        /* over all of it: equal means the same */
    uint64_t member_hash; /* over the members, the record and the width */
    struct replica_record record;
    uint32_t width; /* 0: there is no record */
};

/* How many places a partition has. `n` is the N in force. */
static inline uint32_t layout_width(const struct layout *layout, uint32_t n) {
    return layout->width != 0 ? layout->width : n;
}

/* The number that `place` has in another width, which is no smaller. */
static inline uint32_t layout_renumber(uint32_t place, uint32_t width, uint32_t new_width) {
    return place / width * new_width + place % width;
}

/* Takes `record` if it is higher than the layout's. Error: RD_ENOMEM, and nothing has changed. */
enum rd_err layout_set_record(struct layout *layout, const struct replica_record *record,
                              uint32_t partitions);

/* Frees all; zeroed again. */
void layout_free(struct layout *layout);

/* What is said of `id` here. */
enum layout_status layout_status(const struct layout *layout, const struct node_id *id);

/* True if `id` is a member no more. */
static inline bool layout_is_gone(const struct layout *layout, const struct node_id *id) {
    enum layout_status status = layout_status(layout, id);
    return status == LAYOUT_GIVEN_UP || status == LAYOUT_LEFT;
}

/* Raises the status of `id`; one that is lower changes nothing. Errors: RD_ENOMEM, RD_ETOOBIG (RING_MAX_MEMBERS). */
enum rd_err layout_raise(struct layout *layout, const struct node_id *id, enum layout_status status,
                         bool *changed);

/* Who holds a place: true if it has changed since the birth, and then `*holder` is a node's id (borrowed), or NULL if there is no such home any more. */
bool layout_holder(const struct layout *layout, uint32_t place, const struct node_id **holder);

/* The highest moved_at of `count` places from `first` on; 0: all are as at birth. */
uint32_t layout_moved_at(const struct layout *layout, uint32_t first, uint32_t count);

/* Notes that `place`, of `place_count` in all, is to go to `next` (NULL: to nobody). It is packed for the disk as if it had, and layout_give does it. Error:
 * RD_ENOMEM, RD_ETOOBIG. A merge that changes the place voids the promise: a dead holder had given
 * it away already. */
enum rd_err layout_promise(struct layout *layout, uint32_t place, uint32_t place_count,
                           const struct node_id *next);
void layout_give(struct layout *layout, uint32_t place);

/* True if a place is promised, and not given yet. O(places). */
bool layout_has_promises(const struct layout *layout);

/* Appends all of it, packed. `for_disk`: with what was promised. Error: RD_ENOMEM. */
enum rd_err layout_pack(const struct layout *layout, bool for_disk, struct buf *out);

/* Appends the members, and `places`, which are of different partitions and in ascending order, each
 * with the others of the `n` places of its partition: who has missed that a member gave one away
 * must not hear that it got another. Error: RD_ENOMEM. */
enum rd_err layout_pack_some(const struct layout *layout, const uint32_t *places, size_t count,
                             uint32_t n, struct buf *out);

/* Appends the members and the places `first` .. `first` + `count` - 1. */
enum rd_err layout_pack_range(const struct layout *layout, uint32_t first, uint32_t count,
                              struct buf *out);

/* Takes in what is newer in a packed layout of a cluster with so many partitions, and an N of `n`.
 * Errors: RD_EPROTO (nothing changed), RD_ENOMEM, RD_ETOOBIG. */
enum rd_err layout_merge(struct layout *layout, struct resp_slice packed, uint32_t partitions,
                         uint32_t n, bool *changed);

/* Asserts the invariants: members are sorted, and both hashes are those of what is here. O(places). */
void layout_check(const struct layout *layout);

#endif
