/* Siblings as users see them. See sibling_view.h. */
#include "server/commands/sibling_view.h"

#include "exec/types/value_kind.h"
#include "replication/values/packed.h"
#include "replication/collection/score.h"

/* False: it is a note of a stream, and no entry. */
static bool show_element(const struct sibling *sibling, struct sibling_view *out) {
    struct packed packed;
    struct stream_id id;
    if (packed_read(sibling->value, &packed) != RD_OK) {
        return true;
    }
    out->value = packed.value;
    if (sibling->kind != KIND_LIST) {
        out->element = packed.name;
    }
    if (sibling->kind == KIND_SET) {
        out->value = packed.name;
    } else if (sibling->kind == KIND_ZSET && packed.value.len == SCORE_BYTES) {
        size_t len = double_text(score_get(packed.value.data), out->score);
        out->value = (struct resp_slice){(const uint8_t *)out->score, len};
    } else if (sibling->kind == KIND_STREAM) {
        out->packs = stream_id_of(packed.name, &id);
        size_t len = out->packs ? stream_id_text(id, out->id) : 0;
        out->element = (struct resp_slice){(const uint8_t *)out->id, len};
        return out->packs;
    }
    return true;
}

bool sibling_view(const struct lifetimes *lifetimes, const struct sibling *sibling,
                  struct sibling_view *out) {
    if (sibling->kind == KIND_TTL) {
        return false;
    }
    *out = (struct sibling_view){.type = value_kind_name((enum kind)sibling->kind),
                                 .expires_ms = lifetime_ms(lifetimes, sibling)};
    if (sibling->value != NULL && sibling->kind == KIND_STRING) {
        out->value = (struct resp_slice){sibling->value->bytes, sibling->value->len};
    } else if (sibling->value != NULL) {
        return show_element(sibling, out);
    }
    return true;
}

void sibling_view_write(struct resp_writer *w, const struct sibling_view *view) {
    if (view->value.data == NULL || (view->packs && stream_write_fields(w, view->value) != RD_OK)) {
        resp_write_null(w);
    } else if (!view->packs) {
        resp_write_bulk(w, view->value.data, view->value.len);
    }
}
