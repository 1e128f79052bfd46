/* One element of a collection. elements.h says what its name and value are in each kind. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_ELEMENT_H
#define RD_REPLICATION_VALUES_ELEMENTS_ELEMENT_H

#include <stdint.h>

#include "replication/collection/element/amount.h"
#include "resp/slice.h"

struct element {
    struct resp_slice name, value;
    uint64_t expires_ms;               /* absolute wall time in ms; 0: never, or with the key */
    const struct increment *increment; /* of a change: how the value came about; or NULL */
};

#endif
