/* Planted bugs: mistakes that a Dynamo could have made, to prove that the simulator's checkers would find them.
 *
 * They exist only where RD_PLANTED_BUGS is defined, which is in two test programs (sim/local.mk names the files with one);
 * everywhere else RD_PLANTED is false at compile time. One at most is awake in a node, chosen by node_conf.planted_bug.
 */
#ifndef RD_REPLICATION_CORE_PLANTED_H
#define RD_REPLICATION_CORE_PLANTED_H

/* X(name, what the node does wrong) */
#define PLANTED_BUGS(X)                                                                            \
    X(NONE, "nothing")                                                                             \
    X(WRONG_QUORUM_COUNT, "a write is acknowledged by one replica fewer than W")                   \
    X(REUSED_DOT_AFTER_RESTART, "a restarted process continues the incarnation of the last one")   \
    X(DOT_TWICE_IN_FLIGHT, "a write does not see the one before it that is not durable yet")       \
    X(ACK_BEFORE_DURABLE, "a replica acknowledges before its commit")                              \
    X(SIBLING_DROPPED_IN_MERGE, "a replica keeps one sibling too few")                             \
    X(CONTEXT_IGNORED, "a write with a context replaces all that is there")                        \
    X(NO_SECOND_ROUND, "a plain SET leaves what its first round did not cover")                    \
    X(LWW_BY_WALL_CLOCK, "replicas keep the sibling with the newest wall clock")                   \
    X(LONE_SIBLING_SENT, "a write sends its new sibling without the object's vector")              \
    X(SUSPECT_NEVER_CLEARED, "a suspect peer that answers its probes stays suspect")               \
    X(HINT_BLIND_PUT, "a delivered hint takes the place of what is there")                         \
    X(HINT_DROPPED_AT_CAP, "a fallback without room acknowledges and keeps nothing")               \
    X(FALLBACK_COUNTED_TWICE, "a fallback's acknowledgement counts twice")                         \
    X(EMPTY_FALLBACK_NIL, "fallbacks that have nothing say that there is nothing")                 \
    X(LONE_DOT_JOINED,                                                                             \
      "the context of a write beside others covers those of the same coordinator")                 \
    X(DOTS_NOT_BURNT, "dots of a write that could not be stored are given out again")              \
    X(EARLY_REAP, "a home forgets what was deleted when its time has come, and asks nobody")       \
    X(REAP_UNCHECKED,                                                                              \
      "what all homes have agreed to once is forgotten, and they are not asked again")             \
    X(ELEMENT_TAKEN_ALONG, "a change of a collection takes all other elements with it")            \
    X(REMOVALS_FORGOTTEN, "a removal from a collection is acknowledged, and not written")          \
    X(PATCH_MAKES_ANOTHER_ROW, "the patch of a collection's write has one wrong bit")              \
    X(DIGEST_OMITS_THE_EDIT, "a collection that is written keeps the digest of its old elements")  \
    X(FLOORS_FORGOTTEN, "who deletes a counter does not note how much of it was there")            \
    X(OTHER_PARTS_DROPPED, "an increment replaces what other nodes have counted")                  \
    X(LOST_DOTS_NOT_BURNT, "dots of entries that a log has dropped are given out again")           \
    X(OPEN_ROWS_SPREAD, "an owner applies an entry before a follower has accepted it")             \
    X(DEPOSED_OWNER_WRITES, "a replica takes entries of an epoch below its promise")               \
    X(READ_WITHOUT_A_ROUND, "an owner answers a read before a majority has heard from it")         \
    X(ANY_READ_PASSES, "a read passes open entries although no follower has sent it")              \
    X(READ_PASSES_AN_OPEN_WRITE, "a read that passes shows a write that is not committed")         \
    X(READ_PASSES_AN_UNSTORED_WRITE, "a read that passes shows what a majority has not stored")    \
    X(EARLIER_ROUND_COVERS_A_READ, "a read uses a round that began before it arrived")             \
    X(ROUND_IGNORES_MISSING_ENTRIES, "after a round a follower reads without the owner's entries") \
    X(ROUND_IGNORES_ALTERED_ROWS, "an owner confirms a round although the follower's rows differ") \
    X(FOLLOWER_READS_BY_ITS_CLOCK, "a follower computes a read with its own time")                 \
    X(BLIND_OVER_ANY_ROW, "a follower stores blindly over a row that the owner has not seen")      \
    X(BLIND_BESIDE_A_WRITE, "a follower stores blindly while another write of the key is open")    \
    X(BLIND_AFTER_A_WAIT, "a change stays blind while its entry waits for the disk")               \
    X(CLAIM_IS_NEVER_DISTURBED, "an owner stores blindly although its row has changed meanwhile")  \
    X(ENTRY_MISSES_A_BLIND_ROW, "a key is read from the store while its claim has a newer row")    \
    X(BLIND_OVER_A_TOMBSTONE, "a follower takes any row that it replaces blindly for a value")     \
    X(SENDERS_HASH_IS_BELIEVED, "an owner takes any hash in a command for its own")                \
    X(REPLY_STAYS_AT_THE_OWNER, "the reply of a write without an entry gets into no later one")    \
    X(APPLIED_WITHOUT_A_MAJORITY, "one of five replicas applies an entry as it arrives")           \
    X(NO_OP_RESTS_ON_ONE_COPY, "a write that changes nothing passes nothing on")                   \
    X(HALF_A_TRANSACTION, "a new owner goes by its rows, and adopts no changes")                   \
    X(LONGEST_LOG_WINS, "a new owner adopts the longest log, whatever its epoch")                  \
    X(OWNER_TRUSTS_ITS_COPY, "a new owner compares its rows with nobody")                          \
    X(OWNER_SHARES_ITS_ACTOR, "entries take their dots from the actor of plain writes")            \
    X(PIPELINE_OVERTAKES, "a command does not wait for its predecessor")                           \
    X(PIPELINE_HAS_A_GAP, "a command runs although its predecessor has lacked a quorum")           \
    X(OLD_FRAME_RUNS, "an owner takes the commands that a silent peer has sent long ago")          \
    X(REPEAT_IN_A_NEW_LOG, "a command is sent again although the log was begun anew")              \
    X(RESTART_KEEPS_ITS_VOTE, "a replica without a log counts as one that has it")                 \
    X(RECOVERED_IS_NOT_COMMITTED, "a new owner applies the log that it has adopted at once")       \
    X(DELTA_WITHOUT_ITS_BASE, "a follower takes its own row for a change that is only named")      \
    X(EXPIRED_LOCK_RETURNS, "the removal of what has expired in a strict database is not written") \
    X(POWER_FAILURE_FORGETS_A_VOTE, "a vote counts as synced when it is committed")                \
    X(CANDIDATE_FORGETS_ITS_PROMISE, "a candidate begins its epoch before its promise is synced")  \
    X(TRIMMED_BEFORE_THE_SYNC, "rows of a strict database count as synced when they are stored")   \
    X(LOG_OUTLIVES_TOMBSTONE, "keys that a stored log names are reaped")                           \
    X(READ_WITHOUT_A_BARRIER, "rows of a strict database are read without asking its owner")       \
    X(DAMAGE_KEEPS_THE_VOTE, "a replica that finds a row damaged goes on voting")                  \
    X(GIVER_AND_TAKER_BOTH_COUNT, "a replica goes on voting when it has passed its vote on")       \
    X(LOG_STAYS_BEHIND, "the taker of a place gets the right to vote without the log")             \
    X(REBUILT_FROM_ONE, "a replica without a vote gets one from any other")                        \
    X(TWO_VOTERS_FOR_ONE_PLACE, "a vote passes between two nodes, and the others are not asked")   \
    X(TWO_HOLDERS_FOR_ONE_PLACE,                                                                   \
      "a successor does not ask who was to get the places of a lost node")                         \
    X(SECOND_CLUSTER, "any two nodes found a cluster when they have waited for their seeds")       \
    X(FREED_BEHIND_THE_LOG, "each replica of a strict database frees what has expired")            \
    X(SENDER_IS_DROPPED, "a log with many senders drops them in a takeover, and keeps its id")     \
    X(STRICT_BEFORE_A_HINT, "a database becomes strict while hints wait")                          \
    X(REPAIR_RAISES_THE_WHOLE_CLOCK,                                                               \
      "the first piece of a repair brings the sender's whole clock")                               \
    X(DEL_TAKES_THE_HIGHEST_VECTOR, "a computed DEL covers all writes that its replica knows of")  \
    X(CONTEXT_TAKES_LATER_ADDITIONS, "a deletion with a context takes all elements")               \
    X(FOLD_BEFORE_ALL_HAVE_IT, "increments are folded that a replica lacks")                       \
    X(DAMAGE_KEEPS_THE_VECTOR, "the range of a damaged node keeps its vector")                     \
    X(DELETED_TREE_LEAVES_NODES, "a subtree that is dropped is never erased")                      \
    X(FAR_WRITE_ON_ONE_COPY, "an owner relies on a write from another region that only it has")    \
    X(BLOCKED_CLIENT_SLEEPS, "a write from another region wakes nobody")                           \
    X(FOLDS_ON_NEAR_AGREEMENT, "increments are folded without asking the other regions")           \
    X(SURVEY_OVERTAKES_THE_LOG, "the answer to a survey leaves out the open entries of a log")     \
    X(GATHERS_INTO_A_BASE, "a counter is gathered into a value that a far removal misses")         \
    X(REPLY_BEFORE_COPIES, "a new owner gives up on W copies that are on their way")               \
    X(FAR_OWNER_STAYS, "commands go to another region although the own one has a replica")         \
    X(FAR_ANSWER_COUNTS, "replicas in other regions count for R and W")                            \
    X(NO_HINTS_FOR_FAR_HOMES, "what another region has missed is not kept")                        \
    X(REBUILT_FROM_FAR_HOMES, "a replica is rebuilt from any region")                              \
    X(WITNESS_FROM_AFAR, "a place closes when only another region knows who is changing")          \
    X(LATE_WRITE, "after a pause a node writes what it computes from its old reading as new")      \
    X(HUSK_BECOMES_A_REMOVAL, "a husk that meets a change counts as the removal of its elements")  \
    X(EXPIRY_COVERS_ANY_SET, "an expiry covers a SET that it has not seen")                        \
    X(FREED_PART_STAYS_EQUAL, "a freed part of a counter keeps its digest when it is prolonged")   \
    X(READ_PURGES_ALONE, "a read purges what has expired, whatever other replicas have")           \
    X(PART_PASSES_FOR_A_DOCUMENT, "writes take a document that has arrived in part for all of it") \
    X(REPEATED_ADD_TRUSTS_A_TIMER, "SADD writes nothing if all nodes have long been healthy")      \
    X(REPEAT_IN_A_NEW_MAP, "a node changes its map of logs at once, and repeats what was open")    \
    X(FLUSH_LEAVES_NO_FLOORS, "FLUSHDB does not note how much of a counter it has deleted")        \
    X(FLUSH_IGNORES_FOLDS, "FLUSHDB does not delete a key again whose tombstone was overtaken")    \
    X(WRITES_NEED_ALL_HOMES, "writes above W=1 are refused while a home replica is away")          \
    X(OWNER_NEEDS_ALL_HOMES, "commands run without an owner while a home replica is away")         \
    X(FALLBACK_ALWAYS_COUNTS, "a fallback replica counts beside W healthy home replicas")          \
    X(CLOCK_NEVER_OUTVOTED, "a node goes by its own clock, however wrong")                         \
    X(FAR_WAIT_HOLDS_UP_THE_LOG, "a command that waits for a far follower is not parked")          \
    X(PLACE_ENDS_AT_ONE_NODE, "the writes of a place that ends go to one home replica only")       \
    X(WAIT_TRUSTS_THE_NEW_N, "WAIT takes each key to have N home replicas")                        \
    X(CLOSED_LINK_FREES_A_GRANTER, "a read lease ends for its granter when their link closes")     \
    X(CLOCK_BEFORE_THE_REQUEST, "a holder checks its lease by the time of its last step")          \
    X(LEASE_BY_THE_NODES_TIME, "a holder takes the median of the clocks for its wall clock")       \
    X(LEASE_WITHOUT_A_MARGIN, "a granter is bound for just as long as the lease lasts")            \
    X(LAGGING_HOLDER_RENEWS, "a follower that holds up replies is granted further leases")         \
    X(HOLDER_SHOWS_AN_OPEN_WRITE, "a holder shows a write that another one may lack")              \
    X(HOLDER_IGNORES_SENT_WRITES, "a follower's read overtakes the writes that it has sent")       \
    X(QUORUM_SHOWS_AN_OPEN_WRITE, "MGET, SCAN or DYNGET shows a write that a holder may lack")     \
    X(FLUSHED_ROW_IS_LOADED, "a replica keeps a copy that a truncation covers")                    \
    X(FLUSHED_ROW_IS_MERGED, "a replica merges what a truncation covers, if a frame brings it")    \
    X(FLUSHED_ROW_IS_STORED_BLINDLY, "a follower stores a late row that a truncation covers")      \
    X(JOB_OUTLASTS_A_FLUSH, "a long script keeps the stamps that it had before a truncation")      \
    X(WRITE_BELOW_A_FLUSH, "a write is acknowledged although a new truncation covers it")          \
    X(NO_SET_BARRIER, "a SET writes its value again without asking whether it was taken")          \
    X(HIDDEN_SET_IS_LOST, "a SET whose value a command has removed unseen does not write it "      \
                          "again")

