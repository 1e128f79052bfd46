/* Sets that only grow, exact and probabilistic ones. Once the addition of a member has been
 * acknowledged, every node finds it. */
#include <string.h>

#include "redis-tests/lib/show.h"
#include "redis-tests/stress/worker.h"

static const struct variant {
    const char *add, *find;
    const char *found; /* a pattern for the reply of `find`; true counts as :1 */
} variants[] = {
    {"SADD members:set member-@", "SISMEMBER members:set member-@", ":1"},
    {"HSETEX members:hash EX 36000 FIELDS 1 member-@ here", "HGET members:hash member-@",
     "\"here\""},
    {"GEOADD members:geo 13.@ 52.@ member-@", "GEODIST members:geo member-@ member-@", "*0*"},
    {"SETBIT members:bits @ 1", "GETBIT members:bits @", ":1"},
    {"JSON.SET members:json $.m@ '[\"here\"]'", "JSON.GET members:json $.m@", "*here*"},
    {"BF.ADD members:bloom member-@", "BF.EXISTS members:bloom member-@", ":1"},
    {"PFADD members:hll member-@", "PFCOUNT members:hll\nPFADD members:hll member-@", ":0"},
};
#define VARIANTS (sizeof variants / sizeof variants[0])

struct set {
    atomic_long last_id;
    atomic_long newest; /* acknowledged most recently */
    atomic_bool is_acknowledged[MOST_IDS];
};

static void judge(struct worker *worker, int variant, long id) {
    const char *text = worker->connection.text;
    worker_demand(
        worker, show_matches(variants[variant].found, strcmp(text, "#t") == 0 ? ":1" : text),
        "%s got %s for member %ld, which was acknowledged", variants[variant].find, text, id);
}

static bool find(struct worker *worker, int variant, long id) {
    const struct set *set = (struct set *)worker->state + variant;
    if (!set->is_acknowledged[id] ||
        worker_call(worker, variants[variant].find, id) != OUTCOME_DONE) {
        return false;
    }
    judge(worker, variant, id);
    return true;
}

static bool step(struct worker *worker, int variant) {
    struct set *set = (struct set *)worker->state + variant;
    const bool has_judged = find(worker, variant, set->newest);
    const long id = ++set->last_id;
    if (worker_call(worker, variants[variant].add, id) == OUTCOME_DONE) {
        set->is_acknowledged[id] = true;
        set->newest = id;
    }
    find(worker, variant, 1 + (long)prng_below(&worker->prng, (uint64_t)id));
    return has_judged;
}

static void finish(struct worker *worker, int variant) {
    const struct set *set = (struct set *)worker->state + variant;
    for (long id = 1; id <= set->last_id; id++) {
        if (set->is_acknowledged[id] && worker_insist(worker, variants[variant].find, id)) {
            judge(worker, variant, id);
        }
    }
}

const struct workload members_workload = {
    .name = "members",
    .workers = 3,
    .variants = VARIANTS,
    .state_bytes = VARIANTS * sizeof(struct set),
    .setup = "JSON.SET members:json $ {}",
    .step = step,
    .finish = finish,
};
