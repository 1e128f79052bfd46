/* Members: who is known, a map from node id to entry (Dynamo 4.8).
 *
 * An entry is written only by the node it describes, with (generation, version), and merged by the
 * higher: a CRDT that gossip spreads in any order. What is local (links, who is up) is not here.
 * Members are named inside a process by an index that never changes; index 0 is the node itself.
 */
#ifndef RD_REPLICATION_CLUSTER_MEMBER_H
#define RD_REPLICATION_CLUSTER_MEMBER_H

#include "base/buf.h"
#include "base/err.h"
#include "replication/core/level.h"
#include "replication/core/node_conf.h"
#include "replication/values/ring/node_id.h"
#include "resp/slice.h"

#define MEMBER_SELF 0
#define MEMBER_NONE UINT16_MAX
#define MEMBER_MASKED_KEY_BYTES 16

/* Of a generation the upper half is the age of the node's disk (identity.h), the lower half counts process starts. */
#define MEMBER_AGE_SHIFT 32

struct member {
    struct node_id id;
    uint64_t generation; /* grows with each process start; 0: nothing but the id is known */
    uint64_t version;    /* grows with each change within a generation; see member_first_version */
    struct node_address address; /* for clients */
    uint16_t tls_port;           /* for clients that speak TLS, on the same host; 0: none */
    uint16_t cluster_port;       /* for peers, on the same host */
    uint32_t vnodes;
    uint16_t group; /* replica-group; 0: none */
    char zone[RING_ZONE_BYTES];
    uint8_t masked_key
        [MEMBER_MASKED_KEY_BYTES]; /* the seal key it would bring to a new cluster, masked by the secret */
    uint32_t
        synced; /* of one that took another's places: the mark of those for which it has all that belongs there; 0: of none */
    uint32_t
        came; /* the mark of the places that it has taken; 0: it took none. Not part of the entry, but known from the cluster's records */
    bool is_behind; /* its disk went back in time (marks.h). Not part of the entry either */
};

/* For `synced`: whichever it has taken. So said older versions, whose entries may still be on disk. */
#define MEMBER_SYNCED_ANY 1

struct members {
    struct member *items; /* owned, by index */
    uint64_t *marks;      /* owned, by index: the first bytes of each id, for members_find */
    uint16_t count;
    uint16_t cap;
};

/* True if it took another's places and does not yet have what belongs there. */
bool member_is_rebuilding(const struct member *member);

/* True if it is rebuilding or behind: it counts neither for R nor for W as a home. */
bool member_is_filling(const struct member *member);

/* The version that the entry of a node begins with. It also tells two more ports for clients, 0: none (see member_master_port): old releases refuse an
 * entry with a field that they do not know, but they pass any version on as it is. So the count of changes begins at 2^32 then, and the ports lie below. */
uint64_t member_first_version(uint16_t master_port, uint16_t master_tls_port);

/* The newest level that the member's release understands, as of its last known start. The highest byte
 * of the version tells it, for the same reason. */
enum level member_level(const struct member *member);

/* Has this node's own entry say so; before anybody has heard of it. */
void member_set_level(struct member *self, enum level level);

/* Gives this node's own entry its next version, behind each change. */
void member_touch(struct member *self);

/* The port on which the member shows each key at one node only (cluster-client-port), and the same
 * for TLS; 0: it has none. */
uint16_t member_master_port(const struct member *member);
uint16_t member_master_tls_port(const struct member *member);

/* Frees all; empty and usable again. */
void members_free(struct members *members);

/* The index of `id`, or MEMBER_NONE. */
uint16_t members_find(const struct members *members, const struct node_id *id);

/* The index of `id`, added with nothing else known if it is new. Errors: RD_ENOMEM, RD_ETOOBIG
 * (RING_MAX_MEMBERS). */
enum rd_err members_add(struct members *members, const struct node_id *id, uint16_t *out);

/* A hash of the entry's (id, generation, version). Sums of them do not depend on the order. */
uint64_t member_hash(const struct member *member);

/* A hash over all entries' (id, generation, version): equal means that there is nothing to
 * gossip. */
uint64_t members_hash(const struct members *members);

/* Appends the lines (id, generation, version) of all members. Error: RD_ENOMEM. */
enum rd_err members_digest(const struct members *members, struct buf *out);

/* Compares with a peer's digest lines: appends to `entries` those entries of which it has less,
 * to `wanted` the ids of which it has more. Errors: RD_EPROTO, RD_ENOMEM. */
enum rd_err members_compare(const struct members *members, struct resp_slice lines,
                            struct buf *entries, struct buf *wanted);

/* Appends all known entries. Error: RD_ENOMEM. */
enum rd_err members_encode_all(const struct members *members, struct buf *out);

/* Appends the entries of the packed ids in `wanted` (unknown ones are skipped). Errors:
 * RD_EPROTO, RD_ENOMEM. */
enum rd_err members_encode_wanted(const struct members *members, struct resp_slice wanted,
                                  struct buf *out);

/* Merges packed entries: those that are newer replace, except the node's own (index 0). `accept`
 * says of an unknown id whether it may be added. `changed` counts entries added or replaced. An
 * own entry from an earlier life with a higher generation raises ours above it. An entry without a host, of a node that has just started,
 * leaves the one that is known. Errors:
 * RD_EPROTO (nothing changed), RD_ENOMEM, RD_ETOOBIG. */
enum rd_err members_merge(struct members *members, struct resp_slice entries,
                          bool (*accept)(void *arg, const struct node_id *id), void *arg,
                          uint32_t *changed);

/* Unpacks `entries` into `*out` (overwritten), in their order, which must be that of ids. Free
 * with members_free. Errors: RD_EPROTO, RD_ETOOBIG, RD_ENOMEM. */
enum rd_err members_unpack(struct resp_slice entries, struct members *out);

/* Appends the packed entry of one member. Error: RD_ENOMEM. */
enum rd_err members_encode_one(const struct member *member, struct buf *out);

/* Asserts the invariants: each member is there once, and is found. O(count^2). */
void members_check(const struct members *members);

#endif
