/* What the driver tells the node: its setup at the start, and the settings that can change. */
#include <stdio.h>

#include "compat/owner/conversions.h"
#include "replication/node_private.h"

static void init_live(struct node *node) {
    node->live = (struct node_live){.self = node->core.self,
                                    .conf = &node->core.conf,
                                    .member_count = &node->members.count,
                                    .level = &node->birth.certificate.level,
                                    .strict_databases = &node->core.strictness.strict,
                                    .limit = &node->core.limit,
                                    .subscribers = &node->subscribers.elsewhere,
                                    .homes_hash = &node->placement.order_hash,
                                    .is_removed = &node->birth.gone,
                                    .is_outdated = &node->peers.outdated};
}

/* A node that cannot tell who its users are does not start. */
enum rd_err node_take_setup(struct node *node, const struct node_setup *setup, char reason[256]) {
    const struct blob *users = setup->meta_users;
    enum rd_err err = RD_OK;
    init_live(node);
    node->core.view = setup->view;
    node->core.rmw = setup->rmw;
    node->core.rmw_arg = setup->rmw_arg;
    conversions_restore(node->owners, setup->meta_converted);
    if (users != NULL) {
        err = users_restore(&node->users, (struct resp_slice){users->bytes, users->len});
    }
    if (err != RD_OK) {
        snprintf(reason, 256, "the stored users cannot be read: %s", rd_err_text(err));
    }
    return err;
}

struct node_settings node_settings(const struct node *node) {
    const struct node_conf *conf = &node->core.conf;
    return (struct node_settings){.r = conf->r,
                                  .w = conf->w,
                                  .commits_sync = conf->commits_sync,
                                  .trace = conf->trace,
                                  .sloppy_quorum = conf->sloppy_quorum,
                                  .hinted_handoff = conf->hinted_handoff,
                                  .max_hint_bytes = conf->max_hint_bytes,
                                  .handoff_rate = conf->handoff_rate,
                                  .anti_entropy = conf->anti_entropy,
                                  .anti_entropy_interval_ms = conf->anti_entropy_interval_ms,
                                  .tombstone_grace_ms = conf->tombstone_grace_ms,
                                  .limit_bytes = node->core.limit.bytes,
                                  .limit_policy = node->core.limit.policy,
                                  .secrets = node->peers.secrets.set};
}

enum rd_err node_configure(struct node *node, const struct node_settings *settings) {
    struct node_conf *conf = &node->core.conf;
    const struct memory_limit *limit = &node->core.limit;
    if (settings->r < 1 || settings->r > conf->n || settings->w < 1 || settings->w > conf->n) {
        return RD_ECONF;
    }
    conf->r = settings->r;
    conf->w = settings->w;
    conf->commits_sync = settings->commits_sync;
    conf->trace = settings->trace;
    conf->sloppy_quorum = settings->sloppy_quorum;
    conf->hinted_handoff = settings->hinted_handoff;
    conf->max_hint_bytes = settings->max_hint_bytes;
    conf->handoff_rate = settings->handoff_rate;
    conf->anti_entropy = settings->anti_entropy;
    conf->anti_entropy_interval_ms = settings->anti_entropy_interval_ms;
    conf->tombstone_grace_ms = settings->tombstone_grace_ms;
    if (settings->limit_bytes != limit->bytes || settings->limit_policy != limit->policy) {
        eviction_set_limit(&node->eviction, settings->limit_bytes, settings->limit_policy);
    }
    peers_set_secrets(&node->peers, &settings->secrets);
    return RD_OK;
}
