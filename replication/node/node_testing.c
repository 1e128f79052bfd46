/* See node_testing.h. */
#include "replication/node/node_testing.h"

#include "replication/node/node_private.h"

struct node_id node_self(const struct node *node) {
    return node_live(node)->self;
}

size_t node_member_count(const struct node *node) {
    return *node_live(node)->member_count;
}

uint32_t node_partitions(const struct node *node) {
    return node_live(node)->conf->partitions;
}

void node_renew_actor(struct node *node) {
    core_begin_incarnation(&node->core);
}

bool node_is_outdated(const struct node *node) {
    return *node_live(node)->is_outdated;
}

void node_stats(const struct node *node, struct node_stats *out) {
    *out = node_last_status(node).stats;
}

struct node_status node_last_status(const struct node *node) {
    struct node_status status;
    node_status(node, node->clock, &status);
    return status;
}

uint16_t node_slot(const struct node *node, const void *key, size_t len) {
    return slot_of_key(node->core.conf.partitioner, key, len);
}

bool node_background_idle(const struct node *node) {
    return exchange_idle(&node->exchange) && reap_idle(&node->reap) &&
           node->scrub.wanted_count == 0 && !scrub_dirty(&node->scrub) && !node->scrub.mending;
}

enum rd_err node_set_quorum(struct node *node, uint32_t r, uint32_t w) {
    struct node_settings settings = node_settings(node);
    settings.r = r;
    settings.w = w;
    return node_configure(node, &settings);
}

void node_set_handoff(struct node *node, bool sloppy_quorum, bool hinted_handoff,
                      uint64_t max_hint_bytes, uint64_t handoff_rate) {
    struct node_settings settings = node_settings(node);
    settings.sloppy_quorum = sloppy_quorum;
    settings.hinted_handoff = hinted_handoff;
    settings.max_hint_bytes = max_hint_bytes;
    settings.handoff_rate = handoff_rate;
    (void)node_configure(node, &settings);
}

void node_set_anti_entropy(struct node *node, bool anti_entropy,
                           uint32_t anti_entropy_interval_ms) {
    struct node_settings settings = node_settings(node);
    settings.anti_entropy = anti_entropy;
    settings.anti_entropy_interval_ms = anti_entropy_interval_ms;
    (void)node_configure(node, &settings);
}

void node_set_tombstone_grace(struct node *node, uint64_t tombstone_grace_ms) {
    struct node_settings settings = node_settings(node);
    settings.tombstone_grace_ms = tombstone_grace_ms;
    (void)node_configure(node, &settings);
}

void node_set_limit(struct node *node, uint64_t limit_bytes, enum eviction_policy limit_policy) {
    struct node_settings settings = node_settings(node);
    settings.limit_bytes = limit_bytes;
    settings.limit_policy = limit_policy;
    (void)node_configure(node, &settings);
}

void node_set_secrets(struct node *node, const struct node_secrets *secrets) {
    struct node_settings settings = node_settings(node);
    settings.secrets = *secrets;
    (void)node_configure(node, &settings);
}

void node_set_store_view(struct node *node, const struct store_view *view) {
    node->core.view = *view;
}

void node_set_rmw(struct node *node, rmw_fn *rmw, void *arg) {
    node->core.rmw = rmw;
    node->core.rmw_arg = arg;
}

void node_watch_unfenced_puts(struct node *node, void (*on_put)(void *arg, struct resp_slice key)) {
    node->core.on_unfenced_put = on_put;
}

enum rd_err node_start_leaving(struct node *node) {
    return node_leave(node);
}

bool node_has_dirty_rows(const struct node *node) {
    return node_needs_commit(node);
}

uint64_t node_request_us(const struct node *node) {
    return core_request_us(&node->core);
}
