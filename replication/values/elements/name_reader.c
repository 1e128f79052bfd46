/* Names of elements, several at a time. See name_reader.h. */
#include "replication/values/elements/name_reader.h"

#include "base/bounds.h"
#include "replication/values/elements/elements_private.h"

#define NAMES_PER_LOOK 8 /* so many take as long as one elements_at */

void name_reader_fill(struct name_reader *reader, uint32_t index) {
    const struct elements *elements = reader->elements;
    assert(index < reader->end);
    reader->first = index;
    reader->count = (uint32_t)least(reader->end - index, NAME_READER_NAMES);
    if (elements->err == RD_OK)
        elements_note(elements, overlay_read_names(&elements_state(elements)->by_name, index,
                                                   &reader->count, reader->names));
    if (elements->err != RD_OK) {
        reader->count = 1;
        reader->names[0] = resp_slice_text("");
    }
    elements_mutable(elements)->effort.looks += 1 + reader->count / NAMES_PER_LOOK;
}
