/* What has become of a turn's earlier rounds, and what the next one computes from. See op_rmw.h. */
#include <assert.h>
#include <stdlib.h>

#include "replication/requests/coordinator.h"
#include "replication/requests/op_rmw.h"
#include "replication/values/counter.h"

static bool is_own(const struct rmw *rmw, const struct dot *dot) {
    for (uint32_t i = 0; i < rmw->rounds; i++)
        if (dot_compare(&rmw->own[i], dot) == 0)
            return true;
    return false;
}

bool op_rmw_has_taken_effect(const struct coordinator *co, const struct rmw *rmw,
                             const struct object *view) {
    if (rmw->rounds > 0 && (rmw->collects || rmw->counter))
        return true; /* it stays beside whatever there is, and is not computed again */
    if (rmw->rounds > 0 && counter_is_string(view) && op_rmw_stands_alone(rmw, view))
        return true;
    if (rmw->rounds == 0 || co->core->conf.conflict_resolution != CONFLICT_SIBLINGS)
        return false;
    const struct dot *last = &rmw->own[rmw->rounds - 1];
    return last->counter > 0 && version_covers(&view->version, last) && !object_has_dot(view, last);
}

/* Last-write-wins: what the last round wrote is not there. A newer value has beaten it, or somebody
 * has read and replaced it, who is not to be undone. It is the former if all that is there had been
 * there, unaware of it, when it was written. */
bool op_rmw_may_have_taken_effect(const struct coordinator *co, const struct rmw *rmw,
                                  const struct object *view) {
    if (rmw->rounds == 0 || co->core->conf.conflict_resolution != CONFLICT_LAST_WRITE_WINS ||
        rmw->own[rmw->rounds - 1].counter == 0 || object_has_dot(view, &rmw->own[rmw->rounds - 1]))
        return false;
    struct sibling_walk walk = {0};
    const struct sibling *at;
    while ((at = object_next(view, &walk)) != NULL)
        if (!version_covers(&rmw->met, &at->dot) && !version_covers(&rmw->basis.version, &at->dot))
            return true;
    return false;
}

bool op_rmw_stands_alone(const struct rmw *rmw, const struct object *view) {
    assert(rmw->rounds > 0);
    const struct dot *last = &rmw->own[rmw->rounds - 1];
    uint32_t count = counter_is_string(view) ? object_count_values(view) : view->count;
    return last->counter == 0 ? count == 0 : count == 1 && object_has_dot(view, last);
}

/* What there is to compute from: all that is there in the first round; then also what has come to
 * light since, beside this turn's own writes. */
enum rd_err op_rmw_widen_basis(struct rmw *rmw, const struct object *view) {
    struct object *basis = &rmw->basis;
    if (rmw->rounds == 0) {
        object_free(basis);
        return object_copy(view, basis);
    }
    struct object spread;
    enum rd_err err = object_copy_spread(view, &spread);
    if (err != RD_OK)
        return err;
    const struct sibling **fresh = malloc((spread.count + 1) * sizeof(*fresh));
    uint32_t count = 0;
    for (uint32_t i = 0; fresh != NULL && i < spread.count; i++) {
        const struct sibling *at = &spread.siblings[i];
        if (!is_own(rmw, &at->dot) && !version_covers(&basis->version, &at->dot))
            fresh[count++] = at;
    }
    err = fresh == NULL ? RD_ENOMEM : object_add(basis, fresh, count);
    free(fresh);
    object_free(&spread);
    return err;
}
