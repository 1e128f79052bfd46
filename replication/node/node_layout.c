/* Keeps the placement up to date with the members and the certificate. */
#include "replication/node/node_private.h"

/* The members whose places count: those of the certificate, or, before birth, all that are
 * known. */
static enum rd_err layout_members(const struct node *node, struct members *out) {
    struct members layout = {0};
    enum rd_err err = RD_OK;
    for (uint16_t i = 0; err == RD_OK && i < node->members.count; i++) {
        uint16_t index;
        if (node->members.items[i].generation == 0)
            continue;
        err = members_add(&layout, &node->members.items[i].id, &index);
        if (err == RD_OK)
            layout.items[index] = node->members.items[i];
    }
    if (err != RD_OK) {
        members_free(&layout);
        return err;
    }
    *out = layout;
    return RD_OK;
}

/* Computes the placement anew if what it rests on has changed. Without memory for it, it is
 * tried again at the next step; meanwhile the old one stays before the birth, and there is none
 * after it: two nodes with different homes for a key would lose writes. */
static void compute_placement(struct node *node) {
    const struct certificate *born = &node->birth.certificate;
    bool is_born = node->birth.state == BIRTH_BORN;
    uint64_t hash = is_born ? 0 : members_hash(&node->members);
    if (!is_born && hash == node->layout_hash)
        return;
    struct members known = {0};
    enum rd_err err = RD_OK;
    if (!is_born)
        err = layout_members(node, &known);
    if (err == RD_OK)
        err =
            placement_compute(&node->placement, &node->core.conf, is_born ? &born->members : &known,
                              &born->successors, &born->layout, &node->members);
    if (err == RD_OK) {
        node->transfer.assignment++;
        node->layout_hash = hash;
        node->layout_epoch = is_born ? node->birth.epoch + node->birth.seats : 0;
        node->layout_moves = node->birth.moves;
        node_warn_of_regions(node);
        node_fit_quorums(node);
    } else
        effects_log(node->core.effects, LOG_WARNING, "The placement could not be computed: %s",
                    rd_err_text(err));
    if (err != RD_OK && is_born)
        placement_free(&node->placement);
    members_free(&known);
}

void node_place_anew(struct node *node) {
    const struct birth *birth = &node->birth;
    if (birth->state != BIRTH_BORN || node->layout_epoch != birth->epoch + birth->seats)
        compute_placement(node);
    else if (node->layout_moves != birth->moves) {
        const struct certificate *born = &birth->certificate;
        node->layout_moves = birth->moves;
        if (placement_move(&node->placement, &born->successors, &born->layout, &node->members) !=
            RD_OK)
            compute_placement(node); /* somebody new holds something */
        else
            node_fit_quorums(node);
    }
    if (node->layout_epoch == birth->epoch + birth->seats && node->layout_moves == birth->moves)
        node->placement.version = birth_version(birth);
    if (node->are_quorums_new)
        node_fit_quorums(node);
    transfer_resume(&node->transfer);
}
