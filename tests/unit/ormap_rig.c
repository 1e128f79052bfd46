/* See ormap_rig.h. */
#include "tests/unit/ormap_rig.h"

#include <uthash.h>

#include "base/bounds.h"
#include "replication/collection/ormap/ormap_bytes.h"

struct row_name {
    uint64_t tree_id, number;
};

struct rig_row {
    struct row_name name;
    struct blob *bytes;   /* a reference; NULL: it was erased */
    uint64_t computation; /* the last one that has asked for it, */
    unsigned attempt;     /* and in which attempt */
    UT_hash_handle hh;
};

static void *rig_alloc(struct rig *rig, size_t bytes) {
    void *room = arena_calloc(&rig->arena, 1, bytes);
    MUST(room != NULL);
    return room;
}

static struct resp_slice keep(struct rig *rig, struct resp_slice bytes) {
    const uint8_t *copy = arena_copy(&rig->arena, bytes.data, bytes.len);
    MUST(copy != NULL);
    return (struct resp_slice){copy, bytes.len};
}

/* Frees `buf`. */
static struct resp_slice keep_buf(struct rig *rig, struct buf *buf) {
    const struct resp_slice kept = keep(rig, resp_slice_of(buf));
    buf_free(buf);
    return kept;
}

/* ---- the store ------------------------------------------------------------------------------- */

static struct rig_row *find_row(struct replica *replica, uint64_t tree_id, uint64_t number) {
    const struct row_name name = {tree_id, number};
    struct rig_row *row = NULL;
    HASH_FIND(hh, replica->rows, &name, sizeof name, row);
    return row;
}

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    struct replica *replica = (struct replica *)source;
    struct rig_row *row = find_row(replica, tree_id, number);
    replica->loads++;
    MUST(row != NULL && row->bytes != NULL);
    if (replica->is_cold && row->computation != replica->computation) {
        row->computation = replica->computation;
        row->attempt = replica->attempts;
    }
    if (replica->is_cold && row->attempt == replica->attempts)
        return RD_EAGAIN;
    *out = row->bytes;
    return number == replica->damaged ? RD_ECORRUPT : RD_OK;
}

static void on_damage(struct tree_source *source, enum collection_tree tree,
                      struct btree_range range) {
    struct replica *replica = (struct replica *)source;
    replica->damaged_tree = tree;
    replica->damaged_range =
        (struct btree_range){keep(replica->rig, range.low), keep(replica->rig, range.high)};
}

bool replica_has_waited(struct replica *replica, enum rd_err err) {
    MUST(err == RD_OK || (err == RD_EAGAIN && replica->is_cold));
    replica->attempts += err != RD_OK;
    return err != RD_OK;
}

/* A number may be erased that was given out, but never written. */
static void change_row(void *arg, uint64_t tree_id, const struct btree_row *change) {
    struct replica *replica = arg;
    struct rig_row *row = find_row(replica, tree_id, change->number);
    MUST(row != NULL ? row->bytes != NULL : change->fate != BTREE_DROP);
    if (row == NULL) {
        row = rig_alloc(replica->rig, sizeof *row);
        row->name = (struct row_name){tree_id, change->number};
        HASH_ADD(hh, replica->rows, name, sizeof row->name, row);
    }
    if (change->fate == BTREE_DROP) {
        const struct btree_node node =
            btree_node_of((struct resp_slice){row->bytes->bytes, row->bytes->len});
        MUST(node.height > 0);
        for (uint32_t i = 0; i < node.count; i++) {
            const struct btree_child child = btree_node_child(&node, i);
            const struct btree_row below = {.fate = child.height > 0 ? BTREE_DROP : BTREE_ERASE,
                                            .number = child.number};
            if (child.number != 0)
                change_row(replica, tree_id, &below);
        }
    }
    replica->row_count += (size_t)(change->row != NULL) - (row->bytes != NULL);
    replica->written += change->row != NULL;
    blob_unref(row->bytes);
    row->bytes = blob_ref(change->row);
}

struct commit {
    struct replica *replica;
    size_t room; /* for so many more rows */
};

static void commit_row(void *arg, uint64_t tree_id, const struct btree_row *row) {
    struct commit *commit = arg;
    MUST(commit->room-- > 0);
    change_row(commit->replica, tree_id, row);
}

void replica_store(struct replica *replica, const struct object *object) {
    const struct collection *stored = replica->object.collection;
    struct commit commit = {replica, collection_count_rows(object->collection, stored)};
    struct buf row = {0};
    MUST(collection_follows(object->collection, stored));
    collection_settle(object->collection, stored, commit_row, &commit);
    MUST(object_encode(object, &row) == RD_OK);
    object_free(&replica->object);
    replica->object = rig_object(resp_slice_of(&row));
    buf_free(&row);
}

