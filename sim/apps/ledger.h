/* The ledger of one key: what calls have done to each of its elements, and what readers have seen.
 * The elements may also be increments, or the entries that a group has yet to deliver.
 *
 * It checks, for each element on its own:
 *
 * - lost: what an acknowledged call has put is there, unless a call may have removed it;
 * - back: what an acknowledged call has removed or replaced is not there;
 * - added twice, invented: nothing is there more often than it was put;
 * - handed out twice: no two calls that stand in one order have taken the same;
 * - stale: a read shows the same, of the calls that were acknowledged before it. */
#ifndef RD_SIM_APPS_LEDGER_H
#define RD_SIM_APPS_LEDGER_H

#include "sim/apps/audit.h"

enum entry_kind {
    ENTRY_PUT,
    ENTRY_REMOVED, /* the call has found the element, and removed it */
    ENTRY_TAKEN,   /* the same, and no other client is to get it */
    ENTRY_DELETED, /* the call has deleted the key, whatever it held */
    ENTRY_READ,    /* the call has seen this value; 0: that the element is absent */
    ENTRY_FOUND    /* it is there in the end; once for each time that it is */
};

struct ledger_entry {
    enum entry_kind kind;
    const struct app_call *call; /* NULL of ENTRY_FOUND */
    char name[APP_NAME_BYTES];
    int64_t value; /* above 0; of a removal 0 too: it has not said which */
};

/* Begins with the first five filled in, and the rest zeroed. */
struct ledger {
    const char *key;     /* as in struct app_type */
    const char *what;    /* for messages: "job", "field" */
    enum fact fact;      /* that its changes count as */
    enum excuse removal; /* why removals of this key need not be exact, if there is a reason */
    enum excuse loss;    /* why it may lose elements whose own copies have stayed, if it may */
    struct ledger_entry *entries; /* owned */
    size_t count, cap;
};

/* Adds an entry, unless the same call has made the same one. The name is copied. */
void ledger_add(struct ledger *ledger, enum entry_kind kind, const struct app_call *call,
                struct resp_slice name, int64_t value);

/* Checks all, and frees the entries. `is_readable`: the key's end is known, and in the ledger. */
void ledger_check(struct ledger *ledger, struct audit *audit, bool is_readable);

#endif
