/* DYNREPLICAS: what each home of a key holds, asked of all of them, with those that do not answer shown as such; and, behind them, what
 * healthy fallbacks keep of it as a hint, if they do.
 *
 * Of a large collection only the head travels. To show its elements, the replica is then asked for
 * a *sample* (SAMPLE), which its driver makes of that copy alone: see sample_fn in rmw_port.h. */
#ifndef RD_REPLICATION_REQUESTS_READ_OP_REPORT_H
#define RD_REPLICATION_REQUESTS_READ_OP_REPORT_H

#include "replication/requests/common/coordinator.h"

/* Starts. May end the request at once. */
void op_report_start(struct coordinator *co, struct request *request,
                     const struct client_request *client);

/* Asks `member` what it holds of the key of any request: as a home, or else as a hint. True if an
 * answer may come. */
bool op_report_ask(struct coordinator *co, struct request *request, uint16_t member, bool home,
                   const struct read_tally *tally);

/* A replica has answered. */
void op_report_answer(struct coordinator *co, struct request *request,
                      const struct read_answer *answer);

/* Takes a SAMPLE or SAMPLE-ANSWER. Error: RD_EPROTO. */
enum rd_err op_report_on_frame(struct coordinator *co, uint16_t member, const struct wire_msg *msg);

/* A replica has answered an ASKER_SAMPLE. */
void op_report_on_loaded(struct coordinator *co, const struct replica_answer *answer);

/* A member lost a link. */
void op_report_lost(struct coordinator *co, struct request *request, uint16_t member);

/* The deadline has passed: replies with what came. */
void op_report_expired(struct coordinator *co, struct request *request);

/* Frees what a report owns. */
void op_report_release(struct request *request);

/* Asserts the invariants of one that has been started: somebody is awaited. */
void op_report_check(const struct request *request);

#endif
