/* The copy of a scan's order; see scan_order.h. */
#include "store/scan_order.h"

#include <stdlib.h>
#include <string.h>

static const void *keep(uint8_t *to, const void *bytes, size_t len) {
    return len == 0 ? bytes : memcpy(to, bytes, len);
}

struct scan_order *scan_order_copy(const struct scan_order *from) {
    const struct store_key *at = &from->behind.at;
    struct scan_order *copy = malloc(sizeof *copy + at->key_len + at->sub_len);
    if (copy == NULL) {
        return NULL;
    }
    *copy = *from;
    copy->next = NULL;
    uint8_t *to = (uint8_t *)(copy + 1);
    copy->behind.at.key = keep(to, at->key, at->key_len);
    copy->behind.at.sub = keep(to + at->key_len, at->sub, at->sub_len);
    return copy;
}

void scan_orders_free(struct scan_order *first) {
    for (struct scan_order *next; first != NULL; first = next) {
        next = first->next;
        blob_unref(first->huge.read.value);
        free(first);
    }
}
