/* Some keys of one database on their way to a cluster, and what becomes of each.
 *
 * A key that was not written, because the cluster has another version, may hold the wanted value
 * all the same, as after an interrupted run. So its value is compared before it is reported. */
#ifndef RD_TOOLS_RESTORE_KEY_BATCH_H
#define RD_TOOLS_RESTORE_KEY_BATCH_H

#include "tools/restore/key_value.h"
#include "tools/transfer/sender.h"

#define KEY_BATCH_KEYS 128
#define KEY_BATCH_VERSIONS 4

enum key_outcome {
    KEY_PENDING,
    KEY_WRITTEN,
    KEY_KEPT,  /* the cluster keeps what it has */
    KEY_FAILED /* and has been listed */
};

/* The version that a key must still have to be overwritten, as object_digest names it. */
struct key_version {
    uint64_t digest;
    bool exists;                        /* clients would see the key */
    bool is_unknown;                    /* so the key is never overwritten */
    uint64_t older[KEY_BATCH_VERSIONS]; /* what a replica that lags may have; 0: nothing */
};

struct batch_key {
    struct key_batch *batch;
    struct resp_slice name;
    struct key_summary wanted;
    enum key_outcome outcome;
    /* For key_writer.h. */
    struct resp_slice payload;
    struct resp_slice temporary; /* not empty: this key has the value, in place of `payload` */
    struct key_version version;
    /* What the cluster has of a key that is kept. */
    struct key_summary found;
    bool is_unreadable;
};

/* Begins zeroed but for the first two fields. */
struct key_batch {
    struct sender *sender; /* borrowed; its transfer counts keys that are written, kept or failed */
    const char *why_kept;  /* what is said of a key that is kept; borrowed */
    uint32_t database;
    struct batch_key keys[KEY_BATCH_KEYS];
    size_t count;
    uint64_t bytes;     /* of their values */
    struct arena arena; /* has their names and payloads */
    /* Totals. */
    uint64_t deleted; /* written keys that are not to exist */
    uint64_t equal;   /* kept keys that have the wanted value */
};

/* True if it has to be ended before such a key is added. */
bool key_batch_is_full(const struct key_batch *batch, uint32_t database,
                       const struct key_value *value);

/* Adds a pending key, and copies its name and payload. The result is borrowed until the batch ends.
 * NULL: there is no memory. */
struct batch_key *key_batch_add(struct key_batch *batch, uint32_t database, struct resp_slice name,
                                const struct key_value *value);

/* How many keys have that outcome. */
size_t key_batch_count(const struct key_batch *batch, enum key_outcome outcome);

/* Lists a key as left out, unless it has been. An error that says that the user may not run a
 * command stops the transfer instead, since all keys would get it. */
void key_batch_fail(struct batch_key *key, const char *error);

/* The same for all keys that have that outcome. */
void key_batch_fail_all(struct key_batch *batch, enum key_outcome outcome, const char *error);

/* Queues `command` with the key's name. `take` gets the reply, and the key as the command's
 * `arg`. */
void key_batch_ask(struct batch_key *key, const char *command, sender_reply_fn *take);

/* Counts the keys, and lists those that are kept with another value than the wanted one. Selects
 * the database if need be. Then the batch is empty. */
void key_batch_end(struct key_batch *batch);

/* Frees its memory. */
void key_batch_free(struct key_batch *batch);

#endif
