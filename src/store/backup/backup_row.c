/* Rows of backups; see backup_row.h. */
#include "store/backup/backup_row.h"

#include "store/common/row.h"

#define ERASED 0x80U

enum rd_err backup_row_append(struct buf *out, const struct block_row *row) {
    size_t len = 1 + block_row_bytes(row);
    uint8_t *to = NULL;
    enum rd_err err = buf_reserve(out, len, &to);
    if (err == RD_OK) {
        to[0] = (uint8_t)((unsigned)row->at.space | (row->value == NULL ? ERASED : 0));
        block_row_write(row, to + 1);
        buf_commit(out, len);
    }
    return err;
}

enum rd_err backup_row_take(struct resp_slice *rest, struct block_row *out) {
    if (rest->len == 0) {
        return RD_ENOTFOUND;
    }
    unsigned space = rest->data[0] & ~ERASED;
    bool erased = (rest->data[0] & ERASED) != 0;
    if (space > STORE_META && space != STORE_NODES) {
        return RD_ECORRUPT;
    }
    struct block_reader reader = {(enum store_space)space, rest->data + 1, rest->data + rest->len};
    if (block_next(&reader, out) != RD_OK || backup_leaf_of(out->place) >= BACKUP_LEAVES ||
        out->at.key_len > STORE_MAX_KEY_BYTES || out->at.sub_len > STORE_MAX_KEY_BYTES ||
        (erased && out->value_len > 0) ||
        (space == STORE_NODES && (out->at.key_len != TREE_NODE_KEY_BYTES || out->at.sub_len > 0))) {
        return RD_ECORRUPT;
    }
    if (erased) {
        out->value = NULL;
    }
    *rest = (struct resp_slice){reader.at, (size_t)(reader.end - reader.at)};
    return RD_OK;
}

int backup_row_compare(const struct block_row *a, const struct block_row *b) {
    int order = row_compare_placed(&a->at, a->place, &b->at, b->place);
    return order != 0 ? order : (int)a->at.space - (int)b->at.space;
}
