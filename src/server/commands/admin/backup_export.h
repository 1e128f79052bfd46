/* The steps of DYNCLUSTER BACKUP by which `redynamo-tools export` reads a snapshot of one whole
 * database. It has each write that was acknowledged before the first EXPORT (node_catch_up.h).
 *
 *     EXPORT [database]  of the selected database, or that with this real number. The replies:
 *                          nil               ask again: it catches up, or a backup is running
 *                          number, time (ms) the stream is open
 *                          number, node ids  this node has no copy, but these home replicas may
 *                        An error says why there is no snapshot.
 *     KEYS names         asks for these nodes of collections, if there are any. Replies: rows,
 *                        microseconds to wait, how many nodes are still to come, the stamp of the
 *                        database's last truncation, and 1 if the stream has ended
 *
 * store/backup/backup_stream.h says what these are. An export does not count as a backup. */
#ifndef RD_SERVER_COMMANDS_ADMIN_BACKUP_EXPORT_H
#define RD_SERVER_COMMANDS_ADMIN_BACKUP_EXPORT_H

#include "server/clients/calls/call.h"

/* EXPORT. It ends any other stream of the connection. */
enum call_progress backup_export_open(struct call *call);

/* KEYS. `requests`: as for backup_stream_next. */
enum call_progress backup_export_keys(struct call *call, uint64_t requests);

#endif
