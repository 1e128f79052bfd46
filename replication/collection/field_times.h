/* When the fields of a hash expire that have an expiry of their own. */
#ifndef RD_REPLICATION_COLLECTION_FIELD_TIMES_H
#define RD_REPLICATION_COLLECTION_FIELD_TIMES_H

#include "replication/collection/collection.h"

/* In wall ms. */
struct field_times {
    uint64_t first_ms; /* when the first one has expired, if any has */
    uint64_t last_ms;  /* when the last one has expired; 0: none has */
    uint64_t next_ms;  /* when the next one will; UINT64_MAX: never */
};

/* Finds the times of the fields that were alive after `since_ms`, as of `now_ms`. It reads the
 * leaves in which one has expired. Errors: those of the reader's source. */
enum rd_err field_times_find(const struct collection_reader *reader, uint64_t since_ms,
                             uint64_t now_ms, struct field_times *out);

#endif
