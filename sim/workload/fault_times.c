/* sim/fault_times: see fault_times.h. There are few in a run: a list is enough. */
#include "sim/workload/fault_times.h"

#include <stdlib.h>

#include "sim/world/parts/mem.h"

void fault_times_add(struct fault_times *times, uint64_t from_us, uint64_t to_us, bool parts) {
    times->items = mem_grow(times->items, &times->cap, times->count + 1, sizeof *times->items);
    times->items[times->count++] = (struct fault_time){from_us, to_us, parts};
}

bool fault_times_meet(const struct fault_times *times, enum fault_times_scope scope,
                      uint64_t from_us, uint64_t to_us) {
    const uint64_t longer_us = scope == FAULTS_THEMSELVES ? 0 : FAULT_RECOVERY_US;
    for (size_t i = 0; i < times->count; i++) {
        const struct fault_time *at = &times->items[i];
        if ((at->parts || scope != FAULTS_THAT_PART) && at->from_us <= to_us &&
            from_us <= at->to_us + longer_us) {
            return true;
        }
    }
    return false;
}

void fault_times_free(struct fault_times *times) {
    free(times->items);
    *times = (struct fault_times){0};
}
