/* Reads of one key as commands of its owner.
 *
 * That is needed behind calls that are in flight, and for a collection that is too large to travel.
 * It is also how a strict database is read, and a whole one with R above 1: a quorum of replicas
 * may show a later write of a pipeline, and the next quorum lack an earlier one.
 *
 * Where replies have been short, many reads are in flight. The owner refuses one of these a long
 * reply, and it is sent again when its connection has room. */
#ifndef RD_SERVER_COMMANDS_COMMON_OWNER_READ_H
#define RD_SERVER_COMMANDS_COMMON_OWNER_READ_H

#include "exec/types/command.h"

/* True if the call is to be such a command, and not a read of replicas. */
bool owner_read_is_needed(const struct call *call);

/* Carries out a call whose arguments are right, and counts its hit or miss. One that has read
 * replicas first must have called call_leave_order. */
enum call_progress owner_read(struct call *call);

/* Sends a read of the key argv[1] that a call needs for its own work. The reply is in RESP2, and
 * goes to call->on_reply. `part` and errors: as for call_submit. */
enum rd_err owner_read_part(struct call *call, uint32_t part, const struct resp_slice *argv,
                            size_t argc);

/* The same for a command that could have several keys. Its reply is the only one of an EXEC
 * (exec_reply.h). */
enum rd_err owner_read_joint_part(struct call *call, uint32_t part, const struct resp_slice *argv,
                                  size_t argc);

#endif
