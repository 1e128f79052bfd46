/* Packing the front of an object (object_codec.c), as a part of a block (block_pack.h). The front
 * ends with the stamp or the expiry of the first sibling.
 *
 *   front  text: flags; the number of siblings; the first one's index; the format and the vector as
 *          a string; its counter, unless the vector ends with that. noise: both stamps
 *   stamp  the step from the last lag to this one; its lowest 16 bits
 *
 * A *lag* is the row's due time less the milliseconds of a stamp. It is the same for keys with the
 * same TTL, and about 0 for tombstones. */
#ifndef RD_STORE_BLOCK_OBJECT_PACK_H
#define RD_STORE_BLOCK_OBJECT_PACK_H

#include "store/block/block.h"
#include "store/block/node_pack.h"

/* Packs the front of `*body`, which belongs to `row`, and shortens it by that. False: it has none,
 * and nothing has changed. */
bool object_pack_front(const struct block_row *row, struct resp_slice *body, struct packer *to);

/* Unpacks one to `at`; of `row` only the due time and `live` are used. Returns the byte behind it,
 * which is not behind `end`; NULL: the parts are malformed. */
uint8_t *object_unpack_front(const struct block_row *row, struct unpacker *from, uint8_t *at,
                             const uint8_t *end);

#endif
