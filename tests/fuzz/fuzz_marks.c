/* Any bytes as the stored marks of a node: each peer that is read has one entry. */
#include <assert.h>

#include "replication/cluster/peers/marks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct marks marks = {0};
    struct blob *row = NULL;
    if (blob_new(data, size, &row) != RD_OK)
        return 0;
    const enum rd_err err = marks_load(&marks, row);
    assert(err == RD_OK && marks.changes <= 1);
    for (size_t i = 0; i < marks.count; i++) {
        const struct mark found = marks_get(&marks, &marks.items[i].peer);
        assert(found.own == marks.items[i].own && found.heard == marks.items[i].heard);
    }
    marks_free(&marks);
    blob_unref(row);
    return 0;
}
