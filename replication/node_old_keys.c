/* Translates what nodes of release 0.1.0 say of keys. See node_old_keys.h. */
#include "replication/node_old_keys.h"

#include "replication/core/scan_page.h"
#include "replication/values/database.h"

enum rd_err node_old_keys_escape(const struct link *link, struct wire_msg *msg, struct buf *room) {
    if (link->protocol != NODE_PROTOCOL_OLDEST) {
        return RD_OK;
    }
    struct resp_slice *key = msg->kind == WIRE_READ      ? &msg->read.key
                             : msg->kind == WIRE_WRITE   ? &msg->write.key
                             : msg->kind == WIRE_FORWARD ? &msg->forward.key
                                                         : NULL;
    if (key == NULL || database_of(*key) == 0) {
        return RD_OK;
    }
    const enum rd_err err = database_append_key(room, 0, *key);
    if (err == RD_OK) {
        *key = resp_slice_of(room);
    }
    return err;
}

enum rd_err node_old_keys_copy_page(struct resp_slice page, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t at = 0; at < page.len && err == RD_OK;) {
        const size_t begin = at;
        struct scan_entry entry;
        if (scan_page_next(page, &at, &entry) != RD_OK) { /* the scan will refuse the page */
            return buf_append(out, page.data + begin, page.len - begin);
        }
        if (database_of(entry.key) == 0) {
            err = buf_append(out, page.data + begin, at - begin);
        }
    }
    return err;
}
