/* Numbers of subscribers, by channel, pattern and shard channel; and how they are packed. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_SUBSCRIBER_COUNTS_H
#define RD_REPLICATION_CLUSTER_BROADCAST_SUBSCRIBER_COUNTS_H

#include "base/buf.h"
#include "base/err.h"
#include "replication/core/message.h"

/* Subscribers of a longer name are known to their own node only. */
#define SUBSCRIBER_NAME_BYTES 65536

/* Zeroed but for the seed: nothing has subscribers. */
struct subscriber_counts {
    struct counted_name *names[CHANNEL_KINDS]; /* owned; none has the count 0 */
    uint64_t seed; /* secret: so nobody can choose names that are slow to find */
};

/* Frees what it owns; it is empty then. */
void subscriber_counts_clear(struct subscriber_counts *counts);

/* The count of a name; 0 if it is unknown. */
uint64_t subscriber_counts_get(const struct subscriber_counts *counts, enum channel_kind kind,
                               struct resp_slice name);

/* Sets a count; copies the name. Error: RD_ENOMEM, only if the name had none. */
enum rd_err subscriber_counts_set(struct subscriber_counts *counts,
                                  const struct subscriber_count *count);

/* Calls `fn` for each name of the kind that has subscribers. It must not change `counts`. */
void subscriber_counts_each(const struct subscriber_counts *counts, enum channel_kind kind,
                            void (*fn)(void *arg, const struct subscriber_count *count), void *arg);

/* Appends a count whose name has at most SUBSCRIBER_NAME_BYTES: a byte for the kind, 4 each for the
 * count and the name's length, and the name. Error: RD_ENOMEM, nothing was appended. */
enum rd_err subscriber_count_pack(const struct subscriber_count *count, struct buf *out);

/* Takes one count off the front of `*packed`; its name is borrowed from there. Error: RD_EPROTO,
 * also if there is none. */
enum rd_err subscriber_count_unpack(struct resp_slice *packed, struct subscriber_count *out);

#endif
