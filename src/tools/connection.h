/* A blocking client of the Redis protocol (RESP2) for the tools: address, user, password, TLS.
 *
 * connection_send queues commands, and connection_receive returns their replies in the same order,
 * so any number of them can be under way (pipelining). A server stops reading from a client that
 * does not take its replies: receive at least after every few hundred commands.
 *
 * The first failure of the connection is remembered. From then on nothing is sent or received, and
 * connection_error says why. An error reply is not a failure. The program must ignore SIGPIPE. */
#ifndef RD_TOOLS_CONNECTION_H
#define RD_TOOLS_CONNECTION_H

#include "base/err.h"
#include "resp/slice.h"

/* All texts are borrowed until the connection is closed; NULL means not given. */
struct connection_options {
    const char *address; /* HOST:PORT or [IPv6]:PORT */
    const char *user, *password;
    bool tls;
    const char *ca, *cert, *key; /* PEM files; without `ca` the system's authorities count */
    const char *sni;             /* the server's certificate must name this, or the HOST */
    int silence_s; /* a server that takes or says nothing for so long is given up; 0: two minutes */
};

/* True if they have a user or a password. */
static inline bool connection_has_login(const struct connection_options *options) {
    return options->user != NULL || (options->password != NULL && options->password[0] != 0);
}

enum reply_type { REPLY_NIL, REPLY_STATUS, REPLY_ERROR, REPLY_INTEGER, REPLY_STRING, REPLY_ARRAY };

struct reply {
    enum reply_type type;
    struct resp_slice text; /* followed by a zero; empty for an array and for nil */
    int64_t integer;
    size_t count; /* of an array, else 0 */
    struct reply *items;
};

/* True if it is an error whose text has `text` in it. `reply` may be NULL. */
bool connection_error_has(const struct reply *reply, const char *text);

struct connection; /* opaque */

/* Connects and logs in. Returns NULL only if memory is out: see connection_error for the rest. */
struct connection *connection_open(const struct connection_options *options);

#define CONNECTION_NAME_BYTES 256

/* Writes a host name or address for which the first certificate of a PEM file is valid. False: the
 * file cannot be read, or has none. */
bool connection_certified_name(const char *file, char out[CONNECTION_NAME_BYTES]);

/* Closes, frees and nulls; commands that are still queued are dropped. NULL is fine. */
void connection_close(struct connection **connection);

/* NULL while all is well, else a sentence that names the server. `connection` may be NULL. */
const char *connection_error(const struct connection *connection);

/* The server's HOST:PORT, borrowed from the options. */
const char *connection_address(const struct connection *connection);

/* Queues a command; its words are copied. */
void connection_send(struct connection *connection, size_t count, const struct resp_slice *words);

/* How many commands have been queued since it was opened. */
uint64_t connection_sent(const struct connection *connection);

/* Sends what is queued and waits for the next reply, which is borrowed until the next one is asked
 * for. NULL: the connection has failed. */
const struct reply *connection_receive(struct connection *connection);

/* Sends one command, whose words are texts and end with NULL, and receives the next reply. */
const struct reply *connection_call(struct connection *connection, const char *word, ...)
    __attribute__((sentinel));

/* Sends what is queued. False: the connection has failed. */
bool connection_flush(struct connection *connection);

/* For what is not a reply, such as a replication stream: appends the bytes that have arrived to
 * `out`, and waits `wait_ms` at most for the first. False: the connection has failed. */
bool connection_read(struct connection *connection, int wait_ms, struct buf *out);

/* Appends a command to `out` as it goes over the wire. Errors as buf_append. */
enum rd_err connection_encode(struct buf *out, size_t count, const struct resp_slice *words);

#endif
