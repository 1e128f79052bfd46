/* This node's part of a session of HOTKEYS, and the last result that it was shown.
 *
 * Each step is an enum relayed_command with a packed report (hot_report.h), whether it comes from a
 * client here or from another member. The report's id says which session is meant, so a step that
 * comes late or twice does not disturb a newer one. Nothing is stored on disk. */
#ifndef RD_SERVER_COMMANDS_ADMIN_HOT_SESSION_H
#define RD_SERVER_COMMANDS_ADMIN_HOT_SESSION_H

#include "replication/core/notice.h"

struct hot_session;
struct server;

/* True if this node has a session, which may have ended. */
bool hot_session_exists(const struct server *server);

/* Appends this node's packed report; nothing if it has no session. Error: RD_ENOMEM. */
enum rd_err hot_session_report(struct server *server, struct buf *out);

/* An id above all that this node has seen, and no lower than the time in microseconds. */
uint64_t hot_session_next_id(const struct server *server);

/* Carries out RELAYED_HOTKEYS_START, _SHOW, _STOP or _RESET. `packed` has the options of a new
 * session, or the result of the present one. Errors: RD_ENOMEM; RD_EPROTO: it is malformed. */
enum rd_err hot_session_apply(struct server *server, enum relayed_command step,
                              struct resp_slice packed);

/* Carries out another member's step, and answers it. False: the notice is about something else. */
bool hot_session_take(struct server *server, const struct notice *notice);

/* The last result, as hot_report_write writes it with databases, in RESP3; empty: there is none.
 * Borrowed. */
struct resp_slice hot_session_result(const struct server *server);

/* Frees and nulls, once the server has no clients any more. NULL is ignored. */
void hot_session_free(struct hot_session **session);

#endif
