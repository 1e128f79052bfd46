/* Names in pages. See page.h. */
#include "replication/values/page.h"

#include <string.h>

#include "base/hash.h"

uint64_t page_hash(struct resp_slice name) {
    return hash_xxh64(name.len == 0 ? "" : (const char *)name.data, name.len, 0) >>
           (64 - PAGE_HASH_BITS);
}

static const uint8_t reserved[RESERVED_BYTES] = {
    RESERVED_FIRST_BYTE, 0xff, 0, 'r', 'e', 'd', 'y', 'n', 'a', 'm', 'o', 0, 0xfe, 1, 0xfd, 2};

void reserved_begin(enum reserved what, uint8_t out[RESERVED_BYTES + 1]) {
    memcpy(out, reserved, RESERVED_BYTES);
    out[RESERVED_BYTES] = (uint8_t)what;
}

bool reserved_is(struct resp_slice name) {
    return name.len >= RESERVED_BYTES && name.data[0] == reserved[0] &&
           memcmp(name.data, reserved, RESERVED_BYTES) == 0;
}
