/* From commands to requests of a node. See requests.h. */
#include "exec/table/transactions/requests.h"

#include "compat/compat.h"
#include "exec/table/command_table.h"
#include "exec/table/transactions/transaction.h"
#include "exec/types/values.h"
#include "replication/values/elements_tree.h"
#include "replication/values/object_elements.h"

enum rd_err request_for_command(const struct command *row, const struct resp_slice *argv,
                                size_t argc, int proto, struct client_request *request) {
    request->op = CLIENT_RMW;
    request->key = argv[row->first_key].data;
    request->key_len = argv[row->first_key].len;
    request->only_reads = !command_writes(row);
    return value_pack(argv, argc, proto, &request->value);
}

enum rd_err request_for_keys(const struct transaction_keys *keys, struct buf *others,
                             struct client_request *request) {
    enum rd_err err = RD_OK;
    for (size_t i = 1; i < keys->count && err == RD_OK; i++) {
        err = client_reply_add_key(others, keys->items[i]);
    }
    request->op = CLIENT_RMW;
    request->w = keys->writes ? 0 : 1;
    request->only_reads = !keys->writes;
    request->key = keys->items[0].data;
    request->key_len = keys->items[0].len;
    request->others = resp_slice_of(others);
    return err;
}

bool request_needs_replica(const struct object *object, uint64_t now_ms) {
    const bool is_partial = object_has_nodes(object) || compat_has_pages(object->collection);
    const struct sibling *winner = is_partial ? object_winner(object, now_ms) : NULL;
    return winner != NULL && winner->kind != KIND_STRING;
}

static uint64_t collection_expiry(const struct elements *elements) {
    const struct collection *purged = elements_collection(elements);
    return purged != NULL ? collection_expires_ms(purged) : 0;
}

enum rd_err request_open_object(const struct object *object, const struct tree_access *trees,
                                struct value_op *op, struct elements *elements) {
    if ((trees == NULL || compat_has_pages(object->collection)) &&
        request_needs_replica(object, op->now_ms)) {
        return RD_EAGAIN;
    }
    const enum rd_err err = elements_open(object, trees != NULL ? trees : &TREE_ACCESS_ONE_LEAF,
                                          op->now_ms, op->seed, elements);
    if (err != RD_OK) {
        elements_free(elements);
        return err;
    }
    const struct sibling *winner = object_winner(object, op->now_ms);
    op->elements = elements;
    if (winner != NULL) {
        const bool is_string = winner->kind == KIND_STRING;
        op->value = is_string ? winner->value : NULL;
        op->expires_ms = is_string ? winner->expires_ms : collection_expiry(elements);
        op->use.used_ms = object_written_ms(object, winner);
    }
    return RD_OK;
}
