/* What a script wants to know that the home replica of its keys cannot tell: who is subscribed
 * (pubsub_facts.h), which keys there are (key_listing.h), and how the node is (node_facts.h).
 *
 * Such a call is a question, its packed arguments. If the order has no facts for it, the script
 * goes on as if there were nothing to tell, and whatever comes of that is thrown away. The client's
 * node then sends the order again, with the facts (TRANSACTION_ASKS_NODE). */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_QUESTIONS_H
#define RD_EXEC_TABLE_TRANSACTIONS_QUESTIONS_H

#include "base/buf.h"
#include "resp/slice.h"

/* So many bytes of questions does one run of an order ask, at most. */
#define QUESTIONS_MOST_BYTES (64u << 10)

/* Appends to `facts` what `told` has for the question that these arguments are. If it has nothing
 * the question is added to `open`, as by client_reply_add_key. Errors: RD_ENOMEM, RD_ETOOLARGE
 * (QUESTIONS_MOST_BYTES). */
enum rd_err questions_ask(const struct buf *told, struct buf *open, const struct resp_slice *argv,
                          size_t argc, struct buf *facts);

/* The same for a question about `database`, whose number becomes a further argument. */
enum rd_err questions_ask_in(const struct buf *told, struct buf *open, uint32_t database,
                             const struct resp_slice *argv, size_t argc, struct buf *facts);

/* Reads that argument; false: it names no database. */
bool questions_read_database(struct resp_slice argument, uint32_t *out);

/* Finds the facts of a question, which borrow from `told`; false: it has none. */
bool questions_find(const struct buf *told, struct resp_slice question, struct resp_slice *facts);

/* Adds a question with its facts to `told`. Errors: RD_ENOMEM; RD_ETOOLARGE: that has more than
 * `most_bytes` now. */
enum rd_err questions_tell(struct buf *told, struct resp_slice question, struct resp_slice facts,
                           uint64_t most_bytes);

#endif
