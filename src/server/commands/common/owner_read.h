/* Reads of one key as commands of its owner, so that they have their place among the others.
 *
 * That is needed behind calls that are in flight. It is also how a strict database is read, and a
 * whole one with R above 1: a quorum of replicas may show a later write of a pipeline, and the next
 * quorum lack an earlier one.
 *
 * Where replies have been short, many reads are in flight. The owner refuses one of these a long
 * reply, and pauses it until its connection has room. */
#ifndef RD_SERVER_COMMANDS_COMMON_OWNER_READ_H
#define RD_SERVER_COMMANDS_COMMON_OWNER_READ_H

#include <stdbool.h>

#include "exec/types/command.h"

/* True if the call is to be such a command, and not a read of replicas. */
bool owner_read_is_needed(const struct call *call);

/* Carries out a call whose arguments are right. */
enum call_progress owner_read(struct call *call);

#endif
