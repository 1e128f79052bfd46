/* sim/trace: see trace.h. Lines hold nothing that changes with the seed alone: no ids, no stamps,
 * no actors. */
#include "sim/world/trace.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/hash.h"
#include "replication/cluster/peers/acks.h"
#include "replication/core/wire.h"
#include "replication/owner/common/message.h"
#include "replication/values/patch/object_patch.h"
#include "replication/values/ring/slot.h"
#include "sim/world/parts/mem.h"

#define LONGEST_SHOWN 40

void trace_bytes(struct trace *trace, const void *bytes, size_t len) {
    trace->hash = hash_xxh64(bytes, len, trace->hash);
    trace->items++;
}

static uint64_t mix(uint64_t hash, uint64_t number) {
    hash = (hash ^ number) * UINT64_C(0x9e3779b97f4a7c15); /* odd: nothing is lost */
    return hash ^ hash >> 32;
}

/* Called several times for each step, so it does without a call. */
void trace_mark(struct trace *trace, uint64_t at_us, uint32_t what, uint32_t node,
                uint64_t number) {
    trace->hash = mix(mix(mix(trace->hash, at_us), (uint64_t)what << 32 | node), number);
    trace->items++;
}

void trace_line(struct trace *trace, uint64_t at_us, const char *format, ...) {
    if (trace->listener == NULL) {
        return;
    }
    char line[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    trace->listener(trace->arg, at_us, line);
}

void trace_text_bytes(struct buf *out, const void *bytes, size_t len) {
    const unsigned char *text = bytes;
    size_t shown = len < LONGEST_SHOWN ? len : LONGEST_SHOWN;
    for (size_t i = 0; i < shown; i++) {
        if (text[i] < 33 || text[i] > 126) {
            mem_printf(out, "<%zu bytes>", len);
            return;
        }
    }
    if (len == 0) {
        mem_printf(out, "\"\"");
    } else {
        mem_printf(out, "%.*s%s", (int)shown, (const char *)bytes, shown < len ? "..." : "");
    }
}

static void text_collection(struct buf *out, const struct collection *collection) {
    static const char *const forms[] = {"elements", "husk", "delta", "outline"};
    const struct btree tree = {.root = collection->roots[TREE_ELEMENTS]};
    mem_printf(out, "(%s", forms[collection->form]);
    if (collection->form == COLLECTION_COPY) {
        mem_printf(out, ": %llu", (unsigned long long)btree_top(&tree).count);
    }
    mem_printf(out, "%s%s)", collection->clock.count > 1 ? ", in ranges" : "",
               collection->roots[TREE_BACKLOG].len > 0 ? ", a backlog" : "");
}

void trace_text_object(struct buf *out, const struct object *object) {
    if (object_is_empty(object)) {
        mem_printf(out, "nothing");
        return;
    }
    mem_printf(out, "{");
    for (uint32_t i = 0; i < object->count; i++) {
        if (i > 0) {
            mem_printf(out, " ");
        }
        const struct blob *value = object->siblings[i].value;
        if (value == NULL) {
            mem_printf(out, "(husk)");
        } else {
            trace_text_bytes(out, value->bytes, value->len);
        }
    }
    if (object->collection != NULL) {
        text_collection(out, object->collection);
    }
    mem_printf(out, "}");
}

static void encoded_object(struct buf *out, struct resp_slice bytes) {
    struct object object;
    if (object_patch_is_delta(bytes)) {
        mem_printf(out, "{what has changed}");
        return;
    }
    enum rd_err err = object_decode(bytes.data, bytes.len, &object);
    if (err != RD_OK) {
        mem_printf(out, "(%s)", rd_err_text(err));
        return;
    }
    trace_text_object(out, &object);
    object_free(&object);
}

static void outcome(struct buf *out, uint64_t err) {
    mem_printf(out, "%s", err < RD_ERR_COUNT ? rd_err_text((enum rd_err)err) : "?");
}

static void forward(struct buf *out, const struct wire_msg *msg) {
    bool removes = (msg->forward.flags & WIRE_FORWARD_DELETE) != 0;
    bool computes = (msg->forward.flags & WIRE_FORWARD_RMW) != 0;
    mem_printf(out, removes ? " DEL " : computes ? " RMW " : " SET ");
    trace_text_bytes(out, msg->forward.key.data, msg->forward.key.len);
    if (!removes) {
        mem_printf(out, " ");
        trace_text_bytes(out, msg->forward.value.data, msg->forward.value.len);
    }
    if ((msg->forward.flags & WIRE_FORWARD_WITH_CONTEXT) != 0) {
        mem_printf(out, " with context");
    }
}

static size_t count_acks(struct resp_slice acks) {
    uint64_t id, round;
    size_t count = 0;
    while (acks_next(&acks, &id, &round)) {
        count++;
    }
    return count;
}

static void owner_messages(struct buf *out, struct resp_slice messages) {
    struct unpacker unpacker = {.bytes = messages};
    struct owner_message message;
    while (unpack_has_more(&unpacker) && message_unpack(&unpacker, UINT16_MAX, &message)) {
        mem_printf(out, " %s", message_name(message.kind));
        if (message.kind == MESSAGE_RESET || message.kind == MESSAGE_ENTRY) {
            mem_printf(out, " %llu", (unsigned long long)message.round.index);
        } else if (message.kind == MESSAGE_ACK) {
            mem_printf(out, " %llu", (unsigned long long)message.ack.stored);
        }
    }
}

void trace_text_frame(struct buf *out, const struct resp_slice *argv, size_t argc) {
    struct wire_msg msg;
    if (wire_decode(argv, argc, &msg) != RD_OK) {
        mem_printf(out, "(no message)");
        return;
    }
    mem_printf(out, "%s", wire_name(msg.kind));
    switch (msg.kind) {
    case WIRE_REFUSE:
        mem_printf(out, " \"%.*s\"", (int)msg.refuse.text.len, (const char *)msg.refuse.text.data);
        break;
    case WIRE_READ:
        mem_printf(out, " ");
        trace_text_bytes(out, msg.read.key.data, msg.read.key.len);
        break;
    case WIRE_READ_ANSWER:
        mem_printf(out, " ");
        if (msg.read_answer.same) {
            mem_printf(out, "the same");
        } else if (msg.read_answer.err == RD_OK) {
            encoded_object(out, msg.read_answer.object);
        } else {
            outcome(out, msg.read_answer.err);
        }
        break;
    case WIRE_WRITE:
        mem_printf(out, msg.write.id == 0 ? " repair " : msg.write.round > 1 ? " again " : " ");
        trace_text_bytes(out, msg.write.key.data, msg.write.key.len);
        mem_printf(out, " ");
        encoded_object(out, msg.write.object);
        break;
    case WIRE_WRITE_ANSWER:
        mem_printf(out, " ");
        outcome(out, msg.write_answer.err);
        if (msg.write_answer.uncovered > 0) {
            mem_printf(out, ", beside it ");
            encoded_object(out, msg.write_answer.object);
        }
        break;
    case WIRE_STORED:
        mem_printf(out, " %zu writes", count_acks(msg.stored.acks));
        break;
    case WIRE_OWNERS:
        owner_messages(out, msg.owners.messages);
        break;
    case WIRE_FORWARD:
        forward(out, &msg);
        break;
    case WIRE_FORWARD_ANSWER:
        mem_printf(out, " ");
        outcome(out, msg.forward_answer.err);
        break;
    default:
        break; /* the name says enough */
    }
}

/* A frame is "*<argc>\r\n$<len>\r\n<name>\r\n...". */
enum wire_kind trace_frame_kind(const struct blob *frame) {
    const char *bytes = (const char *)frame->bytes, *end = bytes + frame->len;
    const char *dollar = memchr(bytes, '$', frame->len);
    const char *name = dollar != NULL ? memchr(dollar, '\n', (size_t)(end - dollar)) : NULL;
    assert(name != NULL);
    name++;
    const char *behind = memchr(name, '\r', (size_t)(end - name));
    assert(behind != NULL);
    for (int kind = 0; kind < WIRE_KINDS; kind++) {
        const char *known = wire_name((enum wire_kind)kind);
        if (known[0] == name[0] && strlen(known) == (size_t)(behind - name) &&
            memcmp(known, name, (size_t)(behind - name)) == 0) {
            return (enum wire_kind)kind;
        }
    }
    assert(!"a frame of a known kind");
    return WIRE_KINDS;
}

/* The messages are the frame's only argument, on its fifth line. */
struct unpacker trace_frame_messages(const struct blob *frame) {
    const uint8_t *at = frame->bytes, *end = frame->bytes + frame->len - strlen("\r\n");
    for (unsigned line = 1; line < 5; line++) {
        at = (const uint8_t *)memchr(at, '\n', (size_t)(end - at)) + 1;
    }
    return (struct unpacker){.bytes = {at, (size_t)(end - at)}};
}

bool trace_frame_has_message(const struct blob *frame, enum owner_message_kind kind) {
    struct unpacker unpacker = trace_frame_messages(frame);
    struct owner_message message;
    while (unpack_has_more(&unpacker) && message_unpack(&unpacker, UINT16_MAX, &message)) {
        if (message.kind == kind) {
            return true;
        }
    }
    return false;
}
