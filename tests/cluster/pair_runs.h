/* Runs pairs of writes (pair_examples.h): in a simulated cluster, with a cut or without, and one
 * after the other on the model of one server.
 *
 * A *result* is a line of text: what the type's reads and PEXPIRETIME reply before the time SOON,
 * and what they reply after it. */
#ifndef RD_TESTS_CLUSTER_PAIR_RUNS_H
#define RD_TESTS_CLUSTER_PAIR_RUNS_H

#include "sim/world/commands.h"
#include "tests/cluster/pair_examples.h"

/* What the key is before the two writes. */
enum pair_start { START_ABSENT, START_THERE, START_EXPIRING, PAIR_STARTS };

struct pair {
    const struct example_type *type;
    enum pair_start start;
    const struct example *writes[2]; /* by side. The second is the newer one */
};

enum pair_cut {
    BETWEEN_REGIONS, /* two regions of one node. Each collection is one leaf */
    WITHIN_A_REGION, /* four nodes, so fallback replicas take part. Leaves have two elements */
    NO_CUT           /* three healthy nodes, of which two get the writes at once */
};

/* Zeroed: empty. */
struct pair_outcome {
    struct buf result;
    struct buf replies[2]; /* to the writes, by side */
};

/* Frees its buffers. */
void pair_outcome_free(struct pair_outcome *outcome);

/* Fills `outcomes[i]`, which is zeroed, for `pairs[i]`. If the two sides read different things in
 * the end its result has both, with "but on the other side" between. The caller frees them. */
void pair_run_apart(enum pair_cut cut, const struct pair *pairs, size_t count,
                    struct pair_outcome *outcomes);

/* A write of one side. */
struct pair_step {
    const char *write; /* NULL ends a list */
    unsigned side;
};

/* Replaces `*outcome` by that of one server, after the pair's start and these steps. Returns false
 * if one of them has replied an error. */
bool pair_run_in_order(struct commands *commands, const struct pair *pair,
                       const struct pair_step *steps, struct pair_outcome *outcome);

#endif
