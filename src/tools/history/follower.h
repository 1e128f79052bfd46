/* A follower keeps a change stream of one node open, in a thread of its own, and makes the backups
 * that the stream is based on (cut.h). After any failure it begins anew, with another stream.
 *
 *     OFFLINE --> IDLE --follower_ask--> ASKED --> FETCHING --> ANSWERED --follower_take--> IDLE
 *
 * All functions are called with the lock of the group held. */
#ifndef RD_TOOLS_HISTORY_FOLLOWER_H
#define RD_TOOLS_HISTORY_FOLLOWER_H

#include <pthread.h>

#include "tools/backup/cluster_members.h"
#include "tools/history/coverage.h"
#include "tools/history/row_spool.h"

/* What all followers of a history share. */
struct follower_group {
    const char *folder;
    struct connection_options login; /* its address is not used */
    uint64_t keep_ms;                /* as in --keep */
    uint64_t series_ms;              /* a full backup is made when the last one is so old, */
    uint64_t series_bytes;           /* or the incremental ones exceed both it and this */
    bool (*make_room)(void *arg);    /* on a full disk, without the lock; false: it cannot */
    void *make_room_arg;
    pthread_mutex_t lock;   /* guards what follows, and all followers */
    pthread_cond_t changed; /* by the monotonic clock; is told of each new state */
    uint64_t saved_cuts;    /* so many complete ones are on disk; the nodes are told of each */
    unsigned log;           /* the number of the open one; a new one brings new backups */
    bool is_measured;       /* `coverage` is known, and the nodes are told of it too */
    struct coverage coverage;
};

/* A node's part of a cut. Begins zeroed; free it with follower_answer_free. */
struct follower_answer {
    struct cut_part part; /* it does not count if it was late */
    uint64_t answered_us; /* monotonic: the cut was made before then */
    struct row_spool rows;
    struct cluster_members members;
    unsigned write_quorum;
};

enum follower_state {
    FOLLOWER_OFFLINE,
    FOLLOWER_IDLE,
    FOLLOWER_ASKED,
    FOLLOWER_FETCHING, /* the node has made its cut */
    FOLLOWER_ANSWERED
};

struct follower; /* opaque */

/* Prepares the lock and the condition of a group. Error: RD_ENOMEM. */
enum rd_err follower_group_init(struct follower_group *group);

/* Waits until the group is told of a change, or until that monotonic time. */
void follower_group_wait(struct follower_group *group, uint64_t until_us);

/* Starts one for a member, which is copied. It borrows `group`. NULL: there is no memory. */
struct follower *follower_start(struct follower_group *group, const struct cluster_member *member);

/* The member that it follows; borrowed. */
const struct cluster_member *follower_member(const struct follower *follower);

/* Tells it the member's present address. If the member was removed, the follower ends. */
void follower_update(struct follower *follower, const struct cluster_member *member);

/* Its state. */
enum follower_state follower_state(const struct follower *follower);

/* If it is idle, has it make a cut, which began at that monotonic time. Tell the group
 * afterwards. */
void follower_ask(struct follower *follower, uint64_t began_us);

/* True if its node has made the cut that began then in time, or can still do so at `now_us`. */
bool follower_is_in_time(const struct follower *follower, uint64_t began_us, uint64_t now_us);

/* Takes over the answer of one that has answered, into a zeroed `*out`. */
void follower_take(struct follower *follower, struct follower_answer *out);

/* Frees it and returns true, if it has ended. */
bool follower_collect(struct follower *follower);

/* Frees what it owns; it is zeroed again. The lock is not needed. */
void follower_answer_free(struct follower_answer *answer);

#endif
