/* Three replicas of one key that is a collection (replication/collection), with their rows in
 * memory. A *frame* is an encoded object; all that passes between replicas is one. Any error fails
 * the test, and so does a row that is erased twice, or written after it was erased.
 *
 * The short commands write elements of a list, which lie in the order of their names. */
#ifndef RD_TESTS_ORMAP_RIG_H
#define RD_TESTS_ORMAP_RIG_H

#include "replication/values/object_elements.h"
#include "tests/unit/must.h"

#define RIG_REPLICAS 3

/* Leaves of two elements, and those of a server. */
#define RIG_TINY ((struct btree_shape){COLLECTION_NODE_BYTES, 2})
#define RIG_USUAL ((struct btree_shape){COLLECTION_NODE_BYTES, UINT32_MAX})

struct replica {
    struct tree_source source; /* first */
    struct rig *rig;
    struct object object;     /* what is stored */
    struct collection *blank; /* private */
    struct rig_row *rows;     /* private */
    size_t row_count;         /* without those that were erased or dropped */
    size_t written;           /* rows, so far */
    struct actor actor;
    struct resp_slice reports[RIG_REPLICAS - 1]; /* the clocks that the others have told it */
    bool is_agreed;                              /* as in struct ormap_write */
    uint64_t clock_stamp;                        /* its next write has a higher one */
    unsigned loads, attempts; /* nodes that were asked for; computations that had to wait */
    bool is_cold;             /* each computation has to wait for each node */
    uint64_t computation;     /* private */
    uint64_t damaged;         /* the number of a row that cannot be read; 0: none */
    enum collection_tree damaged_tree; /* what on_damage was told last */
    struct btree_range damaged_range;
};

struct rig {
    struct arena arena; /* of all frames and texts */
    struct btree_shape shape;
    uint64_t actors, tree_ids;
    struct replica replicas[RIG_REPLICAS];
};

/* Repeats `call`, which reads nodes of that replica, until it has had them all. */
#define REPLICA_COMPUTE(replica, call)                                                             \
    do {                                                                                           \
        (replica)->computation++;                                                                  \
        while (replica_has_waited(replica, call)) {                                                \
        }                                                                                          \
    } while (0)

/* For that: false after RD_OK. After RD_EAGAIN the nodes come that were asked for. */
bool replica_has_waited(struct replica *replica, enum rd_err err);

/* Returns one whose replicas are empty; free it with rig_free. */
struct rig *rig_new(struct btree_shape shape);
void rig_free(struct rig *rig);

/* The key of an element. It lasts as long as the rig, as all does that is returned here. */
struct resp_slice rig_key(struct rig *rig, enum kind kind, const char *name);

/* An object as a frame, and back. Free the object. */
struct resp_slice rig_frame(struct rig *rig, const struct object *object);
struct object rig_object(struct resp_slice frame);

/* The frame of a delta with one list of slices, and back. An empty frame has none. */
struct resp_slice rig_encode(struct rig *rig, const struct ormap_slices *slices);
struct ormap_slices rig_decode(struct rig *rig, struct resp_slice frame);

/* ---- rows ------------------------------------------------------------------------------------ */

/* How it reads and writes nodes, with a new id. Lasts as long as the rig. */
const struct tree_access *replica_access(struct replica *replica);

/* What it has stored; borrowed until it next changes. */
struct collection *replica_copy(struct replica *replica);

/* Its trees, which never have to wait; borrowed likewise. */
const struct btree *replica_tree(struct replica *replica, enum collection_tree tree);

/* Settles `object`, and stores what its encoding says. */
void replica_store(struct replica *replica, const struct object *object);

/* Stores a new version of its collection, which is taken over. */
void replica_store_version(struct replica *replica, struct collection *version);

/* Checks that the store has just the rows of its trees, and that the scores are the elements'. */
void replica_check(struct replica *replica);

/* Gives up the range that on_damage was told of, and gets a new actor. */
void replica_discard(struct replica *replica);

/* It gets a new actor and forgets the reports; with `loses_rows` it is empty, too. */
void replica_restart(struct replica *replica, bool loses_rows);

/* ---- writes. Each returns the frame of its delta --------------------------------------------- */

/* Fills in dot, stamp and what is known of the other replicas, for a write onto `object`. */
void replica_prepare(struct replica *replica, const struct object *object,
                     struct ormap_write *write);

/* Makes a write to `*object`, a version of what the replica has. Nothing is stored. */
void replica_draft(struct replica *replica, struct object *object, enum kind kind,
                   struct ormap_write write);

/* Makes a write, and stores it. */
struct resp_slice replica_write(struct replica *replica, enum kind kind, struct ormap_write write);

/* The same for single commands. What they add inherits the expiry of the key. */
struct resp_slice replica_put(struct replica *replica, const char *name, const char *value);
struct resp_slice replica_add(struct replica *replica, const char *name, int64_t step);
struct resp_slice replica_remove(struct replica *replica, const char *name);
struct resp_slice replica_delete(struct replica *replica);
struct resp_slice replica_expire(struct replica *replica, uint64_t expires_ms);

/* The frame is empty if nothing has expired. */
struct resp_slice replica_purge(struct replica *replica, uint64_t now_ms);

/* ---- between replicas ------------------------------------------------------------------------ */

/* Joins a frame, and stores the result if the join says that it has changed. */
enum collection_lack replica_join(struct replica *replica, struct resp_slice frame,
                                  enum gap_policy policy);

/* Joins what fits of a frame. False: there was a gap. */
bool replica_take(struct replica *replica, struct resp_slice frame);

/* Its row, as a frame. */
struct resp_slice replica_head(struct replica *replica);

/* The piece of a repair that `from` sends to `to`; NULL: to a replica that has nothing. Moves
 * `*position` to where the next one begins. */
struct resp_slice replica_diff(struct replica *from, struct replica *to,
                               struct resp_slice *position, size_t enough_bytes);

/* Sends the head of `from`, and then the pieces that `to` asks for. Returns the bytes of these. */
size_t replica_repair(struct replica *from, struct replica *to);

/* `from` reports its clock to `to`. */
void replica_report(struct replica *from, struct replica *to);

/* All elements, as "a=1 b=2". */
const char *replica_show(struct replica *replica);

#endif
