/* All client connections of a server, and what they share.
 *
 * server_run.c accepts and calls in; each turn of the loop ends with clients_flush, which writes each connection once.
 */
#ifndef RD_SERVER_CLIENTS_CLIENT_LIST_H
#define RD_SERVER_CLIENTS_CLIENT_LIST_H

#include <sys/types.h>

#include "base/buf.h"
#include "replication/core/client_op.h"
#include "resp/command.h"
#include "server/clients/lanes.h"
#include "server/clients/large_line.h"
#include "server/clients/listening.h"
#include "server/clients/pace.h"
#include "server/clients/pause.h"
#include "server/clients/sentinel.h"
#include "server/clients/slowlog.h"
#include "server/clients/tickets.h"
#include "server/clients/wait_lines.h"

struct access;
struct call;
struct client;
struct command_table;
struct event;
struct observer_hooks;
struct server;
struct tls_context;
struct topology;
struct tracking;

/* What `INFO commandstats` shows of one command. */
struct command_stats {
    uint64_t calls, usec, rejected, failed;
};

/* What `INFO errorstats` shows of one error code. */
#define ERROR_CODE_BYTES 32
#define ERROR_CODES_MAX 256
struct error_stats {
    char code[ERROR_CODE_BYTES];
    uint64_t count;
};

/* Snapshots, one per second, from which the instantaneous rates of INFO come. */
#define RATE_SAMPLES 16
struct rate_sample {
    uint64_t mono_us, commands, input_bytes, output_bytes;
};

/* Bytes that are asked for. */
#define CLIENT_READS 32 /* at most in one volley */
struct client_read {
    struct client *client;
    size_t asked;
    ssize_t got;
    bool into_own;      /* the connection's own input, which goes on there */
    bool apart;         /* a long argument (resp_command_room) */
    struct buf scratch; /* else; empty between two volleys */
};

struct clients {
    struct server *server;                /* borrowed */
    const struct command_table *commands; /* borrowed */
    struct client *first, *last;
    size_t count;
    uint64_t memory_bytes;  /* that all connections have: client_memory_bytes */
    uint64_t memory_limit;  /* on that: what maxmemory-clients came to a second ago */
    uint64_t evicted_count; /* closed because that was too much */
    uint64_t machine_bytes; /* of memory, or what this process may have of it */
    uint64_t next_id;
    struct client *first_dirty;
    struct client *first_starved, *last_starved; /* they wait for room in the pace's window */
    struct pace pace;
    struct large_line large_line;
    uint64_t now_us; /* monotonic; as of the last bytes or answer that came */

    struct resp_limits limits; /* shared by all readers; follow the configuration */
    bool open;                 /* no password was asked for when that was looked at last */
    struct access *access;     /* owned: the users */
    struct buf computed; /* room for a reply while a function on values writes it; else empty */
    struct lanes lanes;
    struct tickets tickets;
    struct listening listening;
    struct pause pause;
    struct sentinel sentinel;
    bool observed;                      /* commands are watched: see observation.h */
    const struct observer_hooks *hooks; /* NULL: they never were */
    struct tracking *tracking;          /* owned; NULL: no connection tracks keys */
    struct client *monitors;            /* a list through `next_monitor` */
    struct wait_lines waits;            /* for elements of lists and sorted sets */
    struct wait_lines readers;          /* for entries of streams */
    size_t blocked;                     /* so many have found nothing yet */
    size_t looks;                       /* so many more may be looked at until the next tick */
    struct event *look;                 /* owned; NULL: nobody has waited yet. See blocking.h */
    struct call *free_calls;            /* a list through `next` */
    size_t free_call_count;
    struct call *first_ready, *last_ready; /* parked calls that may run now */
    bool running_ready;
    struct call *first_unsettled; /* calls that wait for writes to settle; through `next_ready` */
    struct call *
        orphans; /* parked or waiting calls without a connection; a list through `next` and `previous` */

    struct client_read reads[CLIENT_READS]; /* that wait for the next volley */
    size_t read_count;

    uint64_t http_logged_us; /* when the last HTTP request was complained of */
    uint64_t tls_logged_us;  /* the same for TLS sessions that have failed */

    struct topology *topology;           /* owned: what CLUSTER says, cached */
    struct event *tick;                  /* owned */
    struct command_stats *command_stats; /* owned, command_total() of them */
    struct error_stats errors[ERROR_CODES_MAX];
    size_t error_count;
    struct slowlog slowlog;
    struct rate_sample rates[RATE_SAMPLES];
    size_t rate_count;
};

/* Makes an empty list for `server`, whose clients may call `commands` (both borrowed for its life; its base must exist, config and driver by the first
 * clients_accept). Error: RD_ENOMEM. Free with clients_free. */
enum rd_err clients_new(struct server *server, const struct command_table *commands,
                        struct clients **out);

/* Closes all connections, frees and nulls. No reply may come afterwards. */
void clients_free(struct clients **clients);

/* Takes a new connection: `fd` (taken), `address`: "ip:port" of the peer (copied), `tls`: what it must speak TLS with (borrowed; NULL: it speaks
 * plainly). Refuses it with one error line where maxclients or protected-mode say so. */
void clients_accept(struct clients *clients, int fd, const char *address, struct tls_context *tls);

/* The end of a turn: takes commands on where that had stopped, writes what is to be written, closes what is to be closed. */
void clients_flush(struct clients *clients);

/* The node's answer to the request `tag`. `clients` is a struct clients, void for the driver's sake; members of
 * `reply` may be moved out. */
void clients_on_reply(void *clients, uint64_t tag, struct client_reply *reply);

/* The same for a read that was answered with what memory had. */
void clients_on_glance(void *clients, uint64_t tag, const struct client_glance *glance);

/* The driver's on_expected: brings those calls into the processor's cache. */
void clients_on_expected(void *arg, const uint64_t *tags, size_t count);

/* How many connections have unfinished commands or unsent replies: 0 when a stopping server may end. */
size_t clients_busy(const struct clients *clients);

/* Reads nothing more from anybody; what is in flight is finished and sent. */
void clients_stop(struct clients *clients);

#endif
