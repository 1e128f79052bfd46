/* How often a command asks the replicas by digest (op_read.h).
 *
 * Copies mostly differ only since a write is on its way, and asking again costs far less than to
 * fetch a long collection. If they go on differing, or answers are slow, it is fetched after
 * all. */
#ifndef RD_REPLICATION_REQUESTS_READ_DIGEST_TRIES_H
#define RD_REPLICATION_REQUESTS_READ_DIGEST_TRIES_H

#include <stdint.h>

#define DIGEST_MOST_TRIES 32
#define DIGEST_TRIES_US 50000

struct digest_tries {
    uint64_t first_us; /* when the first one began, monotonic */
    unsigned failed;
};

/* Notes a request that has ended with RD_ETOOBIG. True if the next one is to be by digest too. */
static inline bool digest_tries_again(struct digest_tries *tries, uint64_t now_us) {
    return ++tries->failed < DIGEST_MOST_TRIES && now_us - tries->first_us < DIGEST_TRIES_US;
}

#endif
