/* Feeds: streams with one consumer group, changed by read-modify-writes only.
 *
 * An order is "~", a sign and a number:
 *
 *     ~+12    adds an entry that holds 12
 *     ~>34    delivers up to FEEDS_BATCH entries to the consumer 34, and creates the group if there
 *             is none. The reply lists what they hold: "12,13,"
 *     ~!12    acknowledges the entry that holds 12. The reply names the consumer that had it: "34,"
 *     ~-12    the same, and removes the entry
 *     ~<0     has the group begin again with the first entry */
#ifndef RD_SIM_FEEDS_H
#define RD_SIM_FEEDS_H

#include "replication/core/rmw_port.h"
#include "replication/values/object.h"

#define FEEDS_KEY "feed" /* that of the fuzzer's workload */
#define FEEDS_BATCH 3

/* An entry as a reader sees it. */
struct feed_entry {
    uint64_t number;   /* what it holds */
    bool due;          /* the group has yet to deliver it */
    uint64_t consumer; /* for whom it is pending; 0: it is not */
};

/* True of such an order. */
bool feeds_is_order(const struct blob *order);

/* Parses the digits that `text` begins with. */
uint64_t feeds_number(struct resp_slice text);

/* Computes an order, on a single key. */
enum rd_err feeds_compute(const struct rmw_input *in, struct rmw_output *out);

/* Returns the entries of a feed in their order, to be freed, and how many there are. */
struct feed_entry *feeds_entries(const struct object *object, uint32_t *count);

#endif
