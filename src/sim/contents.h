/* What a collection of an application holds in the end, read with the commands that a user would
 * send. */
#ifndef RD_SIM_CONTENTS_H
#define RD_SIM_CONTENTS_H

#include "sim/ledger.h"

/* Adds an ENTRY_FOUND for each element of ledger->key, whose type ledger->fact names: a list, set,
 * hash or sorted set. Members of a list or set have the value 1. The key's count, and the order of
 * a sorted set, are kept apart from its elements, and must agree with them. False: it cannot be
 * read (audit_ask). */
bool contents_read(struct audit *audit, struct ledger *ledger);

/* contents_read, then ledger_check. */
void contents_check(struct audit *audit, struct ledger *ledger);

#endif
