/* What one replica's copy of a key holds, as DYNREPLICAS key VALUES shows it.
 *
 * The value is the reply of an ordinary read, such as LRANGE key 0 99, computed on that copy alone.
 * So it has the order that applications see. */
#ifndef RD_SERVER_COMMANDS_KEYS_REPLICA_VALUE_H
#define RD_SERVER_COMMANDS_KEYS_REPLICA_VALUE_H

#include "replication/core/rmw_port.h"
#include "server/clients/calls/call.h"

#define REPLICA_VALUE_FIELDS 7
#define REPLICA_VALUE_WORDS 5 /* of a read, without its key */

/* The reads that show a type. The key comes behind the first word, and NULL behind the last. */
struct value_reads {
    const char *start[REPLICA_VALUE_WORDS + 1]; /* the first elements or bytes */
    const char *length[2];                      /* how many there are; NULL: it has no length */
};

/* Those of a type as TYPE names it, static; NULL: there is no such type. */
const struct value_reads *replica_value_reads(struct resp_slice type);

/* True if the call is of a lookup (web/lookup.h) whose user may not run the `start` of one of
 * `kinds`, which has a bit for each; the error is then written. The arguments have been kept. */
bool replica_value_is_denied(struct call *call, unsigned kinds);

/* The kinds of the values that replica_value_write may show of `reply`, with a bit for each. */
unsigned replica_value_kinds(struct call *call, const struct client_reply *reply);

/* The node's sample_fn (rmw_port.h): the replies of a type's `length` and `start`, as
 * client_reply_add_key packs them. `arg` is the server. */
enum rd_err replica_value_sample(void *arg, const struct sample_input *in, struct buf *out);

/* Appends REPLICA_VALUE_FIELDS names and values for report `index` of `reply`, which has objects,
 * to the call's reply. The arguments have been kept. */
void replica_value_write(struct call *call, const struct client_reply *reply, size_t index);

#endif
