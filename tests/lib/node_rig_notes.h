/* What the rig's node has for its clients, as the texts of struct rig. For node_rig.c only. */
#ifndef RD_TESTS_NODE_RIG_NOTES_H
#define RD_TESTS_NODE_RIG_NOTES_H

#include <assert.h>

#include "tests/lib/node_rig.h"

/* Adds an EFF_MESSAGE to rig->messages. */
static inline void rig_note_message(struct rig *rig, const struct effect *effect) {
    size_t len = effect->message.channel_len;
    const char *bytes = (const char *)effect->message.bytes->bytes;
    assert(buf_printf(&rig->messages, "%s%.*s=%.*s ", effect->message.sharded ? "shard " : "",
                      (int)len, bytes, (int)(effect->message.bytes->len - len),
                      bytes + len) == RD_OK);
}

/* Adds an EFF_NOTICE to rig->notices. */
static inline void rig_note_notice(struct rig *rig, const struct notice *notice) {
    struct resp_slice key, second;
    bool changed = notice->kind == NOTICE_CHANGED;
    const bool has_pairs =
        changed || notice->kind == NOTICE_EXPIRED || notice->kind == NOTICE_FIELDS_EXPIRED;
    if (notice->kind == NOTICE_ALL_CHANGED)
        assert(buf_printf(&rig->notices, "all ") == RD_OK);
    if (notice->kind == NOTICE_MESSAGES_MISSED)
        assert(buf_printf(&rig->notices, "missed ") == RD_OK);
    if (notice->kind == NOTICE_CLASSES)
        assert(buf_printf(&rig->notices, "classes:%u ", (unsigned)notice->classes) == RD_OK);
    for (size_t at = 0; client_reply_next_key(&notice->keys, &at, &key);) {
        assert(!has_pairs || client_reply_next_key(&notice->keys, &at, &second));
        assert(buf_printf(&rig->notices, "%s:%.*s ", changed ? "changed" : "expired", (int)key.len,
                          (const char *)key.data) == RD_OK);
    }
}

#endif
