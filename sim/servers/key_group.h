/* A group: a few keys that several clients use together, and the commands on them. It is judged by
 * serial_order.h, and takes only so many commands as that search can order quickly.
 *
 * The model runs no command on a whole database. But a group that has a database to itself knows
 * all its keys: DBSIZE is EXISTS of them, and FLUSHDB is one DEL. */
#ifndef RD_SIM_SERVERS_KEY_GROUP_H
#define RD_SIM_SERVERS_KEY_GROUP_H

#include "sim/servers/caller.h"

enum group_kind {
    GROUP_WHOLE,   /* in database 0 of the standalone port */
    GROUP_SPREAD,  /* likewise, with the prefix s: */
    GROUP_SHARDED, /* in database 0 of `port` */
    GROUP_COUNTED, /* alone in its database */
    GROUP_FLUSHED, /* in a database with so many other keys that a flush truncates it */
    GROUP_KINDS
};

struct key_group {
    enum group_kind kind;
    unsigned number;
    int database;    /* as `port` numbers it */
    struct op **ops; /* owned, but not each: those that may matter, oldest first */
    size_t count, cap;
    size_t open_count; /* of the commands that have no reply, so far or for good */
    bool has_unknown;
    /* A plain SET may have run at a node that was cut off. It leaves the increments that it has not
     * seen, which no serial order does. */
    bool has_lone_set;
};

enum group_verb {
    GROUP_PLAIN,
    GROUP_SET,
    GROUP_TRANSACTION,
    GROUP_SCRIPT,
    GROUP_BLOCK,
    GROUP_DBSIZE,
    GROUP_FLUSH
};

/* A command that a client has queued. */
struct group_call {
    enum group_verb verb;
    struct op *op;
    unsigned early_replies; /* that come before its own: those to MULTI, and QUEUED */
};

/* True if the group takes no more commands. */
bool key_group_is_full(const struct key_group *group);

/* Draws a command, and queues it at a caller that is connected to the group's database. One that
 * `is_alone` in its pipeline may be a flush. */
struct group_call key_group_draw(struct key_group *group, struct caller *caller, bool is_alone);

/* The same of a write that can be part of a run (write_run.h). */
struct group_call key_group_draw_short_write(struct key_group *group, struct caller *caller);

/* Queues a transaction that reads all keys. */
struct group_call key_group_read_all(struct key_group *group, struct caller *caller);

/* Receives the call's reply. False: the caller is to go elsewhere. Its later calls must be ended
 * too, in their order. */
bool key_group_await(struct key_group *group, struct caller *caller, struct group_call call);

/* Ends a call that has not been sent in full, and so must never run. */
void key_group_withdraw(struct key_group *group, struct site *site, struct group_call call);

/* Fails the run unless the replies have a serial order. Frees the group's list. */
void key_group_judge(struct key_group *group, struct site *site);

#endif
