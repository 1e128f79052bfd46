/* Changes that pass over expired fields. See spared_fields.h. */
#include "replication/replica/spared_fields.h"

#include "replication/collection/btree/arena_array.h"

struct fitting {
    struct arena *arena;
    const struct ormap_slices *clock;
    const struct btree *tree;
    uint64_t now_ms;
    struct ormap_change *changes; /* so far */
    size_t count;
};

struct field_state {
    bool has_living, has_expired; /* siblings */
};

static struct field_state look_at(const struct fitting *fitting, struct btree_entry field) {
    const struct ormap_context context = ormap_slices_at(fitting->clock, field.key).context;
    const struct ormap_sibling deciding = ormap_siblings_field(field.value);
    struct field_state state = {0};
    struct ormap_sibling sibling;
    while (ormap_sibling_next(&field.value, &sibling)) {
        const bool has_expired =
            expiry_passed(ormap_sibling_expires_ms(&sibling, &deciding, &context), fitting->now_ms);
        state.has_expired |= has_expired;
        state.has_living |= !has_expired;
    }
    return state;
}

static enum rd_err add(struct fitting *fitting, struct ormap_change change) {
    fitting->changes =
        array_with_room(fitting->arena, fitting->changes, fitting->count, sizeof change);
    if (fitting->changes == NULL) {
        return RD_ENOMEM;
    }
    change.adjoins = false;
    fitting->changes[fitting->count++] = change;
    return RD_OK;
}

static enum rd_err remove_if_living(struct fitting *fitting, struct btree_entry field) {
    if (!look_at(fitting, field).has_living) {
        return RD_OK;
    }
    const uint8_t *name = arena_copy(fitting->arena, field.key.data, field.key.len);
    const struct ormap_change removal = {.kind = ORMAP_REMOVE, .name = {name, field.key.len}};
    return name != NULL ? add(fitting, removal) : RD_ENOMEM;
}

static enum rd_err remove_living(struct fitting *fitting, struct btree_range range) {
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    btree_walk_begin(&walk, fitting->tree, range);
    while (err == RD_OK && btree_walk_next(&walk)) {
        err = btree_walk_enter(&walk);
        for (uint32_t i = walk.first; err == RD_OK && walk.is_leaf && i < walk.end; i++) {
            err = remove_if_living(fitting, btree_node_entry(&walk.leaf, i));
        }
    }
    return err;
}

static enum rd_err check_increment(const struct fitting *fitting, const struct ormap_change *change,
                                   bool *must_purge) {
    struct btree_entry field = {.key = change->name};
    if (change->kind != ORMAP_INCREMENT || change->increment->from != INCREMENT_FROM_READ) {
        return RD_OK;
    }
    const enum rd_err err = btree_find(fitting->tree, field.key, &field.value);
    *must_purge |= err == RD_OK && look_at(fitting, field).has_expired;
    return err == RD_ENOTFOUND ? RD_OK : err;
}

enum rd_err spared_fields_fit(struct arena *arena, const struct collection *hash,
                              const struct tree_access *access, uint64_t now_ms,
                              struct ormap_write *write, bool *must_purge) {
    struct collection_reader reader;
    collection_read(hash, access, &reader);
    struct fitting fitting = {.arena = arena,
                              .clock = &hash->clock,
                              .tree = &reader.trees[TREE_ELEMENTS],
                              .now_ms = now_ms};
    enum rd_err err = RD_OK;
    for (size_t i = 0; err == RD_OK && i < write->count; i++) {
        const struct ormap_change *change = &write->changes[i];
        if (change->kind == ORMAP_REMOVE_RANGE) {
            err = remove_living(&fitting, (struct btree_range){change->name, change->high});
        } else {
            err = check_increment(&fitting, change, must_purge);
            err = err == RD_OK ? add(&fitting, *change) : err;
        }
    }
    if (err == RD_OK) {
        write->changes = fitting.changes;
        write->count = fitting.count;
    }
    return err;
}
