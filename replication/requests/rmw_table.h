/* The keys that have a turn at this node (op_rmw.h), found by name. */
#ifndef RD_REPLICATION_REQUESTS_RMW_TABLE_H
#define RD_REPLICATION_REQUESTS_RMW_TABLE_H

#include "base/blob.h"
#include "base/pool.h"
#include "resp/slice.h"

struct asker;
struct multi;
struct request;

#define RMW_BUCKETS 4096 /* a power of two; max_requests bounds the keys in them */
#define RMW_LISTED 16    /* turns that wait for each other's rows to come from memory */
#define RMW_DEFERRED 32  /* peers' reads that wait for the end of a turn */
#define RMW_DOUBTED 256  /* partitions for which the turns of suspect members are noted apart */

/* A key that has a turn, or whose turn has just ended. */
struct rmw_key {
    struct rmw_key *next_in_bucket;
    struct rmw_key *prev, *next; /* of all */
    uint64_t hash;
    uint32_t stand_ins;    /* of the turn that has ended, as in struct client_reply */
    struct blob *key;      /* owned reference */
    struct request *head;  /* whose request the turn is; NULL: it has ended */
    struct request *batch; /* list: those that share it */
    struct request *waiting, *last_waiting;
    enum rd_err err; /* how it ended */
    char *text;      /* owned: what the batch is told of an error; NULL: no more than `err` says */
    struct rmw_key *next_over;
    bool wrote;           /* the turn that ended last did */
    bool at_home;         /* this node is a home of the key; else it stands in for one */
    uint32_t most_shared; /* requests in the next turn; 0: RMW_BATCH */
    uint32_t deferred_count;
    struct asker *deferred; /* owned, room for RMW_DEFERRED; NULL until it is needed */
};

/* Part of the coordinator. Zeroed but for `secret`: no key has a turn. */
struct rmw_table {
    struct rmw_key *keys;     /* list, owned */
    struct rmw_key **buckets; /* owned: RMW_BUCKETS chains of them; NULL before the first */
    struct rmw_key *over;     /* list: turns that have ended and not been cleared up */
    struct multi *multis;     /* list: transactions that can go on */
    uint64_t secret;          /* of the keys' hash: clients choose them */
    uint64_t computed;        /* so many places have been filled */
    uint64_t contested_us;    /* when a later home's turn, or a hint, was last seen; 0: never */
    uint64_t backlog_us;      /* and a hint of what this node missed while it was away; 0: never */
    uint64_t doubted_us[RMW_DOUBTED]; /* when a suspect last had one, by partition; 0: never */
    uint64_t catching_up_us;          /* until then: see write_targets_lag */
    uint64_t listed[RMW_LISTED];      /* ids of heads and transactions, for op_confirm_run */
    uint32_t listed_count;
    struct pool spare_rmws, spare_keys;
    uint64_t used[RMW_BUCKETS / 64]; /* a bit for each bucket that has a key: spares a look at it */
};

/* The entry of a key, or NULL. */
struct rmw_key *rmw_table_find(const struct rmw_table *table, struct resp_slice name);

/* Adds an entry for a key that has none, and takes a reference of its name. NULL without memory. */
struct rmw_key *rmw_table_add(struct rmw_table *table, struct blob *name);

/* Frees one entry, or all and the table's pools. The requests in them are not touched. */
void rmw_table_remove(struct rmw_table *table, struct rmw_key *key);
void rmw_table_free(struct rmw_table *table);

#endif
