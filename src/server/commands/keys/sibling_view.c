/* Siblings as users see them. See sibling_view.h. */
#include "server/commands/keys/sibling_view.h"

#include "exec/types/value_kind.h"
#include "replication/collection/element/score.h"
#include "replication/collection/ormap/json_element.h"

static void view_json(const struct element_sibling *sibling, struct sibling_view *out) {
    const struct json_element value = json_element_read(sibling->value);
    const struct resp_slice name = sibling->name;
    out->element = name.len < JSON_ID_BYTES
                       ? resp_slice_text("$")
                       : (struct resp_slice){name.data + JSON_ID_BYTES, name.len - JSON_ID_BYTES};
    out->value = !json_is_container(value.type)
                     ? value.body
                     : resp_slice_text(value.type == JSON_OBJECT ? "{...}" : "[...]");
}

bool sibling_view(const struct element_sibling *sibling, struct sibling_view *out) {
    struct stream_id id;
    *out = (struct sibling_view){.type = kind_name(sibling->kind),
                                 .value = sibling->value,
                                 .expires_ms = sibling->expires_ms};
    if (sibling->kind == KIND_STRING || sibling->kind == KIND_LIST || sibling->value.data == NULL) {
        return true;
    }
    out->element = sibling->name;
    if (sibling->kind == KIND_SET) {
        out->value = sibling->name;
    } else if (sibling->kind == KIND_ZSET && sibling->value.len == SCORE_BYTES) {
        size_t len = double_text(score_get(sibling->value.data), out->score);
        out->value = (struct resp_slice){(const uint8_t *)out->score, len};
    } else if (sibling->kind == KIND_JSON) {
        view_json(sibling, out);
    } else if (sibling->kind == KIND_STREAM) {
        out->packs = stream_id_of(sibling->name, &id);
        size_t len = out->packs ? stream_id_text(id, out->id) : 0;
        out->element = (struct resp_slice){(const uint8_t *)out->id, len};
        return out->packs;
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
