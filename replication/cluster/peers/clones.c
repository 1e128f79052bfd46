/* What a node remembers of clones; see clones.h. Who becomes one is decided in
 * peers_handshake.c. */
#include "replication/cluster/peers/clones.h"

#include <stdio.h>

#include "base/text.h"

#define SEEN_US 5000000 /* several of the longest pauses between two dials */

void clones_load(struct clones *clones, const struct blob *row) {
    clones->is_clone = clones->synced = row != NULL && row->len == 1 && row->bytes[0] == 1;
}

bool clones_flush(struct clones *clones, struct core *core) {
    const uint8_t row = clones->is_clone;
    clones->flushed = clones->is_clone;
    return core_put_meta(core, "clone", (struct resp_slice){&row, 1});
}

void clones_note(struct clones *clones, uint64_t now_us, const struct node_id *id, const char *host,
                 uint16_t port) {
    char hex[NODE_ID_HEX + 1];
    text_hex(id->bytes, NODE_ID_BYTES, hex);
    (void)snprintf(clones->seen, sizeof clones->seen, "%.8s at %.*s:%u", hex, NODE_HOST_BYTES - 1,
                   host, (unsigned)port);
    clones->seen_until_us = now_us + SEEN_US;
}

const char *clones_seen(const struct clones *clones, uint64_t now_us) {
    return now_us < clones->seen_until_us ? clones->seen : "";
}
