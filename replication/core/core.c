/* What a node does with what all its protocols share. See core.h. */
#include "replication/core/core.h"

#include "replication/values/bundle.h"

void core_begin_incarnation(struct core *core) {
    actors_begin(&core->actors, &core->prng);
    core->stats.fresh_incarnations++;
}

static bool has_lost_a_value(const struct core *core, const struct object *held,
                             const struct object *theirs) {
    struct sibling_walk walk = {0};
    if (object_winner(theirs, core->now.wall_us / 1000) == NULL)
        return false;
    for (const struct sibling *at; (at = object_next(theirs, &walk)) != NULL;)
        if (at->dot.actor.incarnation == core->actors.incarnation &&
            !version_covers(&held->version, &at->dot))
            return true;
    return false;
}

void core_renew_names(struct core *core, const struct object *held, const struct object *theirs) {
    if (has_lost_a_value(core, held, theirs))
        effects_log(core->effects, LOG_WARNING,
                    "Another replica has writes of this node that its own disk has lost. Repairs "
                    "bring them back; if this is logged again, check the disk");
    core_begin_incarnation(core);
}

uint64_t core_cargo_of(const struct core *core, const struct blob *row, uint64_t sent) {
    if (sent >= row->len || row->bytes[0] != BUNDLE_FORMAT || !core->conf.journals_changes)
        return row->len;
    return sent + (layers_are_in(row->bytes, row->len) ? 0 : row->len / CARGO_COPIES);
}
