/* The value of notify-keyspace-events: which keyspace notifications are published. Each letter is
 * one bit. The numbers go to other nodes, so they never change. */
#ifndef RD_EXEC_TYPES_EVENT_CLASSES_H
#define RD_EXEC_TYPES_EVENT_CLASSES_H

#include <stdint.h>

#include "base/buf.h"
#include "resp/slice.h"

enum event_class {
    EVENTS_GENERIC = 1 << 0,      /* g */
    EVENTS_STRING = 1 << 1,       /* $ */
    EVENTS_LIST = 1 << 2,         /* l */
    EVENTS_SET = 1 << 3,          /* s */
    EVENTS_HASH = 1 << 4,         /* h */
    EVENTS_ZSET = 1 << 5,         /* z */
    EVENTS_EXPIRED = 1 << 6,      /* x */
    EVENTS_EVICTED = 1 << 7,      /* e */
    EVENTS_STREAM = 1 << 8,       /* t */
    EVENTS_MODULE = 1 << 9,       /* d: JSON documents and Bloom filters */
    EVENTS_NEW = 1 << 10,         /* n */
    EVENTS_KEYSPACE = 1 << 11,    /* K: published on the channel of the key */
    EVENTS_KEYEVENT = 1 << 12,    /* E: published on the channel of the event */
    EVENTS_MISS = 1 << 13,        /* m */
    EVENTS_OVERWRITTEN = 1 << 14, /* o: the whole value of a key was replaced */
    EVENTS_TYPE_CHANGED = 1 << 15 /* c: by one of another type */
};

/* Parses letters such as "KEA". False: one of them names no class. */
bool event_classes_parse(struct resp_slice text, int64_t *out);

/* Appends the letters, in the order in which Redis shows them. Error: RD_ENOMEM. */
enum rd_err event_classes_show(int64_t classes, struct buf *out);

#endif
