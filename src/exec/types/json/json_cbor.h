/* Documents as RedisJSON 8.8 saves them: in CBOR (RFC 8949), with the typed arrays of RFC 8746.
 *
 * Only what it writes is read: definite lengths, little-endian arrays, and no other tags. */
#ifndef RD_EXEC_TYPES_JSON_JSON_CBOR_H
#define RD_EXEC_TYPES_JSON_JSON_CBOR_H

#include "base/buf.h"
#include "resp/slice.h"

/* Appends the JSON text of the one value that is all of `bytes`. Whether its strings are UTF-8 is
 * left to json_text_read. Errors: RD_ENOMEM, RD_EPROTO, RD_ETOOLARGE (JSON_MOST_VALUES); a part may
 * have been appended then. */
enum rd_err json_cbor_to_text(struct resp_slice bytes, struct buf *out);

#endif
