/* The formats of Redis's append-only files: the manifest that lists them, and their commands. The
 * replication stream has commands in the same form. */
#ifndef RD_TOOLS_IMPORT_SOURCE_AOF_READER_H
#define RD_TOOLS_IMPORT_SOURCE_AOF_READER_H

#include "resp/command.h"

#define AOF_NAME_BYTES 256

/* Reads the name of the next file to be loaded from `*manifest`, and moves that behind its line.
 * Errors: RD_ENOTFOUND (the end), RD_EPROTO (a line is damaged, or names a path), RD_ENOMEM. */
enum rd_err aof_reader_next_file(struct resp_slice *manifest, char name[AOF_NAME_BYTES]);

/* Must not move once it is initialized. */
struct aof_reader {
    const struct resp_slice *argv; /* of the last command; borrowed until the next call */
    size_t argc;
    struct resp_limits limits; /* private, like the next */
    struct resp_command_reader commands;
};

/* Makes one ready, and frees what it owns. */
void aof_reader_init(struct aof_reader *reader);
void aof_reader_free(struct aof_reader *reader);

/* Reads the next command from `*in`, and moves that behind it. Annotations and empty lines are
 * passed over. Errors: RD_EINCOMPLETE (offer the rest again, with more behind it), RD_EPROTO,
 * RD_ETOOBIG, RD_ENOMEM. */
enum rd_err aof_reader_next(struct aof_reader *reader, struct resp_slice *in);

/* How the commands of a file end. */
enum aof_end {
    AOF_WHOLE,
    AOF_CUT_OFF,  /* within a transaction, or with bytes that could begin a valid command */
    AOF_LACKS_CR, /* at a line that ends with LF alone */
    AOF_DAMAGED   /* at other bytes that begin no command */
};

/* Checks all commands of a file. `*whole_bytes`: those before the command or transaction that is
 * cut off, or before the command that is damaged. Error: RD_ENOMEM. */
enum rd_err aof_reader_check(struct resp_slice commands, size_t *whole_bytes, enum aof_end *end);

/* True if the word is `name`, in any case. */
bool aof_reader_is(struct resp_slice word, const char *name);

#endif
