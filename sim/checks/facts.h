/* The account of a fuzz run: how many facts its checkers have checked, and how many they have
 * excused, by reason.
 *
 * A fact is one thing that a promise says about one request, key or element. It counts as checked
 * only if the run would have failed had it not held. So a checker asks for the excuse first, and
 * looks at the outcome afterwards.
 *
 * EXCUSES is the one list of what the checkers let pass. Each is a promise that the product does
 * not make, with the words of the manual that say so; tests/unit/sim/check_sim_facts looks them
 * up. */
#ifndef RD_SIM_CHECKS_FACTS_H
#define RD_SIM_CHECKS_FACTS_H

#include <stdint.h>

#include "base/buf.h"

/* X(name, text). Those up to FACT_LAST_WRITE are one for each acknowledged change of an element, or
 * of a string: it is there in the end, or what has replaced it. */
#define FACTS(X)                                                                                   \
    X(STRING, "writes of strings")                                                                 \
    X(COUNTER, "writes of counters")                                                               \
    X(HASH, "writes of hashes")                                                                    \
    X(SET, "writes of sets")                                                                       \
    X(ZSET, "writes of sorted sets")                                                               \
    X(LIST, "writes of lists")                                                                     \
    X(STREAM, "writes of streams")                                                                 \
    X(JSON, "writes of JSON documents")                                                            \
    X(BLOOM, "additions to Bloom filters")                                                         \
    X(READ, "reads that must show earlier writes")                                                 \
    X(FORWARDS, "reads that must show what earlier reads have shown")                              \
    X(EXPIRY, "elements that their expiry keeps or takes")                                         \
    X(HANDED_OUT, "jobs and entries that only one client gets")                                    \
    X(TAKEN, "values that only one GETDEL or GETSET returns")                                      \
    X(LOCK, "locks with one holder")                                                               \
    X(TOTAL, "totals of accounts")                                                                 \
    X(NOT_HIDDEN, "SETs that no older APPEND hides")                                               \
    X(ANNOUNCED, "announcements that come behind their write")                                     \
    X(SERIAL, "replies that equal those of one node")                                              \
    X(STRICT, "replies of a strict database that stand in one order")                              \
    X(REPLACED, "replaced strings that do not come back")                                          \
    X(COPIES, "writes that stay on two home replicas")                                             \
    X(WAITED, "writes with the copies that WAIT has counted")                                      \
    X(SCANNED, "keys that a scan must show")                                                       \
    X(SERVED, "requests that must not be refused, use a fallback replica or lack an owner")        \
    X(COMPLETED, "requests that must not time out")                                                \
    X(PROMPT, "requests of which few may wait for a minority")                                     \
    X(READY, "times at which a node must be ready")                                                \
    X(TIME, "times at which a node must go by the median of the clocks")                           \
    X(ACCEPTED, "writes with W=1 that any node accepts")                                           \
    X(LOCAL, "requests that wait for no other region")                                             \
    X(ADOPTED, "keys after the adoption of lost disks")

