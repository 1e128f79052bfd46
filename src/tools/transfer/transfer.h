/* What import, export and restore have in common: keys and libraries of functions go from a source
 * (a file, or a running server) to a destination, and the user sees the progress, what was left
 * out, and how it has ended. */
#ifndef RD_TOOLS_TRANSFER_TRANSFER_H
#define RD_TOOLS_TRANSFER_TRANSFER_H

#include <stdio.h>

#include "tools/connection.h"
#include "tools/tool.h"

/* The bytes are borrowed for the call. */
struct transfer_key {
    uint64_t db;
    struct resp_slice name;
    uint64_t expires_ms;       /* since 1970; 0: never */
    struct resp_slice payload; /* as DUMP replies; never empty */
    uint64_t longest_bytes;    /* of its strings once they are decompressed; 0: not known */
    bool comes_once;           /* unlike a key that SCAN has found */
};

/* The first member of a destination's own struct. Begins zeroed, but for the first four fields. */
struct transfer {
    void (*take_key)(struct transfer *transfer, const struct transfer_key *key);
    void (*take_library)(struct transfer *transfer, struct resp_slice code);
    FILE *list;         /* gets a line for each thing that is left out */
    bool replace;       /* keys and libraries that the destination has already are overwritten */
    bool takes_expired; /* expired keys of a file are handed over too: commands may prolong them */
    bool has_sharded_source;            /* set by a source that knows it is a cluster */
    uint64_t keys, libraries, commands; /* that have arrived: counted by the destination */
    uint64_t expired, left_out;
    uint64_t others_left_out;     /* listed too, but neither keys nor libraries */
    uint64_t skipped;             /* keys that are listed too, and that the user does without */
    char error[768];              /* why it has stopped; empty as long as it goes on */
    uint64_t shown_us, looked_us; /* when progress was last shown; when that was last considered */
    bool has_bar;                 /* on the screen */
};

#define TRANSFER_MOST_STRING_BYTES ((uint64_t)512 << 20) /* as in Redis */
#define TRANSFER_MOST_DATABASES 65536                    /* a proxy may accept any SELECT */
#define TRANSFER_MOST_WORDS 6
#define TRANSFER_NUMBER_BYTES 24

/* Puts the command that makes the key into `words`, which borrow from `key` and `time`. Returns how
 * many they are. */
size_t transfer_restore_words(const struct transfer *transfer, const struct transfer_key *key,
                              char time[TRANSFER_NUMBER_BYTES], struct resp_slice *words);

/* The same for the command that loads a library. */
size_t transfer_load_words(const struct transfer *transfer, struct resp_slice code,
                           struct resp_slice *words);

/* Writes a number to `text`, and returns that. */
struct resp_slice transfer_number(char text[TRANSFER_NUMBER_BYTES], uint64_t number);

/* Stops it, for the reason that is formatted; the first one counts. */
__attribute__((format(printf, 2, 3))) void transfer_fail(struct transfer *transfer,
                                                         const char *format, ...);

/* Stops it if the connection has failed; true as long as the transfer goes on. `connection` may be
 * NULL, as from connection_open. */
bool transfer_is_connected(struct transfer *transfer, const struct connection *connection);

/* True if the reply to `command`, from that connection, has that type; else the transfer stops. */
bool transfer_demand(struct transfer *transfer, const struct connection *connection,
                     const struct reply *reply, enum reply_type type, const char *command);

/* What database 0 is at the port of a connection. */
enum transfer_zero {
    TRANSFER_ZERO_OTHER, /* also if the server does not tell, as Redis */
    TRANSFER_ZERO_SHARDED,
    TRANSFER_ZERO_STANDALONE /* DATABASE_STANDALONE; the sharded one cannot be reached there */
};

/* Asks the server for that. */
enum transfer_zero transfer_ask_zero(struct connection *connection);

struct spread_record;

/* Asks the server for its spread prefixes. Redis, and a server that does not tell, have none. */
void transfer_ask_spread(struct connection *connection, struct spread_record *out);

/* Selects the first database from *db on that the server has, and sets *db to it. After those that
 * are numbered in a row that is DATABASE_STANDALONE, unless this port shows it as 0. False: there
 * is none, or the transfer has stopped. */
bool transfer_select_from(struct transfer *transfer, struct connection *connection, uint64_t *db);

/* Where a SCAN stands. Zeroed: at its beginning. */
struct transfer_scan {
    char cursor[64];
    bool wants_many; /* about 2,000 names at a time, which costs the server less, in place of 200 */
};

/* The next names of the selected database: an array that is borrowed until the next reply. NULL:
 * there are no more, or the transfer has stopped. */
const struct reply *transfer_scan(struct transfer *transfer, struct connection *connection,
                                  struct transfer_scan *scan);

/* True if this reply to INFO, which may be NULL, is that of a node of Redis Cluster. */
bool transfer_is_redis_cluster(const struct reply *info);

/* True until it is stopped. */
static inline bool transfer_goes_on(const struct transfer *transfer) {
    return transfer->error[0] == 0;
}

/* Prints bytes in quotes, so that they cannot disturb a terminal, and redis-cli reads them back. */
void transfer_quote(FILE *to, struct resp_slice bytes);

/* Lists a key, with something that the user has to know of it. */
void transfer_list_key(struct transfer *transfer, uint64_t db, struct resp_slice name,
                       const char *reason);

/* Lists a key that is left out, or a library by the first line of its code. */
void transfer_leave_key(struct transfer *transfer, uint64_t db, struct resp_slice name,
                        const char *reason);
void transfer_leave_library(struct transfer *transfer, struct resp_slice code, const char *reason);

/* Lists something else that is left out: `what` it is, and its name. */
void transfer_leave_other(struct transfer *transfer, const char *what, const char *name,
                          const char *reason);

/* Lists a key in the same way, and stops the transfer because of it. */
void transfer_stop_at_key(struct transfer *transfer, uint64_t db, struct resp_slice name,
                          const char *reason);

/* Shows on stderr that `share` (0 to 1) is done: a bar on a terminal, else a line now and then. */
void transfer_show(struct transfer *transfer, double share);

/* Shows a state on stderr: in place of the last one on a terminal, else a line now and then. */
void transfer_status(struct transfer *transfer, const char *text);

/* Removes the bar or state from a terminal, so that a line can be printed. */
void transfer_clear_line(struct transfer *transfer);

/* Writes a line to stderr. */
__attribute__((format(printf, 2, 3))) void transfer_say(struct transfer *transfer,
                                                        const char *format, ...);

/* Says how it has ended, with `verb` such as "Imported", and returns the exit status. */
enum tool_status transfer_end(struct transfer *transfer, const char *verb);

#endif
