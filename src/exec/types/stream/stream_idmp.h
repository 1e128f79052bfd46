/* The options IDMP and IDMPAUTO of XADD. What a stream keeps for them:
 * replication/values/stream/stream_producers.h. */
#ifndef RD_EXEC_TYPES_STREAM_STREAM_IDMP_H
#define RD_EXEC_TYPES_STREAM_STREAM_IDMP_H

#include "exec/types/value.h"
#include "replication/values/stream/stream_producers.h"

/* One XADD with such an option. Zeroed: it has none. It must not be copied. */
struct idmp_call {
    bool is_given;
    /* The rest is private. */
    struct idmp_record record; /* with IDMPAUTO the iid is empty at first */
    uint8_t auto_iid[PRODUCERS_AUTO_IID_BYTES];
    struct stream_producers producers;
};

/* Parses the option at *at, and moves to its last argument. Returns 0 if it is another one, -1 if
 * the error is written, else 1. */
int stream_idmp_parse(struct value_op *op, size_t *at, struct idmp_call *call);

/* True if the message, whose fields begin at argument `fields_at`, was added before. Then the id of
 * that entry has been replied. */
bool stream_idmp_replies(struct value_op *op, size_t fields_at, struct idmp_call *call);

/* After stream_idmp_replies has said no: remembers that the message is the entry `id`. */
void stream_idmp_remember(const struct value_op *op, struct idmp_call *call, struct stream_id id);

#endif
