/* sim/facts: see facts.h. */
#include "sim/checks/facts.h"

#include <inttypes.h>

#include "sim/world/parts/mem.h"

#define FACT_TEXT(name, text) text,
#define EXCUSE_TEXT(name, text, page, words) "excused: " text,

uint64_t facts_total(const struct facts *facts, enum fact fact) {
    uint64_t total = 0;
    for (int excuse = 0; excuse < EXCUSE_COUNT; excuse++) {
        total += facts->counts[fact][excuse];
    }
    return total;
}

void facts_add(struct facts *sum, const struct facts *one) {
    for (int fact = 0; fact < FACT_COUNT; fact++) {
        for (int excuse = 0; excuse < EXCUSE_COUNT; excuse++) {
            sum->counts[fact][excuse] += one->counts[fact][excuse];
        }
    }
}

void facts_text(const struct facts *facts, struct buf *out) {
    static const char *const kinds[] = {FACTS(FACT_TEXT)};
    static const char *const excuses[] = {"", EXCUSES(EXCUSE_TEXT)};
    for (int fact = 0; fact < FACT_COUNT; fact++) {
        const uint64_t *counts = facts->counts[fact];
        const uint64_t total = facts_total(facts, (enum fact)fact);
        mem_printf(out, "%12" PRIu64 "  %s were checked", counts[EXCUSE_NONE], kinds[fact]);
        if (total > 0) {
            mem_printf(out, ", %.1f %%", 100.0 * (double)counts[EXCUSE_NONE] / (double)total);
        }
        mem_printf(out, "\n");
        for (int excuse = EXCUSE_NONE + 1; excuse < EXCUSE_COUNT; excuse++) {
            if (counts[excuse] > 0) {
                mem_printf(out, "%24" PRIu64 "  %s\n", counts[excuse], excuses[excuse]);
            }
        }
    }
}