static struct object copy_of_object(const struct replica *replica) {
    struct object object = {0};
    MUST(object_copy(&replica->object, &object) == RD_OK);
    return object;
}

void replica_store_version(struct replica *replica, struct collection *version) {
    struct object object = copy_of_object(replica);
    object_set_collection(&object, version);
    replica_store(replica, &object);
    object_free(&object);
}

const struct tree_access *replica_access(struct replica *replica) {
    struct rig *rig = replica->rig;
    struct tree_access *access = rig_alloc(rig, sizeof *access);
    *access = (struct tree_access){.source = &replica->source,
                                   .shape = rig->shape,
                                   .unused_id = ++rig->tree_ids,
                                   .check_write = ormap_check_delta};
    return access;
}

struct collection *replica_copy(struct replica *replica) {
    if (replica->object.collection != NULL)
        return replica->object.collection;
    collection_unref(replica->blank);
    MUST(object_collection(&replica->object, &replica->blank) == RD_OK);
    return replica->blank;
}

struct warm_source {
    struct tree_source source;
    struct replica *replica;
    struct collection_reader reader;
};

static enum rd_err load_at_once(struct tree_source *source, uint64_t tree_id, uint64_t number,
                                struct blob **out) {
    const struct rig_row *row = find_row(((struct warm_source *)source)->replica, tree_id, number);
    MUST(row != NULL && row->bytes != NULL);
    *out = row->bytes;
    return RD_OK;
}

const struct btree *replica_tree(struct replica *replica, enum collection_tree tree) {
    static const struct collection nothing;
    const struct collection *copy = replica->object.collection;
    struct warm_source *warm = rig_alloc(replica->rig, sizeof *warm);
    *warm = (struct warm_source){.source.load = load_at_once, .replica = replica};
    collection_read(copy != NULL ? copy : &nothing, &(struct tree_access){.source = &warm->source},
                    &warm->reader);
    return &warm->reader.trees[tree];
}

static size_t count_rows(const struct btree *tree) {
    struct btree_walk walk;
    size_t rows = 0;
    for (btree_walk_begin(&walk, tree, (struct btree_range){0}); btree_walk_next(&walk);) {
        rows += walk.child.number != 0;
        MUST(btree_walk_enter(&walk) == RD_OK);
    }
    return rows;
}

static void check_scores(struct rig *rig, const struct btree *elements,
                         const struct btree *scores) {
    struct btree_cursor cursor = {0};
    uint64_t members = 0;
    for (uint64_t rank = 0; rank < btree_top(elements).count; rank++) {
        struct btree_entry element = {0};
        MUST(btree_at(elements, &cursor, rank, &element) == RD_OK);
        if (element.key.data[0] != KIND_ZSET)
            continue;
        const struct resp_slice name = element_key_name(element.key);
        const struct resp_slice key = score_key_write(element_score(element.value), name,
                                                      rig_alloc(rig, SCORE_BYTES + name.len));
        MUST(btree_find(scores, key, &element.value) == RD_OK);
        members++;
    }
    MUST(btree_top(scores).count == members);
}

/* Each summary is what counting its node gives. Only inherited times may be of before an EXPIRE. */
static void check_summaries(const struct btree *tree, const struct ormap_slices *clock) {
    struct btree_walk walk;
    for (btree_walk_begin(&walk, tree, (struct btree_range){0}); btree_walk_next(&walk);) {
        uint8_t bytes[BTREE_SUMMARY_MAX_BYTES];
        struct btree_node node;
        MUST(btree_open(tree, &walk.child, &node) == RD_OK && btree_walk_enter(&walk) == RD_OK);
        if (walk.child.count == 0)
            continue;
        const struct ormap_summary stored = ormap_summary_read(walk.child.summary);
        const size_t whole_len = ormap_summary_write(clock, &node, bytes);
        struct ormap_summary counted = ormap_summary_read((struct resp_slice){bytes, whole_len});
        const struct resp_slice root = /* of a document */
            bytes_between(bytes + ormap_summary_encode(&counted, bytes), bytes + whole_len);
        if (clock->count > 1 || (clock->count == 1 && clock->items[0].context.expiries.len > 0))
            counted.inherited = stored.inherited;
        uint8_t expected[2 * BTREE_SUMMARY_MAX_BYTES];
        const uint8_t *end = put_bytes(expected + ormap_summary_encode(&counted, expected), root);
        MUST(resp_slice_equal(walk.child.summary, bytes_between(expected, end)));
    }
}

