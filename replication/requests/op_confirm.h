/* The short way to begin a turn (op_rmw.h): the other home replicas only confirm the own copy.
 *
 *   op_rmw_start --> listed --op_confirm_run--> ASKED --all say "the same"--> [compute] --> WRITING
 *                       |                         |
 *                       +-------------------------+--anything else--> READING, from the start
 *
 * Nearly always all home replicas hold the same object, and only the first one has a turn. Reading
 * them would find just that, with two frames for each replica and key. So all turns that begin in
 * one pass of the event loop share one COMPARE frame for each replica (op_compare.h), and its
 * answer is one bit for each key. The bit says what the answer "the same" to a turn's READ says:
 * this object is on my disk, and I have no turn for the key. A node that is the key's only home
 * replica has nobody to ask, and computes at once.
 *
 * A transaction (op_multi.h) is listed once, and each of its legs is confirmed or reads on its own.
 *
 * Nothing has been computed or written until all have confirmed. So whatever else happens (a "no",
 * a late answer, a broken link, a peer's turn, new home replicas, an own copy that has changed)
 * needs no rule of its own: the turn reads the replicas, as if it had just begun.
 */
#ifndef RD_REPLICATION_REQUESTS_OP_CONFIRM_H
#define RD_REPLICATION_REQUESTS_OP_CONFIRM_H

#include <stdbool.h>

struct compares;
struct coordinator;
struct request;

/* Goes on with the turns in rmw_table.listed, and empties the list. May end them. */
void op_confirm_run(struct compares *compares);

/* One home replica has confirmed the copy, or has not. */
void op_confirm_answer(struct coordinator *co, struct request *head, bool same);

#endif
