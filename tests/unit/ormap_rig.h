/* Three replicas of one collection (replication/collection), with rows in memory. Whatever passes
 * between them is encoded and decoded. Any error fails the test. */
#ifndef RD_TESTS_ORMAP_RIG_H
#define RD_TESTS_ORMAP_RIG_H

#include "replication/collection/ormap.h"
#include "replication/collection/btree_memory.h"

#define RIG_REPLICAS 3

/* Leaves of two elements, and those of a server. */
#define RIG_TINY ((struct btree_shape){4096, 2})
#define RIG_USUAL ((struct btree_shape){4096, UINT32_MAX})

struct replica {
    struct btree_pager pager; /* first; it counts, and passes on to `memory` */
    struct btree_memory memory;
    struct rig *rig;
    struct blob *head;
    struct actor actor;
    struct ormap_slices reports[RIG_REPLICAS - 1];
    uint64_t clock_stamp; /* its next write has a higher one */
    unsigned loads;
    uint64_t damaged; /* the number of a row that cannot be read; 0: none */
};

struct rig {
    struct arena arena; /* of all frames and texts */
    struct btree_shape shape;
    uint64_t actors;
    struct replica replicas[RIG_REPLICAS];
};

/* Returns one whose replicas are empty; free it with rig_free. */
struct rig *rig_new(struct btree_shape shape);
void rig_free(struct rig *rig);

/* Slices as bytes, and back. Both last as long as the rig. */
struct resp_slice rig_encode(struct rig *rig, const struct ormap_slices *slices);
struct ormap_slices rig_decode(struct rig *rig, struct resp_slice frame);

/* What it has now; borrowed until it next changes. */
struct ormap replica_map(struct replica *replica);

/* Stores an update, and frees it. */
void replica_commit(struct replica *replica, struct ormap_update *update);

/* Joins a frame. False: there was a gap. */
bool replica_take(struct replica *replica, struct resp_slice frame);

/* The stamp of its next write. */
uint64_t replica_next_stamp(struct replica *replica);

/* Writes, and returns the delta. Actor, stamp and reports are filled in. */
struct resp_slice replica_write(struct replica *replica, struct ormap_write write);

/* The same for single commands. What they add inherits the expiry of the key. */
struct resp_slice replica_put(struct replica *replica, const char *name, const char *value);
struct resp_slice replica_add(struct replica *replica, const char *name, int64_t step);
struct resp_slice replica_remove(struct replica *replica, const char *name);
struct resp_slice replica_delete(struct replica *replica);
struct resp_slice replica_expire(struct replica *replica, uint64_t expires_ms);
struct resp_slice replica_purge(struct replica *replica, uint64_t now_ms);

/* The piece of a repair that `from` sends to `to`; NULL: to a replica that has nothing. Moves
 * `*name` to where the next one begins. */
struct resp_slice replica_diff(struct replica *from, struct replica *to, struct resp_slice *name,
                               size_t enough_bytes);

/* Gives `to` all that it lacks of `from`. Returns how many bytes that took. */
size_t replica_repair(struct replica *from, struct replica *to);

/* `from` reports its clock to `to`. */
void replica_report(struct replica *from, struct replica *to);

/* It gets a new actor and forgets the reports; with `loses_rows` it is empty, too. */
void replica_restart(struct replica *replica, bool loses_rows);

/* All elements, as "a=1 b=2". */
const char *replica_show(struct replica *replica);

#endif
