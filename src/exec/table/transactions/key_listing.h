/* KEYS and SCAN: their arguments, and what they reply in a transaction or script.
 *
 * There the client's node lists the keys beforehand (questions.h). The question is the command with
 * the number of its database, in 8 bytes, as a further argument. The facts are the next cursor, in
 * 8 bytes, and the names, packed by client_reply_add_key. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_KEY_LISTING_H
#define RD_EXEC_TABLE_TRANSACTIONS_KEY_LISTING_H

#include "replication/values/elements/elements.h"
#include "resp/slice.h"

struct command;
struct rmw_key;
struct run;

/* Which keys are asked for. */
struct key_listing {
    uint32_t database;
    bool whole; /* KEYS: there is no cursor, and no count */
    uint64_t cursor, count;
    struct resp_slice pattern; /* borrowed from the arguments; no data: all keys */
    bool typed;                /* only keys of `type`; above KIND_LAST if that is unknown */
    enum kind type;
};

/* True of KEYS and SCAN. */
bool key_listing_is(const struct command *row);

/* Fills `*out`, but for the database, from such a command with the right arity. Returns Redis's
 * error, or NULL. */
const char *key_listing_parse(const struct command *row, const struct resp_slice *argv, size_t argc,
                              struct key_listing *out);

/* Fills `*out` from the arguments of a question. Error: RD_EREFUSED. */
enum rd_err key_listing_read(const struct command *row, const struct resp_slice *argv, size_t argc,
                             struct key_listing *out);

/* The place that an order has for a stored key, or NULL. */
typedef const struct rmw_key *key_listing_find(const struct run *run, struct resp_slice key);

/* Runs such a command in an order with scripts, and appends its reply. Keys that the order has are
 * listed as it has left them so far. Errors as of run->command. */
enum rd_err key_listing_run(struct run *run, const struct command *row,
                            const struct resp_slice *argv, size_t argc, key_listing_find *find);

#endif
