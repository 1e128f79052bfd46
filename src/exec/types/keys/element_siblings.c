/* Lists of siblings. See element_siblings.h. Each is packed like a command: facts, name, value. */
#include "exec/types/keys/element_siblings.h"

#include "exec/types/stream/stream_text.h"
#include "exec/types/value.h"
#include "replication/values/elements_tree.h"

enum { PART_FACTS, PART_NAME, PART_VALUE, PARTS };

/* Each takes 8 bytes. */
enum { FACT_KIND, FACT_INCARNATION, FACT_EPOCH, FACT_COUNTER, FACT_STAMP, FACT_EXPIRES, FACTS };

static enum rd_err put_sibling(struct resp_slice key, const struct ormap_sibling *sibling,
                               const struct ormap_context *context, struct buf *out) {
    const uint64_t numbers[FACTS] = {
        element_key_kind(key),    sibling->dot.actor.incarnation,
        sibling->dot.actor.epoch, sibling->dot.counter,
        sibling->stamp,           ormap_sibling_expires_ms(sibling, NULL, context)};
    uint8_t facts[sizeof numbers];
    const struct resp_slice parts[PARTS] = {
        {facts, sizeof facts}, element_key_name(key), sibling->value};
    for (size_t i = 0; i < FACTS; i++)
        bytes_put_u64(facts + i * sizeof *numbers, numbers[i]);
    return buf_len(out) > ELEMENT_SIBLINGS_MOST_BYTES ? RD_ETOOLARGE
                                                      : value_add_args(out, parts, PARTS);
}

static enum rd_err put_entry(const struct collection *copy, struct btree_entry entry,
                             struct buf *out) {
    const struct ormap_context context = ormap_slices_at(&copy->clock, entry.key).context;
    const enum kind kind = element_key_kind(entry.key);
    const struct ormap_sibling base = ormap_siblings_base(entry.value, kind);
    struct ormap_sibling sibling, newest = {0};
    struct amount sum;
    const bool is_sum = ormap_siblings_sum(entry.value, kind, &sum);
    for (struct resp_slice rest = entry.value; ormap_sibling_next(&rest, &sibling);)
        newest = sibling.stamp >= newest.stamp ? sibling : newest;
    enum rd_err err = RD_OK;
    for (struct resp_slice rest = entry.value; err == RD_OK && ormap_sibling_next(&rest, &sibling);)
        if (sibling.increments == 0 && !(is_sum && dot_compare(&sibling.dot, &base.dot) == 0))
            err = put_sibling(entry.key, &sibling, &context, out);
    if (err != RD_OK || !is_sum)
        return err;
    uint8_t room[AMOUNT_TEXT_BYTES];
    newest.expires_ms = ormap_siblings_own_expiry(entry.value);
    newest.value = ormap_siblings_value(entry.value, kind, room);
    return put_sibling(entry.key, &newest, &context, out);
}

static enum rd_err list_all(const struct collection_reader *reader, struct buf *out) {
    const struct btree *tree = &reader->trees[TREE_ELEMENTS];
    const uint64_t count = btree_top(tree).count;
    struct btree_cursor cursor = {0};
    struct btree_entry entry;
    enum rd_err err = reader->collection->summary.bytes > ELEMENT_SIBLINGS_MOST_BYTES
                          ? RD_ETOOLARGE
                          : collection_load_ranks(tree, 0, count);
    for (uint64_t rank = 0; rank < count && err == RD_OK; rank++)
        if ((err = btree_at(tree, &cursor, rank, &entry)) == RD_OK &&
            element_key_is_valid(entry.key) && entry.key.data[0] != KIND_HIDDEN)
            err = put_entry(reader->collection, entry, out);
    return err;
}

static enum rd_err list_one(const struct collection_reader *reader, enum kind kind,
                            struct resp_slice name, struct buf *out) {
    struct arena arena = {0};
    struct btree_entry entry = {.key = element_key_new(&arena, kind, name)};
    enum rd_err err = entry.key.data != NULL
                          ? btree_find(&reader->trees[TREE_ELEMENTS], entry.key, &entry.value)
                          : RD_ENOMEM;
    if (err == RD_OK)
        err = put_entry(reader->collection, entry, out);
    arena_free(&arena);
    return err == RD_ENOTFOUND ? RD_OK : err;
}

enum rd_err element_siblings_list(const struct collection_reader *reader,
                                  const struct resp_slice *wanted, struct buf *out) {
    const unsigned kinds = reader->collection->summary.kinds;
    uint8_t name[STREAM_ID_BYTES];
    struct stream_id id;
    enum rd_err err = RD_OK;
    if (wanted == NULL)
        return list_all(reader, out);
    for (enum kind kind = KIND_HASH; kind_is_hashed(kind) && err == RD_OK; kind++)
        err = (kinds & 1u << kind) != 0 ? list_one(reader, kind, *wanted, out) : RD_OK;
    if (err != RD_OK || (kinds & 1u << KIND_STREAM) == 0 || !stream_id_parse(*wanted, 0, &id, NULL))
        return err;
    stream_id_put(name, id);
    return list_one(reader, KIND_STREAM, (struct resp_slice){name, sizeof name}, out);
}

bool element_siblings_next(struct resp_slice list, size_t *at, struct element_sibling *out) {
    struct resp_slice *parts, room[VALUE_FEW_ARGS];
    uint64_t numbers[FACTS] = {0};
    size_t count;
    if (*at >= list.len || value_take_args_in(list, at, room, &parts, &count) != RD_OK)
        return false;
    for (size_t i = 0; i < FACTS && count == PARTS && parts[PART_FACTS].len == sizeof numbers; i++)
        numbers[i] = bytes_get_u64(parts[PART_FACTS].data + i * sizeof *numbers);
    const bool is_valid =
        numbers[FACT_KIND] <= KIND_LAST && kind_is_collection((unsigned)numbers[FACT_KIND]);
    if (is_valid)
        *out = (struct element_sibling){
            .kind = (enum kind)numbers[FACT_KIND],
            .name = parts[PART_NAME],
            .value = parts[PART_VALUE],
            .dot = {{numbers[FACT_INCARNATION], (uint32_t)numbers[FACT_EPOCH]},
                    numbers[FACT_COUNTER]},
            .stamp = numbers[FACT_STAMP],
            .expires_ms = numbers[FACT_EXPIRES]};
    value_free_args(parts, room);
    return is_valid;
}

void value_element_siblings(struct value_op *op) {
    struct buf list = {0};
    if (value_checked(op))
        return;
    const struct collection_reader *reader = elements_reader(op->elements);
    if (reader != NULL)
        op->err = element_siblings_list(reader, op->argc > 2 ? &op->argv[2] : NULL, &list);
    resp_write_bulk(&op->w, buf_data(&list), buf_len(&list));
    buf_free(&list);
}