/* Those that only whole servers show (sim/servers). */
#define PLANTED_SERVER_BUGS(X)                                                                     \
    X(SPREAD_BEFORE_A_HINT, "keys move while a hint has a write of an old name")                   \
    X(SPREAD_BEFORE_COMMANDS_END, "keys move while an owner has a command on an old name")         \
    X(CLOSED_CONNECTION_RUNS, "a node never looks whether a client has hung up")                   \
    X(PIPELINE_LACKS_ITS_BEGINNING,                                                                \
      "after a wait for a quorum, the last command of a pipeline is repeated first")               \
    X(LATE_WRITE_AFTER_A_CUT, "a write that has waited for an owner is sent without a look")       \
    X(LATE_WRITE_AFTER_A_MOVE, "a write that has waited for a move runs without a look")           \
    X(READ_JOINS_AN_EARLIER_GROUP,                                                                 \
      "a read shares the round of one that has come before that began")                            \
    X(NEW_NODE_KEEPS_OLD_NAMES, "a new node runs what it has named before it knew the prefixes")   \
    X(FLUSH_PAUSES_NO_MEMBER, "other members serve their clients in the midst of a flush")         \
    X(KEYS_MOVE_DURING_A_FLUSH, "a flush that goes key by key does not wait for moves")            \
    X(FLUSH_HOLDS_NO_SPREAD_KEY, "a flush holds only the keys in its database's own slot")         \
    X(FLUSH_KEEPS_SPREAD_KEYS, "a truncation covers only the keys in its database's own slot")     \
    X(COPY_OUTLASTS_A_FLUSH, "a key that was read for a move is written after a flush")            \
    X(FIRST_REPLICA_COUNTS, "DBSIZE is the count of the first replica, and not of the owner")

#define PLANTED_ENUM(name, text) PLANTED_##name,
enum planted_bug { PLANTED_BUGS(PLANTED_ENUM) PLANTED_COUNT, PLANTED_SERVER_BUGS(PLANTED_ENUM) };
#undef PLANTED_ENUM

#ifdef RD_PLANTED_BUGS
#define RD_PLANTED(core, bug) ((core)->conf.planted_bug == PLANTED_##bug)
#else
#define RD_PLANTED(core, bug) ((void)(core), 0)
#endif

#endif
