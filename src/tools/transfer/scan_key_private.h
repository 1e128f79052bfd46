/* What the files of scan_key.h share. */
#ifndef RD_TOOLS_TRANSFER_SCAN_KEY_PRIVATE_H
#define RD_TOOLS_TRANSFER_SCAN_KEY_PRIVATE_H

#include "replication/values/elements/elements.h"
#include "tools/transfer/scan_key.h"

#define ANY_COUNT SIZE_MAX

struct scan {
    struct connection *connection;
    struct resp_slice name;
    struct elements elements;
    char cursor[64];
    uint32_t step; /* so many elements are asked for at once */
    char *reason;
};

/* Notes the reason, and returns false. */
bool scan_fail(struct scan *scan, const char *reason);

/* After a failure: true if the server has refused a step as too large. The next one is smaller. */
bool scan_may_ask_for_less(struct scan *scan);

/* Returns the reply if it is an array of `items`; else NULL, with the reason. It lasts until the
 * next one. */
const struct reply *scan_ask(struct scan *scan, size_t count, const struct resp_slice *words,
                             size_t items);

/* A copy of its text that lasts as long as the elements. */
struct resp_slice scan_keep(struct scan *scan, const struct reply *item);

/* Reads a stream with its groups. False: that has failed, with the reason. */
bool scan_stream(struct scan *scan);

#endif
