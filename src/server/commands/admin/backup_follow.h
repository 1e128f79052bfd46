/* The steps of DYNCLUSTER BACKUP that serve `redynamo-tools backup --follow`:
 *
 *     FOLLOW      node id (20 bytes); opens a change stream, which belongs to the connection
 *     CUT         sum of the leaves, level, W, and whether the cut has all that this node has
 *                 acknowledged; or nil if strict logs are ahead of the rows: then ask again
 *     CUT NOW     the same, but never nil
 *     ROWS        the next bytes of the cut's rows; none at their end
 *
 * store/backup/change_stream.h says what these are. */
#ifndef RD_SERVER_COMMANDS_ADMIN_BACKUP_FOLLOW_H
#define RD_SERVER_COMMANDS_ADMIN_BACKUP_FOLLOW_H

#include "server/clients/calls/call.h"

/* FOLLOW, for a client that has no backup and no stream. */
enum call_progress backup_follow_open(struct call *call);

/* CUT, and with `now` CUT NOW. */
enum call_progress backup_follow_cut(struct call *call, bool now);

/* ROWS. */
enum call_progress backup_follow_rows(struct call *call);

#endif
