/* The token of `setup`: any bytes as a token, and as the body behind a right checksum. A body that
 * is accepted is written again byte for byte. */
#include <assert.h>

#include "tools/setup/token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct resp_slice input = {data, size};
    char reason[REASON_BYTES];
    struct arena arena = {0};
    struct buf sealed = {0};
    struct buf again = {0};
    struct token token;
    (void)token_decode(input, &arena, &token, reason);
    if (token_seal(input, &sealed) == RD_OK &&
        token_decode(resp_slice_of(&sealed), &arena, &token, reason) == RD_OK &&
        token_encode(&token, &again) == RD_OK) {
        assert(token.count > 0 && token.count <= TOKEN_MOST_NODES);
        assert(resp_slice_equal(resp_slice_of(&sealed), resp_slice_of(&again)));
    }
    buf_free(&sealed);
    buf_free(&again);
    arena_free(&arena);
    return 0;
}
