/* The elements of a key that was read. See collection_read.h. */
#include "server/commands/common/collection_read.h"

#include <string.h>

#include "exec/table/transactions/requests.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/value.h"
#include "server/commands/common/options.h"
#include "server/commands/common/owner_read.h"

bool collection_read_needs_owner(const struct call *call, const struct object *object) {
    return request_needs_replica(object, call_time_ms(call));
}

enum rd_err collection_read_open(const struct call *call, struct object *object,
                                 struct elements *out, uint64_t *expires_ms) {
    struct value_op op = {.now_ms = call_time_ms(call)};
    const enum rd_err err = request_open_object(object, NULL, &op, out);
    if (err != RD_OK)
        elements_init(out, KIND_STRING, 0);
    if (expires_ms != NULL)
        *expires_ms = op.expires_ms;
    return err;
}

enum rd_err collection_read_ask_dump(struct call *call, uint32_t part, struct resp_slice key) {
    const struct resp_slice argv[] = {resp_slice_text("dump"), key};
    return owner_read_part(call, part, argv, 2);
}

struct resp_slice collection_read_string(const struct client_reply *reply) {
    const struct resp_slice bulk = resp_slice_of(&reply->reply);
    const uint8_t *end =
        bulk.len > 0 && bulk.data[0] == '$' ? memchr(bulk.data, '\n', bulk.len) : NULL;
    const size_t head = end == NULL ? bulk.len : (size_t)(end + 1 - bulk.data);
    return bulk.len - head < 2 ? (struct resp_slice){0}
                               : (struct resp_slice){end + 1, bulk.len - head - 2};
}

enum rd_err collection_read_restore(const struct client_reply *reply, struct elements *out) {
    const struct resp_slice payload = collection_read_string(reply);
    elements_init(out, KIND_STRING, 0);
    return rdb_collects(payload) ? rdb_restore_elements(payload, UINT32_MAX, out) : RD_OK;
}
