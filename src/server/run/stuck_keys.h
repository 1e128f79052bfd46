/* Reads and deletes keys that cannot be moved to their new names, as when the disks there are full
 * (clients/spread/spread_gate.h). */
#ifndef RD_SERVER_RUN_STUCK_KEYS_H
#define RD_SERVER_RUN_STUCK_KEYS_H

#include "server/clients/client_types.h"

/* Stands in for the function of a DEL, an UNLINK, or a read that may be part of a batch
 * (spread_names.h). The call has kept its arguments. */
enum call_progress stuck_keys_run(struct call *call);

#endif
