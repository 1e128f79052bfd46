/* From what clients call their keys to stored names; see key_names.h. */
#include "exec/table/key_names.h"

#include <stdlib.h>
#include <string.h>

#include "replication/values/ring/database.h"

void key_names_trim(struct key_names *names, size_t keep) {
    if (names->bytes > keep) {
        free(names->argv);
        *names = (struct key_names){0};
    }
}

static bool any_needs_escape(const struct command_keys *keys, const struct resp_slice *argv) {
    for (size_t i = 0; i < keys->count; i++) {
        if (database_needs_escape(argv[command_key(keys, i)])) {
            return true;
        }
    }
    return false;
}

/* Makes room for so many arguments and bytes of keys. Error: RD_ENOMEM. */
static enum rd_err reserve(struct key_names *names, size_t argc, size_t key_bytes) {
    size_t bytes = argc * sizeof *names->argv + key_bytes;
    if (bytes <= names->bytes) {
        return RD_OK;
    }
    struct resp_slice *room = malloc(bytes);
    if (room == NULL) {
        return RD_ENOMEM;
    }
    free(names->argv);
    *names = (struct key_names){room, bytes};
    return RD_OK;
}

enum rd_err key_names_make(struct key_names *names, uint32_t number,
                           const struct command_keys *keys, const struct resp_slice **argv,
                           size_t argc) {
    if (keys->count == 0 || (number == 0 && !any_needs_escape(keys, *argv))) {
        return RD_OK;
    }
    size_t bytes = keys->count * DATABASE_HEAD_BYTES;
    for (size_t i = 0; i < keys->count; i++) {
        bytes += (*argv)[command_key(keys, i)].len;
    }
    if (reserve(names, argc, bytes) != RD_OK) {
        return RD_ENOMEM;
    }
    memcpy(names->argv, *argv, argc * sizeof **argv);
    uint8_t *at = (uint8_t *)(names->argv + argc);
    for (size_t i = 0; i < keys->count; i++) {
        struct resp_slice *key = &names->argv[command_key(keys, i)];
        *key = (struct resp_slice){at, database_write_key(number, *key, at)};
        at += key->len;
    }
    *argv = names->argv;
    return RD_OK;
}
