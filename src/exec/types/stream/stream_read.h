/* The arguments of XREAD and XREADGROUP, for their functions and for whoever waits with them. */
#ifndef RD_EXEC_TYPES_STREAM_STREAM_READ_H
#define RD_EXEC_TYPES_STREAM_STREAM_READ_H

#include "exec/types/value.h"

/* An option of XREADGROUP that Redis does not have: the reply names the streams that have entries
 * for the consumer, with empty lists, and nothing changes. A consumer that waits asks with it, so
 * that a lost answer cannot hide a delivery. With the same option XINFO STREAM replies only the
 * last id, which is what "$" stands for.
 *
 * With CLAIM, if there are no entries yet but pending ones will have been idle for long enough
 * some time, the reply is a number: in how many milliseconds that is. */
#define STREAM_READ_PEEK "peek"

struct stream_read {
    int64_t count; /* of entries, from each stream; 0: all */
    bool blocks;
    int64_t timeout_ms; /* if it does; 0: for ever */
    size_t keys_at;     /* the index of the first key; as many ids follow as there are keys */
    size_t streams;
    size_t group_at; /* XREADGROUP: the index of the group, which the consumer follows; else 0 */
    bool no_ack, peeks;
    bool claims;
    int64_t claim_idle_ms; /* if it does: entries that have been idle for so long */
};

/* Parses them. On failure writes the error and returns false. */
bool stream_parse_read(struct value_op *op, struct stream_read *out);

#endif
