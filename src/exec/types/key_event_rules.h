/* Which keyspace events a command causes, as data in its row. table/key_events.c applies the rules.
 * Names and order are those of Redis: redis-tests/commands/check_events.c compares them.
 *
 * Three events need no rule: `new` when a key comes into being, `del` when a command leaves nothing
 * of it, and `keymiss` when a command that only reads does not find it. */
#ifndef RD_EXEC_TYPES_KEY_EVENT_RULES_H
#define RD_EXEC_TYPES_KEY_EVENT_RULES_H

#include <stdint.h>

#include "exec/types/event_classes.h"

/* What must hold for the event, beside that the reply is no error. */
enum event_condition {
    IF_ANSWERED, /* the reply is not nil */
    IF_POSITIVE, /* the reply is OK, or a number above 0 */
    IF_MATCHED,  /* the reply is not nil, and no array of only nils */
    IF_NUMBERED, /* the string or array that is replied has a digit in it */
    IF_EXISTED,  /* the key was there before */
    IF_REMAINS,  /* the key is there afterwards, and the reply is not nil or 0 */
    IF_GONE,     /* it was there, and is not any more; no other `del` follows */
    IF_REPLACED, /* a string was written */
    IF_DIFFERS,  /* the string has other bytes */
    IF_GREW,     /* it has more elements */
    IF_SHRANK,   /* it has fewer */
    IF_TOUCHED,  /* an element that an argument names is new, or has another value or expiry */
    IF_PERSISTS, /* the key has lost its expiry */
    IF_TIMED,    /* a string was written, and no ENX has kept an expiry that it had */
    IF_ADDED,    /* an entry was added to a stream */
    IF_TRIMMED,  /* a stream has not grown, though an entry was added */
    IF_JOINED,   /* the consumer that the command names is new */
    IF_LEFT      /* it is gone */
};

#define EACH_KEY (-1)
#define BEHIND_PAIRS (-1) /* as `option_at`: all behind the last key and its value */

/* A row has its rules in the order in which its events are published. If the first one is for
 * EACH_KEY all are, and the events come key by key. The classes OVERWRITTEN and TYPE_CHANGED also
 * need that the key was there, and the latter that it had another type. */
struct key_event_rule {
    const char *event;
    uint32_t event_class;
    enum event_condition condition;
    int key; /* the number of one of the command's keys (command_key), or EACH_KEY */
    /* The rule holds only if one of these words, separated by spaces, is among the arguments; with
     * '!' in front only if none is. NULL: it always holds. */
    const char *options;
    /* Above 0: the index of the one argument that is looked at. 0: the first one behind the keys.
     * Below 0: all from index -option_at on; of a sorted set, up to the first score. The
     * operand of a condition such as IFEQ, and the pairs behind FIELDS, are passed over. */
    int option_at;
};

#endif