/* X(name, text, page of the manual, its words) */
#define EXCUSES(X)                                                                                 \
    X(COPIES_DESTROYED, "W of its copies were destroyed", "README.md",                             \
      "as long as fewer than W of the replicas that")                                              \
    X(POWER_FAILED, "its copies lost power before they were synced", "doc/concepts/guarantees.md", \
      "all W lose power within that second")                                                       \
    X(UNKNOWN_OUTCOME, "a request without an acknowledgement may have changed it",                 \
      "doc/concepts/guarantees.md", "A write that was *not* acknowledged may appear later")        \
    X(IN_FLIGHT, "a write that passes no owner took part", "doc/concepts/guarantees.md",           \
      "one read may see a write that is in flight")                                                \
    X(FALLBACKS, "fallback replicas counted for a quorum", "doc/concepts/guarantees.md",           \
      "may be missed until its hints are delivered")                                               \
    X(NO_OWNER, "no majority of the home replicas was in reach", "doc/concepts/guarantees.md",     \
      "each computes on what it has")                                                              \
    X(LOG_LOST, "two home replicas failed at once, and it was never acknowledged",                 \
      "doc/concepts/guarantees.md", "may exist only on the replica that is out of reach")          \
    X(SMALL_QUORUMS, "the quorums need not meet", "doc/concepts/guarantees.md",                    \
      "With a smaller R or W you get what the numbers say")                                        \
    X(WRONG_CLOCKS, "the nodes' clocks differed", "doc/concepts/guarantees.md",                    \
      "Clocks decide two things only")                                                             \
    X(COPY_LOST, "a replica that had lost its copy counted for a quorum", "doc/operate/backup.md", \
      "A rollback goes unnoticed in these cases")                                                  \
    X(SET_READ_EARLY, "a SET was read and replaced before it was acknowledged",                    \
      "doc/reference/corner-cases.md", "Its value may then appear again as a sibling")             \
    X(SET_OVERTAKEN, "a SET was overtaken, and the value before it had a higher stamp",            \
      "doc/reference/corner-cases.md", "leaves an earlier value that has a later timestamp")       \
    X(SET_RACED, "a SET raced another write during a fault", "doc/reference/corner-cases.md",      \
      "during a fault may take effect twice")                                                      \
    X(LAST_WRITE_WINS, "last-write-wins: the newer value was being deleted",                       \
      "doc/reference/corner-cases.md", "can show the value from before the last")                  \
    X(CONTEXT_UNKNOWN, "its context came from a write that only offline nodes may know",           \
      "doc/reference/corner-cases.md", "and one that may know it is offline")                      \
    X(STORES_REFUSED, "a node had no room for hints, or its disk failed", "doc/operate/sizing.md", \
      "Writes that need it get `-NOQUORUM` or `-UNKNOWN`")                                         \
    X(STILL_JOINING, "its node had only begun to join", "doc/reference/corner-cases.md",           \
      "writes through it fail while their home replicas are offline")                              \
    X(HELD_UP, "a paused node, a slow disk or the founding held it up", "doc/operate/health.md",   \
      "had not begun when `request-timeout` ran out, may be refused")                              \
    X(OTHER_REGION, "another region was involved", "doc/concepts/guarantees.md",                   \
      "R, W and all promises about order hold within a region")                                    \
    X(NO_NEAR_REPLICA, "its region had no home replica", "doc/concepts/guarantees.md",             \
      "A region that has no home replica of a key uses those of another")                          \
    X(ALL_COPIES_FREED, "all its copies may have been freed before a later expiry arrived",        \
      "doc/concepts/guarantees.md", "A change is lost if all its copies were freed")               \
    X(FAR_CONTEXT, "its context came from another region", "doc/concepts/guarantees.md",           \
      "whose context comes from another region")                                                   \
    X(OWN_NODE, "its own node was failing, starting or leaving", "doc/concepts/faults.md",         \
      "The failed node's own clients must")                                                        \
    X(TOO_FEW_REPLICAS, "too few home replicas were healthy and in reach",                         \
      "doc/concepts/faults.md", "keeps serving the sharded database")                              \
    X(FORWARDED, "it may have been forwarded to a node that failed", "doc/concepts/faults.md",     \
      "that another node had forwarded to it gets `-UNKNOWN`")                                     \
    X(OWNER_IN_TROUBLE, "a replica that may be its owner had a bad link or disk",                  \
      "doc/reference/errors.md", "`request-timeout` runs out")                                     \
    X(NEEDS_ALL, "it waits for all replicas that are up", "doc/concepts/faults.md",                \
      "They then wait for all live home replicas")                                                 \
    X(NEW_VOTES, "replicas of a strict database were getting or passing on votes",                 \
      "doc/concepts/locks.md", "A new or damaged replica has no vote")                             \
    X(MEMBERS_CHANGE, "a fault met a change of members", "doc/reference/corner-cases.md",          \
      "requests for a partition that it is taking over can fail")                                  \
    X(COUNTER_JOINED,                                                                              \
      "a counter's parts were joined while only fallback replicas knew of a reset",                \
      "doc/reference/corner-cases.md", "has reached only fallback replicas while the master")

#define FACTS_ENUM(name, text) FACT_##name,
enum fact { FACTS(FACTS_ENUM) FACT_COUNT };
#undef FACTS_ENUM
#define FACT_LAST_WRITE FACT_BLOOM

#define FACTS_EXCUSE(name, text, page, words) EXCUSE_##name,
enum excuse { EXCUSE_NONE, EXCUSES(FACTS_EXCUSE) EXCUSE_COUNT };
#undef FACTS_EXCUSE

/* A plain value; zeroed, it is empty. */
struct facts {
    uint64_t counts[FACT_COUNT][EXCUSE_COUNT]; /* [fact][EXCUSE_NONE]: those that were checked */
};

/* Counts one fact. Returns true if there is no excuse: then the caller must check it. */
static inline bool facts_must_hold(struct facts *facts, enum fact fact, enum excuse excuse) {
    facts->counts[fact][excuse]++;
    return excuse == EXCUSE_NONE;
}

/* The first of two that is one. */
static inline enum excuse excuse_or(enum excuse first, enum excuse second) {
    return first != EXCUSE_NONE ? first : second;
}

/* How many facts of a kind there were, checked or not. */
uint64_t facts_total(const struct facts *facts, enum fact fact);

/* Adds the counts of `one` to those of `sum`. */
void facts_add(struct facts *sum, const struct facts *one);

/* Appends a line for each kind of fact, and below it one for each excuse that was used. */
void facts_text(const struct facts *facts, struct buf *out);

#endif
