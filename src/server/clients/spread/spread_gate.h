/* What a call passes where prefixes are spread (replication/values/ring/spread_record.h).
 *
 * When it arrives its keys get their spread names. Commands behind MULTI get them with EXEC. When
 * it is about to start it has those keys moved that may still lie under an old name
 * (spread_moves.h). If a copy is refused, a read or a DEL runs all the same, on the old name.
 *
 * During a hold a call that may use a held key is *deferred*. It takes no lanes, since its slots
 * are not known yet: it waits for all calls before it, and for the end of the hold, and nothing
 * behind it is taken. All other calls *pass*. A script that has passed gets an error for a held
 * key. That one is in another slot than its declared keys either before the change or after it.
 *
 * The node is *quiet* when the calls from before the hold have ended. Blocked ones on held keys are
 * deferred, and begin anew. Before the node says so, transactions that watch a held key are made to
 * fail, and client-side caches are emptied: nobody would tell them of changes under the new
 * names. */
#ifndef RD_SERVER_CLIENTS_SPREAD_SPREAD_GATE_H
#define RD_SERVER_CLIENTS_SPREAD_SPREAD_GATE_H

#include "exec/table/transactions/transaction_walk.h"
#include "server/clients/client_types.h"

/* To be called at the start, and whenever the mover has taken another record. */
void spread_gate_follow(struct clients *clients);

/* Frees what the gate and its calls own, right before the clients are freed. */
void spread_gate_stop(struct clients *clients);

/* Names the keys of a new call that is about to be lined up, or defers it. Needed only while
 * clients->spread.has_rules. */
void spread_gate_admit(struct call *call);

/* Defers a blocked call that was told WAIT_ENDS_RENAMED, and has left its lines. Its function then
 * runs again, and finds call->state as it is. Returns CALL_WAITS. */
enum call_progress spread_gate_begin_anew(struct call *call);

/* The record by which the call names further keys; NULL: it has no rules. Its held rules are those
 * that the call must keep clear of. Borrowed until the call's function returns. */
const struct spread_record *spread_gate_record(const struct call *call);

/* The transaction that the call, an EXEC that has not begun, is to run; else NULL. Borrowed. */
struct transaction *spread_gate_transaction(const struct call *call);

/* Visits the command of a call that has not begun, or those of its transaction, until `visit`
 * returns an error. That gets the call, and its error is returned. */
enum rd_err spread_gate_walk(struct call *call, command_visit *visit);

/* True of FLUSHDB and FLUSHALL. */
bool spread_gate_is_flush(const struct command *row);

/* The calls that are parked for PARK_HOLD look again, unless their clients have given up. */
void spread_gate_release(struct clients *clients);

#endif
