/* What a node does with what all its protocols share. See core.h. */
#include "replication/core/core.h"

#include "replication/values/bundle.h"

void core_begin_incarnation(struct core *core) {
    actors_begin(&core->actors, &core->prng);
    core->stats.fresh_incarnations++;
}

void core_renew_names(struct core *core) {
    effects_log(core->effects, LOG_WARNING,
                "Another replica has writes of this node that its own disk has lost. Repairs bring "
                "them back; if this is logged again, check the disk");
    core_begin_incarnation(core);
}

uint64_t core_cargo_of(const struct core *core, const struct blob *row, uint64_t sent) {
    if (sent >= row->len || row->bytes[0] != BUNDLE_FORMAT || !core->conf.journals_changes)
        return row->len;
    return sent + (layers_are_in(row->bytes, row->len) ? 0 : row->len / CARGO_COPIES);
}
