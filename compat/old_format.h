/* What both formats of old rows have in common: see old_row.h. */
#ifndef RD_COMPAT_OLD_FORMAT_H
#define RD_COMPAT_OLD_FORMAT_H

#include "replication/collection/element/kind.h"
#include "replication/version/vector.h"

/* The first byte of a row. */
#define OLD_FORMAT_KINDS 3  /* a list of siblings of any kinds */
#define OLD_FORMAT_PACKED 4 /* the elements of one collection, by name (old_packed.h) */

#define OLD_CHECKSUM_BYTES 8
#define OLD_MOST_SIBLINGS (1 << 20)

/* An EXPIRE: its value is the vector that it saw, followed by floors of counters (translate.c). */
#define OLD_KIND_TTL 5

/* Added to the kind of a sibling in OLD_FORMAT_KINDS: it is one actor's part of a counter. */
#define OLD_IS_PART 0x80

struct old_sibling {
    struct dot dot;
    uint64_t stamp;
    uint64_t expires_ms, key_expires_ms; /* its own, and its key's when it was written; 0: never */
    struct resp_slice name, value;       /* borrowed from the row; only an element has a name */
    uint8_t kind;                        /* one of enum kind, or OLD_KIND_TTL */
    bool is_part;
    bool is_husk; /* it has expired long ago, and has lost its name and its value */
};

#endif
