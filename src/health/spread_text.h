/* The spread prefixes as INFO databases shows them, one on each line:
 *
 *     spread_0:db=standalone,prefix=cache:,state=spreading,held=0
 *
 * A node writes them, and tools read them back to learn where keys lie. */
#ifndef RD_HEALTH_SPREAD_TEXT_H
#define RD_HEALTH_SPREAD_TEXT_H

#include "replication/values/ring/spread_record.h"

#define SPREAD_TEXT_PREFIX_BYTES (4 * SPREAD_PREFIX_BYTES + 1)

/* Why a node and the tool refuse a backup. */
#define SPREAD_TEXT_NO_BACKUP                                                                      \
    "keys are moving for DYNCLUSTER SPREAD or UNSPREAD, so a backup could miss some; repeat this " \
    "when redynamo-tools status no longer says so"

/* Writes a rule's prefix as printable text without commas or quotes, with \xHH for other bytes.
 * Returns `out`. */
const char *spread_text_prefix(const struct spread_rule *rule, char out[SPREAD_TEXT_PREFIX_BYTES]);

/* The same for the first SPREAD_PREFIX_BYTES of a key's name. */
const char *spread_text_name(struct resp_slice name, char out[SPREAD_TEXT_PREFIX_BYTES]);

/* "whole", "spreading", "spread" or "unspreading". Static. */
const char *spread_text_state(const struct spread_rule *rule);

/* True if keys of any database move, or may begin to at any moment. */
static inline bool spread_is_changing(const struct spread_record *record) {
    const struct spread_summary summary = spread_summarize(record, SPREAD_ANY_DATABASE);
    return summary.moves_out || summary.moves_back || summary.is_held;
}

/* Appends the lines. Error: RD_ENOMEM. */
enum rd_err spread_text_write(const struct spread_record *record, struct buf *out);

/* Makes `*out` (overwritten) of the lines in `info`, which ends with a zero, up to the first that
 * is malformed. The record has only its rules. */
void spread_text_read(const char *info, struct spread_record *out);

/* The value of `name` in a line such as "a=1,b=2"; borrows it. Without data if it has none. */
struct resp_slice spread_text_field(struct resp_slice line, const char *name);

/* Reads the field "db" of such a line. False: it names no database. */
bool spread_text_database(struct resp_slice line, uint32_t *out);

#endif
