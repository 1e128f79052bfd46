/* What SLOWLOG shows: commands that took long, newest first.
 *
 * Of a command's arguments as much is kept as Redis keeps: 32 of them, 128 bytes of each. The input of a command that waits for the node is gone when it
 * has been answered, so its arguments are copied before, whether or not it will have been slow. That must cost next to nothing: a short
 * command is copied as it lies in the input, and cut only if it comes into the log.
 */
#ifndef RD_SERVER_CLIENTS_COMMON_SLOWLOG_H
#define RD_SERVER_CLIENTS_COMMON_SLOWLOG_H

#include "base/buf.h"
#include "resp/slice.h"
#include "resp/writer.h"

struct slowlog_entry;
struct slowlog_copy;

/* A zeroed struct is an empty log. */
struct slowlog {
    struct slowlog_entry *newest, *oldest; /* owned */
    size_t count;
    uint64_t next_id; /* goes on when the log is emptied */
};

/* One command, for slowlog_add. All borrowed. */
struct slowlog_fact {
    const char
        *command; /* "config|set": tells which arguments are secrets, whose bytes are not kept */
    const struct resp_slice *argv;
    size_t argc;
    struct slowlog_copy *copy; /* instead of the three above, if not NULL */
    const char *address;       /* "ip:port" of the client; "": it has gone */
    const char *client_name;   /* "": none */
    uint64_t wall_us, took_us;
};

/* Puts the arguments of a command without secrets into *copy, which is made if it is NULL and may be used again and again. Without memory it is
 * empty, or NULL. */
void slowlog_copy(struct slowlog_copy **copy, const struct resp_slice *argv, size_t argc);

/* Empties it: a command that comes into the log nevertheless is left out. */
void slowlog_copy_nothing(struct slowlog_copy *copy);

/* Frees and nulls. */
void slowlog_copy_free(struct slowlog_copy **copy);

/* Adds an entry; the oldest go, so that `most` are left. With `most` 0 nothing changes, as in Redis; without memory the command is missing. */
void slowlog_add(struct slowlog *log, const struct slowlog_fact *fact, size_t most);

/* Writes an array of the `most` newest entries. */
void slowlog_write(const struct slowlog *log, size_t most, struct resp_writer *w);

/* Empties the log. */
void slowlog_clear(struct slowlog *log);

#endif
