/* Changing a document. The numbers in comments are those of the rules in document.h. */
#include "base/bounds.h"
#include "base/hash.h"
#include "exec/types/json/document.h"
#include "replication/values/elements/position.h"
#include "replication/values/elements_tree.h"

static const struct json_value empty_object = {.type = JSON_OBJECT};

/* The first call of each function that changes something. Indexes are no longer valid after it. */
static void begin_change(struct document *document) {
    if (document->has_changed)
        return;
    const uint64_t seed = elements_next_seed(document->elements);
    document->has_changed = true;
    document->next_id = hash_xxh64(&seed, sizeof seed, 0) >> 2; /* no id is near 2^64 */
    document->elements->kind = KIND_JSON;
    document_sweep_sometimes(document);
}

/* ---- removing (5) ---------------------------------------------------------------------------- */

static void note_containers(struct document *document, struct resp_slice name,
                            const struct json_element *shown, struct buf *ids) {
    if (json_is_container(shown->type)) {
        const uint64_t id = document_id(shown);
        elements_note(document->elements, buf_append(ids, &id, sizeof id));
    }
    document_list_containers(document, name, ids);
}

static void remove_range(struct document *document, struct document_range range, struct buf *ids) {
    struct elements *elements = document->elements;
    (void)elements_have_range(elements, range.first, range.count);
    for (uint32_t i = 0; i < range.count && elements_error(elements) == RD_OK; i++) {
        const struct element *element = elements_at(elements, range.first + i);
        const struct json_element shown = json_element_read(element->value);
        note_containers(document, element->name, &shown, ids);
    }
    if (elements_error(elements) == RD_OK)
        elements_remove_range(elements, range.first, range.count);
}

/* Empties these containers and those in them, and frees `ids`. It ends even if ids collide, since
 * a range that has been removed leads nowhere. After an error the rest only asks for its nodes. */
static void empty_containers(struct document *document, struct buf *ids) {
    for (size_t at = 0; at < buf_len(ids); at += sizeof(uint64_t)) {
        uint64_t id = 0;
        memcpy(&id, buf_data(ids) + at, sizeof id);
        remove_range(document, document_range(document, id), ids);
    }
    buf_free(ids);
}

static void remove_descendants(struct document *document, const struct document_node *node) {
    struct buf ids = {0};
    if (node->name.len == 0) { /* elements_clear would take the expiry along */
        elements_remove_range(document->elements, 0, elements_count(document->elements));
        return;
    }
    note_containers(document, node->name, &node->value, &ids);
    empty_containers(document, &ids);
}

static void remove_items(struct document *document, uint64_t id, uint32_t index, uint32_t count) {
    const struct document_range all = document_range(document, id);
    struct buf ids = {0};
    if (index >= all.count)
        return;
    const uint32_t removed = (uint32_t)least(count, all.count - index);
    remove_range(document, (struct document_range){all.first + index, removed}, &ids);
    empty_containers(document, &ids);
}

void document_remove(struct document *document, const struct document_node *node) {
    begin_change(document);
    remove_descendants(document, node);
    (void)elements_remove(document->elements, node->name);
}

void document_remove_children(struct document *document, const struct document_node *container,
                              uint32_t index, uint32_t count) {
    begin_change(document);
    remove_items(document, document_id(&container->value), index, count);
}

/* ---- writing --------------------------------------------------------------------------------- */

static struct resp_slice keep_name(struct document *document, uint64_t id,
                                   struct resp_slice child) {
    const struct resp_slice name = document_name(document, id, child);
    return elements_keep(document->elements, name.data, name.len);
}

static struct resp_slice keep_value(struct document *document, const struct json_element *value) {
    uint8_t *room = NULL;
    const enum rd_err err =
        buf_reserve(&document->scratch, JSON_LABEL_MAX_BYTES + value->body.len, &room);
    elements_note(document->elements, err);
    return err == RD_OK
               ? elements_keep(document->elements, room, json_element_write(value, room).len)
               : resp_slice_text("");
}

static bool is_shared_by_seeds(const struct json_value *value) {
    return value->type == JSON_OBJECT || (value->type == JSON_ARRAY && value->first == NULL);
}

/* (1, 2, 4) Borrows `name` as elements_put does. */
static void write_value(struct document *document, struct resp_slice name,
                        const struct json_value *value, struct json_order order, bool is_seed) {
    struct elements *elements = document->elements;
    const bool spares = is_seed && elements->has_gaps;
    const bool is_shared = is_seed && is_shared_by_seeds(value);
    struct json_element element = {value->type, is_seed, order, value->text};
    uint8_t body[JSON_ID_BYTES];
    uint8_t position[POSITION_PART_BYTES];
    uint64_t id = 0;
    if (spares && elements_find(elements, name) != NULL)
        return;
    if (json_is_container(value->type)) {
        id = is_shared ? hash_xxh64(name.data, name.len, value->type) >> 2 : document->next_id++;
        element.body = bytes_between(body, put_word(body, id));
    }
    if (is_shared && !spares)
        remove_items(document, id, 0, UINT32_MAX);
    (void)elements_put(elements, name, keep_value(document, &element), 0);
    for (const struct json_value *child = value->first; child != NULL; child = child->next) {
        const bool is_member = value->type == JSON_OBJECT;
        const struct resp_slice own =
            is_member ? child->name
                      : (struct resp_slice){position, position_least(child->index, position)};
        write_value(document, keep_name(document, id, own), child,
                    (struct json_order){0, is_member ? child->index : 0}, is_shared);
    }
}

