/* An element's name and value in one blob, as its sibling carries them: the length of the name
 * (varint), the name, the value. A set's element has no value. */
#ifndef RD_REPLICATION_VALUES_PACKED_H
#define RD_REPLICATION_VALUES_PACKED_H

#include "base/blob.h"
#include "resp/slice.h"

struct packed {
    struct resp_slice name, value;
};

/* Makes a blob of both. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err packed_new(struct resp_slice name, struct resp_slice value, struct blob **out);

/* Reads it back; `*out` points into `blob`. Error: RD_EPROTO: it is none. */
enum rd_err packed_read(const struct blob *blob, struct packed *out);

/* The same for a sibling of any `kind` (elements.h): a string has no name, and is all value. */
enum rd_err packed_new_kind(uint8_t kind, struct resp_slice name, struct resp_slice value,
                            struct blob **out);
enum rd_err packed_read_kind(uint8_t kind, const struct blob *blob, struct packed *out);

#endif
