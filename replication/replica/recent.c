/* Collections that were looked at a moment ago. See recent.h. */
#include "replication/replica/recent.h"

#include "replication/values/bundle.h"
#include "replication/version/bytes.h"

#define CHECKSUM_BYTES 8

static struct object *place_of(struct recent *recent, uint64_t sum) {
    return &recent->items[sum & (RECENT_MOST - 1)];
}

static bool is_worth_it(size_t row_bytes) {
    return row_bytes >= RECENT_LEAST_BYTES && row_bytes <= RECENT_MOST_BYTES;
}

void recent_free(struct recent *recent) {
    for (size_t i = 0; i < RECENT_MOST; i++)
        object_free(&recent->items[i]);
}

static void keep(struct recent *recent, const struct object *object) {
    struct object *place = place_of(recent, bundle_sum(object->bundle)), copy;
    if (object_copy(object, &copy) != RD_OK)
        return;
    object_free(place);
    *place = copy;
}

enum rd_err recent_open(struct recent *recent, const struct peeked_row *row, struct object *out) {
    struct resp_slice bytes = row->bytes;
    if (row->large != NULL)
        return object_decode_blob(row->large, true, out);
    if (!is_worth_it(bytes.len) || bytes.data[0] != BUNDLE_FORMAT)
        return object_decode_whole(bytes.data, bytes.len, out);
    uint64_t sum = bytes_get_u64(bytes.data + bytes.len - CHECKSUM_BYTES);
    const struct object *place = place_of(recent, sum);
    if (place->bundle != NULL && bundle_sum(place->bundle) == sum &&
        place->bundle->row->len == bytes.len)
        return object_copy(place, out);
    enum rd_err err = object_decode_whole(bytes.data, bytes.len, out);
    if (err == RD_OK)
        keep(recent, out);
    return err;
}
