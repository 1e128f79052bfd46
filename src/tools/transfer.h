/* What import, export and restore have in common: keys and libraries of functions go from a source
 * (a file, or a running server) to a destination, and the user sees the progress, what was left
 * out, and how it has ended. */
#ifndef RD_TOOLS_TRANSFER_H
#define RD_TOOLS_TRANSFER_H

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
};

/* The first member of a destination's own struct. Begins zeroed, but for the first four fields. */
struct transfer {
    void (*take_key)(struct transfer *transfer, const struct transfer_key *key);
    void (*take_library)(struct transfer *transfer, struct resp_slice code);
    FILE *list;   /* gets a line for each thing that is left out */
    bool replace; /* keys and libraries that the destination has already are overwritten */
    uint64_t keys, libraries; /* that have arrived: counted by the destination */
    uint64_t expired, left_out;
    char error[768]; /* why it has stopped; empty as long as it goes on */
    uint64_t shown_us;
    bool has_bar; /* on the screen */
};

#define TRANSFER_MOST_STRING_BYTES ((uint64_t)512 << 20) /* as in Redis */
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

/* True until it is stopped. */
static inline bool transfer_goes_on(const struct transfer *transfer) {
    return transfer->error[0] == 0;
}

/* Lists a key that is left out, or a library by the first line of its code. */
void transfer_leave_key(struct transfer *transfer, uint64_t db, struct resp_slice name,
                        const char *reason);
void transfer_leave_library(struct transfer *transfer, struct resp_slice code, const char *reason);

/* Shows on stderr that `share` (0 to 1) is done: a bar on a terminal, else a line now and then. */
void transfer_show(struct transfer *transfer, double share);

/* Says how it has ended, with `verb` such as "Imported", and returns the exit status. */
enum tool_status transfer_end(struct transfer *transfer, const char *verb);

/* The sources: they hand all that they have to the destination, until the transfer stops. */
void transfer_from_file(struct transfer *transfer, const char *path);
void transfer_from_server(struct transfer *transfer, const struct connection_options *options);

#endif
