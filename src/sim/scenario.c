/* Finding a scenario, and running it. See scenario.h. */
#include "sim/scenario.h"

#include <assert.h>
#include <string.h>

size_t scenario_count(void) {
    size_t core, types;
    scenario_list_core(&core);
    scenario_list_types(&types);
    return core + types;
}

const struct scenario *scenario_at(size_t i) {
    size_t count;
    const struct scenario *core = scenario_list_core(&count);
    assert(i < scenario_count());
    if (i < count)
        return &core[i];
    i -= count;
    return &scenario_list_types(&count)[i];
}

const struct scenario *scenario_find(const char *name) {
    for (size_t i = 0; i < scenario_count(); i++) {
        if (strcmp(scenario_at(i)->name, name) == 0) {
            return scenario_at(i);
        }
    }
    return NULL;
}

void scenario_tell(const struct scenario *scenario,
                   void (*then)(struct cluster *c, const char *name)) {
    struct cluster *c = scenario->nodes > 0 ? cluster_start(scenario->nodes) : NULL;
    scenario->tell(c);
    if (c != NULL && then != NULL) {
        then(c, scenario->name);
    }
    cluster_stop(&c);
}
