/* Reads between nodes, by bucket. See read_reports.h. */
#include "replication/eviction/read_reports.h"

#include "base/hash.h"

#define READS_PROTOCOL 25 /* the first with that frame */
#define KEPT_BYTES 65536

/* Of one report. Above it the lead doubles, and below a quarter of it the lead is halved. That
 * holds a node to about 10,000 buckets a second, however many keys it reads. */
#define USUAL_BYTES 2048

static bool has_say(const struct coordinator *co, uint16_t member) {
    return certificate_has_say(&co->birth->certificate, &co->members->items[member].id);
}

/* Keys count as read for as long as a bucket that was renewed by then would. */
static void note_all_read(struct read_times *times, uint64_t lead, uint64_t mono_us) {
    times->all_us = most(times->all_us, mono_us + ((lead + 1) << READ_TIMES_UNIT_SHIFT));
}

/* True if a link has changed, so that a report may have been lost on the old one. */
static bool look_at_links(struct read_reports *reports) {
    const struct coordinator *co = reports->co;
    uint64_t links = 0;
    for (uint16_t member = MEMBER_SELF + 1; member < co->members->count; member++) {
        const uint64_t link = peers_link_to(co->peers, member);
        links = hash_xxh64(&link, sizeof link, links);
        if (has_say(co, member) && peers_protocol(co->peers, member) < READS_PROTOCOL) {
            note_all_read(&co->core->limit.reads, 0, co->core->now.mono_us);
        }
    }
    const bool has_changed = links != reports->links;
    reports->links = links;
    return has_changed;
}

static void tell_members(struct read_reports *reports, const struct wire_msg *msg) {
    const struct coordinator *co = reports->co;
    reports->has_lost = false;
    for (uint16_t member = MEMBER_SELF + 1; member < co->members->count; member++) {
        if (peers_protocol(co->peers, member) >= READS_PROTOCOL) {
            reports->has_lost |= !peers_say(co->peers, member, msg);
        }
    }
}

/* For so long this node may report no further read of some bucket. */
static uint64_t longest_lead(const struct read_times *times, uint64_t mono_us) {
    const uint64_t next = (mono_us >> READ_TIMES_UNIT_SHIFT) + 1;
    return least(times->last - least(times->last, next), READ_TIMES_MOST_LEAD);
}

static uint32_t next_lead(uint32_t lead, size_t bytes) {
    if (bytes > USUAL_BYTES) {
        return (uint32_t)least((2 * lead) + 1, READ_TIMES_MOST_LEAD);
    }
    return bytes < USUAL_BYTES / 4 ? lead / 2 : lead;
}

void read_reports_tick(struct read_reports *reports) {
    struct core *core = reports->co->core;
    struct read_times *times = &core->limit.reads;
    read_times_renew(times, core->now.mono_us);
    const bool has_relinked = look_at_links(reports) && times->until != nullptr;
    const bool is_incomplete = has_relinked || reports->has_lost || times->has_missed;
    const struct wire_msg msg = {
        .kind = WIRE_READS,
        .reads = {.buckets = resp_slice_of(&times->renewed),
                  .lead = is_incomplete ? longest_lead(times, core->now.mono_us) : times->lead,
                  .is_incomplete = is_incomplete}};
    if (times->all_us == 0 || times->has_missed) {
        note_all_read(times, 0, core->now.mono_us);
    }
    if (is_incomplete || msg.reads.buckets.len > 0) {
        tell_members(reports, &msg);
    }
    times->has_missed = false;
    times->lead = next_lead(times->lead, msg.reads.buckets.len);
    buf_reset(&times->renewed, KEPT_BYTES);
}

enum rd_err read_reports_take(struct read_reports *reports, const struct wire_msg *msg) {
    struct core *core = reports->co->core;
    const enum rd_err err = read_times_merge(&core->limit.reads, msg->reads.buckets,
                                             msg->reads.lead, core->now.mono_us);
    if (err == RD_OK && msg->reads.is_incomplete != 0) {
        note_all_read(&core->limit.reads, msg->reads.lead, core->now.mono_us);
    }
    return err;
}
