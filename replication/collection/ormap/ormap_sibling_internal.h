/* The reader of siblings (ormap_sibling.h) for loops in which a call counts. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SIBLING_INTERNAL_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SIBLING_INTERNAL_H

#include "replication/collection/ormap/ormap_sibling.h"
#include "replication/version/dot_codec.h"

#define ORMAP_SIBLING_HAS_LAG (HLC_MAX_STAMP + 1) /* a bit of the encoded stamp */

/* As ormap_sibling_next. After false `*rest` is of no further use. */
CODEC_INLINE bool take_ormap_sibling(struct resp_slice *rest, struct ormap_sibling *out) {
    if (!take_dot(rest, &out->dot) || !take_word(rest, &out->stamp))
        return false;
    out->lag_ms = 0;
    if ((out->stamp & ORMAP_SIBLING_HAS_LAG) != 0) {
        out->stamp &= ~ORMAP_SIBLING_HAS_LAG;
        if (!take_number(rest, &out->lag_ms) || out->lag_ms == 0)
            return false;
    }
    return take_number(rest, &out->expires_ms) && take_number(rest, &out->key_expires_ms) &&
           take_number(rest, &out->increments) && take_string(rest, &out->value);
}

#endif
