/* A table of commands: rows sorted by name, and how to find one. Whoever needs it is given it (clients->commands), so that
 * nothing below the commands depends on them. */
#ifndef RD_EXEC_TABLE_COMMAND_TABLE_H
#define RD_EXEC_TABLE_COMMAND_TABLE_H

#include "exec/types/command.h"
#include "resp/slice.h"

/* The categories of commands whose keys have elements. */
#define COMMAND_ACL_COLLECTIONS                                                                    \
    (COMMAND_ACL_HASH | COMMAND_ACL_SET | COMMAND_ACL_SORTED_SET | COMMAND_ACL_LIST |              \
     COMMAND_ACL_GEO | COMMAND_ACL_STREAM | COMMAND_ACL_JSON | COMMAND_ACL_BLOOM)

/* A place of a command_index. */
struct command_place {
    const struct command *row; /* NULL: it is free */
    uint64_t word;             /* its name as one number, if that is 3 to 8 letters; else 0 */
};

#define COMMAND_INDEX_PLACES 1024 /* a power of two, more than twice the commands */

/* A table in which a name is found at once, and not by searching one part after another. */
struct command_index {
    struct command_table table;
    struct command_place by_hash[COMMAND_INDEX_PLACES];
};

/* Makes index->table one that has the rows of `table`. `index` must not move afterwards. */
void command_index_make(struct command_index *index, const struct command_table *table);

/* The function that runs `row` at the server whose table this is. */
static inline command_fn *command_function(const struct command_table *table,
                                           const struct command *row) {
    return row->run != NULL ? row->run : table->routes[row->route];
}

/* How many commands there are, without subcommands: command_by_ordinal has them first. */
size_t command_count(const struct command_table *table);

/* The row named by `name`, in any case, or NULL. */
const struct command *command_find(const struct command_table *table, const void *name, size_t len);

/* The subcommand of `parent` named by `name` ("id", in any case), or NULL. */
const struct command *command_find_sub(const struct command *parent, const void *name, size_t len);

/* The row named "get" or "client|id", in any case, or NULL. */
const struct command *command_find_full(const struct command_table *table, const void *name,
                                        size_t len);

/* The row that the arguments call: a subcommand's if the command has some and the second argument names one.
 * `*parent`: the row of the first argument, NULL if it names none. NULL if nothing is named. */
const struct command *command_resolve(const struct command_table *table,
                                      const struct resp_slice *argv, size_t argc,
                                      const struct command **parent);

/* True if `row` may be called with `argc` arguments, its name included. */
bool command_arity_ok(const struct command *row, size_t argc);

/* Rows and subcommands together; command_ordinal numbers them 0.. in a fixed order. */
size_t command_total(const struct command_table *table);
size_t command_ordinal(const struct command_table *table, const struct command *row);

/* The row with that number; asserts ordinal < command_total. */
const struct command *command_by_ordinal(const struct command_table *table, size_t ordinal);

/* Which arguments of a call are keys. count 0: none. */
struct command_keys {
    size_t first, step, count;
    size_t
        target; /* one that stands before the others, and is the first of `count`; 0: none does */
};

/* Where the keys of a call with these arguments are; asserts command_arity_ok. If the number of keys that they name is wrong, there are none but the target. */
struct command_keys command_keys(const struct command *row, const struct resp_slice *argv,
                                 size_t argc);

/* The index among the arguments of key number `i`, from 0. */
static inline size_t command_key(const struct command_keys *keys, size_t i) {
    if (keys->target != 0) {
        return i == 0 ? keys->target : keys->first + (i - 1) * keys->step;
    }
    return keys->first + i * keys->step;
}

#endif
