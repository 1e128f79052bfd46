/* A model of one server, for check_strict.c: real commands run on keys whose states are immutable
 * blobs, so a search can go back to any of them.
 *
 * The model has no clock. Its caller says which keys and fields have expired before a command, so
 * replies that tell a time, such as that of PTTL, are not those of a cluster. */
#ifndef RD_SIM_CHECKS_MODEL_H
#define RD_SIM_CHECKS_MODEL_H

#include "sim/world/commands.h"

struct model_key {
    struct resp_slice name; /* as it is stored; borrowed */
    struct blob *state;     /* a reference; NULL: the key is absent */
};

/* How many of these keys, and of their fields, have a TTL that ends before the year 10000. */
unsigned model_count_expiring(const struct model_key *keys, size_t count);

/* Runs an op of commands_prepare_transaction on its keys, in their order, and replaces their
 * states. Of those that model_count_expiring counts, number i is removed first if bit i of
 * `expired` is set. Returns the reply, a new blob, and commands_input_digest in `*input_digest`. */
struct blob *model_run(struct commands *commands, const struct op *op, struct model_key *keys,
                       size_t count, uint64_t expired, uint64_t *input_digest);

#endif
