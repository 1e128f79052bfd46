/* The functions (value.h) on HyperLogLogs; what each does is said by its row in hll_rows.c. */
#ifndef RD_EXEC_TYPES_HLL_HLL_VALUES_H
#define RD_EXEC_TYPES_HLL_HLL_VALUES_H

#include "exec/types/value.h"

/* Each computes the command of its name. PFCOUNT of one key also works without places. */
value_fn value_pfadd;
value_fn value_pfcount;
value_fn value_pfdebug;
value_fn value_pfmerge;
value_fn value_pfselftest;

#endif
