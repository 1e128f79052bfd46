/* The node: all of Dynamo's logic as one pure state machine, events in, effects out.
 *
 * The driver (the server's loop, or the simulator) turns what happens into events and steps the node; the node appends
 * what should be done to an effects queue, which the driver drains after the step. Nothing in
 * here reads a clock, a socket, a file or a random device: the same bytes in give the same bytes out. `now` comes with
 * each step, randomness from a generator seeded at birth.
 *
 * One turn of the driver: step every event that came in; step EV_TURN_END, which makes the node emit the
 * batch of rows that this turn changed, closed by EFF_STORE_COMMIT; put the frames (EFF_SEND) on their way; commit the batch; step the completions.
 * A client is answered only by effects that follow the completion its answer rests on.
 *
 * Links are byte streams that carry frames. The node dials (EFF_DIAL), does the handshake itself, and closes what it
 * does not like. A link is named by a number the driver chose, never used twice in a process.
 */
#ifndef RD_REPLICATION_NODE_H
#define RD_REPLICATION_NODE_H

#include "base/err.h"
#include "replication/core/client_op.h"
#include "replication/core/effects.h"
#include "replication/core/latency.h"
#include "replication/core/message.h"
#include "replication/core/node_conf.h"
#include "replication/core/node_stats.h"
#include "replication/core/rmw_port.h"
#include "replication/core/store_port.h"
#include "replication/rebalance/outlook.h"
#include "replication/values/instant.h"
#include "replication/values/node_id.h"
#include "replication/values/object.h"
#include "resp/slice.h"

/* ---- birth ---------------------------------------------------------------------------------------- */

struct node; /* opaque: one in a server, hundreds in the simulator */

/* Makes a node from its configuration and the rows its store held. `seed`: 256 bits from the system's
 * generator; never the same twice. `reason` gets one clear sentence on error. Errors: RD_ENOMEM, RD_ECONF, RD_ECORRUPT (a damaged meta row). Free with node_free. */
enum rd_err node_new(const struct node_conf *conf, const uint64_t seed[4], struct node **out,
                     char reason[256]);

/* Frees and nulls. Requests in flight are forgotten; the driver tells their clients. */
void node_free(struct node **node);

/* ---- events --------------------------------------------------------------------------------------- */

enum event_kind {
    EV_TIMER,     /* node_deadline_us has passed (or not: harmless) */
    EV_TURN_END,  /* the driver is about to commit and to write */
    EV_CLIENT,    /* a client's request */
    EV_LINK_UP,   /* a connection came, or one that was dialled stands */
    EV_LINK_DOWN, /* it is gone; no frame of it follows */
    EV_DIAL_FAILED,
    EV_FRAME,      /* one frame of a link: the arguments of one RESP array */
    EV_MOVES,      /* some of a large frame has come over a link, or left, and more is to follow */
    EV_STORE_GOT,  /* a read has finished */
    EV_STORE_DONE, /* a commit has finished */
    EV_STORE_SCANNED,   /* a page of a scan has come */
    EV_BACKGROUND_DONE, /* the job of EFF_BACKGROUND has returned */
    EV_LISTEN,  /* clients of this node listen to channels from now on, or none does any more */
    EV_PUBLISH, /* a client has published a message */
    EV_NOTICE,  /* for keyspace notifications and client-side caching */
    EV_PASS     /* no client waits any more for the key that EFF_FILLED was about */
};

struct event {
    enum event_kind kind;
    union {
        const struct client_request *client;
        struct {
            uint64_t link;    /* chosen by the driver, never reused */
            uint64_t dial;    /* of the EFF_DIAL it answers; 0: it came from outside */
            const char *host; /* the peer's numeric address; borrowed */
        } link_up;
        struct {
            uint64_t link;
            const char *reason; /* for people, borrowed; NULL: not known */
        } link_down;
        struct {
            uint64_t dial;
            const char *reason; /* likewise */
        } dial_failed;
        struct {
            uint64_t link;
            const struct resp_slice *argv; /* borrowed */
            size_t argc;
        } frame;
        struct {
            uint64_t link;
        } moves;
        struct {
            uint64_t token;
            enum rd_err err;    /* RD_OK, RD_ENOTFOUND, RD_ECORRUPT, RD_EIO ... */
            struct blob *value; /* borrowed */
        } store_got;
        struct {
            uint64_t token;
            enum rd_err err;
            bool synced; /* the commit asked for a sync, and that has succeeded */
        } store_done;
        struct {
            uint64_t token;
            enum rd_err err;                /* of the page as a whole: count is 0 then */
            const struct scanned_row *rows; /* borrowed */
            size_t count;
            bool end; /* nothing comes behind them */
        } store_scanned;
        bool listens; /* true: EFF_HEARD follows */
        const struct message *message;
        const struct notice *notice;
        struct {
            struct resp_slice key; /* borrowed */
            uint16_t member;       /* as in EFF_FILLED */
        } pass;
    };
};

/* ---- the step ------------------------------------------------------------------------------------- */

