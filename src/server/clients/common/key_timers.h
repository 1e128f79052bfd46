/* A timer for each of some keys, found by the key's name. */
#ifndef RD_SERVER_CLIENTS_COMMON_KEY_TIMERS_H
#define RD_SERVER_CLIENTS_COMMON_KEY_TIMERS_H

#include <stddef.h>
#include <stdint.h>

#include "resp/slice.h"

struct event_base;

/* What the owner keeps with a timer; zero at first. */
struct key_timer {
    struct resp_slice key; /* the timer's own copy */
    uint64_t number, count;
};

/* The owner sets all but `timers`, which is NULL at first. */
struct key_timers {
    struct event_base *base;
    uint64_t seed; /* random: so nobody can choose names that are hard to find in memory */
    /* The time has come. The timer is removed afterwards, and must not be by this function. */
    void (*on_time)(void *arg, const struct key_timer *timer);
    void *arg;
    struct key_timer_entry *timers;
};

/* The timer of `key`, or NULL. */
struct key_timer *key_timers_find(const struct key_timers *timers, struct resp_slice key);

/* Starts one for a key that has none, to go off `ms` from now. NULL: there is no memory for it. */
struct key_timer *key_timers_add(struct key_timers *timers, struct resp_slice key, uint64_t ms);

/* Stops and frees one; all of them. */
void key_timers_remove(struct key_timers *timers, struct key_timer *timer);
void key_timers_clear(struct key_timers *timers);

/* How many there are. */
size_t key_timers_count(const struct key_timers *timers);

#endif
