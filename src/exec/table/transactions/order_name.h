/* Names an order (transaction.h) by a command, for the slow log of the node that computes it. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_ORDER_NAME_H
#define RD_EXEC_TABLE_TRANSACTIONS_ORDER_NAME_H

#include "base/blob.h"
#include "base/err.h"
#include "resp/slice.h"

/* Sets `*at` to the first of its `*count` commands, for value_take_args. Errors as below. */
enum rd_err order_find_commands(const struct blob *order, size_t *at, uint64_t *count);

/* Finds the arguments of the order's only command, or EXEC if it has several. Free *argv; what it
 * points to is the order's. Errors: RD_ENOMEM; RD_EREFUSED: the order is malformed. */
enum rd_err order_name(const struct blob *order, struct resp_slice **argv, size_t *argc);

#endif
