/* INFO, DBSIZE, RANDOMKEY and LASTSAVE in a script, and the middle two in a transaction.
 *
 * The client's node answers them beforehand (questions.h). The facts are the text of INFO, a number
 * in 8 bytes, or for RANDOMKEY a *sample* of names, packed by client_reply_add_key.
 *
 * DBSIZE and RANDOMKEY then take the order's own keys as it has left them so far. When a script has
 * used all keys of a sample it asks for a larger one, whose least size, in 8 bytes, is a further
 * argument. One that is smaller has all keys of the database. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_NODE_FACTS_H
#define RD_EXEC_TABLE_TRANSACTIONS_NODE_FACTS_H

#include "base/buf.h"
#include "resp/slice.h"

struct command;
struct key_sample;
struct run;

enum node_fact {
    NODE_FACT_NONE,
    NODE_FACT_INFO,
    NODE_FACT_DBSIZE,
    NODE_FACT_RANDOMKEY,
    NODE_FACT_LASTSAVE
};

/* Which of these commands `row` is. */
enum node_fact node_facts_kind(const struct command *row);

/* True of DBSIZE and RANDOMKEY. */
bool node_facts_are_about_keys(const struct command *row);

/* Frees what the sample owns, and zeroes it. */
void node_facts_free_sample(struct key_sample *sample);

/* Appends to `reply` what a script gets for such a command. Errors: those of questions_ask. */
enum rd_err node_facts_ask(struct run *run, const struct command *row,
                           const struct resp_slice *argv, size_t argc, int proto,
                           struct buf *reply);

#endif