/* Steps the node: the only way in. Appends to `effects`. Never fails, never blocks, must not be re-entered. */
void node_step(struct node *node, struct instant now, const struct event *event,
               struct effects *effects);

/* Answers a CLIENT_READ without a step, if this node can do so alone and from memory: one replica is enough, it is a healthy home of the key, and nobody is
 * busy with the key. Then true; what `out` points to is the store's, borrowed until it is asked anything else. False: step the
 * request, which may have been marked to ask all homes (`thorough`), as a small share of reads does for read repair. */
bool node_glance(struct node *node, struct instant now, struct client_request *request,
                 struct client_glance *out);

/* The same for a key that holds a collection, or has never been written. The caller zeroes `*out`;
 * if the result is true it is the key's object, to be freed with object_free. */
bool node_open_collection(struct node *node, struct instant now, struct client_request *request,
                          struct object *out);

/* How to read the object of `key` that node_open_collection has just returned, until the node is
 * next called. A tree node that memory does not have is not fetched: after RD_EAGAIN, or any other
 * error, the read is to be submitted as a command. */
struct tree_access node_tree_access(struct node *node, struct resp_slice key);

/* All frames that were asked for so far leave now, or may. Behind EV_TURN_END that goes without saying. */
void node_frames_leave(struct node *node);

/* The monotonic microsecond at which the node wants EV_TIMER; UINT64_MAX: no timer wanted. */
uint64_t node_deadline_us(const struct node *node);

/* True if something was changed that waits for EV_TURN_END. */
bool node_has_dirty_rows(const struct node *node);

/* ---- who belongs to the cluster ------------------------------------------------------------------- */

/* Has this node, which was born nowhere, join the cluster of the node at `seed`, whoever of it is
 * away. It has begun to try then: for when it is a member, ask CLIENT_JOIN. Errors: RD_EREFUSED (it
 * belongs to a cluster), RD_ENOMEM. */
enum rd_err node_join(struct node *node, const struct node_address *seed);

/* Has this node give away all it has, and leave its cluster then: from there on it answers
 * RD_EREMOVED. It has decided so, and not stored it yet: for that, ask CLIENT_LEAVE. Error:
 * RD_EREFUSED: it is in no cluster with others. */
enum rd_err node_leave(struct node *node);

/* ---- what an operator sees: queries that change nothing ------------------------------------------- */

enum member_state { MEMBER_UP, MEMBER_SUSPECT, MEMBER_DOWN };
enum member_status { MEMBER_JOINING, MEMBER_MEMBER, MEMBER_LEAVING, MEMBER_REMOVED };

struct member_view {
    struct node_id id;
    struct node_address address; /* for clients */
    uint16_t
        tls_port; /* for those that speak TLS; 0: none. The same as the address's: there is no other */
    uint16_t master_port, master_tls_port; /* where it shows what it is master of; 0: nowhere */
    uint16_t cluster_port;
    char zone[RING_ZONE_BYTES];
    uint32_t vnodes;
    uint32_t group; /* the replica group by which it is placed; 0: none */
    enum member_state state;
    enum member_status status;
    uint32_t partitions;     /* that it is a home of */
    uint64_t hints_pending;  /* that this node holds for it */
    uint64_t hint_bytes;     /* of their rows */
    uint64_t hint_oldest_ms; /* the wall clock when the oldest of them came; 0: there is none */
    uint64_t heard_ms;       /* since it was last heard; 0 for the node itself */
    bool self;
    bool twice; /* it was removed, and another index stands for it and for what it has left */
};

/* The node's own id. */
struct node_id node_self(const struct node *node);

/* The random number under which it gives out dots (actors.h); another one after each start. */
uint64_t node_incarnation(const struct node *node);

/* The number of members known. Index 0 is the node itself, and an index always names the same member. */
size_t node_member_count(const struct node *node);

/* Describes one member; asserts index < count. */
void node_member(const struct node *node, size_t index, struct instant now,
                 struct member_view *out);

/* How long a member has taken to answer the reads and writes of this node. */
void node_member_times(const struct node *node, size_t index, struct latency_counts *out);

/* The preference list of `partition`, homes first, then fallbacks, as indices for node_member. Writes up to `max`, returns how many;
 * `homes`: how many of them are homes. */
size_t node_preflist(const struct node *node, uint16_t partition, uint16_t *out, size_t max,
                     size_t *homes);

/* Changes whenever the homes of a partition do, or their order. */
uint64_t node_homes_hash(const struct node *node);

/* A place that is to come to this node, or to leave it. */
struct transfer_view {
    uint16_t partition;
    uint16_t from, to; /* indices for node_member */
    const char *state; /* "waiting", "filling", "closing" */
    int64_t keys; /* live ones in the partition; -1: only who gives it knows, and has not said */
    uint64_t keys_done, bytes_done; /* what went over so far */
};

/* Describes what moves in `partition` from or to this node; false: nothing does. */
bool node_transfer(const struct node *node, uint16_t partition, struct transfer_view *out);

/* How fast that goes, for all partitions together. */
struct transfer_pace {
    uint64_t keys_per_s, bytes_per_s; /* in the last seconds */
    int64_t eta_s;                    /* until all has moved; -1: not known */
};

