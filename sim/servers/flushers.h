/* A client that flushes a database of its own, while another one writes it as fast as it can.
 *
 * The database has spread keys if the plan spreads any, and they may be moving. Otherwise it may be
 * strict. The writer's keys are numbered, and whole or spread in turn. After each flush:
 *
 * 1. No key is there that was acknowledged before the flush was sent.
 * 2. Each key is there that was written after its reply.
 * 3. The flush was one step: the keys that are there are the last ones written.
 * 4. A third client, which keeps counting some old keys, has found all of them or none.
 * 5. Each key is there that was written after it had found none, also if the flush has failed. */
#ifndef RD_SIM_SERVERS_FLUSHERS_H
#define RD_SIM_SERVERS_FLUSHERS_H

#include "sim/servers/site.h"

enum { FLUSHERS_DATABASE = 15 };

/* Makes the database strict, or spreads it. To be called before the first fault. */
void flushers_prepare(struct site *site);

/* A fiber_fn that takes the site. Flushes a few times, until site->clients_end at most. */
void *flushers_run(void *arg);

/* Flushes `database` once at `port` of `node` with `command`, beside a writer, and judges that.
 * False: it or a write has failed, and may yet take effect. */
bool flushers_try(struct site *site, int node, int database, const char *command);

#endif
