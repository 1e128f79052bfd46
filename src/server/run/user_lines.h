/* The users that this node's files list, compared with those of before (file_changes.h). All maps
 * are those of replication/values/lww_map.h, with stamps of 0. But the stamp of a digest is the
 * acl_packed_passwords of its line; release 0.9.0 has left it 0. */
#ifndef RD_SERVER_RUN_USER_LINES_H
#define RD_SERVER_RUN_USER_LINES_H

#include "server/config/config.h"

struct server;

/* Zeroed: the files could not be read. */
struct user_lines {
    struct buf users;   /* packed */
    struct buf digests; /* of the same users; acl-pubsub-default does not change them */
};

/* Reads the files into `out`, which is zeroed, and stays so if that fails. `fresh`: the
 * configuration as its files say now; NULL: as it was at the start. */
void user_lines_read(const struct server *server, const struct config *fresh,
                     struct user_lines *out);

/* Frees what it owns. */
void user_lines_free(struct user_lines *lines);

/* At the start: fills the empty `digests` with those of the files, and the empty `changes` with the
 * users that were added, changed or removed since `stored` was made; with none if that is empty.
 * Error: RD_ENOMEM. */
enum rd_err user_lines_compare(const struct server *server, struct resp_slice stored,
                               struct buf *digests, struct buf *changes);

/* Fills the empty `out` with `changes`, in which each edit that has left the passwords of its line
 * alone has those in force. `stored`: as above. Error: RD_ENOMEM. */
enum rd_err user_lines_keep_passwords(const struct server *server, struct resp_slice stored,
                                      struct resp_slice changes, struct buf *out);

/* Decides what `changes` does to the default user. `password`: the new requirepass of the files;
 * NULL: that has not changed. Error: RD_ENOMEM. */
enum rd_err user_lines_settle_default(const struct server *server,
                                      const struct resp_slice *password, struct buf *changes);

/* Brings `digests` up to date for each user about whom `lines` say what is in force. Without memory
 * it changes nothing. */
void user_lines_note(const struct server *server, const struct user_lines *lines,
                     struct buf *digests);

/* Adds the default user to the empty `changes` if requirepass has changed since ACL SAVE wrote it
 * into the file, and the `cluster` has no entry that overrules that line. Error: RD_ENOMEM. */
enum rd_err user_lines_overrule_saved(const struct server *server, const struct user_lines *lines,
                                      struct resp_slice digests, struct resp_slice cluster,
                                      struct buf *changes);

#endif
