/* An FCALL on its way to the node that computes it. The client's node has found the function, so
 * that node needs no libraries of its own. There are two forms:
 *
 *     FCALL   <head><code of the library>   numkeys key... arg...
 *     EVALSHA <name of the library>         numkeys key... arg... <head>
 *
 * The head is 'r' if the function only reads, else 'o' with allow-oom, or 'w'; its name; and LF.
 * An FCALL with an empty first argument says that there is no such function.
 *
 * The short form is an EVALSHA so that a node that lacks the library asks for the texts, and gets
 * the long one. No script has the name of a library. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_FUNCTION_CALL_H
#define RD_EXEC_TABLE_TRANSACTIONS_FUNCTION_CALL_H

#include "exec/lua/script.h"

struct function_call {
    struct resp_slice name, code; /* borrowed; the short form has no code */
    unsigned flags;               /* of these only LIBRARY_NO_WRITES and LIBRARY_ALLOW_OOM travel */
};

/* Appends the head and the code. Error: RD_ENOMEM. */
enum rd_err function_call_pack(const struct function_call *call, struct buf *out);

/* Reads them; `*out` borrows `packed`. False: it has no head. */
bool function_call_unpack(struct resp_slice packed, struct function_call *out);

/* Writes the name by which the short form knows a library, and a zero. O(length of the code). */
void function_call_name_library(struct resp_slice code, char out[SCRIPT_SHA_HEX + 1]);

/* True if the first argument of an EVALSHA is such a name. */
bool function_call_is_library(struct resp_slice name);

#endif
