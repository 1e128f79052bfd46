/* What Redis sends after PSYNC: the result is the same whether it comes at once or byte by byte. */
#include <assert.h>

#include "tools/import/source/psync_reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns a checksum of the events and their bytes. */
static uint64_t read_in_steps(const uint8_t *data, size_t size, size_t step) {
    struct psync_reader reader = {0};
    struct resp_slice in = {data, 0};
    uint64_t sum = 0;
    for (size_t offered = 0; offered < size; offered += step) {
        in.len += step;
        for (;;) {
            struct resp_slice bytes = {0};
            enum psync_event event = psync_reader_next(&reader, &in, &bytes);
            assert(in.data + in.len == data + offered + step);
            if (event == PSYNC_MORE) {
                break;
            }
            for (size_t i = 0; i < bytes.len; i++) {
                sum = sum * 31 + bytes.data[i];
            }
            sum = event == PSYNC_SNAPSHOT || event == PSYNC_STREAM ? sum : sum * 31 + event;
            if (event == PSYNC_MALFORMED || event == PSYNC_REFUSED) {
                return sum;
            }
        }
    }
    return sum + reader.offset + strlen(reader.id);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    assert(read_in_steps(data, size, size) == read_in_steps(data, size, 1));
    return 0;
}
