/* What an old disk says of a key, and what a cluster that went on without it makes of that.
 *
 * A cluster that has lost all replicas of a key knows nothing of it, and neither does one that has
 * forgotten its deletion (reap.h). So an old object can be merged where something of the key is
 * there that the old disk knew, or where the cluster has forgotten nothing since the disk was lost
 * (estate.h says when). What was written or deleted later, without knowledge of the old object, has
 * replaced it.
 *
 * Dots stay as they are: the disks of several lost nodes can be adopted in any order, each any
 * number of times.
 *
 * A collection with nodes goes in pieces (object_diff), each a request of its own. With the first
 * one the cluster learns of all its writes, so it takes the others whatever is written meanwhile.
 * But it does not wait for them for ever: once reaping has closed the gaps, the missing elements
 * count as deleted. So a last request may have the collection's outline. That changes nothing, and
 * is answered ADOPTION_KNOWN if the key has exactly those elements, else ADOPTION_CHANGED. */
#ifndef RD_REPLICATION_VALUES_ADOPTION_H
#define RD_REPLICATION_VALUES_ADOPTION_H

#include "replication/values/object.h"
#include "replication/values/ring/node_id.h"

/* Numbers are what clients are answered. */
enum adoption {
    ADOPTION_KNOWN,  /* the cluster has all that the old object says */
    ADOPTION_TAKEN,  /* the key has what the old object says, from now on */
    ADOPTION_LATER,  /* the key was written or deleted later: that stays */
    ADOPTION_UNSURE, /* the key may have been deleted later, and that be forgotten: it stays away */
    ADOPTION_CHANGED, /* a hash, set, sorted set or list that was changed later, or made anew: the
                       * old elements stay away */
    ADOPTION_FLUSHED, /* a truncation of its database covers its values, or some: they stay away */
    ADOPTION_COUNT
};

/* A request to the cluster, about one key. */
struct adoption_args {
    struct node_id from;  /* whose disk it is */
    bool wanted;          /* even if the key may have been deleted since, or was changed */
    struct object object; /* owned */
};

/* Appends the request for a row of that disk: the node's own copy of a key, or a hint. Errors:
 * RD_ENOMEM; of a hint those of hint_decode. */
enum rd_err adoption_pack(const struct node_id *from, bool wanted, bool is_hint,
                          const struct blob *row, struct buf *out);

/* Reads it into `*out` (overwritten); free the object. Errors: those of object_decode;
 * RD_EPROTO also if it has nodes. */
enum rd_err adoption_unpack(struct resp_slice packed, struct adoption_args *out);

/* Says what becomes of args->object, where the cluster has `known`. `remembers`: it has forgotten
 * nothing since the disk was lost. If the object is to be taken, merging it does that. */
enum adoption adoption_judge(const struct object *known, const struct adoption_args *args,
                             bool remembers);

#endif
