/* Frames that are joined and taken apart. See together.h. */
#include "replication/requests/common/together.h"

#include <assert.h>
#include <stdlib.h>

#include "resp/command.h"

void together_mark(struct effects *effects, uint64_t name) {
    assert(effects->count > 0 && name != 0);
    struct effect *last = &effects->items[effects->count - 1];
    assert(last->kind == EFF_SEND);
    last->send.together = name;
    effects->together = true;
}

static bool belongs(const struct effect *effect, const struct effect *first) {
    return effect->kind == EFF_SEND && effect->send.together == first->send.together &&
           effect->send.link == first->send.link;
}

enum rd_err together_frame(struct resp_slice frames, struct blob **out) {
    struct wire_msg msg = {.kind = WIRE_TOGETHER};
    msg.together.frames = frames;
    return wire_encode(&msg, out);
}

/* Makes one frame of the first and all that belong to it; those are left without one. */
static void join(struct effects *effects, size_t first) {
    struct effect *to = &effects->items[first];
    struct buf frames = {0};
    struct blob *joined = NULL;
    enum rd_err err = RD_OK;
    size_t count = 0;
    for (size_t i = first; i < effects->count; i++)
        count += belongs(&effects->items[i], to);
    for (size_t i = first; i < effects->count && count > 1; i++) {
        struct effect *effect = &effects->items[i];
        if (!belongs(effect, to))
            continue;
        if (err == RD_OK)
            err = buf_append(&frames, effect->send.frame->bytes, effect->send.frame->len);
        blob_unref(effect->send.frame);
        effect->send.frame = NULL;
    }
    if (count > 1 && err == RD_OK && together_frame(resp_slice_of(&frames), &joined) == RD_OK)
        to->send.frame = joined;
    to->send.together = 0;
    buf_free(&frames);
}

void together_join(struct effects *effects) {
    size_t kept = 0;
    if (!effects->together)
        return;
    effects->together = false;
    for (size_t i = 0; i < effects->count; i++) {
        const struct effect *effect = &effects->items[i];
        if (effect->kind == EFF_SEND && effect->send.frame != NULL && effect->send.together != 0)
            join(effects, i);
    }
    for (size_t i = 0; i < effects->count; i++)
        if (effects->items[i].kind != EFF_SEND || effects->items[i].send.frame != NULL)
            effects->items[kept++] = effects->items[i];
    effects->count = kept;
}

/* Adds a write to the list. */
static enum rd_err add(const struct resp_slice *argv, size_t argc, struct wire_msg **list,
                       size_t *count, size_t *cap) {
    if (*count == *cap) {
        size_t more = *cap == 0 ? 4 : *cap * 2;
        struct wire_msg *grown = realloc(*list, more * sizeof(*grown));
        if (grown == NULL)
            return RD_ENOMEM;
        *list = grown;
        *cap = more;
    }
    struct wire_msg *msg = &(*list)[*count];
    if (*count == TOGETHER_MOST || wire_decode(argv, argc, msg) != RD_OK || msg->kind != WIRE_WRITE)
        return RD_EPROTO;
    ++*count;
    return RD_OK;
}

enum rd_err together_split(struct resp_slice frames, struct wire_msg **out, size_t *count) {
    struct resp_limits limits;
    struct resp_command_reader reader;
    struct wire_msg *list = NULL;
    size_t listed = 0, cap = 0, at = 0;
    enum rd_err err = frames.len > 0 ? RD_OK : RD_EPROTO;
    resp_limits_default(&limits);
    limits.allow_inline = false;
    limits.max_command_bytes = limits.max_bulk_bytes = frames.len + 1;
    resp_command_init(&reader, &limits);
    resp_command_set_authenticated(&reader, true);
    while (err == RD_OK && at < frames.len) {
        const struct resp_slice *argv;
        size_t argc, consumed;
        err =
            resp_command_read(&reader, frames.data + at, frames.len - at, &consumed, &argv, &argc);
        if (err == RD_OK) {
            err = add(argv, argc, &list, &listed, &cap);
            at += consumed;
        }
    }
    resp_command_free(&reader);
    if (err != RD_OK) {
        free(list);
        return err == RD_ENOMEM ? err : RD_EPROTO;
    }
    *out = list;
    *count = listed;
    return RD_OK;
}
