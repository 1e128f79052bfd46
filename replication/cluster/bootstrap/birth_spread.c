/* The record of spread prefixes (values/ring/spread_record.h), as a part of the cluster's state. It
 * is stored with the certificate, and BORN has it, like the level. So whoever gets a frame knows a
 * record at least as high as its sender did. */
#include "replication/cluster/bootstrap/birth_private.h"

void birth_join_spread(struct birth *birth, const struct spread_record *news) {
    if (spread_record_compare(news, &birth->certificate.spread) <= 0) {
        return;
    }
    birth->certificate.spread = *news;
    birth->spread_row = birth_store(birth);
    birth_tell_all(birth);
}

enum rd_err birth_read_spread(const struct wire_msg *msg, struct spread_record *out) {
    return msg->born.spread.len > 0 && msg->born.level < LEVEL_SPREAD
               ? RD_EPROTO
               : spread_record_unpack(msg->born.spread, out);
}
