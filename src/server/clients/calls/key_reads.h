/* Tells the node which keys a command reads, for eviction and OBJECT IDLETIME and FREQ. Writes
 * need no telling: each replica sees them as it stores them. */
#ifndef RD_SERVER_CLIENTS_CALLS_KEY_READS_H
#define RD_SERVER_CLIENTS_CALLS_KEY_READS_H

#include "exec/table/command_table.h"

struct call;

/* To be called for each command with keys, once they have their stored names. */
void key_reads_note(const struct call *call, const struct command_keys *keys);

#endif
