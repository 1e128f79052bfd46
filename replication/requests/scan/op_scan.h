/* SCAN: one page of the keys of the whole cluster, in order of (slot, key), from R replicas of each partition; and the first half of
 * FLUSHALL, which deletes what such a page shows (op_flush.h).
 *
 *     op_scan_start --> [LOCATING: which key does the cursor stand behind] --> WAVE --all asked have answered--> merged --+
 *                                                                               ^                                         |
 *                                                                               +-- not enough yet, a node was lost ------+--> reply
 *
 * A wave is a run of partitions. As few members are asked as have R homes of each partition among them (all reachable ones for a flush; where homes
 * are away, fallbacks for their hints: op_scan_wave.h), and each lists what it holds of the whole run, deleted keys left out. The lists are merged as far as the shortest one reaches. A key is shown if the
 * objects of its replicas, merged, are live. Where a replica that was asked does not list a key, it may never have had it, or may know that it was
 * deleted: the wave is asked again from that key on, deleted keys too. So a scan of replicas that
 * agree costs no tombstone.
 * Waves go on in that way as long as each settles several disputes. Behind a dispute they are
 * short at first, since the next one throws the rest of its wave away.
 *
 * Of a collection only the outline is listed (object_decode_sample). Where that does not tell
 * whether the key is live, or of which type, the wave is asked again in the same way, for all.
 *
 * A page ends between two slots where that can be. A slot of very many keys is cut behind a key,
 * and the cursor is that key's position (scan_page.h). The node that made the page remembers which
 * key it was; any other one has the replicas seek the position. If the key is not there any more,
 * they name the one before it.
 *
 * With a pattern each replica skips the keys that do not match, and says only how many these were.
 * They count towards a page like those that are found.
 *
 * Keys of other databases lie between those that are wanted. They are passed over, unmerged; a page
 * that has passed many ends there, with what it has found.
 */
#ifndef RD_REPLICATION_REQUESTS_SCAN_OP_SCAN_H
#define RD_REPLICATION_REQUESTS_SCAN_OP_SCAN_H

#include "replication/requests/common/coordinator.h"

#define SCAN_MOST_PASSED 4096  /* keys of other databases, before a page ends all the same */
#define SCAN_LOCATE_TIMEOUTS 8 /* a place is looked for during so many request-timeouts */

/* Starts. May end the request at once. */
void op_scan_start(struct coordinator *co, struct request *request,
                   const struct client_request *client);

/* A member has answered, or this node itself. Takes position and page of the answer over where it needs them. */
void op_scan_answer(struct coordinator *co, struct request *request, struct scan_answer *answer);

/* A member lost a link. */
void op_scan_lost(struct coordinator *co, struct request *request, uint16_t member);

/* Some member has been silent for long: asks others, if there are any. */
void op_scan_hedge(struct coordinator *co, struct request *request);

/* The deadline has passed: ends the request, with what there is if there is something. */
void op_scan_expired(struct coordinator *co, struct request *request);

/* Frees what a scan owns. */
void op_scan_release(struct request *request);

/* Places have moved: lists that are under way are asked for anew, of who holds them now. */
void op_scan_moved(struct coordinator *co, struct request *request);

/* Asserts the invariants of a scan that has been started. */
void op_scan_check(const struct request *request);

#endif
