/* One connection: bytes in, commands, replies in order, bytes out.
 *
 * Commands are taken as long as the pace allows, fewer than CLIENT_MAX_IN_FLIGHT are unfinished, none of them is a barrier that waits, and less
 * than CLIENT_MAX_UNSENT_BYTES of replies wait for the peer to take them or are to be expected; else bytes stay in the socket, which slows the peer
 * down. How long the reply to a command will be nobody knows before it has come: it is taken to be as long as the last ones were, and what a read
 * has brought in vain is let go (call.c). So what is kept for a peer that reads is little more than
 * CLIENT_MAX_UNSENT_BYTES and its largest reply; what the node is reading for it comes on top.
 *
 * Many libraries write a whole pipeline before they read the first reply. To slow such a peer down
 * would stop both sides for ever. So when a peer has taken nothing for CLIENT_PATIENCE_MS, all that
 * it sends is read, and its commands are carried out, as in Redis: the replies that pile up are
 * bounded by client-output-buffer-limit, the commands that wait by client-query-buffer-limit, and
 * all clients together by maxmemory-clients (client_list.c). Once it reads it is as before.
 */
#ifndef RD_SERVER_CLIENTS_CLIENT_H
#define RD_SERVER_CLIENTS_CLIENT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"
#include "exec/table/key_names.h"
#include "exec/table/transaction.h"
#include "resp/command.h"
#include "server/clients/channels.h"
#include "server/clients/large_line.h"

#define CLIENT_MAX_IN_FLIGHT 1024
#define CLIENT_MAX_UNSENT_BYTES (4u << 20)
#define CLIENT_FIRST_EXPECTED_BYTES (256u << 10) /* of a reply, before one has come */
#define CLIENT_STRANGER_UNSENT_BYTES (16u << 10) /* of one that has not said the password yet */
#define CLIENT_ADDRESS_BYTES 64
#define CLIENT_HANDSHAKE_US 10000000 /* for TLS: who has no certificate must not keep others out */
#define CLIENT_TEXT_BYTES 1024       /* of a name, or of what the client's library says of itself */
#define CLIENT_TEXT_TOO_LONG "Client names, library names and versions have at most 1024 bytes."
#define CLIENT_DISCARD_BYTES (1u << 30) /* of a command that was refused as too long */
#define CLIENT_DISCARD_IDLE_US 5000000
#define CLIENT_PATIENCE_MS 50
#define CLIENT_STRANGER_INPUT_BYTES (1u << 20) /* of commands that wait, before the password */
#define CLIENT_TURN_BYTES (1u << 20)           /* of commands, before the loop looks at others */

struct acl_account;
struct call;
struct clients;
struct event;
struct store_feed;
struct tls;
struct tracker;

enum client_reply_mode { CLIENT_REPLY_ON, CLIENT_REPLY_OFF };

struct client {
    struct client *previous, *next; /* all connections, oldest first */
    struct clients *clients;
    uint64_t id; /* never used twice by a process */
    int fd;
    struct tls *tls;                          /* owned; NULL: it speaks plainly */
    bool greeted;                             /* TLS only: the handshake has ended */
    struct event *readable, *writable;        /* owned */
    char address[CLIENT_ADDRESS_BYTES];       /* "ip:port" of the peer */
    char local_address[CLIENT_ADDRESS_BYTES]; /* of our side */

    /* What commands see and change. */
    int proto;
    bool authenticated;
    bool guarded;                /* its calls are checked: access.h */
    struct acl_account *account; /* its user; the default one until it is authenticated */
    bool monotonic;
    uint32_t database; /* SELECT */
    struct transaction transaction;
    struct listener listener; /* what it is subscribed to */
    uint32_t r, w;            /* 0: the node's own */
    enum client_reply_mode reply_mode;
    bool no_evict;  /* maxmemory-clients does not close it */
    bool no_touch;  /* its reads do not count for eviction */
    bool skip_next; /* CLIENT REPLY SKIP: the next command's reply is thrown away */
    char *name, *lib_name, *lib_version; /* owned; NULL: none */
    const struct command *last_command;  /* for CLIENT LIST */
    uint64_t born_us, active_us;         /* monotonic */

    /* CLIENT TRACKING and MONITOR. */
    struct tracker *tracker; /* owned (tracking.h); NULL: it does not track */
    size_t tracked_bytes;    /* in memory for its keys and prefixes */
    bool caching_said;       /* CLIENT CACHING came right before the next command */
    bool is_target;          /* some connection has named it with REDIRECT */
    bool monitors;
    struct client *next_monitor;

    /* DYNCLUSTER BACKUP. */
    struct store_feed *backup; /* owned, and freed by `end_backup`; NULL: none is running */
    void (*end_backup)(struct client *client);

    /* Input. */
    struct buf in;
    struct resp_command_reader reader;
    size_t ahead;                 /* so many of the next commands have had their rows asked for */
    struct key_names names_ahead; /* of these */
    size_t recv_bytes;            /* how much to ask for next time */
    bool reading;                 /* `readable` is armed */
    bool in_read;                 /* the next volley reads from it */
    bool ended;                   /* the peer sends no more */
    bool hungry;                  /* the input holds no whole command */
    size_t turn_bytes;    /* so many of commands may be taken before others have their turn */
    size_t discard_bytes; /* so many more are read and thrown away before it is closed */
    struct large_place large;

