/* Takes the peers' secrets out of the shared settings. See backup_secrets.h. */
#include "store/backup/backup_secrets.h"

#include "replication/cluster/broadcast/members_secret.h"
#include "replication/cluster/broadcast/shared_settings.h"
#include "replication/values/lww_map.h"

static bool is_called(struct resp_slice name, const char *text) {
    return resp_slice_equal(name, resp_slice_text(text));
}

static enum rd_err conceal_map(struct resp_slice map, struct buf *out) {
    struct lww_map_entry entry;
    char password[DERIVED_PASSWORD_BYTES];
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && lww_map_next(map, &at, &entry);) {
        if (is_called(entry.name, DERIVED_PASSWORD_SETTING) && entry.text.len > 0) {
            derived_password_drop_secret(entry.text, password);
            entry.text = resp_slice_text(password);
        }
        if (!is_called(entry.name, MEMBERS_SECRET_ENTRY)) {
            err = lww_map_add(out, &entry);
        }
    }
    return err;
}

/* No node runs with a row of settings that it cannot read. */
enum rd_err backup_secrets_conceal_meta(struct block_row *row, struct buf *room) {
    struct resp_slice map;
    struct resp_slice files;
    if (row->value == NULL ||
        !is_called((struct resp_slice){row->at.key, row->at.key_len}, "settings") ||
        !shared_settings_read_row((struct resp_slice){row->value, row->value_len}, &map, &files)) {
        return RD_OK;
    }
    struct buf concealed = {0};
    enum rd_err err = conceal_map(map, &concealed);
    err = err != RD_OK ? err : shared_settings_write_row(resp_slice_of(&concealed), files, room);
    buf_free(&concealed);
    if (err == RD_OK) {
        row->value = buf_data(room);
        row->value_len = buf_len(room);
    }
    return err;
}
