/* Which lines of this node's files are new changes. For shared settings and users, the later change
 * wins, whether a command or a file has made it. The command line counts as a file.
 *
 * The node stores a digest of each such line. At a start, a line that differs from it becomes a
 * change for the whole cluster; all others yield to what the cluster has. A node that has stored no
 * digests yet makes no change. The edit of a user's line changes passwords only if it is of these.
 *
 * A line is no news either if it says what has been in force while the node ran. So CONFIG REWRITE,
 * ACL SAVE, ACL LOAD, and an edit that goes with a command cannot undo later changes. */
#ifndef RD_SERVER_RUN_FILE_CHANGES_H
#define RD_SERVER_RUN_FILE_CHANGES_H

#include "base/err.h"

struct server;
struct file_changes;

/* Compares the files with the stored digests, once the server has its node and its users. Makes
 * server->file_changes, and marks in server->followed_settings which of the cluster's settings the
 * files overrule. Error: RD_ENOMEM. */
enum rd_err file_changes_find(struct server *server);

/* Gives the changes to the node. To be called before clients are served, but after the node has
 * heard its members if it can: a change must beat those that it has missed. False: that has been
 * done before, or is to be tried again for lack of memory. */
bool file_changes_publish(struct server *server);

/* Reads the files again, and stores the digests of the lines that say what is in force. To be
 * called before and after shared settings change, and after a file was written. */
void file_changes_review(struct server *server);

/* The same around a change of users, which `change` makes. */
void file_changes_review_around(struct server *server, void (*change)(struct server *server));

/* Frees and nulls. */
void file_changes_free(struct file_changes **changes);

#endif
