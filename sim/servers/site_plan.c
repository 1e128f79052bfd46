/* See site_plan.h. */
#include "sim/servers/site_plan.h"

#include "base/prng.h"

#define FAULT(name) (1U << SITE_##name)
#define ALL_FAULTS (((1U << SITE_FAULT_COUNT) - 1) & ~FAULT(SLOW_SYNCS))

/* Of `faults`, a run has those in `always`, and each other one by the toss of a coin. */
static const struct mode {
    const char *name;
    unsigned faults, always;
    enum site_spreading spreading; /* SPREADS_NEVER: any */
} modes[] = {
    {"calm", FAULT(FAILOVER), FAULT(FAILOVER), SPREADS_NEVER},
    {"mixed", ALL_FAULTS, FAULT(FAILOVER), SPREADS_NEVER},
    {"hang-ups", FAULT(PAUSE) | FAULT(BRIEF_CUT), FAULT(PAUSE) | FAULT(BRIEF_CUT), SPREADS_NEVER},
    {"moves", FAULT(PAUSE) | FAULT(BRIEF_CUT) | FAULT(LINK_CUT) | FAULT(KILL), FAULT(BRIEF_CUT),
     SPREADS_BEFORE_FAULTS},
    {"members", FAULT(ADD) | FAULT(REBUILD) | FAULT(KILL), FAULT(ADD) | FAULT(REBUILD),
     SPREADS_AT_FIRST},
    {"outages", FAULT(LONG_CUT) | FAULT(LINK_CUT) | FAULT(KILL) | FAULT(STOP),
     FAULT(LINK_CUT) | FAULT(STOP), SPREADS_NEVER},
    {"waits", FAULT(LONELINESS) | FAULT(LURING_CUT), FAULT(LURING_CUT), SPREADS_NEVER},
    {"flushes", FAULT(SLOW_SYNCS) | FAULT(PAUSE) | FAULT(BRIEF_CUT) | FAULT(KILL) | FAULT(FAILOVER),
     FAULT(SLOW_SYNCS) | FAULT(PAUSE), SPREADS_NEVER},
};

struct site_plan site_plan_of(uint64_t seed) {
    const struct mode *mode = &modes[seed % (sizeof modes / sizeof *modes)];
    struct site_plan plan = {.mode = mode->name, .is_calm = mode->faults == FAULT(FAILOVER)};
    struct prng prng;
    prng_seed(&prng, ~seed); /* the kernel has the seed itself */
    plan.nodes = prng_chance(&prng, 1, 3) ? 5 : 3;
    plan.has_leases = prng_chance(&prng, 1, 2);
    plan.wait_s = prng_chance(&prng, 1, 4) ? 1 : 10;
    plan.faults = mode->always | (mode->faults & (unsigned)prng_u64(&prng));
    plan.spreading = mode->spreading != SPREADS_NEVER
                         ? mode->spreading
                         : (enum site_spreading)prng_below(&prng, SPREADS_BEFORE_FAULTS);
    if (plan.is_calm && plan.spreading == SPREADS_AT_ANY_TIME) {
        plan.spreading = SPREADS_AT_FIRST; /* a hold may last until it is cancelled, a second */
    }
    if ((mode->faults & FAULT(SLOW_SYNCS)) != 0) {
        plan.only_flushes = true;
        plan.has_regions = prng_chance(&prng, 1, 4);
        plan.nodes =
            plan.has_regions ? 3 : plan.nodes; /* five could serve on both sides of a cut */
        plan.spreading =
            !plan.has_regions && prng_chance(&prng, 1, 3) ? SPREADS_AT_FIRST : SPREADS_NEVER;
    }
    return plan;
}
