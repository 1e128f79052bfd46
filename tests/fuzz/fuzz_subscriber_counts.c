/* Any bytes as the counts of a SUBSCRIBERS frame: what is accepted is packed to the same bytes, and
 * is found in a table. */
#include <assert.h>

#include "replication/cluster/broadcast/subscriber_counts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct subscriber_counts counts = {0};
    struct subscriber_count count;
    struct resp_slice rest = {data, size};
    struct buf again = {0};
    while (subscriber_count_unpack(&rest, &count) == RD_OK) {
        const enum rd_err packed = subscriber_count_pack(&count, &again);
        const enum rd_err set = subscriber_counts_set(&counts, &count);
        assert(packed == RD_OK && set == RD_OK);
        assert(subscriber_counts_get(&counts, count.kind, count.name) == count.count);
    }
    assert(resp_slice_equal(resp_slice_of(&again), (struct resp_slice){data, size - rest.len}));
    subscriber_counts_clear(&counts);
    buf_free(&again);
    return 0;
}
