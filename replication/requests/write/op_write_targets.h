/* Whom a write is sent to, and who stands in for whom (Dynamo 4.5 and 4.6: sloppy quorum).
 *
 * All homes in reach get the whole object; of a collection what has changed, and all of it if they say
 * that they do not have the one before. For each home that is not healthy a healthy fallback is
 * asked to keep it as a hint; where there is none left the coordinator keeps the hint itself, and
 * remains one acknowledgement. With h of the homes healthy a fallback counts only while h < W, and
 * only W - h of them do: so W homes in reach always make a real quorum (scenario
 * sloppy_acks_do_not_intersect). A home that is lost, or refuses, after it was asked is no longer
 * healthy, and is replaced at once; so is one that becomes suspect, or has said nothing when half of
 * request-timeout is over (a fallback, too). A fallback that is to count is told so and never drops the
 * hint; one that was asked before that was known is asked again. A home that is being filled (replace.h) is sent the object like any
 * other, and counts as a fallback does, where fallbacks may.
 */
#ifndef RD_REPLICATION_REQUESTS_WRITE_OP_WRITE_TARGETS_H
#define RD_REPLICATION_REQUESTS_WRITE_OP_WRITE_TARGETS_H

#include "replication/requests/common/coordinator.h"

/* Frames to fallbacks that are to count say so in their round, too: a late answer to one that was
 * not must not be taken for it. */
#define WRITE_ROUND_MUST 256

/* How many nodes a write of the partition can count on at the most. */
uint32_t write_targets_reachable(const struct coordinator *co, uint16_t partition, bool is_strict);

/* Lists the homes. */
void write_targets_start(struct coordinator *co, struct request *request);

/* Begins a round: sees who is healthy and chooses fallbacks, sends nothing yet. */
void write_targets_plan(struct coordinator *co, struct request *request);

/* What the coordinator's own hint owes; nothing if it keeps none. */
void write_targets_own(struct coordinator *co, const struct request *request,
                       struct hint_owed *out);

/* The homes that have acknowledged the round, one bit for each by its rank. */
uint32_t write_targets_good_homes(const struct request *request);

/* Sends the round's object (request->write.encoded) to all that are planned, and counts on them and
 * on this node. */
void write_targets_send(struct coordinator *co, struct request *request);

/* Before write_targets_send: the homes whose ranks have a bit in `stored` are counted, and not
 * sent anything. */
void write_targets_have(struct request *request, uint32_t stored);

/* A replica has said RD_EREFUSED. It does so until both nodes know who has been replaced, which
 * they do by now: so it is sent the write once more. False: it is not. */
bool write_targets_repeat(struct coordinator *co, struct request *request,
                          struct write_target *target);

/* A replica does not have the object before a delta: sends it all of the new one, and so of the
 * writes that belong together with it. False: there was no delta, or it cannot be sent. */
bool write_targets_send_again(struct coordinator *co, struct request *request,
                              struct write_target *target);

/* The target that answers as `member` in `round`; NULL if nobody was asked like that, or has
 * answered before. */
struct write_target *write_targets_find(struct request *request, uint16_t member, uint64_t round);

/* Takes the answer in, and replaces who cannot be counted on. `err`: what it said. */
void write_targets_answered(struct coordinator *co, struct request *request,
                            struct write_target *target, enum rd_err err);

/* True if somebody may still answer (coordinator_may_answer). */
bool write_targets_hope(const struct coordinator *co, const struct request *request);

/* Replaces those that have become suspect, or are silent, half the time being over: what they still answer counts. */
void write_targets_review(struct coordinator *co, struct request *request);

/* A member lost a link: whoever was asked there and has not answered is replaced. */
void write_targets_lost(struct coordinator *co, struct request *request, uint16_t member);

/* `member` is gone, with all it had. False: the round rests on its acknowledgement, which counts for nothing now. */
bool write_targets_gone(struct coordinator *co, struct request *request, uint16_t member);

/* True if nobody is awaited any more. */
bool write_targets_complete(const struct request *request);

/* Nobody is waited for any more: the coordinator keeps a hint for each home that is not known to have
 * the object of an acknowledged write, or to have somebody who keeps it. `expired`: those that have
 * not answered had their time. */
void write_targets_finish(struct coordinator *co, struct request *request, bool expired);

/* Asserts the invariants: a member is a target once, and stands for one home at most. */
void write_targets_check(const struct request *request);

#endif
