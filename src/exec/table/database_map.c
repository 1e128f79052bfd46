/* Translates the numbers of databases in arguments. See database_map.h. */
#include "exec/table/database_map.h"

#include <strings.h>

#include "exec/types/values.h"

#define COPY_OPTIONS_AT 3

struct resp_slice database_map_text_in(bool is_mapped, struct resp_slice number) {
    return is_mapped && resp_slice_equal(number, resp_slice_text("0"))
               ? resp_slice_text(DATABASE_STANDALONE_TEXT)
               : number;
}

struct resp_slice database_map_text_out(bool is_mapped, struct resp_slice database) {
    return is_mapped && resp_slice_equal(database, resp_slice_text(DATABASE_STANDALONE_TEXT))
               ? resp_slice_text("0")
               : database;
}

bool database_map_is_number(const struct command *row, const struct resp_slice *argv,
                            size_t index) {
    if ((row->flags & COMMAND_SELECTS) != 0) {
        return index == 1;
    }
    return row->value == value_copy && index > COPY_OPTIONS_AT && argv[index - 1].len == 2 &&
           strncasecmp((const char *)argv[index - 1].data, "db", 2) == 0;
}

void database_map_copy(const struct command *row, struct resp_slice *argv, size_t argc) {
    for (size_t i = COPY_OPTIONS_AT; row->value == value_copy && i < argc; i++) {
        if (database_map_is_number(row, argv, i)) {
            argv[i] = database_map_text_in(true, argv[i]);
        }
    }
}