void replica_check(struct replica *replica) {
    const struct btree *elements = replica_tree(replica, TREE_ELEMENTS);
    const struct btree *scores = replica_tree(replica, TREE_SCORES);
    MUST(replica->row_count == count_rows(elements) + count_rows(scores) +
                                   count_rows(replica_tree(replica, TREE_BACKLOG)));
    if (replica->object.collection != NULL)
        check_summaries(elements, &replica->object.collection->clock);
    if (btree_top(elements).height > 0)
        check_scores(replica->rig, elements, scores);
    else
        MUST(scores->root.len == 0);
}

void replica_discard(struct replica *replica) {
    struct collection *next = NULL;
    REPLICA_COMPUTE(replica,
                    collection_discard(replica_copy(replica), replica->damaged_tree,
                                       replica->damaged_range, replica_access(replica), &next));
    replica_store_version(replica, next);
    replica_restart(replica, false);
}

void replica_restart(struct replica *replica, bool loses_rows) {
    replica->actor = (struct actor){.incarnation = ++replica->rig->actors};
    memset(replica->reports, 0, sizeof replica->reports);
    if (!loses_rows)
        return;
    for (struct rig_row *row = replica->rows; row != NULL; row = row->hh.next)
        blob_unref(row->bytes);
    HASH_CLEAR(hh, replica->rows);
    replica->row_count = 0;
    object_free(&replica->object);
}

struct rig *rig_new(struct btree_shape shape) {
    struct rig *rig = calloc(1, sizeof *rig);
    MUST(rig != NULL);
    rig->shape = shape;
    for (struct replica *at = rig->replicas; at < rig->replicas + RIG_REPLICAS; at++) {
        *at = (struct replica){.source = {.load = load, .on_damage = on_damage}, .rig = rig};
        replica_restart(at, false);
    }
    return rig;
}

void rig_free(struct rig *rig) {
    for (size_t i = 0; i < RIG_REPLICAS; i++) {
        replica_restart(&rig->replicas[i], true);
        collection_unref(rig->replicas[i].blank);
    }
    arena_free(&rig->arena);
    free(rig);
}

/* ---- frames ---------------------------------------------------------------------------------- */

struct resp_slice rig_key(struct rig *rig, enum kind kind, const char *name) {
    const struct resp_slice key = element_key_new(&rig->arena, kind, resp_slice_text(name));
    MUST(key.data != NULL);
    return key;
}

struct resp_slice rig_frame(struct rig *rig, const struct object *object) {
    struct buf frame = {0};
    MUST(object_is_empty(object) || object_encode(object, &frame) == RD_OK);
    return keep_buf(rig, &frame);
}

struct object rig_object(struct resp_slice frame) {
    struct object object = {0};
    MUST(frame.len == 0 || object_decode(frame.data, frame.len, &object) == RD_OK);
    return object;
}

struct resp_slice rig_encode(struct rig *rig, const struct ormap_slices *slices) {
    struct object object = {0};
    struct buf part = {0};
    struct blob *bytes = NULL;
    struct dot dot;
    if (slices->count == 0)
        return (struct resp_slice){0};
    for (size_t i = 0; i < slices->count; i++)
        for (struct resp_slice rest = slices->items[i].context.vector; take_dot(&rest, &dot);)
            MUST(version_advance(&object.version, &dot) == RD_OK);
    MUST(ormap_slices_encode(slices, &part) == RD_OK);
    MUST(blob_alloc(1 + VARINT_MAX_BYTES + buf_len(&part), &bytes) == RD_OK);
    bytes->bytes[0] = COLLECTION_DELTA;
    const struct resp_slice delta =
        bytes_between(bytes->bytes, put_string(bytes->bytes + 1, resp_slice_of(&part)));
    MUST(collection_decode(bytes, delta, true, &object.collection) == RD_OK);
    const struct resp_slice frame = rig_frame(rig, &object);
    blob_unref(bytes);
    buf_free(&part);
    object_free(&object);
    return frame;
}

struct ormap_slices rig_decode(struct rig *rig, struct resp_slice frame) {
    struct object object = rig_object(frame);
    struct ormap_slices slices = {0};
    struct resp_slice part = {0};
    if (frame.len == 0)
        return slices;
    MUST(object_is_delta(&object));
    struct resp_slice rest = keep(rig, object.collection->encoded);
    MUST(take_bytes(&rest, 1, &part));
    if (rest.len > 0)
        MUST(take_string(&rest, &part) && rest.len == 0 &&
             ormap_slices_decode(&rig->arena, part, &slices) == RD_OK);
    object_free(&object);
    return slices;
}

