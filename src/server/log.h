/* The server's log, in Redis's format: "pid:M dd Mon yyyy hh:mm:ss.mmm * message".
 *
 * One line per call; control characters in a message become '?', so that nobody outside can forge a line. A file may be moved away
 * (logrotate) at any time: the next line makes a new one, with the rights of the old. Where it cannot, the log goes on in the old one and says so, there and
 * in the standard error output. A first file is for its owner only.
 */
#ifndef RD_SERVER_LOG_H
#define RD_SERVER_LOG_H

#include "base/err.h"
#include "replication/node/node.h"

struct log; /* opaque */

/* Makes a log that writes lines of `level` and above to `path` (copied; "" or NULL: standard output). `path` must be absolute if
 * the process changes its directory later. Errors: RD_ENOMEM, RD_EIO (the file cannot be opened; errno says why). Free with log_free. */
enum rd_err log_new(const char *path, enum log_level level, struct log **out);

/* Frees and nulls. */
void log_free(struct log **log);

/* Lines below `level` are dropped from now on. */
void log_set_level(struct log *log, enum log_level level);

/* True if a line of `level` would be written. */
int log_wants(const struct log *log, enum log_level level);

/* Writes one line; longer ones are cut at 1024 bytes. A line that cannot be written is lost. */
void log_line(struct log *log, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Why a client was refused: anybody can cause such lines. */
enum log_refusal {
    REFUSED_PASSWORD, /* it was wrong */
    REFUSED_PROTECTED, /* the client is of another machine, and protected-mode is on without a password */
    REFUSED_CROWD, /* maxclients are connected */
    REFUSALS
};

/* Notes that the client at `address` was refused. There is one line for each reason, with the last address and a count of the others, and then none for ten seconds: what
 * comes meanwhile is told with the first line of any kind behind them. */
void log_refused(struct log *log, enum log_refusal why, const char *address);

#endif
