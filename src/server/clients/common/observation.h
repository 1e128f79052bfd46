/* What keyspace notifications, client-side caching, MONITOR and HOTKEYS keep in a call, and the
 * points at which they are called. observers.h joins the four.
 *
 * While none of them is in use clients->observed is false, no hook is called, and all of this stays
 * zero. The hooks are pointers because the four use calls and connections themselves. */
#ifndef RD_SERVER_CLIENTS_COMMON_OBSERVATION_H
#define RD_SERVER_CLIENTS_COMMON_OBSERVATION_H

#include <stdint.h>

#include "exec/types/command.h"

struct call;
struct client;
struct client_reply;
struct clients;

struct observation {
    bool begun;         /* the hook `begin` has seen the call, so `end` is to see it too */
    bool announces;     /* its events are wanted, and its arguments are kept for them */
    bool by_hand;       /* it names its events itself, with keyspace_announce */
    bool missed;        /* the last key that it has read was absent */
    bool reads_first;   /* SET has to find out whether the key is new */
    bool reads;         /* its client may cache the reply */
    bool holds_back;    /* invalidations for its client wait until it has ended */
    bool takes;         /* it waits for elements, and its attempt to take one is under way */
    bool tracks_script; /* the keys that its scripts read are to be noted, */
    uint64_t changes;   /* and tracking had counted so many changes when it began */
    struct held_invalidations *held; /* owned; NULL: none wait */
    struct hot_call *hot;            /* owned (hot_count.h); NULL: HOTKEYS does not count it */
    /* The command's own, while call->on_reply is that of keyspace.c. */
    enum call_progress (*on_reply)(struct call *call, uint32_t part, struct client_reply *reply);
};

struct observer_hooks {
    void (*begin)(struct call *call);                  /* it is about to run */
    void (*end)(struct call *call);                    /* its reply is written */
    void (*drop)(struct call *call);                   /* it is freed without having ended */
    void (*leave)(struct client *client, bool closes); /* RESET, or the connection closes */
};

#endif
