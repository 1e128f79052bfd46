/* A set of libraries of functions in memory, and the form in which one library is stored.
 *
 * A library is a record: its name, its code, and the name, flags and description of each function,
 * packed as the arguments of a command are (value_put_args). So a node that reads one knows its
 * functions without running Lua. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_LIBRARY_SET_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_LIBRARY_SET_H

#include "base/blob.h"
#include "exec/lua/script.h"

struct library {
    struct blob *record; /* an owned reference; all slices point into it */
    struct resp_slice name, code;
    struct library_function *functions; /* owned; in the order in which they were registered */
    size_t function_count;
    char sent_name[SCRIPT_SHA_HEX + 1]; /* function_call_name_library of its code */
};

/* A function, and the library that has it. */
struct library_entry {
    const struct library *library;
    const struct library_function *function;
};

/* Zeroed: empty. After adding to it, call library_set_index before looking anything up. */
struct library_set {
    struct library *libraries; /* owned; sorted by name */
    size_t count, capacity;
    struct library_entry *entries; /* owned; sorted by the function's name, in any case */
    size_t entry_count;
    uint64_t bytes; /* of all records */
};

/* What it takes to run the code of a library. */
struct library_loader {
    struct script_engine *engine;
    uint64_t most_cpu_us; /* for all libraries that it loads */
    uint64_t used_cpu_us;
    uint64_t most_bytes; /* of the records of a set */
    void (*log)(void *arg, int level, struct resp_slice text);
    void *log_arg;
};

/* Runs a library's code and adds the library. If the code is wrong nothing is added, and an error
 * reply is appended to `error`, which is empty. Errors: RD_ENOMEM, RD_ETOOLARGE. */
enum rd_err library_set_load(struct library_set *set, struct library_loader *loader,
                             struct resp_slice code, struct buf *error);

/* Adds the library of a record, which is copied. Errors, nothing added: RD_ENOMEM; RD_EREFUSED: it
 * is no record. */
enum rd_err library_set_add(struct library_set *set, struct resp_slice record);

/* Sorts the libraries and lists their functions. Error: RD_ENOMEM. */
enum rd_err library_set_index(struct library_set *set);

/* The library of that name, or NULL. Borrowed until the set changes, like the next two. */
const struct library *library_set_find(const struct library_set *set, struct resp_slice name);

/* The function of that name, in any case, or NULL. If two libraries have one, as after a partition,
 * it is that of the library whose name sorts first. */
const struct library_entry *library_set_function(const struct library_set *set,
                                                 struct resp_slice name);

/* A function whose name another one has too, or NULL. */
const struct library_entry *library_set_duplicate(const struct library_set *set);

/* Frees all; the set is empty and usable again. */
void library_set_clear(struct library_set *set);

#endif