/* Tells it. O(partitions). */
void node_transfer_pace(const struct node *node, struct instant now, struct transfer_pace *out);

/* Tells what a change of members would move (outlook.h). For who goes `gone` is how its id begins, in hex digits, and `member` is found by that; `vnodes` 0: as many as this node has.
 * Errors as outlook_make, and RD_EREFUSED: `why` says it. */
enum rd_err node_plan(const struct node *node, struct outlook_change *change,
                      struct resp_slice gone, struct outlook *out, char why[OUTLOOK_REASON_BYTES]);

/* The number of partitions. */
uint32_t node_partitions(const struct node *node);

/* The slot of a key under this node's partitioner. */
uint16_t node_slot(const struct node *node, const void *key, size_t len);

/* Requests for these keys, at most ROWS_PREFETCHED, come next: memory may bring their rows
 * meanwhile. */
void node_expect(const struct node *node, const struct resp_slice *keys, size_t count);

/* Has the keys that expire counted, if that was not done just now, for node_stats. To be called as
 * long as somebody may want to know. */
void node_count_expiring(struct node *node);

/* Returns how many keys of a database have a TTL (due_count.h), and gives their average TTL. */
uint64_t node_expiring(const struct node *node, uint32_t database, uint64_t *mean_ttl_ms);

/* Counters and states for INFO. */
void node_stats(const struct node *node, struct node_stats *out);

/* N, and R and W as they are now. */
void node_quorum(const struct node *node, uint32_t *n, uint32_t *r, uint32_t *w);

/* Changes R and W of requests to come, both in 1..N. Error: RD_ECONF. */
enum rd_err node_set_quorum(struct node *node, uint32_t r, uint32_t w);

/* Changes what peers have to know from now on (secrets.h). `secrets` is copied. */
void node_set_secrets(struct node *node, const struct node_secrets *secrets);

/* Changes how writes are kept for others from now on (see node_conf.h). */
void node_set_handoff(struct node *node, bool sloppy_quorum, bool hinted_handoff,
                      uint64_t max_hint_bytes, uint64_t handoff_rate);

/* Seals the context of a client that was shown `object` under `key`. Error: RD_ENOMEM. */
enum rd_err node_seal(const struct node *node, const void *key, size_t key_len,
                      const struct object *object, struct buf *out);

/* Says what the node may look up in the store, before the first step (copied). Without it the node counts nothing and compares no trees. */
void node_set_store_view(struct node *node, const struct store_view *view);

/* Begins exchanges with all that share `partition` (UINT32_MAX: any) and can be reached, and returns how many. They take a few seconds;
 * the next timer begins them. Not to be called within a step. */
unsigned node_repair(struct node *node, uint32_t partition);

/* True if no exchange or recount is under way or wanted right now. */
bool node_background_idle(const struct node *node);

/* Switches anti-entropy on or off, and changes its interval. */
void node_set_anti_entropy(struct node *node, bool on, uint32_t interval_ms);

/* Switches the trace on or off (node_conf.trace). */
void node_set_trace(struct node *node, bool on);

/* Says whether each commit waits for the disk from now on. */
void node_set_commits_sync(struct node *node, bool on);

/* Changes how long a deletion is remembered at least. */
void node_set_tombstone_grace(struct node *node, uint64_t grace_ms);

/* Says what read-modify-writes compute, before the first step. Without it they are refused. `arg` is borrowed for the node's life. */
void node_set_rmw(struct node *node, rmw_fn *rmw, void *arg);

/* True if a plain SET of this key keeps its place among the commands of its connection, so that
 * later ones need not wait for its reply: in a whole database, and in a cluster of one node. */
bool node_orders_sets(const struct node *node, struct resp_slice key);

/* The databases that this node knows to be strict. Borrowed; it grows in steps. */
const struct database_set *node_strict_databases(const struct node *node);

/* True if `database` is one of them; and if this node counts for its majority (owner/vote.h). */
bool node_is_strict(const struct node *node, uint32_t database);
bool node_has_vote(const struct node *node, uint32_t database);

/* The subscribers at the other nodes (cluster/subscribers.h). Borrowed. */
const struct subscriber_counts *node_subscribers_elsewhere(const struct node *node);

/* True if there is a link to each other member, and they have told what their clocks show, or the
 * cluster is not born yet: a request meets all homes that are there, and a TTL is as long as it
 * should be. */
bool node_has_links(const struct node *node);

/* About how much memory is held by writes that an EV_TURN_END would commit now. Only packed ones
 * count (replica_put.c): the others stay in memory after their commit, until peers answer. */
uint64_t node_unstored_bytes(const struct node *node);

/* True if the members have found that this node's disk is an old copy, which may lack deletions that are forgotten by now. It serves nothing any more; the driver
 * is to set the disk aside, and to begin with an empty one. */
bool node_is_outdated(const struct node *node);

/* Asserts the node's invariants; for tests and the simulator. */
void node_check(const struct node *node);

#endif
