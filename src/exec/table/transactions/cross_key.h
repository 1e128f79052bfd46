/* One key of a command on several slots (cross_slot.h), and the requests about it. A key has one
 * request in flight at most. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_CROSS_KEY_H
#define RD_EXEC_TABLE_TRANSACTIONS_CROSS_KEY_H

#include "replication/core/client_op.h"
#include "replication/core/rmw_port.h"

/* How the requests of one command are made. */
struct cross_port {
    /* Gives the node a request about key number `index`, and borrows it. The answer comes in a
     * later call; CLIENT_CONTINUE has none. Error: RD_ENOMEM, nothing was sent. */
    enum rd_err (*submit)(void *arg, uint32_t index, struct client_request *request);
    void *arg;
    int proto;         /* of replies */
    bool is_move;      /* as in struct transaction */
    uint32_t lease_ms; /* of reservations */
};

/* What a key holds. */
struct cross_value {
    struct blob *bytes;  /* a reference: a string, or what DUMP replies; NULL: nothing */
    bool is_collection;  /* it has bytes only if it was dumped */
    uint64_t expires_ms; /* wall time; 0: never */
};

/* The reply that a key which is being read waits for. */
enum cross_awaited { CROSS_OBJECT, CROSS_EXPIRY, CROSS_DUMP };

struct cross_key {
    struct resp_slice name; /* as it is stored; borrowed */
    uint32_t index;
    uint64_t connection; /* as in struct client_request */
    bool is_reserved;
    enum cross_awaited awaited;
    uint64_t version;    /* as for transaction_watch; of `value` */
    bool has_history;    /* with version 0: nor must the key have come and gone, */
    uint64_t history;    /* as for transaction_watch_since */
    bool has_truncation; /* nor its database have been flushed, */
    uint64_t truncation; /* as for transaction_watch_flushes */
    uint64_t interval;   /* as of HOLD_ASKS_INTERVAL; 0: it may be written after a flush too */
    struct cross_value value;
    struct rmw_key place; /* what the command has made of it */
    struct buf reply;     /* of its part of a command on documents */
};

/* Flags of a command for the key's owner. */
enum {
    CROSS_READS = 1,        /* it changes nothing, and waits for no reservation */
    CROSS_IF_UNCHANGED = 2, /* it runs only if the key still has `version` */
    CROSS_RESERVES = 4,     /* it begins or renews a reservation; any other ends that */
    CROSS_IN_INTERVAL = 8   /* it gets RD_EAGAIN if the key's `interval` is over */
};

/* All that send a request return RD_ENOMEM or RD_ETOOLARGE if they could not. */

/* Sends a request as it is, but for its key. */
enum rd_err cross_key_submit(const struct cross_port *port, const struct cross_key *key,
                             struct client_request *request);

/* Sends a command to the key's owner. */
enum rd_err cross_key_command(const struct cross_port *port, struct cross_key *key,
                              const struct resp_slice *argv, size_t argc, unsigned flags);

/* The same for one whose only argument is the key. */
enum rd_err cross_key_ask(const struct cross_port *port, struct cross_key *key, const char *name,
                          unsigned flags);

/* Has the owner store the value of `place` within the key's interval, or delete the key.
 * `is_dump`: it is a collection. */
enum rd_err cross_key_write(const struct cross_port *port, struct cross_key *key, bool is_dump,
                            unsigned flags);

/* The reply of such a command, borrowed. Empty: it has not run, since the key has changed. */
struct resp_slice cross_key_reply(const struct client_reply *reply);

/* Sets `version` and `value` to what a read has found. A collection gets no bytes. */
void cross_key_take_object(struct cross_key *key, const struct object *object, uint64_t now_ms);

/* Gives it those. If `object` lacks elements the owner is asked, with `flags`: then `awaited` is
 * not CROSS_OBJECT. */
enum rd_err cross_key_dump(const struct cross_port *port, struct cross_key *key,
                           const struct object *object, uint64_t now_ms, unsigned flags);

/* Goes on with the owner's reply, which is not empty. `awaited`: likewise. */
enum rd_err cross_key_on_dump(const struct cross_port *port, struct cross_key *key,
                              struct resp_slice reply);

/* Ends its reservation, if it has one. */
void cross_key_release(const struct cross_port *port, struct cross_key *key);

/* Frees what it owns. */
void cross_key_free(struct cross_key *key);

#endif
