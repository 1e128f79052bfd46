/* The values and expiries of some keys, read from Redis or from a cluster. */
#ifndef RD_TOOLS_IMPORT_KEY_VALUES_H
#define RD_TOOLS_IMPORT_KEY_VALUES_H

#include "tools/import/importer.h"
#include "tools/import/source/psync_reader.h"
#include "tools/import/source/source_command.h"

#define KEY_VALUES_USUAL 200 /* so many are worth reading at once */

/* Zeroed: empty. */
struct key_values {
    struct transfer_key *keys; /* once read, one that does not exist has an empty payload */
    size_t count;
    uint64_t now_ms; /* since 1970, by the server's clock */
    /* Of Redis: its replication stream had led to exactly these values at `offset`, except for
     * the keys that it writes behind `first_offset`. */
    char id[PSYNC_ID_BYTES + 1];
    uint64_t first_offset, offset;
    const char *info; /* its INFO replication at `offset`; in the arena */
    struct buf array; /* private, like the next */
    struct arena arena;
};

/* A server of Redis or Valkey that is read. Its failures stop `transfer`. */
struct key_source {
    struct transfer transfer;
    struct connection *connection; /* owned; NULL: closed */
    bool has_times;                /* it knows PEXPIRETIME, as Redis does from 7.0 on */
};

/* Connects anew, and tries the commands that reading takes. False: its transfer says why not. */
bool key_source_open(struct key_source *source, const struct connection_options *options);

/* Adds a key, whose name is copied. Without memory `transfer` stops. */
void key_values_add(struct key_values *values, struct transfer *transfer, struct source_key key);

/* Removes a key. False: it is not among them. */
bool key_values_remove(struct key_values *values, struct source_key key);

/* Reads the keys in one transaction, so both offsets are the same; but without one from a Redis 6.2
 * or 7.0 above its maxmemory, which refuses that. False: the source's transfer has stopped. */
bool key_values_read_source(struct key_values *values, struct key_source *source);

/* Reads the keys from the cluster. Those of a database that it does not have do not
 * exist. False: the importer's transfer has stopped. */
bool key_values_read_cluster(struct key_values *values, struct importer *importer);

/* Frees all; it is empty again. */
void key_values_free(struct key_values *values);

/* The time in a reply to TIME, in milliseconds; 0 if it has none. `reply` may be NULL. */
uint64_t key_values_time_ms(const struct reply *reply);

#endif
