/* The *roster* of a strict database: its set of voters, like a configuration in Raft.
 *
 * The home replicas come from gossip, so nodes can disagree on them. The roster follows the home
 * replicas, but only a majority of its voters can change it (election.h). So two nodes that
 * disagree on the members still cannot both find a majority. */
#ifndef RD_REPLICATION_OWNER_COMMON_ROSTER_H
#define RD_REPLICATION_OWNER_COMMON_ROSTER_H

#include "replication/owner/common/message.h"
#include "replication/values/ring/node_id.h"
#include "replication/values/ring/preflist.h"

/* Zeroed: it is empty. */
struct voter_set {
    uint8_t count;
    struct node_id ids[PREFLIST_MAX_N]; /* ascending */
};

/* Zeroed: none has been decided, as in a new database or one that release 0.4.0 has stored. Then
 * all home replicas may vote. */
struct roster {
    uint64_t version;
    struct voter_set voters;
    bool has_move; /* `giver`, a voter, may pass its vote to `taker` (vote_transfer.h) */
    struct node_id giver, taker;
};

/* What a replica stores about rosters. The last three fields are the state of a Paxos acceptor, for
 * the version after `decided`. */
struct roster_state {
    struct roster decided;
    uint64_t ballot;          /* it accepts no lower one */
    uint64_t proposed_ballot; /* 0: it has accepted nothing */
    struct roster proposed;
};

/* True if the set has `id`. */
bool voter_set_has(const struct voter_set *set, const struct node_id *id);

/* Adds `id` unless it is there. There must be room. */
void voter_set_add(struct voter_set *set, const struct node_id *id);

/* True if `whole` has all of `part`. */
bool voter_set_includes(const struct voter_set *whole, const struct voter_set *part);

/* True if both have the same ids. */
bool voter_set_equal(const struct voter_set *a, const struct voter_set *b);

/* True if the votes of `id` count under this roster. */
static inline bool roster_admits(const struct roster *roster, const struct node_id *id) {
    return roster->version == 0 || voter_set_has(&roster->voters, id);
}

/* The voters as they are once the move is done. There must be one. */
struct voter_set roster_after_move(const struct roster *roster);

/* Orders rosters by version: negative, 0 or positive. Only DYNCLUSTER REMOVE ... FORCE can make two
 * of one version, and their order is the same everywhere. */
int roster_compare(const struct roster *a, const struct roster *b);

/* True if nothing was decided, promised or accepted. */
static inline bool roster_state_is_empty(const struct roster_state *state) {
    return state->decided.version == 0 && state->ballot == 0;
}

/* Appends the state. */
void roster_state_pack(struct packer *packer, const struct roster_state *state);

/* Reads one. If it is malformed the unpacker has failed. */
void roster_state_unpack(struct unpacker *unpacker, struct roster_state *out);

#endif
