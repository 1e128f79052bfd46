/* Rows that are replaced without an entry in the replica's table.
 *
 * An entry costs more than most writes need. A *claim* is a small struct in its user's memory that
 * stands in for one. Its key counts as in flight.
 *
 * 1. At first it *watches* the stored row. If anything makes an entry for the key, the claim is
 *    *disturbed*: the row may be another one now, and the user has to pin it.
 * 2. A log replaces the row of an undisturbed claim *blindly*, without decoding either. From then on
 *    the claim *has* the new row, until the store does.
 * 3. If anything makes an entry for the key meanwhile, that entry takes over the new row, and the
 *    claim ends. So all else in the replica deals only with entries. */
#ifndef RD_REPLICATION_REPLICA_CLAIMS_H
#define RD_REPLICATION_REPLICA_CLAIMS_H

#include "replication/replica/replica.h"

/* All that a replica must know of a row in order to store it blindly. Such a row has neither nodes
 * nor parts that expire before the rest. */
struct row_facts {
    uint64_t digest; /* 0: there are no facts */
    uint64_t stamp;  /* object_newest_stamp */
    uint64_t due_ms;
    bool is_live;    /* object_has_value */
    bool base_lasts; /* the row that it replaces has a value, and is never due */
};

/* Fills `*out` for `next`, which has `digest` and was made of `base`; or zeroes it. */
void replica_find_facts(const struct replica *replica, struct resp_slice key,
                        const struct object *base, const struct object *next, uint64_t digest,
                        struct row_facts *out);

enum row_claim_state : uint8_t {
    ROW_UNCLAIMED, /* it is not in the replica's table of claims */
    ROW_WATCHED,
    ROW_DISTURBED,
    ROW_REPLACED
};

/* A row that is to be stored blindly. All is borrowed. */
struct blind_row {
    const struct row_facts *facts;
    struct blob *row;
    struct blob *patch; /* that leads to it; or NULL */
};

/* It must stay in place, and so must `key`, until it is ROW_UNCLAIMED again. */
struct row_claim {
    struct hash_node node;   /* with the hash of the key */
    struct blob *key;        /* borrowed */
    uint64_t digest, due_ms; /* of the stored row, like `is_live` */
    uint16_t slot;
    bool is_live;
    bool is_overlaid; /* as of replica_set_overlaid, for the entry that disturbs it */
    enum row_claim_state state;

    /* While it is ROW_REPLACED: */
    uint64_t position; /* key_position, if it is counted among the births; else 0 */
    struct blind_row next_row;
    struct blind_write *write;
    struct row_claim *next; /* of that write */
};

/* Rows that are replaced together. They are bound to each other and to the entries of replica_bind.
 * Zeroed, it has none. It must stay in place until it is answered or taken back. */
struct blind_write {
    struct blind_write *prev, *next; /* among the dirty or the committing ones */
    struct row_claim *first;         /* list; NULL: it is not open */
    struct asker asker; /* is answered once, as by replica_merge but without an entry */
    uint64_t batch;     /* that has its rows; 0: they are dirty */
};

/* Makes `*out` a claim on the row of a pinned entry, which the caller is to unpin at once. False:
 * the entry is more than a stored row with one pin, and nothing was done. */
bool replica_claim(struct replica *replica, struct replica_entry *entry, struct blob *key,
                   struct row_claim *out);

/* Makes `*out` a claim on the row of `key`, which has that slot and hash, and `*object` (overwritten)
 * its object. False, and nothing was made: the key is in flight, or its row needs an entry, since
 * it is not in memory, has nodes, or is not as it should be. */
bool replica_claim_row(struct replica *replica, struct blob *key, uint16_t slot, uint64_t hash,
                       struct row_claim *out, struct object *object);

/* Trades such a claim for a pin, as of replica_pin. Unless it is disturbed, the entry takes over
 * `*object`. NULL: there is no memory, and nothing was done. */
struct replica_entry *replica_pin_claimed(struct replica *replica, struct row_claim *claim,
                                          struct object *object, const struct asker *asker);

/* Lets `*to` take the place of an undisturbed claim, with `key` as the same name. */
void replica_move_claim(struct replica *replica, struct row_claim *from, struct blob *key,
                        struct row_claim *to);

/* As replica_is_crowded, of a row that is watched. */
bool replica_is_claim_crowded(const struct replica *replica, const struct row_claim *claim);

/* The claim on the row of an entry, which is a disturbed one; NULL: there is none. */
struct row_claim *replica_find_claim(const struct replica *replica,
                                     const struct replica_entry *entry);

/* Begins to fetch where a claim on the key with this hash is, or would be. */
static inline void replica_expect_claim(const struct replica *replica, uint64_t hash) {
    if (replica->claims.bucket_count > 0) {
        prefetch_to_write(hash_table_bucket(&replica->claims, hash));
    }
}

/* True if it has to be ended by replica_end_claim. */
static inline bool row_claim_watches(const struct row_claim *claim) {
    return claim->state == ROW_WATCHED || claim->state == ROW_DISTURBED;
}

/* Ends a claim that watches. */
void replica_end_claim(struct replica *replica, struct row_claim *claim);

/* Checks that the key is not in flight, and that memory has its row, with `digest` and without
 * nodes. With a `patch`, makes `*row` (a new reference) of that; else `*row` is given. `*out`
 * describes the stored row, and is still ROW_UNCLAIMED. False: the write cannot be blind, and
 * nothing was made. */
bool replica_find_base(struct replica *replica, struct blob *key, uint16_t slot, uint64_t digest,
                       const struct row_facts *facts, const struct blob *patch, struct blob **row,
                       struct row_claim *out);

/* Replaces the row that replica_find_base has found in this step, or that of an undisturbed claim.
 * Mostly it becomes a part of `write`, whose asker is set, and `*out` is NULL. A large row, or one
 * that may have to be mirrored, gets an entry instead. That is `*out`, borrowed until the next
 * flush, and nobody is answered for it. Errors: RD_ENOMEM; RD_EEXIST: the key is in flight. */
enum rd_err replica_put_blindly(struct replica *replica, struct blind_write *write,
                                struct row_claim *claim, const struct blind_row *next,
                                struct replica_entry **out);

/* Drops the rows of an open write, and does not answer it. For the step that has put them, before
 * anybody has seen them; and for when the node stops. */
void replica_take_back_blindly(struct replica *replica, struct blind_write *write);

#endif
