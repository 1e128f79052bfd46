/* Moves one key from its old stored name, the *source*, to the one that commands use, the *target*.
 * No client writes the source any more (replication/node/spread_switch.h). Any number of nodes may
 * move a key at once, and stall or die at any step.
 *
 *     READ_SOURCE --> WRITE_TARGET --> AWAITS_SYNC --> DELETE_SOURCE --> DONE
 *       ^    |             |
 *       |    +--> DONE     v  it has changed
 *       +------------ READ_TARGET
 *
 * 1. The target is written only if it is as it was before the source was read, tombstones included.
 *    Commands use it only once the source is deleted. So no copy replaces a client's write or
 *    deletion. The first attempt takes the target to have no history, and need not read it.
 *    A truncation leaves no tombstone, so the copy names the last one, and a later one refuses it.
 * 2. If both names have a value the newer one stays. Unless they are equal, one of them is of a
 *    write that was never acknowledged, and has turned up late. Stamps decide, which are right to
 *    within a request-timeout.
 * 3. The target is on disk before the source is deleted, whatever `appendfsync` is.
 * 4. Only majorities of home replicas count, and a read repairs what it has found.
 * 5. A copy is sent within KEY_MOVE_FRESH_US of its read, while tombstones are still kept.
 * 6. After restarts an earlier copy may lie on one home replica only. A second one would be merged
 *    with it, and a deletion would miss it. So requests about the target then hear all that may
 *    have one (replication/node/witnesses.h).
 *
 * A copy takes several times its size in memory, at each node that it passes. So a collection
 * beyond `most_bytes` is refused before it is read. A *large* key is copied only with its lock
 * (move_lock.h), and its target is read first, since an earlier copy may have arrived:
 *
 *     READ_SOURCE --> AWAITS_LOCK --> READ_TARGET --> READ_SOURCE --> as above
 *
 * A key whose copy is refused can be *dropped* instead, for a client that deletes it:
 *
 *     READ_TARGET --> READ_SOURCE --> DROP_SOURCE --> FENCE_TARGET --> DONE
 *
 * 7. Another node may have a copy on its way. So the target gets a tombstone, by rule 1. If the
 *    target has changed, that copy has come, or a client has written: the deletion's outcome is
 *    unknown. */
#ifndef RD_EXEC_TABLE_SPREAD_KEY_MOVE_H
#define RD_EXEC_TABLE_SPREAD_KEY_MOVE_H

#include "base/bounds.h"
#include "exec/table/transactions/cross_key.h"
#include "replication/values/instant.h"

#define KEY_MOVE_FRESH_US 30000000
#define KEY_MOVE_LARGE_BYTES (1U << 20)

/* An element takes over 32 bytes as it is stored, so this many are within all limits of RESTORE. */
#define KEY_MOVE_MOST_BYTES (UINT64_C(256) << 20)

/* The largest collection that a node with this max-transaction-size moves, as it is stored. */
static inline uint64_t key_move_most_bytes(uint64_t transaction_bytes) {
    return least(transaction_bytes, KEY_MOVE_MOST_BYTES);
}

enum key_move_step {
    KEY_MOVE_READ_SOURCE,
    KEY_MOVE_WRITE_TARGET,
    KEY_MOVE_READ_TARGET,
    KEY_MOVE_AWAITS_LOCK, /* no request is in flight: it is to be begun again, with `has_lock` */
    KEY_MOVE_AWAITS_SYNC, /* no request is in flight: key_move_on_synced is to follow */
    KEY_MOVE_DELETE_SOURCE,
    KEY_MOVE_DROP_SOURCE,
    KEY_MOVE_FENCE_TARGET,
    KEY_MOVE_DONE,
    KEY_MOVE_FAILED /* it may be begun again */
};

/* Zeroed but for the port, which sets the quorums of rules 4 and 6, and the keys' names. */
struct key_move {
    struct cross_port port;
    struct cross_key source, target;
    uint64_t most_bytes; /* set before it is begun, like the next */
    bool has_lock;
    enum key_move_step step;
    uint64_t read_us; /* monotonic: when the last read of the source began */
    size_t bytes;     /* of the value, once that is read */
    bool has_copied;  /* it has written the target itself */
    bool drops;       /* it was begun by key_move_drop */
    bool has_dropped; /* it has deleted a value without a copy; FAILED: it may have */
    enum rd_err err;  /* FAILED; like the sentence in `text` */
    char text[sizeof(((struct client_reply *)0)->text)];
    /* The rest is private. */
    unsigned refusals;
    uint64_t source_stamp, target_stamp; /* of their values; 0: there is none */
};

/* Begins it, or begins it again after a failure. It may fail at once. */
void key_move_begin(struct key_move *move, struct instant now);

/* True of a failure that says nothing about the source: the target has no room for the value, or
 * the value is beyond a limit. */
bool key_move_is_refusal(enum rd_err err);

/* Begins to drop a key whose move has FAILED so. It may fail at once. */
void key_move_drop(struct key_move *move);

/* Goes on with the answer to its request, whose object may be changed. `now`: the node's time. */
void key_move_on_reply(struct key_move *move, struct client_reply *reply, struct instant now);

/* A majority has synced the target since it came to AWAITS_SYNC. */
void key_move_on_synced(struct key_move *move);

/* In place of key_move_on_synced: after that sync the caller has deleted the source itself. */
void key_move_on_deleted(struct key_move *move);

/* Makes it FAILED. It has no request in flight. */
void key_move_fail(struct key_move *move, enum rd_err err, const char *text);

/* Frees what it owns. */
void key_move_free(struct key_move *move);

#endif
