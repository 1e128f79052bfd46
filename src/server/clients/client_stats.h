/* What INFO counts of commands and errors. */
#ifndef RD_SERVER_CLIENTS_CLIENT_STATS_H
#define RD_SERVER_CLIENTS_CLIENT_STATS_H

#include <stddef.h>

#include "resp/slice.h"

#define CLIENT_STATS_REFUSED_BYTES 600

struct call;
struct clients;

/* Counts one error reply under its code, the word at the start of `text`. */
void client_stats_count_error(struct clients *clients, const char *text, size_t len);

/* Sets all counters to zero (CONFIG RESETSTAT), those of the server struct too. */
void client_stats_reset(struct clients *clients);

/* Notes an error reply if it is for keys of different slots, since many programs do not show those.
 * The first one in database 0 is logged with its remedy; those for spread keys are counted. */
void client_stats_note_cross_slot(const struct call *call, struct resp_slice error);

/* Writes which prefix has made a command fail in the last five minutes, and is still spread; else
 * an empty text. */
void client_stats_spread_refused(const struct clients *clients,
                                 char out[CLIENT_STATS_REFUSED_BYTES]);

#endif
