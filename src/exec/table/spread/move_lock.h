/* The lock that a node takes before it copies a large key (move_set.h), so that the other nodes
 * wait, and then find the key moved. A node has one, and so copies one large key at a time.
 *
 *     FREE --> ASKED --> HELD --> RELEASED --> FREE
 *                +--> FREE, if that fails
 *
 * It is a reservation (replication/owner/leases/reservation.h) of a name that follows from the
 * key's, in the whole database. That name is never written. The reservation ends when its node
 * dies, or has not renewed it for MOVE_LOCK_LEASE_MS. Two nodes may hold it then, which costs only
 * work: key_move.h does not rely on it. */
#ifndef RD_EXEC_TABLE_SPREAD_MOVE_LOCK_H
#define RD_EXEC_TABLE_SPREAD_MOVE_LOCK_H

#include "exec/table/transactions/cross_key.h"
#include "replication/values/ring/database.h"

#define MOVE_LOCK_LEASE_MS 5000

enum move_lock_state { MOVE_LOCK_FREE, MOVE_LOCK_ASKED, MOVE_LOCK_HELD, MOVE_LOCK_RELEASED };

/* Zeroed but for `submit` and `arg` of its port: it is free. It owns nothing, and has one request
 * in flight at most. Times are monotonic. */
struct move_lock {
    struct cross_port port;
    enum move_lock_state state;
    /* The rest is private. */
    struct cross_key key;
    bool is_asking;
    uint64_t asked_us;
    uint8_t name[DATABASE_HEAD_BYTES + sizeof "redynamo-move:0123456789abcdef"];
};

/* Asks for the free lock of a stored key, which has either name. The answer comes when no other
 * node holds it. Error: RD_ENOMEM, it stays free. */
enum rd_err move_lock_take(struct move_lock *lock, struct resp_slice key, uint64_t now_us);

/* Takes the answer to its request. */
void move_lock_on_reply(struct move_lock *lock, const struct client_reply *reply);

/* Renews a lock that is held, if that is due. */
void move_lock_tick(struct move_lock *lock, uint64_t now_us);

/* Gives it up, also while it is only asked for. It is free when its owner has answered. */
void move_lock_release(struct move_lock *lock);

#endif
