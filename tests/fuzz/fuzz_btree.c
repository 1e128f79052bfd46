/* The nodes of B+trees: whatever is accepted as a row or a root can be searched, copied and edited.
 * The last 8 bytes of a row are replaced by the right checksum, otherwise nothing would get past
 * it. */
#include "replication/collection/btree.h"

#include "base/hash.h"
#include "replication/collection/btree_memory.h"
#include "replication/version/bytes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Its children are missing, which is damage. */
static void try_root(struct resp_slice root, struct resp_slice key) {
    if (!btree_root_is_valid(root))
        return;
    struct btree_memory memory;
    btree_memory_init(&memory);
    const struct btree tree = {root, &memory.pager, {64, 4}};
    const struct btree_entry entry = {key, key};
    const struct btree_edit edit = {.range.low = key, .entries = &entry, .count = 1};
    struct btree_update update = {0};
    uint64_t rank = 0;
    enum rd_err err = btree_rank(&tree, key, &rank);
    assert(err == RD_ECORRUPT || (err == RD_OK && rank <= btree_top(&tree).count));
    err = btree_apply(&tree, &edit, 1, NULL, &update);
    assert(err == RD_OK || err == RD_ECORRUPT || err == RD_ETOOBIG);
    btree_update_free(&update);
}

static void try_as_root(struct resp_slice row, const struct btree_node *node) {
    const struct btree_child top = {.count = btree_node_total(node, 0, node->count),
                                    .checksum = btree_node_checksum(row)};
    const uint32_t len = (uint32_t)btree_child_len(&top);
    uint8_t *root = malloc(sizeof len + len + row.len);
    assert(root != NULL);
    bytes_put_le32(root, len);
    btree_child_write(&top, root + sizeof len);
    memcpy(root + sizeof len + len, row.data, row.len);
    try_root((struct resp_slice){root, sizeof len + len + row.len},
             btree_node_entry(node, node->count / 2).key);
    free(root);
}

static void try_row(struct resp_slice row) {
    if (!btree_node_is_valid(row))
        return;
    const struct btree_node node = btree_node_of(row);
    struct btree_draft draft = {.height = node.height};
    struct blob *again = NULL;
    for (uint32_t i = 0; i < node.count; i++) {
        const struct btree_entry entry = btree_node_entry(&node, i);
        const struct btree_child child =
            node.height > 0 ? btree_node_child(&node, i) : (struct btree_child){0};
        const enum rd_err err = node.height > 0 ? btree_draft_add_child(&draft, &child)
                                                : btree_draft_add(&draft, &entry);
        assert(err == RD_OK && btree_node_before(&node, entry.key) == i);
    }
    const struct btree_node copy = btree_draft_node(&draft);
    const enum rd_err err = btree_node_encode(&copy, 0, copy.count, &again);
    assert(err == RD_OK && resp_slice_equal((struct resp_slice){again->bytes, again->len}, row));
    blob_unref(again);
    btree_draft_free(&draft);
    try_as_root(row, &node);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    try_root((struct resp_slice){data, size}, resp_slice_text("key"));
    if (size < sizeof(uint64_t))
        return 0;
    const size_t len = size - sizeof(uint64_t);
    uint8_t *row = malloc(size);
    assert(row != NULL);
    memcpy(row, data, len);
    bytes_put_u64(row + len, hash_xxh64(row, len, 0));
    try_row((struct resp_slice){row, size});
    free(row);
    return 0;
}
