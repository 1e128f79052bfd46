/* sim/counter_joins: see counter_joins.h. */
#include "sim/apps/counter_joins.h"

#include <stdlib.h>

#include "replication/values/counter.h"
#include "replication/values/object_elements.h"
#include "replication/version/bytes.h"
#include "sim/world/parts/mem.h"

struct counter_past {
    struct blob *name; /* owned */
    bool is_joined;
    uint32_t stored; /* a bit for each digit */
    struct actor actors[COUNTER_DIGITS];
};

static struct counter_past *find(const struct counter_joins *joins, struct resp_slice name) {
    for (size_t i = 0; i < joins->count; i++) {
        const struct blob *own = joins->items[i].name;
        if (resp_slice_equal((struct resp_slice){own->bytes, own->len}, name)) {
            return &joins->items[i];
        }
    }
    return NULL;
}

static struct counter_past *past_of(struct counter_joins *joins, struct resp_slice name) {
    struct counter_past *past = find(joins, name);
    if (past == NULL) {
        joins->items = mem_grow(joins->items, &joins->cap, joins->count + 1, sizeof *past);
        past = &joins->items[joins->count++];
        *past = (struct counter_past){.name = mem_blob(name.data, name.len)};
    }
    return past;
}

/* The application sets its counters only to 0, so any other base is a sum of parts. */
static bool has_sum(const struct object *object) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    struct counter_term term;
    struct part part;
    for (uint32_t i = 0; i < object->count; i++) {
        if (term_at(object, &lifetimes, i, 0, &term) &&
            (term.sibling->part ? part_read(term.value, &part) && part.total == 0
                                : term.value.len > 0 && term.value.data[0] != '0')) {
            return true;
        }
    }
    return false;
}

static void see_increment(struct counter_past *past, const struct ormap_sibling *sibling) {
    const struct amount step = ormap_sibling_step(sibling);
    const uint64_t digits = step.low + (uint64_t)step.real;
    for (unsigned i = 0; i < COUNTER_DIGITS; i++) {
        if ((digits >> 2 * i & 3) == 0) {
            continue;
        }
        past->is_joined |= (past->stored >> i & 1) != 0 &&
                           actor_compare(&past->actors[i], &sibling->dot.actor) != 0;
        past->stored |= UINT32_C(1) << i;
        past->actors[i] = sibling->dot.actor;
    }
}

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    const struct changed_nodes *changed = (struct changed_nodes *)source;
    for (size_t i = 0; i < changed->count; i++) {
        if (changed->items[i].tree_id == tree_id && changed->items[i].number == number) {
            *out = changed->items[i].row;
            return RD_OK;
        }
    }
    return RD_EIO;
}

/* Passes over the leaves that have not changed. */
static void see_elements(struct counter_joins *joins, struct changed_nodes *changed,
                         struct collection *collection) {
    const struct tree_access access = {
        .source = &changed->source, .shape = {COLLECTION_NODE_BYTES, UINT32_MAX}, .unused_id = 1};
    struct collection_reader reader;
    changed->source.load = load;
    collection_read(collection, &access, &reader);
    const struct btree *tree = &reader.trees[TREE_ELEMENTS];
    for (uint64_t rank = 0; rank < btree_top(tree).count; rank++) {
        struct btree_entry element;
        struct ormap_sibling sibling;
        if (btree_at(tree, &(struct btree_cursor){0}, rank, &element) != RD_OK) {
            continue;
        }
        while (ormap_sibling_next(&element.value, &sibling)) {
            if (sibling.increments > 0) {
                see_increment(past_of(joins, element_key_name(element.key)), &sibling);
            }
        }
    }
}

static void forget_nodes(struct changed_nodes *changed) {
    while (changed->count > 0) {
        blob_unref(changed->items[--changed->count].row);
    }
}

static void add_node(struct changed_nodes *changed, const uint8_t *key, struct blob *row) {
    changed->items =
        mem_grow(changed->items, &changed->cap, changed->count + 1, sizeof *changed->items);
    changed->items[changed->count++] =
        (struct stored_node){.tree_id = bytes_get_u64(key),
                             .number = bytes_get_u64(key + sizeof(uint64_t)),
                             .row = blob_ref(row)};
}

void counter_joins_see(struct counter_joins *joins, struct resp_slice name,
                       struct changed_nodes *changed, const struct effect *put) {
    struct blob *row = put->store_put.value;
    const uint8_t space = put->store_put.at.space;
    struct object object;
    if (space == STORE_NODES && row != NULL) {
        add_node(changed, put->store_put.at.key->bytes, row);
    }
    if (joins != NULL && space == STORE_OBJECTS && row != NULL &&
        object_decode(row->bytes, row->len, &object) == RD_OK) {
        if (object.collection != NULL) {
            see_elements(joins, changed, object.collection);
        } else if (has_sum(&object)) {
            past_of(joins, name)->is_joined = true;
        }
        object_free(&object);
    }
    if (space == STORE_OBJECTS || space == STORE_HINTS) {
        forget_nodes(changed);
    }
}

bool counter_joins_has(const struct counter_joins *joins, const char *name) {
    const struct counter_past *past = find(joins, resp_slice_text(name));
    return past != NULL && past->is_joined;
}

void counter_joins_free(struct counter_joins *joins) {
    for (size_t i = 0; i < joins->count; i++) {
        blob_unref(joins->items[i].name);
    }
    free(joins->items);
}

void changed_nodes_free(struct changed_nodes *changed) {
    forget_nodes(changed);
    free(changed->items);
}
