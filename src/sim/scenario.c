/* Finding a scenario, and running it. See scenario.h. */
#include "sim/scenario.h"

#include <string.h>

const struct scenario *scenario_find(const char *name) {
    size_t count;
    const struct scenario *list = scenario_list(&count);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(list[i].name, name) == 0) {
            return &list[i];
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
