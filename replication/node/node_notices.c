/* From the rows that a node stores to notices: the one place through which every change of a copy
 * goes, whatever has caused it. See cluster/broadcast/notices.h and reap/expirations.h. */
#include "replication/cluster/broadcast/member_reports.h"
#include "replication/node/node_private.h"

#define SPACE_OBJECTS 0
#define SPACE_HINTS 1

static uint64_t fingerprint_of(const struct node *node, const struct blob *row) {
    struct object_glance seen = {0};
    bool one_string =
        row != NULL &&
        object_glance(row->bytes, row->len, node->core.now.wall_us / 1000, &seen) == RD_OK &&
        seen.found && seen.count == 1;
    return one_string ? notice_fingerprint(seen.value) : 0;
}

/* False if no read can tell the new row from the old one. A deletion counts also where there was no
 * row: merged with another replica's value it changes what is read. */
static bool is_news(const struct effect *put) {
    return put->store_put.old_digest != put->store_put.new_digest &&
           (put->store_put.value != NULL || put->store_put.was_live);
}

void node_notice_rows(struct node *node, size_t first) {
    const struct effects *effects = node->core.effects;
    bool tracked = messages_anybody_tracks(&node->messages);
    for (size_t i = first, end = effects->count; i < end; i++) {
        const struct effect put = effects->items[i]; /* the queue moves when it grows */
        if (put.kind != EFF_STORE_PUT)
            continue;
        const struct resp_slice key = {put.store_put.at.key->bytes, put.store_put.at.key->len};
        if (put.store_put.at.space == SPACE_OBJECTS)
            expirations_rescheduled(&node->expirations, &put);
        if (put.store_put.at.space == SPACE_OBJECTS && is_news(&put)) {
            if (tracked)
                notices_changed(&node->notices, key, fingerprint_of(node, put.store_put.value));
            expirations_storing(&node->expirations, &put);
        } else if (put.store_put.at.space == SPACE_HINTS && put.store_put.value != NULL &&
                   tracked) {
            notices_changed(&node->notices, key, 0); /* fallback replicas are read, too */
        }
    }
    expirations_flush(&node->expirations);
    expirations_go_on(&node->expirations);
}

/* Without memory the files are not remembered, so the next start finds the same news. */
static void take_files(struct node *node, const struct file_news *news) {
    if (users_take_files(&node->users, news->users) == RD_OK)
        (void)shared_settings_take_files(&node->settings, news);
}

void node_on_notice(struct node *node, const struct notice *notice) {
    if (notice->kind == NOTICE_SUBSCRIBERS)
        subscribers_change(&node->subscribers, notice->count, notice->change);
    else if (notice->kind == NOTICE_CONFIGURED)
        config_relay_answer(&node->config_relay, notice);
    else if (notice->kind == NOTICE_REPORT)
        member_reports_send(&node->peers, notice);
    else if (notice->kind == NOTICE_SPREAD_QUIET || notice->kind == NOTICE_SPREAD_SWEPT)
        spread_switch_on_notice(&node->spread_switch, notice);
    else if (notice->kind == NOTICE_FILES)
        take_files(node, notice->files);
    else
        notices_give(&node->notices, notice);
}
