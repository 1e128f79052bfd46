/* Rounds of marks, and what a node does when they show that its disk went back in time
 * (cluster/peers/marks.h). It catches up as a replacement does (rebalance/replace.h). */
#include "base/text.h"
#include "replication/node/node_private.h"

/* From a write to its round, at most. Each round costs a sync, so with `appendfsync no` they
 * are as rare as the kernel's own writeback. */
#define ROUND_US 1000000
#define RARE_ROUND_US 30000000

enum rd_err node_load_marks(struct node *node, const struct blob *row) {
    struct marks *marks = &node->peers.marks;
    const enum rd_err err = marks_load(marks, row);
    /* Backups are of different moments, and restored nodes have rules of their own (identity.h). */
    for (size_t i = 0; identity_waits(node->core.generation) && i < marks->count; i++) {
        marks->items[i].heard = 0;
        marks->is_dirty = true;
    }
    node->members.items[MEMBER_SELF].is_behind = marks_mean_behind(marks->changes);
    return err;
}

static bool keeps_marks(const struct node *node, uint16_t member) {
    return peers_reachable(&node->peers, member) && node->peers.peers[member].keeps_marks;
}

static void tell(struct node *node, uint16_t member, uint64_t number) {
    const struct wire_msg msg = {.kind = WIRE_MARK, .mark = {number, node->peers.marks.changes}};
    if (keeps_marks(node, member))
        (void)peers_say(&node->peers, member, &msg);
}

void node_tell_whether_behind(struct node *node, uint16_t member) {
    if (node->peers.marks.changes > 0)
        tell(node, member, 0);
}

static void begin_round(struct node *node) {
    struct marks *marks = &node->peers.marks;
    marks->written_us = 0;
    marks->was_urgent = marks->is_urgent;
    marks->is_urgent = false;
    for (uint16_t i = 1; node->birth.state == BIRTH_BORN && i < node->members.count; i++) {
        struct mark *mark =
            keeps_marks(node, i) ? marks_open(marks, &node->members.items[i].id) : NULL;
        if (mark != NULL) {
            mark->own++;
            marks->round = MARKS_RAISED;
            marks->is_dirty = true;
        }
    }
}

/* The first write after a quiet time gets its round at once: a snapshot is often taken just before
 * a change, and put back right after it. */
static bool is_round_due(const struct node *node) {
    const struct marks *marks = &node->peers.marks;
    const uint64_t due_us = node->core.conf.syncs_rarely
                                ? marks->written_us + RARE_ROUND_US
                                : least(marks->written_us, marks->flushed_us) + ROUND_US;
    return marks->is_urgent || (marks->written_us != 0 && node->core.now.mono_us >= due_us);
}

void node_tick_marks(struct node *node) {
    struct marks *marks = &node->peers.marks;
    const uint64_t now_us = node->core.now.mono_us;
    if (marks->round == MARKS_SYNCING && core_is_synced(&node->core, &marks->ticket)) {
        marks->round = MARKS_IDLE;
        for (uint16_t i = 1; i < node->members.count; i++)
            tell(node, i, marks_get(marks, &node->members.items[i].id).own);
    }
    if (marks->round == MARKS_IDLE && is_round_due(node))
        begin_round(node);
    marks->is_dirty |= marks->has_news && (node->stops || now_us >= marks->flushed_us + ROUND_US);
}

void node_hasten_marks(struct node *node) {
    struct marks *marks = &node->peers.marks;
    for (uint16_t i = 1; marks->written_us != 0 && i < node->members.count; i++)
        marks->is_urgent |= keeps_marks(node, i);
}

void node_on_mark(struct node *node, uint16_t member, const struct wire_mark *told) {
    struct marks *marks = &node->peers.marks;
    struct mark *mark = marks_open(marks, &node->members.items[member].id);
    peers_note_changes(&node->peers, member, told->changes);
    if (mark != NULL && told->number > mark->heard) {
        mark->heard = told->number;
        marks->has_news = true;
        marks->is_dirty |= node->stops;
    }
}

static void set_behind(struct node *node, bool is_behind) {
    struct marks *marks = &node->peers.marks;
    marks->changes += marks_mean_behind(marks->changes) != is_behind;
    marks->is_dirty = true;
    node->members.items[MEMBER_SELF].is_behind = is_behind;
}

/* All links end, so that no peer counts on an answer without knowing: a handshake tells it. */
static void fall_behind(struct node *node, const struct node_id *witness) {
    const struct database_set *strict = &node->core.strictness.strict;
    char hex[NODE_ID_HEX + 1];
    text_hex(witness->bytes, NODE_ID_BYTES, hex);
    effects_log(node->core.effects, LOG_WARNING,
                "The disk of this node went back in time: node %.8s has seen a later state of it. "
                "Was a snapshot put back? This node is not ready, and counts as no home replica, "
                "until it has caught up with the other replicas",
                hex);
    set_behind(node, true);
    node->core.stats.rollbacks++;
    for (uint32_t at = database_set_next(strict, 0); at < DATABASE_MOST;
         at = database_set_next(strict, at + 1))
        core_note_loss(&node->core, at);
    replace_compare_anew(&node->replace);
    peers_close_all(&node->peers);
}

void node_on_behind(struct node *node, struct link *link) {
    struct mark *mark = marks_open(&node->peers.marks, &link->theirs.node);
    const struct node_id witness = link->theirs.node;
    if (mark != NULL)
        mark->own = link->mark.number - 1;
    node->peers.marks.is_dirty = true;
    peers_close(&node->peers, link);
    if (!node->members.items[MEMBER_SELF].is_behind)
        fall_behind(node, &witness);
}

void node_on_caught_up(struct node *node) {
    const struct member *self = &node->members.items[MEMBER_SELF];
    if (!self->is_behind)
        return;
    set_behind(node, false);
    node->peers.marks.is_urgent = true;
    for (uint16_t i = 1; i < node->members.count; i++)
        node_tell_whether_behind(node, i);
    effects_log(node->core.effects, LOG_NOTICE,
                "This node has caught up with the other replicas, and counts for R and W again");
}
