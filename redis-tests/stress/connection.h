/* A connection for a thread whose server may die at any moment.
 *
 * Unlike lib/client.h it speaks RESP3 too, never asserts through Check, and tells for each reply
 * what doc/reference/errors.md says about the command: whether it has run. */
#ifndef RD_REDIS_TESTS_STRESS_CONNECTION_H
#define RD_REDIS_TESTS_STRESS_CONNECTION_H

#include "base/buf.h"
#include "tests/lib/reader.h"

/* From the best to the worst. */
enum outcome {
    OUTCOME_DONE,
    OUTCOME_REFUSED, /* nothing was written */
    OUTCOME_UNKNOWN, /* it runs once or not at all, perhaps later */
    OUTCOME_WRONG,   /* no reply within WAIT_SECONDS, or an error that no fault explains */
};

/* Closed if zeroed. */
struct connection {
    bool is_open;
    int fd;
    const struct resp_value *reply; /* the last one, if it was OUTCOME_DONE */
    const char *text; /* the last reply as lib/show.h writes it, or why it is missing */
    struct buf in, shown;
    size_t reply_bytes; /* at the head of `in` */
    struct resp_reader reader;
    struct resp_reader_limits limits;
};

/* Connects to a port on loopback. False if nobody listens. */
bool connection_open(struct connection *connection, int port);

/* Frees all that it owns. It may be closed already. */
void connection_close(struct connection *connection);

/* Sends one command for each line, with the quoting of redis-cli, and returns how many. If the
 * server has gone, connection_receive says so. */
int connection_send(struct connection *connection, const char *lines);

/* Waits for the next reply, and skips the pushes before it. Closes a connection that has ended. */
enum outcome connection_receive(struct connection *connection);

/* Waits for a push, while no reply is outstanding. Otherwise as connection_receive. */
enum outcome connection_await_push(struct connection *connection);

/* The integer in a value, which may be a string like "7" or "[7]". Of an aggregate, that in its
 * last element. Nil counts as 0. */
long connection_number(const struct resp_value *value);

#endif
