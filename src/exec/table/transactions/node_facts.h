/* INFO, DBSIZE, RANDOMKEY and LASTSAVE in a script.
 *
 * The client's node answers them beforehand (questions.h), so they do not show the script's own
 * writes. The facts are the text of INFO, a number in 8 bytes, or for RANDOMKEY some names, packed
 * by client_reply_add_key. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_NODE_FACTS_H
#define RD_EXEC_TABLE_TRANSACTIONS_NODE_FACTS_H

#include "base/buf.h"
#include "resp/slice.h"

struct command;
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

/* Appends to `reply` what a script gets for such a command. Errors: those of questions_ask. */
enum rd_err node_facts_ask(struct run *run, const struct command *row,
                           const struct resp_slice *argv, size_t argc, int proto,
                           struct buf *reply);

#endif