/* ---- writes ---------------------------------------------------------------------------------- */

/* Up to which write of its actor another replica has reported just what `copy` has. */
static uint64_t reported_counter(struct replica *replica, const struct collection *copy,
                                 struct resp_slice report) {
    struct ormap_slices clock = {0};
    struct ormap_overlay at = {.left_list = &copy->clock, .right_list = &clock};
    uint64_t counter = UINT64_MAX;
    MUST(ormap_slices_decode(&replica->rig->arena, report, &clock) == RD_OK);
    while (ormap_overlay_next(&at)) {
        const struct dot own = {replica->actor,
                                vector_get(at.left.context.vector, &replica->actor)};
        struct resp_slice raised = at.right.context.vector;
        counter = least(counter, vector_get(raised, &replica->actor));
        MUST(own.counter == 0 ||
             vector_raise(&replica->rig->arena, raised, &own, &raised) == RD_OK);
        if (!resp_slice_equal(raised, at.left.context.vector))
            return 0;
    }
    return counter;
}

void replica_prepare(struct replica *replica, const struct object *object,
                     struct ormap_write *write) {
    const uint64_t counter = version_get(&object->version, &replica->actor);
    write->dot = (struct dot){replica->actor, counter + 2}; /* one is spare, for increments */
    write->stamp = most(replica->clock_stamp, object_newest_stamp(object)) + 1;
    write->is_agreed = replica->is_agreed;
    write->stable_counter = object->collection != NULL ? counter : 0;
    for (size_t i = 0; i < RIG_REPLICAS - 1 && write->stable_counter > 0; i++)
        write->stable_counter =
            least(write->stable_counter,
                  reported_counter(replica, object->collection, replica->reports[i]));
}

void replica_draft(struct replica *replica, struct object *object, enum kind kind,
                   struct ormap_write write) {
    struct collection *base = NULL, *next = NULL;
    replica_prepare(replica, object, &write);
    MUST(object_collection(object, &base) == RD_OK);
    REPLICA_COMPUTE(replica, collection_write(base, kind, &write, replica_access(replica), &next));
    MUST(version_advance(&object->version, &write.dot) == RD_OK);
    collection_unref(base);
    collection_unref(object->collection);
    object->collection = next;
}

/* Stores `*object`, whose collection is made of `base`, and frees it. */
static struct resp_slice publish(struct replica *replica, struct object *object,
                                 const struct collection *base) {
    struct object delta = {0};
    MUST(object_export(object, base, &delta) == RD_OK);
    const struct resp_slice frame = rig_frame(replica->rig, &delta);
    object_set_collection(object, collection_ref(object->collection));
    replica_store(replica, object);
    object_free(&delta);
    object_free(object);
    return frame;
}

struct resp_slice replica_write(struct replica *replica, enum kind kind, struct ormap_write write) {
    struct object object = copy_of_object(replica);
    replica_draft(replica, &object, kind, write);
    const bool was_husk = replica_copy(replica)->form == COLLECTION_HUSK;
    return publish(replica, &object, was_husk ? replica_copy(replica) : object.collection->base);
}

static struct resp_slice change_one(struct replica *replica, const char *name,
                                    struct ormap_change change) {
    const uint64_t expires_ms = collection_expires_ms(replica_copy(replica));
    change.name = rig_key(replica->rig, KIND_LIST, name);
    return replica_write(
        replica, KIND_LIST,
        (struct ormap_write){.changes = &change, .count = 1, .key_expires_ms = expires_ms});
}

struct resp_slice replica_put(struct replica *replica, const char *name, const char *value) {
    return change_one(replica, name,
                      (struct ormap_change){.kind = ORMAP_PUT, .value = resp_slice_text(value)});
}

struct resp_slice replica_add(struct replica *replica, const char *name, int64_t step) {
    const struct increment increment = increment_whole(step);
    struct resp_slice siblings = {0};
    struct amount sum = {0};
    uint8_t room[AMOUNT_TEXT_BYTES];
    if (btree_find(replica_tree(replica, TREE_ELEMENTS), rig_key(replica->rig, KIND_LIST, name),
                   &siblings) == RD_OK)
        MUST(amount_parse(ormap_siblings_value(siblings, KIND_LIST, room), false, &sum));
    amount_add(&sum, &increment.step);
    return change_one(replica, name,
                      (struct ormap_change){.kind = ORMAP_INCREMENT,
                                            .value = {room, amount_print(&sum, false, room)},
                                            .increment = &increment});
}

