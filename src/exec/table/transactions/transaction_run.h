/* Computes the order of a transaction (transaction.h) or of a single command, at a home replica. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_TRANSACTION_RUN_H
#define RD_EXEC_TABLE_TRANSACTIONS_TRANSACTION_RUN_H

#include "exec/table/transactions/transaction.h"

/* The computation of read-modify-writes: of an order of value_pack, transaction_pack or
 * transaction_pack_scripted. Errors: as of rmw_fn. */
enum rd_err transaction_run(const struct transaction_tools *tools, const struct rmw_input *in,
                            struct rmw_output *out);

/* The same where there are no scripts. */
enum rd_err transaction_compute(const struct command_table *commands, uint64_t max_bytes,
                                const struct rmw_input *in, struct rmw_output *out);

#endif
