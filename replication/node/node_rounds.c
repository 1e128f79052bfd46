/* See node_rounds.h. */
#include "replication/node/node_rounds.h"

#include "replication/node/node_private.h"

uint64_t node_next_round(const struct node *node) {
    return owners_next_round(node->owners);
}

bool node_await_round(struct node *node, const struct client_request *read) {
    const struct core *core = &node->core;
    const struct resp_slice key = {read->key, read->key_len};
    const uint32_t r = read->r != 0 ? read->r : core->conf.r;
    return r > 1 && !core->conf.holds_read_leases && core->view.peek != NULL &&
           node_is_open(node) && !strictness_marks_key(&core->strictness, key) &&
           owners_await_round(node->owners, key, r, read->round);
}

uint64_t node_ended_rounds(const struct node *node) {
    return owners_ended_rounds(node->owners);
}
