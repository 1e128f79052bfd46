/* A caller: a client library with one connection, for a fiber. It connects when it has something
 * to send, and gives up when its patience ends. */
#ifndef RD_SIM_SERVERS_CALLER_H
#define RD_SIM_SERVERS_CALLER_H

#include "sim/servers/site.h"

struct caller {
    struct site *site;
    int host, node, port;
    uint64_t patience_us;  /* for a handshake, and for all replies to what it has sent */
    bool may_despair;      /* see site->despair_us */
    bool follows_sentinel; /* it asks for the master, and goes there */

    uint64_t connection;       /* a number of its own for each; 0: there is none */
    int database;              /* that the connection has selected */
    struct tcp_socket *socket; /* NULL: there is none */
    struct buf out, in;        /* what has yet to be sent; to be parsed */
    uint64_t deadline_us;
    int favourite, master; /* the site's, when it last looked */
};

/* A caller on the near host, at the standalone port of `node`. End it with caller_hang_up. */
struct caller caller_at(struct site *site, int node, uint64_t patience_us);

/* Connects, unless it is connected, and selects the database. False: it has hung up. */
bool caller_connect(struct caller *caller, int database);

/* Queues a command, which is a line as redis-cli takes it. */
[[gnu::format(printf, 2, 3)]] void caller_add(struct caller *caller, const char *format, ...);

/* Sends what is queued but its last `kept_bytes`, and begins to wait. False: it has hung up. */
bool caller_send(struct caller *caller, size_t kept_bytes);

/* Returns the next reply or message, a new blob. NULL: the node has closed the connection, or the
 * time is up; it has then hung up. */
struct blob *caller_receive(struct caller *caller);

/* All of these for one command, in the database that it has. */
[[gnu::format(printf, 2, 3)]] struct blob *caller_ask(struct caller *caller, const char *format,
                                                      ...);

/* Closes the connection, if there is one, and frees the buffers. */
void caller_hang_up(struct caller *caller);

/* Hangs up, and chooses another node: the master, or a random one. */
void caller_go_elsewhere(struct caller *caller);

/* Between requests: may hang up for a new favourite, a new master, or no reason. */
void caller_wander(struct caller *caller);

/* What an error says of a write. */
enum caller_outcome { CALLER_REPLIED, CALLER_NOT_RUN, CALLER_UNKNOWN };

/* Tells the errors of a node that cannot serve from other replies, and counts them. NULL is
 * unknown. Fails the run at one that a standalone port must not give. */
enum caller_outcome caller_outcome(const struct caller *caller, const struct blob *reply);

/* Asks `node` until it replies without an error, and returns that reply. The command must be safe
 * to repeat. Fails the run after a minute. */
[[gnu::format(printf, 4, 5)]] struct blob *caller_insist(struct site *site, int node, int database,
                                                         const char *format, ...);

#endif
