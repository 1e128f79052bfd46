/* See tree_scrub.h. */
#include "replication/repair/tree_scrub.h"

#include "replication/core/pacing/budget.h"
#include "replication/values/object_elements.h"

#define PIECE_BYTES 65536
#define PIECE_WORK_US 100

static void end_key(struct tree_scrub *scrub) {
    blob_unref(scrub->keys[scrub->first]);
    scrub->first = (scrub->first + 1) % TREE_SCRUB_KEYS;
    scrub->count--;
    buf_free(&scrub->position.key);
    scrub->position = (struct collection_position){0};
}

void tree_scrub_free(struct tree_scrub *scrub) {
    while (scrub->count > 0)
        end_key(scrub);
}

void tree_scrub_add(struct tree_scrub *scrub, const struct scanned_row *row) {
    if (scrub->count < TREE_SCRUB_KEYS &&
        object_row_has_nodes((struct resp_slice){row->value->bytes, row->value->len}) &&
        blob_new(row->key.data, row->key.len,
                 &scrub->keys[(scrub->first + scrub->count) % TREE_SCRUB_KEYS]) == RD_OK)
        scrub->count++;
}

void tree_scrub_go_on(struct tree_scrub *scrub) {
    const struct asker asker = {.kind = ASKER_SCRUB};
    if (scrub->count > 0 && !scrub->is_waiting)
        scrub->is_waiting =
            replica_load(scrub->replica, scrub->keys[scrub->first], &asker) == RD_OK;
}

/* Reads the first leaf, and only of a document that release 0.5.0 has stored. */
static bool is_document_without_root(const struct collection_reader *reader) {
    struct collection_shown shown;
    return reader->collection->may_lack_root && collection_show(reader, &shown) == RD_OK &&
           shown.count == 0;
}

/* Goes on to the next tree if one ends within the piece. */
static enum rd_err read_piece(struct tree_scrub *scrub, struct replica_entry *entry) {
    const struct tree_access access = replica_tree_access(scrub->replica, entry);
    struct collection_reader reader;
    enum rd_err err = RD_OK;
    collection_read(replica_held(entry)->collection, &access, &reader);
    const struct blob *key = scrub->keys[scrub->first];
    if (scrub->position.bytes == 0 && is_document_without_root(&reader))
        renewals_add(&scrub->replica->core->renewals, (struct resp_slice){key->bytes, key->len});
    do
        err = collection_verify(&reader, PIECE_BYTES, &scrub->position);
    while (err == RD_OK && scrub->position.tree < COLLECTION_TREES &&
           buf_len(&scrub->position.key) == 0);
    return err;
}

void tree_scrub_on_answer(struct tree_scrub *scrub, const struct replica_answer *answer) {
    struct budget *budget = scrub->replica->core->budget;
    const bool has_nodes = answer->err == RD_OK && replica_is_loaded(answer->entry) &&
                           object_has_nodes(replica_held(answer->entry));
    const uint64_t before = scrub->position.bytes;
    const enum rd_err err = has_nodes ? read_piece(scrub, answer->entry) : RD_ENOTFOUND;
    scrub->read_bytes += scrub->position.bytes - before;
    budget_defer(budget, scrub->position.bytes - before);
    if (replica_lacks_nodes(err) &&
        replica_await(scrub->replica, answer->entry, &answer->asker) == RD_OK)
        return;
    scrub->is_waiting = false;
    budget_work(budget, PIECE_WORK_US);
    if (err != RD_OK || scrub->position.tree == COLLECTION_TREES)
        end_key(scrub);
}