struct resp_slice replica_remove(struct replica *replica, const char *name) {
    return change_one(replica, name, (struct ormap_change){.kind = ORMAP_REMOVE});
}

struct resp_slice replica_delete(struct replica *replica) {
    return replica_write(replica, KIND_LIST, (struct ormap_write){.clears = true});
}

struct resp_slice replica_expire(struct replica *replica, uint64_t expires_ms) {
    return replica_write(replica, KIND_LIST,
                         (struct ormap_write){.sets_expiry = true, .key_expires_ms = expires_ms});
}

struct resp_slice replica_purge(struct replica *replica, uint64_t now_ms) {
    struct collection *base = replica_copy(replica), *next = NULL;
    struct ormap_write write = {0};
    replica_prepare(replica, &replica->object, &write);
    const bool frees_all = ormap_slices_use_spans(&base->clock);
    REPLICA_COMPUTE(replica, (frees_all ? collection_free_expired : collection_purge)(
                                 base, &write.dot, now_ms, replica_access(replica), &next));
    if (next == base) {
        collection_unref(next);
        return (struct resp_slice){0};
    }
    struct object object = copy_of_object(replica);
    MUST(version_advance(&object.version, &write.dot) == RD_OK);
    collection_unref(object.collection);
    object.collection = next;
    return publish(replica, &object, base);
}

/* ---- between replicas ------------------------------------------------------------------------ */

enum collection_lack replica_join(struct replica *replica, struct resp_slice frame,
                                  enum gap_policy policy) {
    struct object object = copy_of_object(replica), sent = rig_object(frame);
    struct object_merge_result result = {0};
    REPLICA_COMPUTE(replica, object_join(&object, &sent, replica_access(replica), policy, &result));
    if (result.changed)
        replica_store(replica, &object);
    object_free(&object);
    object_free(&sent);
    return result.lack;
}

bool replica_take(struct replica *replica, struct resp_slice frame) {
    return replica_join(replica, frame, GAP_IS_TAKEN) == LACKS_NOTHING;
}

struct resp_slice replica_head(struct replica *replica) {
    return rig_frame(replica->rig, &replica->object);
}

static struct resp_slice clock_of(struct replica *replica) {
    return replica != NULL ? keep(replica->rig, replica_copy(replica)->encoded_clock)
                           : (struct resp_slice){0};
}

struct resp_slice replica_diff(struct replica *from, struct replica *to,
                               struct resp_slice *position, size_t enough_bytes) {
    const struct collection_query query = {clock_of(to), *position, enough_bytes};
    struct object piece = copy_of_object(from);
    struct collection *delta = NULL;
    struct buf next = {0};
    REPLICA_COMPUTE(
        from, collection_diff(replica_copy(from), &query, replica_access(from), &delta, &next));
    object_set_collection(&piece, delta);
    *position = keep_buf(from->rig, &next);
    const struct resp_slice frame =
        piece.version.count > 0 ? rig_frame(from->rig, &piece) : (struct resp_slice){0};
    object_free(&piece);
    return frame;
}

size_t replica_repair(struct replica *from, struct replica *to) {
    const enum collection_lack lack = replica_join(to, replica_head(from), GAP_STOPS);
    struct resp_slice position = {0};
    size_t bytes = 0;
    while (lack != LACKS_NOTHING && (bytes == 0 || position.len > 0)) {
        const struct resp_slice frame = replica_diff(from, lack == LACKS_WRITES ? to : NULL,
                                                     &position, from->rig->shape.node_bytes);
        (void)replica_join(to, frame, GAP_STOPS);
        bytes += frame.len;
    }
    return bytes;
}

void replica_report(struct replica *from, struct replica *to) {
    to->reports[(from - to + RIG_REPLICAS) % RIG_REPLICAS - 1] = clock_of(from);
}

const char *replica_show(struct replica *replica) {
    const struct btree *tree = replica_tree(replica, TREE_ELEMENTS);
    struct btree_cursor cursor = {0};
    struct buf text = {0};
    for (uint64_t rank = 0; rank < btree_top(tree).count; rank++) {
        struct btree_entry element = {0};
        uint8_t room[AMOUNT_TEXT_BYTES];
        MUST(btree_at(tree, &cursor, rank, &element) == RD_OK);
        const struct resp_slice name = element_key_name(element.key);
        const struct resp_slice value = ormap_siblings_value(element.value, KIND_LIST, room);
        MUST(buf_printf(&text, "%s%.*s=%.*s", rank > 0 ? " " : "", (int)name.len,
                        (const char *)name.data, (int)value.len,
                        (const char *)value.data) == RD_OK);
    }
    return (const char *)keep_buf(replica->rig, &text).data;
}
