/* What a node does with what all its protocols share. See core.h. */
#include "replication/core/core.h"

#include "replication/values/object.h"

bool core_put_meta(struct core *core, const char *name, struct resp_slice row) {
    enum { SPACE_META = 2 };
    const struct resp_slice text = resp_slice_text(name);
    struct blob *key, *value;
    if (blob_new(text.data, text.len, &key) != RD_OK)
        return false;
    if (blob_new(row.data, row.len, &value) != RD_OK) {
        blob_unref(key);
        return false;
    }
    struct effect *effect = effects_push(core->effects, EFF_STORE_PUT);
    effect->store_put.at = (struct row_key){SPACE_META, 0, key};
    effect->store_put.value = value;
    return true;
}

void core_begin_incarnation(struct core *core) {
    actors_begin(&core->actors, &core->prng);
    core->stats.fresh_incarnations++;
}

static bool has_lost_a_value(const struct core *core, const struct object *held,
                             const struct object *theirs) {
    if (object_winner(theirs, core->now.wall_us / 1000) == NULL)
        return false;
    for (uint32_t i = 0; i < theirs->count; i++)
        if (theirs->siblings[i].dot.actor.incarnation == core->actors.incarnation &&
            !version_covers(&held->version, &theirs->siblings[i].dot))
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