    /* Calls, oldest first. */
    struct call *first_call, *last_call;
    size_t in_flight;
    size_t held_bytes;     /* read for them, and replies that wait for those before them */
    size_t kept_bytes;     /* their arguments, where these are kept */
    size_t expected_bytes; /* of a command and its reply, by the last ones */
    bool reads_put_off;    /* some of them have reads to be made again */
    struct call *alone;    /* nothing is parsed before it has finished */
    uint16_t open_slot;    /* of the lane that they are in, */
    uint8_t open_sorts;    /* and what they are: both are call_order.c's */
    struct call *barrier;  /* waits for all before it; nothing is parsed meanwhile */

    /* Output. */
    struct buf out;
    uint64_t awaited_change; /* `out` is held until all nodes have it (listening.h); 0: it is not */
    struct client *previous_held, *next_held;
    struct buf wrote;       /* a byte, and the key that this connection wrote last; empty: none */
    uint64_t wrote_us;      /* when that write began, monotonic */
    bool has_written;       /* also without naming a key, as FLUSHALL does */
    bool writing;           /* `writable` is armed */
    size_t room_bytes;      /* commands wait while more than that is unsent */
    bool stalled;           /* the peer writes, and reads nothing: all that it sends is taken */
    bool watched;           /* `writable` tells when the peer has taken nothing for long */
    int unacknowledged;     /* bytes that the system held for the peer when that was looked at */
    size_t counted_bytes;   /* its part of clients->memory_bytes */
    uint64_t soft_since_us; /* when the output went over its soft limit; 0: it is below */

    bool last_words; /* no more commands; close when all replies are sent */
    bool doomed;     /* close at the next flush, whatever is unsent */
    bool starved;    /* in the list of those who wait for room in the pace's window */
    struct client *next_starved;
    bool dirty; /* in the list of connections that clients_flush looks at */
    struct client *next_dirty;
};

/* Makes a connection of `fd` (nonblocking) and the TLS session over it (NULL: none), which are taken, also on error, and starts to read. Error:
 * RD_ENOMEM. */
enum rd_err client_new(struct clients *clients, int fd, struct tls *tls, const char *address,
                       struct client **out);

/* Closes and frees. Its calls go on without it. Never from within a call. */
void client_free(struct client *client);

/* Reads commands out of the input as far as allowed and runs them. A connection that must wait for room in the pace's window, or for others who
 * do, goes to the end of their list. */
void client_parse(struct client *client);

/* The same for a connection that has waited and was taken out of the list: it is its turn, for some commands. */
void client_parse_turn(struct client *client);

/* True if there is something that waits for what was sent to make room. */
static inline bool client_may_have_room(const struct client *client) {
    return !client->reading || client->reads_put_off || buf_len(&client->in) > 0;
}

/* Adds what is to be written to the server's volley; it must not change until that has been fired. */
void client_send(struct client *client);

/* Behind that volley: waits for the socket to take the rest, if any. Returns false if the connection is to be closed. */
bool client_goes_on(struct client *client);

/* The line that protected-mode refuses the peer of `fd` with; NULL: it is welcome. */
const char *client_denial(const struct clients *clients, int fd);

/* Behind each read of a TLS session, which has given `got`: says why it has failed, or, when the handshake has ended, what it would have said to a plain
 * connection at once. */
void client_follow_tls(struct client *client, ssize_t got);

/* True if the TLS handshake has taken too long at `now_us`. */
bool client_is_late_for_tls(const struct client *client, uint64_t now_us);

/* Puts the connection on the list that clients_flush looks at. */
void client_touch(struct client *client);

/* How much may be unsent before large values that reads have brought are let go: with a limit on
 * output they count for it. */
size_t client_room_for_large(const struct client *client);

/* A reply was added to the output: checks the limits of client-output-buffer-limit. */
void client_check_output(struct client *client);

/* True if a new connection is the default user without a password. */
bool clients_need_no_login(const struct clients *clients);

/* Makes the connection that of `account`; `authenticated`: it has proven so, or need not. */
void client_assign(struct client *client, struct acl_account *account, bool authenticated);

/* No password is asked for any more: the connection may go on without one, as if it had just
 * come. */
void client_let_in(struct client *client);

/* Ends all subscriptions. */
void client_stop_listening(struct client *client);

/* Makes the state that commands see as it was when the connection was new (RESET). */
void client_reset(struct client *client);

/* Sets *field to a copy of `len` bytes, to NULL if len is 0. Errors, nothing changed: RD_ENOMEM;
 * RD_ETOOBIG: there are more than CLIENT_TEXT_BYTES. */
enum rd_err client_set_text(char **field, const void *bytes, size_t len);

/* True if `text` is fit to be shown in a line of CLIENT LIST: printable ASCII without spaces. */
bool client_text_is_plain(const struct resp_slice *text);

/* Notes the key that the connection wrote last, for WAIT. Without memory for it the write before is waited for. */
void client_note_write(struct client *client, const struct resp_slice *key);

/* Bytes that the connection has in memory: what it has sent and is not done with, replies that
 * it has not taken yet, what is queued behind MULTI, the keys of WATCH, and its names. */
uint64_t client_memory_bytes(const struct client *client);

/* Brings the connection's part of clients->memory_bytes up to date. */
void client_count_memory(struct client *client);

/* The connection goes: takes its part out. */
void client_forget_memory(struct client *client);

/* Appends the connection's line of CLIENT LIST, without an end of line. Error: RD_ENOMEM. */
enum rd_err client_describe(const struct client *client, struct buf *out);

#endif
