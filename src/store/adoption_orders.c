/* From the rows of an old disk to orders; see adoption_orders.h. */
#include "store/adoption_orders.h"

#include "replication/values/adoption.h"
#include "replication/values/hint.h"
#include "store/tree_pieces.h"

static enum rd_err give_bytes(const struct adoption_source *source, struct resp_slice object) {
    const struct blob row = {.bytes = (uint8_t *)object.data, .len = (uint32_t)object.len};
    struct buf order = {0};
    enum rd_err err = adoption_pack(source->id, source->wanted, false, &row, &order);
    err = err == RD_OK ? source->take(source->arg, resp_slice_of(&order)) : err;
    buf_free(&order);
    return err;
}

static enum rd_err give_pieces(const struct adoption_source *source, uint16_t slot,
                               const struct object *object, uint64_t *damaged) {
    struct tree_reader reader = tree_reader_of_store(source->store, slot);
    struct tree_pieces pieces = {.reader = &reader, .object = object};
    struct buf bytes = {0};
    struct object piece;
    enum rd_err err = RD_OK;
    while (err == RD_OK && (err = tree_pieces_next(&pieces, &piece)) == RD_OK) {
        buf_truncate(&bytes, 0);
        err = object_encode(&piece, &bytes);
        err = err == RD_OK ? give_bytes(source, resp_slice_of(&bytes)) : err;
        object_free(&piece);
    }
    *damaged += pieces.damaged;
    buf_free(&bytes);
    tree_pieces_free(&pieces);
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* A row that can travel whole goes as it is, whichever release has written it. */
enum rd_err adoption_orders_of(const struct adoption_source *source, enum store_space space,
                               const struct store_row *row, uint64_t *damaged) {
    struct object object;
    if (row->value == NULL) {
        ++*damaged;
        return RD_OK;
    }
    struct resp_slice bytes = {row->value->bytes, row->value->len};
    enum rd_err err = space == STORE_HINTS ? hint_object_bytes(row->value, &bytes) : RD_OK;
    err = err == RD_OK ? object_decode(bytes.data, bytes.len, &object) : err;
    if (err != RD_OK) {
        *damaged += err != RD_ENOMEM;
        return err == RD_ENOMEM ? err : RD_OK;
    }
    err = object_has_nodes(&object) ? give_pieces(source, row->slot, &object, damaged)
                                    : give_bytes(source, bytes);
    object_free(&object);
    return err;
}