/* No member's order has a higher stamp. Elements that stem from no stored version are in memory. */
static uint64_t highest_stamp(const struct elements *elements) {
    const struct collection *stored = elements->replaced ? NULL : elements_collection(elements);
    uint64_t stamp = stored != NULL ? stored->summary.newest_stamp : 0;
    for (uint32_t i = 0; stored == NULL && i < elements_count(elements); i++)
        stamp = most(stamp, json_element_read(elements_at(elements, i)->value).order.stamp);
    return stamp;
}

/* (6) Behind all members that this copy has. The write gets a stamp that is no lower. */
static struct json_order last_order(struct elements *elements) {
    if (elements->order_stamp == 0)
        elements->order_stamp = highest_stamp(elements) + 1;
    (void)elements_next_seed(elements);
    return (struct json_order){elements->order_stamp, elements->seeds};
}

static bool is_skeleton(const struct json_value *value) {
    const struct json_value *child = value->type == JSON_OBJECT ? value->first : NULL;
    while (child != NULL && is_skeleton(child))
        child = child->next;
    return child == NULL && is_shared_by_seeds(value);
}

void document_add(struct document *document, const struct document_node *object,
                  struct resp_slice name, const struct json_value *value, bool if_absent) {
    struct elements *elements = document->elements;
    const bool is_seed = if_absent || is_skeleton(value);
    begin_change(document);
    if (object != NULL) {
        write_value(document, keep_name(document, document_id(&object->value), name), value,
                    last_order(elements), is_seed);
        return;
    }
    if (!is_seed || !elements->has_gaps)
        elements_remove_range(elements, 0, elements_count(elements));
    write_value(document, resp_slice_text(""), value, (struct json_order){0}, is_seed);
}

void document_replace(struct document *document, const struct document_node *node,
                      const struct json_value *value) {
    begin_change(document);
    remove_descendants(document, node);
    write_value(document, node->name, value, node->value.order, false);
}

/* False: it cannot be read. */
static bool read_position(const struct document *document, const struct document_node *array,
                          uint32_t index, struct resp_slice *out) {
    struct document_node item;
    if (!document_child(document, array, index, &item))
        return false;
    *out = document_member_name(&item);
    return true;
}

void document_insert(struct document *document, const struct document_node *array, uint32_t index,
                     const struct json_value *value) {
    const uint64_t id = document_id(&array->value);
    struct resp_slice after = {0};
    struct resp_slice before = {0};
    begin_change(document);
    const struct document_range range = document_range(document, id);
    if (index > range.count ||
        (index > 0 && !read_position(document, array, range.first + index - 1, &after)) ||
        (index < range.count && !read_position(document, array, range.first + index, &before)))
        return;
    uint8_t *room = document_alloc(document, after.len + before.len + POSITION_PART_BYTES);
    const size_t len =
        room != NULL ? position_between(after, before, document->elements->unique, room) : 0;
    if (len == 0)
        elements_note(document->elements, RD_ECORRUPT);
    else
        write_value(document, keep_name(document, id, (struct resp_slice){room, len}), value,
                    (struct json_order){0}, false);
}

/* (7) A sum that is stored as a plain value is no default any more. */
void document_increment(struct document *document, const struct document_node *node,
                        struct json_number step, struct json_number sum) {
    const struct increment increment = step.is_integer && sum.is_integer
                                           ? increment_whole(step.whole)
                                           : increment_real(step.real, sum.real);
    struct json_element element = node->value;
    char room[DOUBLE_TEXT_BYTES];
    begin_change(document);
    element.type = sum.is_integer ? JSON_INTEGER : JSON_FLOAT;
    element.body = json_text_of_number(sum, room);
    element.is_default &= increment.adds && !document->elements->alone;
    (void)elements_increment(document->elements, node->name, keep_value(document, &element), 0,
                             &increment);
}

/* ---- merge patches --------------------------------------------------------------------------- */

static void merge_members(struct document *document, const struct document_node *object,
                          const struct json_value *patch, bool keeps_nulls);

static void merge_new(struct document *document, const struct document_node *object,
                      struct resp_slice name, const struct json_value *value, bool keeps_nulls) {
    struct document_node added;
    const bool is_object = value->type == JSON_OBJECT;
    document_add(document, object, name, is_object ? &empty_object : value, false);
    if (is_object && (object != NULL ? document_member(document, object, name, &added)
                                     : document_root(document, &added)))
        merge_members(document, &added, value, keeps_nulls);
}

/* `keeps_nulls`: the object is new, and RedisJSON stores it as it is given. */
static void merge_members(struct document *document, const struct document_node *object,
                          const struct json_value *patch, bool keeps_nulls) {
    struct document_node member;
    if (object->value.type != JSON_OBJECT) /* it could not be written */
        return;
    for (const struct json_value *child = patch->first; child != NULL; child = child->next) {
        if (document_member(document, object, child->name, &member))
            document_merge(document, &member, child);
        else if (child->type != JSON_NULL || keeps_nulls)
            merge_new(document, object, child->name, child, keeps_nulls);
    }
}

void document_merge_new(struct document *document, const struct document_node *object,
                        struct resp_slice name, const struct json_value *value) {
    merge_new(document, object, name, value, true);
}

void document_merge(struct document *document, const struct document_node *node,
                    const struct json_value *patch) {
    struct document_node object = *node;
    if (patch->type == JSON_NULL && node->is_member) {
        document_remove(document, node);
    } else if (patch->type != JSON_OBJECT) {
        document_replace(document, node, patch);
    } else {
        if (node->value.type != JSON_OBJECT) {
            document_replace(document, node, &empty_object);
            (void)document_refresh(document, &object);
        }
        merge_members(document, &object, patch, false);
    }
}
