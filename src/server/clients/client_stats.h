/* What INFO counts of commands and errors. */
#ifndef RD_SERVER_CLIENTS_CLIENT_STATS_H
#define RD_SERVER_CLIENTS_CLIENT_STATS_H

#include <stddef.h>

#include "resp/slice.h"

struct call;
struct clients;

/* Counts one error reply under its code, the word at the start of `text`. */
void client_stats_count_error(struct clients *clients, const char *text, size_t len);

/* Sets all counters to zero (CONFIG RESETSTAT), those of the server struct too. */
void client_stats_reset(struct clients *clients);

/* Logs the remedy if this error reply is the first for keys of different slots in database 0. Many
 * programs do not show such errors. */
void client_stats_log_cross_slot(const struct call *call, struct resp_slice error);

#endif
