/* A hash table of libevent's timers. See key_timers.h. */
#define HASH_NONFATAL_OOM 1
#include "server/clients/common/key_timers.h"

#include <event2/event.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/hash.h"

struct key_timer_entry {
    struct key_timer timer; /* first: the owner knows an entry by it */
    UT_hash_handle hh;
    struct key_timers *timers;
    struct event *event; /* owned */
    uint8_t name[];
};

static unsigned hash_of(const struct key_timers *timers, struct resp_slice key) {
    return (unsigned)hash_xxh64(key.data, key.len, timers->seed);
}

struct key_timer *key_timers_find(const struct key_timers *timers, struct resp_slice key) {
    struct key_timer_entry *entry = NULL;
    HASH_FIND_BYHASHVALUE(hh, timers->timers, key.data, key.len, hash_of(timers, key), entry);
    return entry == NULL ? NULL : &entry->timer;
}

static void free_entry(struct key_timer_entry *entry) {
    if (entry->event != NULL) {
        event_free(entry->event);
    }
    free(entry);
}

static void on_event(evutil_socket_t fd, short what, void *arg) {
    struct key_timer_entry *entry = arg;
    (void)fd, (void)what;
    entry->timers->on_time(entry->timers->arg, &entry->timer);
    key_timers_remove(entry->timers, &entry->timer);
}

struct key_timer *key_timers_add(struct key_timers *timers, struct resp_slice key, uint64_t ms) {
    const struct timeval delay = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};
    struct key_timer_entry *entry = calloc(1, sizeof *entry + key.len);
    if (entry == NULL) {
        return NULL;
    }
    if (key.len > 0) {
        memcpy(entry->name, key.data, key.len);
    }
    entry->timer.key = (struct resp_slice){entry->name, key.len};
    entry->timers = timers;
    entry->event = evtimer_new(timers->base, on_event, entry);
    if (entry->event != NULL && evtimer_add(entry->event, &delay) == 0) {
        HASH_ADD_KEYPTR_BYHASHVALUE(hh, timers->timers, entry->name, key.len, hash_of(timers, key),
                                    entry);
    }
    if (entry->hh.tbl == NULL) {
        free_entry(entry);
        return NULL;
    }
    return &entry->timer;
}

void key_timers_remove(struct key_timers *timers, struct key_timer *timer) {
    struct key_timer_entry *entry = (struct key_timer_entry *)timer;
    HASH_DELETE(hh, timers->timers, entry);
    free_entry(entry);
}

void key_timers_clear(struct key_timers *timers) {
    struct key_timer_entry *entry = timers->timers;
    HASH_CLEAR(hh, timers->timers);
    while (entry != NULL) {
        struct key_timer_entry *next = entry->hh.next;
        free_entry(entry);
        entry = next;
    }
}

size_t key_timers_count(const struct key_timers *timers) {
    return HASH_COUNT(timers->timers);
}
