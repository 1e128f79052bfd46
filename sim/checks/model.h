/* A model of one server, for serial_order.c: real commands run on keys whose states are immutable
 * blobs, so a search can go back to any of them.
 *
 * The model has no clock. Its caller gives it the time of each command, and says which other keys
 * and fields have expired by some other node's clock. */
#ifndef RD_SIM_CHECKS_MODEL_H
#define RD_SIM_CHECKS_MODEL_H

#include "sim/world/commands.h"

struct model_key {
    struct resp_slice name; /* as it is stored; borrowed */
    struct blob *state;     /* a reference; NULL: the key is absent */
};

/* What a command depends on beside its keys. */
struct model_setting {
    uint64_t now_ms;    /* a TTL that ends before this has ended */
    uint64_t latest_ms; /* one that ends before this may have */
    const struct key_chance
        *chances; /* of the first keys, as noted; NULL: the op's tag seeds all */
};

/* Any TTL that ends before the year 10000 may have ended. Replies that tell a time, such as that of
 * PTTL, are not those of a cluster then. */
#define MODEL_ANY_TIME ((struct model_setting){.now_ms = 1, .latest_ms = UINT64_C(253402300800000)})

/* How many of these keys, and of their fields, may have expired, but need not. */
unsigned model_count_expiring(const struct model_key *keys, size_t count,
                              struct model_setting setting);

/* Runs an op of commands_prepare_transaction on its keys, in their order, and replaces their
 * states. Of those that model_count_expiring counts, number i is removed first if bit i of
 * `expired` is set. Returns the reply, a new blob, and commands_input_digest in `*input_digest`. */
struct blob *model_run(struct commands *commands, const struct op *op, struct model_key *keys,
                       size_t count, struct model_setting setting, uint64_t expired,
                       uint64_t *input_digest);

#endif
