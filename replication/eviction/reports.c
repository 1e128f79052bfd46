/* States and reads between nodes. See reports.h. */
#include "replication/eviction/reports.h"

#include <stdlib.h>
#include <string.h>

#include "replication/core/client_op.h"

#define REPEAT_US 1000000
#define VALID_US 4000000      /* a state that was not repeated for so long is forgotten */
#define GATHER_US 5000        /* reads wait so long for others to share their frame */
#define MOST_BYTES (4U << 20) /* for one member: further reads are not reported */
#define KEPT_BYTES 65536

void reports_free(struct reports *reports) {
    for (size_t i = 0; i < reports->member_count; i++) {
        buf_free(&reports->reads[i]);
    }
    free(reports->reads);
}

/* ---- reads ----------------------------------------------------------------------------------- */

static void count_read(struct core *core, struct resp_slice key, uint64_t wall_us) {
    if (memory_limit_counts_hot_keys(&core->limit) &&
        memory_limit_of_key(&core->limit, key)->bytes == 0) {
        hot_keys_use(&core->limit.hot, key, wall_us / 1000, &core->prng);
        return;
    }
    struct key_record *record = key_usage_find(&core->limit.usage, key);
    if (record != NULL) {
        key_record_use(record, wall_us / 1000, &core->prng);
    }
}

/* NULL without memory. */
static struct buf *reads_for(struct reports *reports, uint16_t member) {
    const size_t count = (size_t)member + 1;
    if (count > reports->member_count) {
        struct buf *reads = realloc(reports->reads, count * sizeof(*reads));
        if (reads == NULL) {
            return NULL;
        }
        memset(reads + reports->member_count, 0, (count - reports->member_count) * sizeof(*reads));
        reports->reads = reads;
        reports->member_count = count;
    }
    return &reports->reads[member];
}

void reports_note_read(struct reports *reports, struct resp_slice key, struct instant now) {
    uint16_t homes[PREFLIST_MAX_N];
    if (!memory_limit_tracks(&reports->core->limit, key)) {
        return;
    }
    const uint16_t partition = node_conf_partition(&reports->core->conf, key);
    for (size_t i = placement_homes(reports->placement, partition, homes); i > 0; i--) {
        const uint16_t home = homes[i - 1];
        if (home == MEMBER_SELF) {
            count_read(reports->core, key, now.wall_us);
            continue;
        }
        if (peers_limit_state(reports->peers, home) == 0) {
            continue;
        }
        struct buf *reads = reads_for(reports, home);
        if (reads != NULL && buf_len(reads) < MOST_BYTES &&
            client_reply_add_key(reads, key) == RD_OK && reports->send_us == 0) {
            reports->send_us = now.mono_us + GATHER_US;
        }
    }
}

/* ---- frames ---------------------------------------------------------------------------------- */

void reports_set_full(struct reports *reports, uint32_t database, bool is_full) {
    struct memory_limit *limit = &reports->core->limit;
    reports->has_untold_full |= is_full != database_set_has(&limit->own_full, database);
    if (is_full) {
        (void)database_set_add(&limit->own_full, database);
        (void)database_set_add(&limit->cluster_full, database);
    } else {
        database_set_remove(&limit->own_full, database);
    }
}

void reports_say(struct peers *peers, uint16_t member, struct wire_msg msg) {
    const struct memory_limit *limit = &peers->core->limit;
    struct buf full = {0};
    if (limit->own_full.count == 0 || database_set_pack(&limit->own_full, &full) == RD_OK) {
        msg.usage.state = limit->own_state & LIMIT_SENT_STATES;
        msg.usage.full = resp_slice_of(&full);
        (void)peers_say(peers, member, &msg);
    }
    buf_free(&full);
}

static void send_to(struct reports *reports, uint16_t member, bool tells_state) {
    struct buf *reads = member < reports->member_count ? &reports->reads[member] : NULL;
    struct wire_msg msg = {.kind = WIRE_USAGE};
    if (reads != NULL) {
        msg.usage.reads = resp_slice_of(reads);
    }
    if (tells_state || msg.usage.reads.len > 0) {
        reports_say(reports->peers, member, msg);
    }
    if (reads != NULL) {
        buf_reset(reads, KEPT_BYTES);
    }
}

void reports_met(struct reports *reports, uint16_t member) {
    send_to(reports, member, reports->core->limit.own_state != 0);
}

void reports_run(struct reports *reports) {
    struct memory_limit *limit = &reports->core->limit;
    const uint64_t now_us = reports->core->now.mono_us;
    const bool tells_state =
        reports_have_news(reports) || (limit->own_state != 0 && reports->repeat_us <= now_us);
    const bool sends = tells_state || (reports->send_us != 0 && reports->send_us <= now_us);
    if (limit->cluster_full.count + limit->own_full.count > 0) {
        limit->cluster_full = limit->own_full;
    }
    limit->cluster_state = limit->own_state;
    for (uint16_t member = MEMBER_SELF + 1; member < reports->peers->peer_count; member++) {
        struct peer *peer = &reports->peers->peers[member];
        if (peer->limit_until_us <= now_us) {
            peer->limit_state = 0;
        }
        limit->cluster_state |= peer->limit_state;
        if ((peer->limit_state & LIMIT_DATABASE_FULL) != 0) {
            (void)database_set_join(&limit->cluster_full, &peer->full_databases);
        }
        if (sends) {
            send_to(reports, member, tells_state);
        }
    }
    if (sends) {
        reports->send_us = 0;
    }
    if (tells_state) {
        reports->told_state = limit->own_state;
        reports->has_untold_full = false;
        reports->repeat_us = now_us + REPEAT_US;
    }
}

void reports_start_over(struct reports *reports) {
    for (uint16_t member = MEMBER_SELF + 1; member < reports->peers->peer_count; member++) {
        reports->peers->peers[member].limit_state &= (uint8_t)~LIMIT_ANY_FULL;
    }
    reports->repeat_us = 0;
    reports_run(reports);
}

enum rd_err reports_take(struct reports *reports, uint16_t member, const struct wire_msg *msg) {
    struct core *core = reports->core;
    struct peer *peer = &reports->peers->peers[member];
    struct buf reads = {0};
    struct resp_slice key;
    enum rd_err err = RD_OK;
    const bool has_full = msg->usage.full.len > 0;
    if (msg->usage.state > LIMIT_SENT_STATES ||
        (has_full && database_set_unpack(msg->usage.full, &peer->full_databases) != RD_OK)) {
        return RD_EPROTO;
    }
    peer->limit_state = (uint8_t)(msg->usage.state | (has_full ? LIMIT_DATABASE_FULL : 0));
    peer->limit_until_us = core->now.mono_us + VALID_US;
    core->limit.cluster_state |= peer->limit_state;
    if (has_full) {
        (void)database_set_join(&core->limit.cluster_full, &peer->full_databases);
    }
    (void)buf_append(&reads, msg->usage.reads.data, msg->usage.reads.len); /* or they are lost */
    for (size_t at = 0; at < buf_len(&reads) && err == RD_OK;) {
        err = client_reply_take_key(&reads, &at, &key);
        if (err == RD_OK) {
            count_read(core, key, core->now.wall_us);
        }
    }
    buf_free(&reads);
    return err == RD_OK ? RD_OK : RD_EPROTO;
}
