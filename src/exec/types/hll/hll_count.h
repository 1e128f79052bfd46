/* Counting distinct elements with the registers of a HyperLogLog (replication/values/hll.h). Hash
 * function and estimator are the ones that Redis uses, so registers and counts equal Redis's. */
#ifndef RD_EXEC_TYPES_HLL_HLL_COUNT_H
#define RD_EXEC_TYPES_HLL_HLL_COUNT_H

#include "replication/values/hll.h"
#include "resp/slice.h"

/* Returns the value to which an element raises its register, and which one that is. */
uint8_t hll_rank(struct resp_slice element, size_t *index);

/* Adds an element; true if that has changed a register. */
bool hll_add(struct hll *hll, struct resp_slice element);

/* Estimates how many distinct elements have been added. The standard error is 0.81 %. */
int64_t hll_count(const struct hll *hll);

#endif
