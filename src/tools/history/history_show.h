/* redynamo-tools history: what happened to keys, as far as a history (cut.h) has seen it. */
#ifndef RD_TOOLS_HISTORY_HISTORY_SHOW_H
#define RD_TOOLS_HISTORY_HISTORY_SHOW_H

#include "store/common/types.h"
#include "tools/restore/key_selection.h"

struct history_query {
    const char *folder;
    struct key_pattern pattern;
    struct key_selection
        keys; /* of that pattern alone; `is_standalone` is taken from the history */
    uint64_t since_ms, until_ms;
    bool lists_keys, follows;
};

/* For a prefix: prints how many keys each cut has written and deleted, or a line for each of them.
 * If it `follows`, it waits for more until stdout fails. For one key: prints what it has held at
 * the complete cuts. Damage is told on stderr. Errors, with a sentence in `reason`: RD_ECORRUPT
 * (there was some), RD_ENOTFOUND (no cut is in that time), RD_EIO, RD_ENOMEM. */
enum rd_err history_show(struct history_query *query, char reason[STORE_REASON_BYTES]);

#endif
