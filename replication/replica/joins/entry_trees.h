/* What an entry has beside its row while its collection has nodes, or is waited for. Private to
 * this folder. */
#ifndef RD_REPLICATION_REPLICA_JOINS_ENTRY_TREES_H
#define RD_REPLICATION_REPLICA_JOINS_ENTRY_TREES_H

#include "replication/replica/replica_private.h"
#include "replication/replica/trees/node_snapshot.h"

#define ENTRY_MOST_STALLED 1024

struct entry_trees {
    struct tree_user user; /* first: the cache knows its address */
    struct tree_source source;
    struct replica *replica;
    struct replica_entry *entry;
    struct collection *settled; /* a reference: the version whose nodes the cache has; or NULL */
    struct waiter *stalled;     /* list, the newest first */
    uint32_t stalled_count;
    bool is_listed, is_due; /* among the replica's `waiting`, which pins it; to be served again */
    struct entry_trees *prev, *next;
    bool is_pulling, has_pulled_all;
    uint64_t pulls_ended, pull_began_us;
    struct long_join *long_join; /* owned, or NULL */
    uint64_t joined_us;          /* when that has ended, */
    bool has_changed;            /* and whether the entry has changed since */
    struct tree_damage damage;   /* a node that is to be discarded */
    uint32_t damages, discards;  /* so many were found, and given up */
};

/* Returns those of an entry, which are made if need be; NULL without memory. */
struct entry_trees *entry_trees_open(struct replica *replica, struct replica_entry *entry);

/* Puts them among the replica's `waiting`, which pins their entry. */
void entry_trees_list(struct entry_trees *trees);

/* The same, and has their waiters served again. */
void entry_trees_make_due(struct entry_trees *trees);

/* Gives up their long join, if there is one. */
void entry_trees_end_join(struct entry_trees *trees);

#endif
