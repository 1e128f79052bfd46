/* Rows that are replaced without an entry in the replica's table.
 *
 * An entry costs more than most writes need. A *claim* is a small struct in its user's memory that
 * takes its place. Its key counts as in flight.
 *
 * 1. At first it *watches* the stored row. If anything makes an entry for the key, the claim is
 *    *disturbed*: the row may be another one now, and the user has to pin it.
 * 2. A log replaces the row of an undisturbed claim *blindly*, without decoding either. From then
 *    on the claim *has* the new row, until the store does.
 * 3. If anything makes an entry for the key meanwhile, that entry takes over the new row, and the
 *    claim ends. So all else in the replica deals only with entries.
 *
 * replica.h has the functions. */
#ifndef RD_REPLICATION_REPLICA_CLAIMS_H
#define RD_REPLICATION_REPLICA_CLAIMS_H

#include "base/blob.h"
#include "base/hash_table.h"

struct blind_write;

/* All that a replica must know of a row in order to store it blindly. Such a row has neither nodes
 * nor parts that expire before the rest. */
struct row_facts {
    uint64_t digest; /* 0: there are no facts */
    uint64_t stamp;  /* object_newest_stamp */
    uint64_t due_ms;
    bool is_live;    /* object_has_value */
    bool base_lasts; /* the row that it replaces has a value, and is never due */
};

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

/* True if it has to be ended by replica_end_claim. */
static inline bool row_claim_watches(const struct row_claim *claim) {
    return claim->state == ROW_WATCHED || claim->state == ROW_DISTURBED;
}

#endif
