/* What a command does, as far as rights are concerned: its categories, and how it uses each of its
 * keys. COMMAND shows both, and users' rules (server/acl/) are checked against them. */
#ifndef RD_EXEC_TABLE_COMMAND_ACCESS_H
#define RD_EXEC_TABLE_COMMAND_ACCESS_H

#include "exec/table/command_table.h"

/* How many categories there are; they are numbered from 0, in the order of Redis's replies. */
size_t command_category_count(void);

/* The name of a category, without '@'; static storage. */
const char *command_category_name(size_t category);

/* Finds the category called `name` ("read", in any case). False: there is none. */
bool command_category_find(struct resp_slice name, size_t *out);

/* True if the row belongs to the category. */
bool command_category_has(size_t category, const struct command *row);

/* What a call with these arguments does to its key number `key`, from 0, in the words of COMMAND
 * GETKEYSANDFLAGS: "RO access". `keys`: command_keys of the call. Static storage. */
const char *command_key_flags(const struct command *row, const struct resp_slice *argv, size_t argc,
                              const struct command_keys *keys, size_t key);

#endif
