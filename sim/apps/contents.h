/* What a collection of an application holds in the end, read with the commands that a user would
 * send. */
#ifndef RD_SIM_APPS_CONTENTS_H
#define RD_SIM_APPS_CONTENTS_H

#include "sim/apps/ledger.h"

/* Reads the list, set, hash or sorted set at ledger->key, and ends with ledger_check. */
void contents_check(struct audit *audit, struct ledger *ledger);

#endif
