/* See move_lock.h. */
#include "exec/table/spread/move_lock.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"

#define RENEWAL_US 1000000
#define CONNECTION UINT64_MAX /* no client has it */

/* Any command will do that changes nothing. */
static enum rd_err ask(struct move_lock *lock, unsigned flags) {
    const enum rd_err err = cross_key_ask(&lock->port, &lock->key, "type", flags);
    lock->is_asking = err == RD_OK;
    return err;
}

enum rd_err move_lock_take(struct move_lock *lock, struct resp_slice key, uint64_t now_us) {
    assert(lock->state == MOVE_LOCK_FREE);
    const struct resp_slice shown = database_shown(key);
    database_head(database_selected(key), lock->name);
    (void)snprintf((char *)lock->name + DATABASE_HEAD_BYTES,
                   sizeof lock->name - DATABASE_HEAD_BYTES, "redynamo-move:%016" PRIx64,
                   hash_xxh64(shown.data, shown.len, 0));
    lock->key.name = (struct resp_slice){lock->name, sizeof lock->name - 1};
    lock->key.connection = CONNECTION;
    lock->port.proto = 2;
    lock->port.lease_ms = MOVE_LOCK_LEASE_MS;
    lock->asked_us = now_us;
    const enum rd_err err = ask(lock, CROSS_RESERVES);
    lock->state = err == RD_OK ? MOVE_LOCK_ASKED : MOVE_LOCK_FREE;
    return err;
}

/* Without memory the next request about the same database takes the reservation's place. */
static void go_on_releasing(struct move_lock *lock) {
    if (!lock->is_asking && (!lock->key.is_reserved || ask(lock, CROSS_READS) != RD_OK)) {
        lock->state = MOVE_LOCK_FREE;
    }
}

void move_lock_on_reply(struct move_lock *lock, const struct client_reply *reply) {
    assert(lock->is_asking);
    lock->is_asking = false;
    lock->key.is_reserved = reply->is_paused;
    if (lock->state == MOVE_LOCK_ASKED) {
        lock->state = reply->err == RD_OK ? MOVE_LOCK_HELD : MOVE_LOCK_FREE;
    } else if (lock->state == MOVE_LOCK_RELEASED) {
        go_on_releasing(lock);
    }
}

/* A renewal waits for nobody: the copy is under way. */
void move_lock_tick(struct move_lock *lock, uint64_t now_us) {
    if (lock->state == MOVE_LOCK_HELD && !lock->is_asking &&
        now_us - lock->asked_us >= RENEWAL_US) {
        lock->asked_us = now_us;
        (void)ask(lock, CROSS_READS | CROSS_RESERVES);
    }
}

void move_lock_release(struct move_lock *lock) {
    lock->state = MOVE_LOCK_RELEASED;
    go_on_releasing(lock);
}
