/* Libraries of functions (FUNCTION LOAD, FCALL): Lua code that registers functions when it runs.
 *
 * A library is run anew for each call of one of its functions, so that a call finds nothing that
 * earlier ones have left: any home replica may compute it, and more than once. To call a function,
 * name it in the order of script_run. */
#ifndef RD_EXEC_LUA_LIBRARY_H
#define RD_EXEC_LUA_LIBRARY_H

#include "exec/lua/script.h"

/* The flags of a function; bit i is called library_flag_name(i). They are stored. */
#define LIBRARY_NO_WRITES 1u
#define LIBRARY_FLAG_COUNT 5u

/* The name of a flag; asserts index < LIBRARY_FLAG_COUNT. */
const char *library_flag_name(unsigned index);

/* What a library says of one of its functions. The bytes are borrowed. */
struct library_function {
    struct resp_slice name;
    struct resp_slice description; /* data is NULL if it has none */
    unsigned flags;
};

/* What the first line of a library says: "#!lua name=mylib". */
struct library_header {
    size_t bytes;           /* its length, without the end of the line */
    struct resp_slice name; /* borrows the code */
};

/* Reads it. On a wrong one returns false and writes the error that a client gets. */
bool library_read_header(struct resp_slice code, struct library_header *out,
                         char error[SCRIPT_WRONG_BYTES]);

/* True if a library or a function may be called so. */
bool library_is_name(struct resp_slice name);

#define LIBRARY_WRONG_NAME                                                                         \
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one " \
    "character long"

/* Is told of a function that a library registers; `arg` is the host's. An error ends the load. */
typedef enum rd_err library_found(void *arg, const struct library_function *function);

/* Runs the library in order->body to learn its functions. Of the host only `log` is called. If the
 * library is wrong, or exceeds the limits of a script, an error reply is appended to `error`.
 * Errors: RD_ENOMEM, and those of `found`. */
enum rd_err library_load(struct script_engine *engine, const struct script_order *order,
                         const struct script_host *host, library_found *found, struct buf *error);

#endif
