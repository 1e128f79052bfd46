/* Reads the names of elements (elements.h) by index, several at a time and without their values. A
 * walk over many costs about a tenth of what it does with elements_at.
 *
 * Errors: as of elements_at. A name that cannot be read is empty. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_NAME_READER_H
#define RD_REPLICATION_VALUES_ELEMENTS_NAME_READER_H

#include "replication/values/elements/elements.h"

#define NAME_READER_NAMES 32

/* Begins zeroed but for the first two. Good until the elements change. */
struct name_reader {
    const struct elements *elements; /* borrowed */
    uint32_t end;                    /* nothing from this index on is read */
    /* The rest is private. */
    uint32_t first, count;
    struct resp_slice names[NAME_READER_NAMES];
};

/* Reads the names from `index` on, for name_reader_at. */
void name_reader_fill(struct name_reader *reader, uint32_t index);

/* The name of the element with `index` < reader->end. It stays until elements_free. */
static inline struct resp_slice name_reader_at(struct name_reader *reader, uint32_t index) {
    if (index - reader->first >= reader->count)
        name_reader_fill(reader, index);
    return reader->names[index - reader->first];
}

#endif
