/* From what clients call their keys to stored names; see key_names.h. */
#include "exec/table/key_names.h"

#include <stdlib.h>
#include <string.h>

#include "replication/values/database.h"

void key_names_trim(struct key_names *names, size_t keep) {
    if (names->bytes > keep) {
        free(names->argv);
        *names = (struct key_names){0};
    }
}

static enum rd_err check_reserved(const struct command_keys *keys, const struct resp_slice *argv) {
    for (size_t i = 0; i < keys->count; i++) {
        if (database_is_reserved(argv[command_key(keys, i)])) {
            return RD_EREFUSED;
        }
    }
    return RD_OK;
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
    if (number == 0 || keys->count == 0) {
        return check_reserved(keys, *argv);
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
        const struct resp_slice name = *key;
        *key = (struct resp_slice){at, DATABASE_HEAD_BYTES + name.len};
        database_head(number, at);
        at += DATABASE_HEAD_BYTES;
        if (name.len > 0) {
            memcpy(at, name.data, name.len);
        }
        at += name.len;
    }
    *argv = names->argv;
    return RD_OK;
}

enum rd_err key_names_elsewhere(struct resp_slice key, uint32_t number, struct buf *out) {
    uint8_t head[DATABASE_HEAD_BYTES];
    struct resp_slice name = database_shown(key);
    if (number == 0) {
        return database_is_reserved(name) ? RD_EREFUSED : buf_append(out, name.data, name.len);
    }
    database_head(number, head);
    enum rd_err err = buf_append(out, head, sizeof head);
    return err == RD_OK ? buf_append(out, name.data, name.len) : err;
}
