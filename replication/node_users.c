/* What others may know of the cluster's users. How they travel is cluster/users.c's. */
#include "replication/node_users.h"

#include "replication/node_private.h"

enum rd_err node_users_restore(struct node *node, const struct blob *row) {
    return row == NULL ? RD_OK
                       : users_restore(&node->users, (struct resp_slice){row->bytes, row->len});
}

struct users_view node_users(const struct node *node) {
    const struct users *users = &node->users;
    return (struct users_view){.roster = resp_slice_of(&users->roster),
                               .version = users->version,
                               .catch_ups = users->catch_ups,
                               .behind = users->behind};
}

bool node_awaits_users(const struct node *node) {
    const struct peers *peers = &node->peers;
    if (node->users.heard || node->birth.state != BIRTH_BORN || node->birth.gone ||
        node_is_stuck(node))
        return false;
    for (uint16_t i = MEMBER_SELF + 1; i < node->members.count; i++) {
        const struct node_id *id = &node->members.items[i].id;
        bool failed = i < peers->peer_count && peers->peers[i].dialler.pause_us != 0;
        if (!node_id_is_estate(id) && certificate_has_holder(&node->birth.certificate, id) &&
            (!failed || peers_reachable(peers, i)))
            return true;
    }
    return false;
}
