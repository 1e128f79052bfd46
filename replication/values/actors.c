/* Dots are issued here and nowhere else. */
#include "replication/values/actors.h"

void actors_begin(struct actors *actors, struct prng *prng) {
    actors->incarnation = prng_u64(prng);
    actors->last_epoch = 0;
}

struct dot actors_fresh(struct actors *actors, struct prng *prng) {
    if (actors->last_epoch >= ACTORS_LOGGED - 1)
        actors_begin(actors, prng);
    return (struct dot){{actors->incarnation, ++actors->last_epoch}, 1};
}

const struct version_entry *actors_find(const struct version *version, uint64_t incarnation,
                                        bool is_logged) {
    const struct version_entry *entry = version_newest_epoch(version, incarnation);
    while (entry != NULL && !is_logged && entry->actor.epoch > ACTORS_LOGGED)
        entry = entry > version->entries && entry[-1].actor.incarnation == incarnation ? entry - 1
                                                                                       : NULL;
    return entry != NULL && (entry->actor.epoch > ACTORS_LOGGED) == is_logged ? entry : NULL;
}

struct dot actors_next(struct actors *actors, struct prng *prng, const struct version *held) {
    const struct version_entry *entry = actors_find(held, actors->incarnation, false);
    if (entry != NULL && entry->counter < VERSION_MAX_COUNTER)
        return (struct dot){entry->actor, entry->counter + 1};
    return actors_fresh(actors, prng);
}

struct dot actors_next_logged(struct actors *actors, struct prng *prng,
                              const struct version *held) {
    const struct version_entry *entry = actors_find(held, actors->incarnation, true);
    if (entry != NULL && entry->counter < VERSION_MAX_COUNTER)
        return (struct dot){entry->actor, entry->counter + 1};
    struct dot dot = actors_fresh(actors, prng);
    dot.actor.epoch += ACTORS_LOGGED;
    return dot;
}

static bool forgot_up_to(const struct actors *actors, const struct version *held,
                         const struct version *seen, uint32_t last_epoch) {
    for (uint32_t i = 0; i < seen->count; i++) {
        const struct version_entry *entry = &seen->entries[i];
        if (entry->actor.incarnation == actors->incarnation && entry->actor.epoch <= last_epoch &&
            version_get(held, &entry->actor) < entry->counter)
            return true;
    }
    return false;
}

bool actors_forgot(const struct actors *actors, const struct version *held,
                   const struct version *seen) {
    return forgot_up_to(actors, held, seen, UINT32_MAX);
}

bool actors_forgot_plain(const struct actors *actors, const struct version *held,
                         const struct version *seen) {
    return forgot_up_to(actors, held, seen, ACTORS_LOGGED);
}
