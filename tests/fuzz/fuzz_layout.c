/* A packed layout from a peer or a disk, with its replica record. What is accepted keeps the
 * invariants of a layout that has places already, and is read the same once it is packed again. */
#include <assert.h>

#include "replication/cluster/layout.h"

enum { FUZZED_PARTITIONS = 4, FUZZED_N = 3 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct resp_slice input = {data, size};
    struct layout layout = {0};
    struct layout copy = {0};
    struct buf packed = {0};
    bool changed = false;
    enum rd_err err = layout_promise(&layout, 7, FUZZED_PARTITIONS * FUZZED_N, NULL);
    assert(err == RD_OK);
    layout_give(&layout, 7);
    err = layout_merge(&layout, input, FUZZED_PARTITIONS, FUZZED_N, &changed);
    assert(err != RD_EPROTO || !changed);
    layout_check(&layout);
    err = layout_pack(&layout, false, &packed);
    assert(err == RD_OK);
    err = layout_merge(&copy, resp_slice_of(&packed), FUZZED_PARTITIONS, FUZZED_N, &changed);
    assert(err == RD_OK && copy.hash == layout.hash);
    layout_free(&layout);
    layout_free(&copy);
    buf_free(&packed);
    return 0;
}
