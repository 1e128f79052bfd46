/* The options and figures of one session of HOTKEYS: of one node, or added up over several.
 *
 * Packed, it is the count of its numbers and these as varints, the slots as a string, and for each
 * metric a count and as many names with their totals. A string follows, with
 * the database of each of these keys. A reader ignores numbers that it does not know. */
#ifndef RD_SERVER_CLIENTS_COMMON_HOT_REPORT_H
#define RD_SERVER_CLIENTS_COMMON_HOT_REPORT_H

#include <limits.h>

#include "base/buf.h"
#include "resp/writer.h"
#include "server/clients/common/top_keys.h"

#define HOT_MOST_KEYS 64 /* that a reply lists */
#define HOT_MOST_SECONDS 1000000
#define HOT_SLOTS 16384

enum hot_metric { HOT_CPU, HOT_NET, HOT_METRICS }; /* in microseconds; in bytes */

/* The order is part of the packed form. */
enum hot_number {
    /* Options */
    HOT_ID,         /* rises from session to session; 0: there is none */
    HOT_STARTED_MS, /* since 1970 */
    HOT_TRACKED,    /* a bit for each enum hot_metric */
    HOT_COUNT,
    HOT_SECONDS, /* 0: until it is stopped */
    HOT_RATIO,
    /* The highest of all nodes */
    HOT_IS_ACTIVE,
    HOT_ELAPSED_MS,
    HOT_IS_LOCAL, /* only for the status page: the other nodes were not asked */
    /* Sums. The last three have a number for each metric */
    HOT_MISSING_NODES,
    HOT_USER_MS,
    HOT_SYSTEM_MS,
    HOT_ALL,
    HOT_SELECTED = HOT_ALL + HOT_METRICS,
    HOT_SAMPLED = HOT_SELECTED + HOT_METRICS,
    HOT_NUMBERS = HOT_SAMPLED + HOT_METRICS
};

/* Zeroed: there is no session. */
struct hot_report {
    uint64_t numbers[HOT_NUMBERS];
    bool has_slots;
    uint8_t slots[HOT_SLOTS / CHAR_BIT]; /* a bit for each one that is selected */
    struct top_keys keys[HOT_METRICS];
    uint64_t draws; /* how often it was decided whether to sample; not packed */
};

/* True if the session counts this metric by key. */
static inline bool hot_report_tracks(const struct hot_report *report, enum hot_metric metric) {
    return (report->numbers[HOT_TRACKED] >> metric & 1U) != 0;
}

/* True if the session counts the keys of this slot, which is below HOT_SLOTS. */
static inline bool hot_report_selects(const struct hot_report *report, size_t slot) {
    return !report->has_slots || (report->slots[slot / CHAR_BIT] >> slot % CHAR_BIT & 1U) != 0;
}

/* Appends the packed form, which has twice as many keys as a reply may list. Error: RD_ENOMEM. */
enum rd_err hot_report_pack(const struct hot_report *report, struct buf *out);

/* The id in a packed report; 0 if it is empty or malformed. */
uint64_t hot_report_id(struct resp_slice packed);

/* Adds a packed report to `sum`, which takes its options. False: it is malformed, and nothing has
 * changed. */
bool hot_report_add(struct hot_report *sum, struct resp_slice packed);

/* Writes the reply of HOTKEYS GET. With `has_databases` each key has a third item: the
 * database_word of its database, "several", or an empty text if that is not known. */
void hot_report_write(const struct hot_report *report, bool has_databases, struct resp_writer *w);

/* Frees what it owns, and zeroes it. */
void hot_report_free(struct hot_report *report);

#endif
