/* The users of a cluster, as they go between nodes. What a user is only the server knows: here it
 * is an entry of a map (values/lww_map.h).
 *
 * Every node has all of them, in memory and in the row STORE_META "users", because it must know who
 * may connect also when it reaches nobody. They travel as the entries of members do:
 *
 *   - A change is sent to all members in reach (USERS). Each says when its disk has it
 *     (USERS-STORED). The client is answered when all healthy ones have said so, and W at least.
 *   - BORN, the first frame over every link, has the hash of the sender's map, and so has the
 *     hash that gossip compares. Who hears another hash than its own asks for the whole map.
 *
 * So a node that was offline, or joins, hears that it lacks something before it can serve a request
 * with that member. It is then `behind`, and serves nobody until it has the map, or has
 * lost all members again.
 *
 * A cluster in which no user was ever changed sends and stores nothing of this. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_USERS_H
#define RD_REPLICATION_CLUSTER_BROADCAST_USERS_H

#include "replication/cluster/bootstrap/birth.h"

#define USERS_MOST_BYTES (16u << 20) /* of the map: above it no change may make it larger */
#define USERS_PATIENCE_US 2000000    /* for a change, unless request-timeout is more */

/* What is known of a member, by its index. */
struct users_peer {
    bool compared;        /* since this process began, this node has had all that the member has */
    bool awaited;         /* it is to confirm the change under way */
    bool confirmed;       /* it has */
    uint64_t its_change;  /* that this node is to confirm to it, 0: none, */
    uint64_t its_version; /* when this version is on disk */
};

struct users_change;

struct users {
    struct core *core;   /* borrowed */
    struct peers *peers; /* borrowed */
    struct birth *birth; /* borrowed */
    struct buf map;
    uint64_t version;          /* counts the changes of the map in this process */
    uint64_t flushed, durable; /* the version that was handed to the store, and that it has */
    bool heard;                /* some member has been compared */
    bool behind;               /* none has, and one has a map that differs */
    uint64_t catch_ups;        /* how often the first comparison with a member has brought news */
    struct users_peer *known;  /* owned */
    uint16_t known_count;
    struct users_change *changes; /* owned: of this node's clients, the first one under way */
    uint64_t number;              /* of the last change that was sent */
};

/* Sets up a node without users; borrows the three for its life. */
void users_init(struct users *users, struct core *core, struct peers *peers, struct birth *birth);

/* Frees what it owns. */
void users_free(struct users *users);

/* Takes the stored row, before the first step. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err users_restore(struct users *users, struct resp_slice row);

/* A CLIENT_USERS request, at a node that serves requests. It is answered in this step or later. */
void users_ask(struct users *users, const struct client_request *request);

/* Makes `entries`, which this node's files have changed, the latest change of those users. Nobody
 * waits for it, so it needs no quorum. Before the founding it does nothing. Error: RD_ENOMEM. */
enum rd_err users_take_files(struct users *users, struct resp_slice entries);

/* `member` has said BORN, with this hash of its map. */
void users_compare(struct users *users, uint16_t member, uint64_t hash);

/* A USERS or USERS-STORED of `member`. Error: RD_EPROTO. */
enum rd_err users_take(struct users *users, uint16_t member, const struct wire_msg *msg);

/* `member` has lost a link. */
void users_lost(struct users *users, uint16_t member);

/* To be called about each PEERS_TICK_US. */
void users_tick(struct users *users);

/* True if the map has changed since it was last handed to the store. */
static inline bool users_dirty(const struct users *users) {
    return users->flushed != users->version;
}

/* Emits the row as part of a batch. False: there was no memory, and it stays dirty. */
bool users_flush(struct users *users);

/* The flushed row is on disk, or could not be stored: then it is dirty again. */
void users_stored(struct users *users, bool ok);

#endif
