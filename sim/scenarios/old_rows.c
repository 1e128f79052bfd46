/* Rows of OLD_FORMAT_KINDS; compat/old_row.c has the encoding. See old_rows.h. */
#include "sim/scenarios/old_rows.h"

#include "compat/hidden.h"
#include "compat/old_row.h"
#include "replication/collection/element/amount.h"
#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/values/adoption.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/mem.h"

#define FIRST_INCARNATION 7001
#define RESERVED_BYTES 16
#define SIBLING_MAX_BYTES 64 /* beside name and value */

struct old_element {
    struct old_element *older;
    struct old_sibling sibling;
};

struct old_object {
    struct old_object *next;
    struct page_id id; /* zeroed: it is the head */
    uint64_t counters[OLD_WRITERS];
    struct old_element *newest;
};

static const uint8_t reserved[RESERVED_BYTES] = {0xff, 0xff, 0,   'r', 'e',  'd', 'y',  'n',
                                                 'a',  'm',  'o', 0,   0xfe, 1,   0xfd, 2};

static void *keep(struct old_key *key, const void *bytes, size_t len) {
    void *copy = arena_copy(&key->arena, bytes, len);
    mem_must(copy != NULL ? RD_OK : RD_ENOMEM);
    return copy;
}

static struct old_object *open_object(struct old_key *key, struct page_id id) {
    for (struct old_object *at = key->objects; at != NULL; at = at->next)
        if (at->id.kind == id.kind && at->id.depth == id.depth && at->id.first == id.first)
            return at;
    const struct old_object fresh = {.next = key->objects, .id = id};
    key->objects = keep(key, &fresh, sizeof fresh);
    return key->objects;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* `replaces`: the writer's own sibling of that name goes. */
static void add(struct old_key *key, struct page_id id, struct old_sibling sibling, bool replaces) {
    struct old_object *object = open_object(key, id);
    sibling.dot =
        (struct dot){{FIRST_INCARNATION + key->writer, 0}, ++object->counters[key->writer]};
    sibling.stamp = key->stamp;
    sibling.key_expires_ms = id.kind == KIND_STRING ? key->expires_ms : 0;
    sibling.name.data = keep(key, sibling.name.data, sibling.name.len);
    sibling.value.data = keep(key, sibling.value.data, sibling.value.len);
    for (struct old_element **at = &object->newest; replaces && *at != NULL; at = &(*at)->older) {
        const struct old_sibling *old = &(*at)->sibling;
        if (old->is_part == sibling.is_part && resp_slice_equal(old->name, sibling.name) &&
            actor_compare(&old->dot.actor, &sibling.dot.actor) == 0) {
            *at = (*at)->older;
            break;
        }
    }
    const struct old_element element = {object->newest, sibling};
    object->newest = keep(key, &element, sizeof element);
}

static void write_sibling(struct old_key *key, unsigned depth, struct old_sibling sibling) {
    const uint64_t hash = element_name_hash(sibling.name);
    uint8_t name[RESERVED_BYTES + 1 + 3 * sizeof(uint64_t)] = {0};
    struct page_id id = {.kind = depth > 0 ? (uint8_t)key->kind : KIND_STRING};
    key->stamp++;
    memcpy(name, reserved, sizeof reserved);
    while (id.depth < depth) {
        name[RESERVED_BYTES] = HIDDEN_LINK;
        name[RESERVED_BYTES + 1] = (uint8_t)page_branch(hash, id.depth);
        add(key, id, (struct old_sibling){.name = {name, RESERVED_BYTES + 2}}, true);
        id.depth++;
        id.first = hash - hash % page_width(id.depth);
    }
    add(key, id, sibling, sibling.is_part);
    name[RESERVED_BYTES] = HIDDEN_MARKER;
    (void)put_word(put_word(name + RESERVED_BYTES + 1, FIRST_INCARNATION + key->writer),
                   key->stamp);
    if (depth > 0)
        add(key, (struct page_id){0}, (struct old_sibling){.name = {name, sizeof name}}, false);
}

void old_key_put(struct old_key *key, unsigned depth, struct resp_slice name,
                 struct resp_slice value) {
    write_sibling(key, depth, (struct old_sibling){.name = name, .value = value});
}

/* It shows nothing of its own, so readers print the sum. */
void old_key_count(struct old_key *key, unsigned depth, const char *name, int64_t sum) {
    const struct amount amount = increment_whole(sum).step;
    uint8_t value[SIBLING_MAX_BYTES];
    uint8_t *at = put_number(put_word(put_word(value, key->writer + 1), 0), 1);
    at += amount_write(&amount, at);
    *at = (uint8_t)(at + 1 - value);
    write_sibling(key, depth,
                  (struct old_sibling){.name = resp_slice_text(name),
                                       .value = bytes_between(value, at + 1),
                                       .is_part = true});
}

void old_key_delete(struct old_key *key) {
    open_object(key, (struct page_id){0})->newest = NULL;
}

void old_key_free(struct old_key *key) {
    arena_free(&key->arena);
    key->objects = NULL;
}

/* ---- storing --------------------------------------------------------------------------------- */

static void append_sibling(const struct old_key *key, const struct version *version,
                           const struct old_sibling *sibling, struct buf *out) {
    uint8_t length[VARINT_MAX_BYTES], *first = NULL;
    uint32_t index = 0;
    const size_t len = varint_write(length, sibling->name.len) + sibling->name.len;
    (void)version_find(version, &sibling->dot.actor, &index);
    mem_must(buf_reserve(out, SIBLING_MAX_BYTES + len + sibling->value.len, &first));
    uint8_t *at = put_number(put_number(first, index), sibling->dot.counter);
    at = put_number(put_word(at, sibling->stamp), 0);
    *at++ = (uint8_t)(key->kind | (sibling->is_part ? OLD_IS_PART : 0));
    at = put_number(put_number(at, sibling->key_expires_ms), len + sibling->value.len + 1);
    at = put_bytes(put_string(at, sibling->name), sibling->value);
    buf_commit(out, (size_t)(at - first));
}

static struct blob *encode(const struct old_key *key, const struct old_object *object) {
    const uint8_t format = OLD_FORMAT_KINDS;
    struct version version = {0};
    struct buf row = {0};
    uint8_t checksum[OLD_CHECKSUM_BYTES];
    uint64_t count = 0;
    for (unsigned i = 0; i < OLD_WRITERS; i++)
        if (object->counters[i] > 0)
            mem_must(version_advance(
                &version, &(const struct dot){{FIRST_INCARNATION + i, 0}, object->counters[i]}));
    for (const struct old_element *at = object->newest; at != NULL; at = at->older)
        count++;
    assert(count > 0);
    mem_must(buf_append(&row, &format, sizeof format));
    mem_must(version_encode(&version, &row));
    mem_must(append_number(&row, 0));
    mem_must(append_number(&row, count));
    for (const struct old_element *at = object->newest; at != NULL; at = at->older)
        append_sibling(key, &version, &at->sibling, &row);
    bytes_put_u64(checksum, hash_xxh64(buf_data(&row), buf_len(&row), 0));
    mem_must(buf_append(&row, checksum, sizeof checksum));
    struct blob *encoded = mem_blob(buf_data(&row), buf_len(&row));
    buf_free(&row);
    version_free(&version);
    return encoded;
}

static bool is_among(const struct old_object *object, enum old_rows rows) {
    return object->newest != NULL && (rows & (object->id.kind == 0 ? OLD_HEAD : OLD_PAGES)) != 0;
}

static void append_name(const struct old_key *key, const struct old_object *object,
                        struct buf *out) {
    mem_must(object->id.kind == 0 ? buf_append(out, key->name, strlen(key->name))
                                  : page_key(resp_slice_text(key->name), object->id, out));
}

static void put_object(const struct old_key *key, const struct old_object *object,
                       struct store *store) {
    struct store_put put = {
        .value = encode(key, object), .due_ms = key->due_ms, .is_live = object->id.kind == 0};
    struct buf name = {0};
    append_name(key, object, &name);
    put.at = (struct store_key){STORE_OBJECTS, key->slot, buf_data(&name), buf_len(&name), NULL, 0};
    mem_must(
        old_row_digest((struct resp_slice){put.value->bytes, put.value->len}, &put.new_digest));
    mem_must(store_put(store, &put));
    blob_unref(put.value);
    buf_free(&name);
}

static void on_commit(void *arg, uint64_t token, enum rd_err err) {
    (void)arg;
    (void)token;
    mem_must(err);
}

void old_key_plant(const struct old_key *key, struct cluster *c, unsigned node,
                   enum old_rows rows) {
    static const struct store_handler handler = {.on_commit = on_commit};
    static const char converted[] = "converted";
    struct store *store = world_disk(cluster_world(c), node - 1)->store;
    const struct store_put note = {
        .at = {.space = STORE_META, .key = converted, .key_len = sizeof converted - 1},
        .value = mem_blob("", 1)};
    for (const struct old_object *at = key->objects; at != NULL; at = at->next)
        if (is_among(at, rows))
            put_object(key, at, store);
    mem_must(store_put(store, &note));
    blob_unref(note.value);
    store_commit(store, 0);
    store_mem_release(store, SIZE_MAX);
    (void)store_poll(store, &handler, NULL, 1);
    store_mem_sync(store, SIZE_MAX);
}

void old_key_adopt(const struct old_key *key, struct cluster *c, enum old_rows rows) {
    static const struct node_id lost = {{1}};
    for (const struct old_object *at = key->objects; at != NULL; at = at->next) {
        struct buf name = {0}, order = {0};
        if (!is_among(at, rows))
            continue;
        struct blob *row = encode(key, at);
        append_name(key, at, &name);
        mem_must(adoption_pack(&lost, true, false, row, &order));
        const struct op request = {.kind = CLIENT_ADOPT,
                                   .key = mem_blob(buf_data(&name), buf_len(&name)),
                                   .value = mem_blob(buf_data(&order), buf_len(&order))};
        cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
        blob_unref(request.key);
        blob_unref(request.value);
        blob_unref(row);
        buf_free(&name);
        buf_free(&order);
    }
}
