/* What one connection has written, and how many home replicas are known to have it: the state that
 * WAIT and WAITAOF keep between their calls (replica_wait.h).
 *
 * Keys are listed, each once. When the list is full its keys become part of the *rest*, of which
 * only the database is known, and so do the keys of FLUSHDB. WAIT then has to compare that whole
 * database. A connection that has never waited has a short list, and lists nothing of a database
 * once it is in the rest: it pays next to nothing for each write.
 *
 * Nothing here fails. Without memory a key becomes part of the rest. */
#ifndef RD_REPLICATION_REQUESTS_READ_WRITTEN_H
#define RD_REPLICATION_REQUESTS_READ_WRITTEN_H

#include "replication/core/client_op.h"
#include "replication/core/node_conf.h"

#define WRITTEN_FIRST_BYTES (16U << 10) /* of the list, until the connection has waited */
#define WRITTEN_MOST_BYTES (4U << 20)
#define WRITTEN_ALL_DATABASES UINT32_MAX

/* How many home replicas have some writes, at least. */
struct copy_counts {
    uint8_t near;   /* in this node's region */
    uint8_t held;   /* in all regions; 0: they have not been asked */
    uint8_t synced; /* of these, on disk */
};

/* What is known of the writes of one key, or of the rest. */
struct written_state {
    uint64_t wrote_us; /* when the oldest began that has not been asked about, monotonic */
    struct copy_counts counts;
    bool is_new; /* written since written_settle: `near` says nothing of that yet */
};

struct written_key {
    struct written_state state;
    uint32_t value_bytes; /* about: the size of its last write */
    uint32_t len;
    uint8_t bytes[];
};

/* A comparison of the rest, which a later WAIT continues if one runs out of time. */
struct written_walk {
    bool is_on;
    uint32_t database;
    uint16_t slot;             /* it has compared all before this slot, */
    struct blob *after_key;    /* and in it up to this key; a reference, or NULL */
    struct copy_counts counts; /* of all that */
};

/* Zeroed: nothing was written. */
struct written {
    struct buf last;      /* a byte, and the key that was written last; empty: none */
    uint64_t last_us;     /* when the last write began, monotonic */
    uint64_t unsynced_us; /* when the first began that no WAITAOF has covered; 0: none */
    struct buf keys;      /* of struct written_key */
    uint32_t *index;      /* owned: a hash table of 1 + their offsets */
    uint32_t index_size, key_count;
    uint32_t least_w;
    uint8_t unsynced_homes; /* the lowest home_counts.fewest_near since `unsynced_us`; 0: none */
    bool has_fallbacks;     /* fallback replicas have counted since written_settle */
    bool has_waited;
    bool has_regions;
    uint8_t most_homes;             /* home_counts.most at the last written_settle, */
    uint64_t homes_hash;            /* and the hash that it was given */
    struct copy_counts most_wanted; /* by any WAIT or WAITAOF */
    bool has_rest;
    uint32_t rest_database; /* or WRITTEN_ALL_DATABASES */
    struct written_state rest;
    struct written_walk walk;
};

/* Frees all; zeroed again. */
void written_free(struct written *written);

/* True if nothing was noted. */
static inline bool written_is_empty(const struct written *written) {
    return written->key_count == 0 && !written->has_rest;
}

/* The bytes that it has allocated. */
size_t written_bytes(const struct written *written);

/* Notes a request that begins at `now_us`, if it may write. `conf`: the node's, as it is
 * in force. */
void written_note(struct written *written, const struct client_request *request,
                  const struct node_conf *conf, uint64_t now_us);

/* Notes a key that a script has changed without naming it. Its request has been noted. */
void written_note_key(struct written *written, struct resp_slice key, uint64_t began_us);

/* The same for any keys of `database`, which may be WRITTEN_ALL_DATABASES. */
void written_note_database(struct written *written, uint32_t database, uint64_t began_us);

/* Notes the reply to any request of the connection. */
static inline void written_note_reply(struct written *written, const struct client_reply *reply) {
    written->has_fallbacks |= reply->stand_ins > 0 && reply->key == NULL; /* reads have a key */
}

/* All requests have ended: notes the copies on which their acknowledgements rest. No key is taken
 * to have more copies than it may have home replicas. `homes_hash` changes with these. */
void written_settle(struct written *written, struct home_counts homes, uint64_t homes_hash);

/* Returns the key at offset `*at` (0 at first), and moves behind it. NULL: there is none left. It
 * is borrowed until the next note or written_trim. */
struct written_key *written_next(const struct written *written, size_t *at);

/* The key of that name, or NULL if it is not listed. Borrowed likewise. */
struct written_key *written_find(const struct written *written, struct resp_slice key);

/* Ends the comparison of the rest. */
void written_stop_walk(struct written *written);

/* After a WAIT for `wanted`: if the list is long, moves keys with enough copies to the rest. */
void written_trim(struct written *written, struct copy_counts wanted);

/* Lowers each count of `*counts` to that of `other`. */
void copy_counts_lower(struct copy_counts *counts, struct copy_counts other);

/* Raises each count of `*counts` to that of `other`. */
void copy_counts_raise(struct copy_counts *counts, struct copy_counts other);

#endif
