/* DBSIZE: every healthy member counts the live keys of the partitions whose first healthy home it is, and the sum is the answer. All keys of a
 * database above 0 lie in one of them, so all but one answer 0. */
#ifndef RD_REPLICATION_REQUESTS_SCAN_OP_COUNT_H
#define RD_REPLICATION_REQUESTS_SCAN_OP_COUNT_H

#include "replication/requests/common/coordinator.h"

/* Starts. May end the request at once. */
void op_count_start(struct coordinator *co, struct request *request,
                    const struct client_request *client);

/* A member has counted. */
void op_count_answer(struct coordinator *co, struct request *request, uint16_t member,
                     uint64_t number);

/* A member lost a link: its share is missing. */
void op_count_lost(struct coordinator *co, struct request *request, uint16_t member);

/* The deadline has passed: replies with what came. */
void op_count_expired(struct coordinator *co, struct request *request);

/* What this node answers to a COUNT frame. */
uint64_t op_count_for_peer(const struct coordinator *co, uint16_t member,
                           const struct wire_msg *question);

/* The live rows of a whole database at this node; and those of them that have not expired. */
uint64_t op_count_rows(const struct core *core, uint32_t database);
uint64_t op_count_keys(const struct core *core, uint32_t database);

/* Its live rows in these slots that are spread, or of database 0. */
uint64_t op_count_scattered_rows(const struct core *core, uint16_t first_slot, uint16_t last_slot);

/* Asserts the invariants of one that has been started: somebody is awaited. */
void op_count_check(const struct request *request);

#endif
