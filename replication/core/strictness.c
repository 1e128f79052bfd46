/* See strictness.h. */
#include "replication/core/strictness.h"

enum rd_err strictness_unpack(struct resp_slice strict, struct resp_slice marked,
                              enum partitioner partitioner, struct strictness *out) {
    if (database_set_unpack(strict, &out->strict) != RD_OK ||
        database_set_unpack(marked, &out->marked) != RD_OK ||
        database_set_first_beyond(&out->strict, &out->marked) != DATABASE_MOST)
        return RD_EPROTO;
    return database_set_has(&out->marked, 0) && !database_is_whole(partitioner, 0) ? RD_EPROTO
                                                                                   : RD_OK;
}
