/* The keyspace events of a read-modify-write that is one command on one key. */
#ifndef RD_EXEC_TABLE_SINGLE_EVENTS_H
#define RD_EXEC_TABLE_SINGLE_EVENTS_H

#include "exec/table/command_table.h"

/* As value_compute (value_compute.h), and appends the command's events (key_events.h). */
enum rd_err single_events_compute(const struct command_table *commands, uint64_t max_bytes,
                                  const struct rmw_input *in, struct rmw_output *out,
                                  struct buf *events);

#endif
