/* Makes one backup of one running node: the next file of its folder (backup.h). */
#ifndef RD_TOOLS_BACKUP_BACKUP_MAKE_H
#define RD_TOOLS_BACKUP_BACKUP_MAKE_H

#include "tools/backup/backup.h"
#include "tools/connection.h"

/* Pointers are borrowed. */
struct backup_order {
    const char *folder; /* is made if it is missing */
    struct connection_options from;
    bool full;
    const struct node_id *node; /* that must answer at that address; NULL: any */
    bool is_for_history;        /* the node may be joining, and a damaged series is begun anew */
};

/* Makes it, and tells of it on stdout. Waits while the node serves another backup. Several
 * threads may do so at once. Errors, with a sentence in `reason`: any; no earlier backup is
 * harmed. */
enum rd_err backup_make(const struct backup_order *order, struct backup_number *out,
                        char reason[STORE_REASON_BYTES]);

#endif
