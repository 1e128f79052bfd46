/* Holding and granting read leases. See read_lease.h, and owners.h for the terms. */
#include "replication/owner/leases/read_lease.h"

#include <stdlib.h>

#include "replication/owner/waiting/comparison.h"
#include "replication/replica/shrink.h"

/* A lease lasts for LEAST_US and two round trips. That is also how long a takeover may wait. */
#define LEAST_US 10000
#define MOST_US 40000
#define RENEW_US (LEAST_US / 2)

/* So long after the last read the renewals end. Writes pay for a follower's lease. */
#define OWNER_IDLE_US 1000000
#define FOLLOWER_IDLE_US 100000

static_assert(READ_LEASE_NEAR_MS == 2 * MOST_US / 1000, "rule 10");

/* Rule 11. A follower that has been quick is forgiven a bar of CREDIT_US. */
#define FREE_WAIT_US 1000
#define BAR_FACTOR 100
#define CREDIT_US 500000

/* For one key, so many of these are looked at. With more it counts as unsettled. */
#define MOST_SENT_KEYS 1024
#define MOST_OPEN_CHANGES 4096

#define FILTER_BITS 32768

/* A Bloom filter of the keys that open entries have changed. Reads fill it, so it costs nothing
 * while there are none. It also has keys of answered entries, until one misleads a read. */
struct open_keys {
    uint64_t epoch, index; /* of the last entry that it has */
    uint64_t words[FILTER_BITS / 64];
};

static uint64_t with_margin_us(uint64_t length_us) {
    return length_us + length_us / 4;
}

/* Has read_leases_on_timer look at the partition by `at_us`. */
static void schedule(struct owners *owners, struct partition *partition, uint64_t at_us) {
    owners->lease_us = least(owners->lease_us, at_us);
    if (partition->lease.is_listed)
        return;
    partition->lease.is_listed = true;
    partition->lease.next = owners->leased;
    owners->leased = partition;
}

bool read_lease_is_possible(struct owners *owners, struct partition *partition) {
    struct homes homes;
    homes_find(&owners->liveness, partition->number, &homes);
    return !homes.is_strict && homes.count > 1 && homes.count == partition->log.head.homes &&
           !partition_is_shared(&owners->core->conf, partition->number) &&
           partition_follows(owners, partition, partition->following.promised) &&
           !mirror_is_closing(owners->co->mirror, homes.partition) &&
           !read_lease_binds_to_past(owners, partition);
}

static uint32_t count_alterations(const struct owners *owners, const struct partition *partition) {
    return replica_alterations(owners->co->replica, partition->number);
}

static bool is_altered(const struct owners *owners, const struct partition *partition) {
    return partition->lease.alterations != count_alterations(owners, partition);
}

/* ---- the holder ------------------------------------------------------------------------------ */

static bool lasts(struct instant until, struct instant clock) {
    return clock.mono_us < until.mono_us && clock.wall_us < until.wall_us;
}

static bool is_held_by_owner(const struct owners *owners, const struct term *term,
                             struct instant clock) {
    uint8_t count = 1;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const struct follower *follower = &term->followers[rank];
        count += follower->is_enrolled && follower->equal >= term->trust_index &&
                 lasts(follower->lease, clock);
    }
    return count >= term->homes.majority && readiness_trusts_rows(owners, term);
}

static bool is_held_by_follower(const struct partition *partition, struct instant clock) {
    return lasts(partition->following.lease, clock) &&
           partition->log.last >= partition->following.lease_index;
}

bool read_lease_use(struct owners *owners, struct partition *partition, struct instant clock) {
    struct read_lease *lease = &partition->lease;
    if (!owners->core->conf.holds_read_leases || partition->vote != NULL ||
        partition->log.head.homes < 2 || (partition->term == NULL && partition->log.head.homes > 3))
        return false;
    lease->used_us = clock.mono_us;
    read_lease_watch_keys(partition);
    schedule(owners, partition, lease->asked_us + RENEW_US);
    if (lease->version != owners->co->placement->version)
        return false;
    return partition->term != NULL
               ? is_held_by_owner(owners, partition->term, clock) &&
                     !read_lease_hides_rows(owners, partition)
               : is_held_by_follower(partition, clock) && !is_altered(owners, partition);
}

/* Most keys differ in their last byte. */
static bool is_name(const struct blob *name, struct resp_slice key) {
    return name->len == key.len &&
           (key.len == 0 || name->bytes[key.len - 1] == key.data[key.len - 1]) &&
           resp_slice_equal(key, (struct resp_slice){name->bytes, name->len});
}

static bool may_write_key(const struct owner_command *command, struct resp_slice key) {
    struct resp_slice other;
    if (!command_may_write(command))
        return false;
    for (size_t at = 0; command->task == TASK_COMPUTE && at < buf_len(&command->others);)
        if (client_reply_take_key(&command->others, &at, &other) != RD_OK ||
            resp_slice_equal(key, other))
            return true;
    return is_name(command->key, key);
}

/* A read that follows a push must see the BLMOVEs which that push has woken. At the owner their
 * keys are in flight. */
static bool may_have_sent_write(const struct route *route, struct resp_slice key) {
    uint64_t looks = 0;
    for (const struct owner_command *at = route->sent; at != NULL; at = at->sending.next) {
        looks += 1 + buf_len(&at->others) / 16;
        if (looks > MOST_SENT_KEYS || may_write_key(at, key))
            return true;
    }
    return false;
}

/* The index of the last entry that is not open. */
static uint64_t last_answered(const struct partition *partition) {
    const struct term *term = partition->term;
    if (term == NULL)
        return least(partition->following.answered, partition->log.stored);
    return term->unreleased != NULL ? term->unreleased->index - 1 : partition->log.last;
}

/* The entry before `entry`, or the last one if that is NULL; NULL: none is behind `floor`. */
static const struct entry *go_back(const struct oplog *log, const struct entry *entry,
                                   uint64_t floor) {
    if (entry == log->entries)
        return NULL;
    entry = (entry != NULL ? entry : log->entries)->prev;
    return entry->index > floor ? entry : NULL;
}

/* True if the filter has the key. With `adds` it has afterwards. */
static bool filter_has(struct open_keys *filter, uint64_t hash, bool adds) {
    uint64_t *word = &filter->words[hash % (FILTER_BITS / 64)];
    const uint64_t bits = UINT64_C(1) << (hash >> 58) | UINT64_C(1) << (hash >> 52 & 63) |
                          UINT64_C(1) << (hash >> 46 & 63);
    const bool has = (*word & bits) == bits;
    *word |= adds ? bits : 0;
    return has;
}

/* False if no entry behind `floor` has changed the key. */
static bool may_be_open(const struct owners *owners, const struct partition *partition,
                        struct resp_slice key, uint64_t floor) {
    const struct replica *replica = owners->co->replica;
    const struct oplog *log = &partition->log;
    struct open_keys *filter = partition->lease.open_keys;
    if (filter->epoch != log->head.epoch)
        *filter = (struct open_keys){.epoch = log->head.epoch};
    for (const struct entry *entry = NULL;
         (entry = go_back(log, entry, most(floor, filter->index))) != NULL;)
        for (uint32_t i = 0; i < entry->count; i++) {
            const struct blob *name = entry->changes[i].name;
            (void)filter_has(
                filter, replica_hash(replica, (struct resp_slice){name->bytes, name->len}), true);
        }
    filter->index = log->last;
    return filter_has(filter, replica_hash(replica, key), false);
}

static bool has_open_change(const struct owners *owners, const struct partition *partition,
                            struct resp_slice key) {
    const struct oplog *log = &partition->log;
    const uint64_t floor = last_answered(partition);
    struct open_keys *filter = partition->lease.open_keys;
    uint64_t count = 0;
    if (log->last_truncation > floor)
        return true;
    if (go_back(log, NULL, floor) == NULL ||
        (filter != NULL && !may_be_open(owners, partition, key, floor)))
        return false;
    for (const struct entry *entry = NULL; (entry = go_back(log, entry, floor)) != NULL;)
        if ((count += 1 + entry->count) > MOST_OPEN_CHANGES)
            return true;
    for (const struct entry *entry = NULL; (entry = go_back(log, entry, floor)) != NULL;)
        for (uint32_t i = 0; i < entry->count; i++)
            if (is_name(entry->changes[i].name, key))
                return true;
    if (filter != NULL)
        filter->epoch = 0; /* the next read fills it anew */
    return false;
}

void read_lease_watch_keys(struct partition *partition) {
    if (partition->lease.open_keys == NULL)
        partition->lease.open_keys = calloc(1, sizeof(struct open_keys));
}

bool read_lease_is_settled(const struct owners *owners, const struct partition *partition,
                           struct resp_slice key) {
    if (has_open_change(owners, partition, key) &&
        !RD_PLANTED(owners->core, HOLDER_SHOWS_AN_OPEN_WRITE))
        return false;
    return partition->term != NULL || !may_have_sent_write(&partition->route, key) ||
           RD_PLANTED(owners->core, HOLDER_IGNORES_SENT_WRITES);
}

bool read_lease_is_near(uint64_t expires_ms, uint64_t now_ms) {
    return expires_ms != 0 && expires_ms <= now_ms + READ_LEASE_NEAR_MS &&
           now_ms <= expires_ms + READ_LEASE_NEAR_MS;
}

bool read_lease_is_expiring(const struct object *object, uint64_t now_ms) {
    for (uint32_t i = 0; i < object->count; i++)
        if (read_lease_is_near(object->siblings[i].expires_ms, now_ms))
            return true;
    return read_lease_is_near(shrink_gone_ms(object), now_ms) ||
           (object->collection != NULL &&
            collection_has_expired_part(object->collection, now_ms + READ_LEASE_NEAR_MS));
}

static void ask_one(struct owners *owners, const struct partition *partition, uint16_t member,
                    bool gives_back) {
    struct owner_message ask =
        partition_message(partition, MESSAGE_READ_LEASE, partition->following.promised);
    const uint64_t length_us = LEAST_US + 2 * liveness_distance_us(&owners->liveness, member);
    ask.lease.mono_us = owners->clock.mono_us;
    ask.lease.wall_us = owners->clock.wall_us;
    ask.lease.length_us = gives_back ? 0 : least(length_us, MOST_US);
    ask.lease.time_us = owners->core->now.wall_us;
    ask.lease.alterations = partition->lease.alterations;
    if (peers_protocol(owners->co->peers, member) != 0)
        outbox_send(&owners->outbox, member, &ask);
}

static void ask_all(struct owners *owners, const struct partition *partition, bool gives_back) {
    const struct term *term = partition->term;
    for (uint8_t rank = 0; term != NULL && rank < term->homes.count; rank++)
        if (term->followers[rank].is_enrolled)
            ask_one(owners, partition, term->homes.members[rank], gives_back);
    if (term == NULL && partition->following.leader != MEMBER_NONE)
        ask_one(owners, partition, partition->following.leader, gives_back);
}

void read_lease_give_back(struct owners *owners, struct partition *partition) {
    struct read_lease *lease = &partition->lease;
    struct term *term = partition->term;
    if (!lease->has_asked)
        return;
    lease->has_asked = false;
    lease->void_us = owners_now_us(owners);
    partition->following.lease = (struct instant){0};
    for (uint8_t rank = 0; term != NULL && rank < term->homes.count; rank++)
        term->followers[rank].lease = (struct instant){0};
    ask_all(owners, partition, true);
}

/* Rows that a follower's store has given up would be read as missing. */
static bool wants_lease(const struct owners *owners, const struct partition *partition) {
    const uint64_t used_us = partition->lease.used_us;
    const struct store_view *view = &owners->core->view;
    if (partition->term != NULL)
        return used_us != 0 && owners_now_us(owners) < used_us + OWNER_IDLE_US;
    return used_us != 0 && owners_now_us(owners) < used_us + FOLLOWER_IDLE_US &&
           !owners->core->conf.has_regions && !partition->following.has_ended &&
           (view->losses == NULL || view->losses(view->arg) == 0);
}

/* Returns when the next renewal is due; UINT64_MAX: only after the next read. */
static uint64_t renew(struct owners *owners, struct partition *partition) {
    struct read_lease *lease = &partition->lease;
    const uint64_t now_us = owners_now_us(owners);
    if (owners->liveness.is_stopping) {
        read_lease_give_back(owners, partition);
        return UINT64_MAX;
    }
    if (!wants_lease(owners, partition))
        return UINT64_MAX;
    if (now_us < lease->asked_us + RENEW_US)
        return lease->asked_us + RENEW_US;
    lease->asked_us = now_us;
    if (lease->version != owners->co->placement->version)
        read_lease_give_back(owners, partition); /* it was made for other home replicas */
    lease->version = owners->co->placement->version;
    if (partition->term == NULL && is_altered(owners, partition)) {
        read_lease_give_back(owners, partition);
        lease->alterations = count_alterations(owners, partition);
    }
    if (!read_lease_is_possible(owners, partition))
        return now_us + RENEW_US;
    lease->has_asked = true;
    ask_all(owners, partition, false);
    if (partition->term == NULL && !lasts(partition->following.lease, owners->clock)) {
        partition->following.owes_ack = true; /* the owner may need its hash */
        partition_make_due(owners, partition);
    }
    return now_us + RENEW_US;
}

static void take_as_owner(struct owners *owners, struct term *term, uint16_t member,
                          struct instant until) {
    const uint8_t rank = homes_rank(&term->homes, member);
    if (rank == term->homes.count || until.mono_us <= term->followers[rank].lease.mono_us ||
        term->followers[rank].process != liveness_process(&owners->liveness, member))
        return;
    term->followers[rank].lease = until;
    if (term->followers[rank].equal < term->trust_index)
        comparison_check_acks(owners, term);
}

static void take_settled(struct owners *owners, struct partition *partition, uint64_t index) {
    if (index <= partition->following.settled)
        return;
    partition->following.settled = index;
    partition_make_due(owners, partition);
}

/* While a lease lasts the owner answers nothing without this node, so a renewal needs no index. */
static void take_as_follower(struct owners *owners, struct partition *partition,
                             const struct owner_message *grant, struct instant until) {
    struct following *following = &partition->following;
    if (!lasts(following->lease, owners->clock))
        following->lease_index = grant->lease.commit;
    if (until.mono_us > following->lease.mono_us)
        following->lease = until;
    take_settled(owners, partition, grant->lease.settled);
}

static void on_grant(struct owners *owners, struct partition *partition, uint16_t member,
                     const struct owner_message *grant) {
    const struct read_lease *lease = &partition->lease;
    const struct instant until = {grant->lease.mono_us + grant->lease.length_us,
                                  grant->lease.wall_us + grant->lease.length_us};
    const bool is_of_leader = partition->term == NULL && partition->following.leader == member;
    if (partition->following.promised != grant->epoch || !lease->has_asked)
        return;
    if (grant->lease.length_us == 0 && is_of_leader)
        read_lease_give_back(owners, partition);
    else if (grant->lease.mono_us <= lease->void_us || grant->lease.mono_us > lease->asked_us)
        return;
    else if (is_of_leader)
        take_as_follower(owners, partition, grant, until);
    else if (partition->term != NULL)
        take_as_owner(owners, partition->term, member, until);
}

/* ---- the granter ----------------------------------------------------------------------------- */

/* Rule 5; 0: the partition has no leases, or this is the node's first process. */
static uint64_t inherited_until_us(const struct owners *owners, const struct partition *partition) {
    const struct core *core = owners->core;
    const bool has_leases = core->generation > 1 && partition->vote == NULL && core->conf.n > 1 &&
                            owners->co->members->count > 1 &&
                            !partition_is_shared(&core->conf, partition->number);
    return has_leases ? owners->started_us + with_margin_us(MOST_US) : 0;
}

static bool waits_until(struct owners *owners, struct partition *partition, uint64_t until_us) {
    if (until_us <= owners_now_us(owners))
        return false;
    if (partition->lease.awaited_us == 0 || until_us < partition->lease.awaited_us)
        partition->lease.awaited_us = until_us;
    schedule(owners, partition, until_us);
    return true;
}

bool read_lease_binds(struct owners *owners, struct partition *partition) {
    const struct grant *grants = partition->lease.grants;
    return waits_until(
        owners, partition,
        most(inherited_until_us(owners, partition), most(grants[0].until_us, grants[1].until_us)));
}

bool read_lease_binds_to_past(struct owners *owners, struct partition *partition) {
    if (partition->lease.granted_epoch == partition->following.promised)
        return false; /* it was free when it granted */
    return read_lease_binds(owners, partition);
}

static void doubt_rows(struct holder *holder) {
    holder->may_differ = true;
    holder->hash = holder->awaited_hash = 0;
}

/* Rule 12, of the owner's own rows. */
static void review_alterations(struct owners *owners, struct partition *partition) {
    if (!is_altered(owners, partition))
        return;
    partition->lease.alterations = count_alterations(owners, partition);
    for (uint8_t rank = 0; rank < partition->term->homes.count; rank++)
        doubt_rows(&partition->term->followers[rank].holder);
    read_lease_revoke(owners, partition, MEMBER_NONE);
}

/* In a busy log a follower is ahead of the owner's hash, or behind it. So it may match a later one,
 * or the one that the owner had when it refused the last lease. */
static void match_hashes(const struct owners *owners, const struct partition *partition,
                         struct holder *holder) {
    if (holder->may_differ && holder->hash != 0)
        holder->may_differ = holder->hash != holder->awaited_hash &&
                             holder->hash != partition_hash(owners, partition->number);
}

void read_lease_on_ack(const struct owners *owners, const struct partition *partition,
                       struct follower *follower, uint64_t hash) {
    match_hashes(owners, partition, &follower->holder);
    follower->holder.hash = hash;
    match_hashes(owners, partition, &follower->holder);
}

bool read_lease_hides_rows(const struct owners *owners, const struct partition *partition) {
    const struct read_lease *lease = &partition->lease;
    if (lease->granted_epoch != partition->term->epoch)
        return false;
    for (const struct grant *grant = lease->grants; grant < lease->grants + 2; grant++)
        if (grant->until_us > owners_now_us(owners) &&
            (grant->is_revoked || is_altered(owners, partition)))
            return true;
    return false;
}

void read_lease_tell_settled(struct owners *owners, const struct partition *partition) {
    const struct read_lease *lease = &partition->lease;
    if (lease->granted_epoch != partition->term->epoch)
        return;
    struct owner_message news = partition_message(partition, MESSAGE_SETTLED, lease->granted_epoch);
    news.settled.index = partition->term->settled;
    for (const struct grant *grant = lease->grants; grant < lease->grants + 2; grant++)
        if (grant->until_us > owners_now_us(owners) && owners->outbox.is_listed[grant->member] &&
            peers_protocol(owners->co->peers, grant->member) != 0)
            outbox_send(&owners->outbox, grant->member, &news);
}

/* Rule 11: measures for how long the follower is behind the majority, one entry at a time. */
static void note_lateness(struct owners *owners, const struct partition *partition,
                          struct follower *follower, bool holds_up) {
    const uint64_t now_us = owners_now_us(owners);
    struct holder *holder = &follower->holder;
    if (holder->late_us != 0 && (!holds_up || follower->accepted >= holder->late_index)) {
        const uint64_t waited_us = most(now_us - holder->late_us, FREE_WAIT_US) - FREE_WAIT_US;
        holder->barred_us =
            most(holder->barred_us, now_us - least(now_us, CREDIT_US)) + BAR_FACTOR * waited_us;
        holder->late_us = 0;
        owners->core->stats.leases_run_out += follower->accepted < holder->late_index;
    }
    if (holder->late_us == 0 && holds_up) {
        holder->late_us = now_us;
        holder->late_index = partition->log.commit;
    }
}

bool read_lease_holds_up(struct owners *owners, struct partition *partition,
                         const struct entry *entry) {
    struct term *term = partition->term;
    bool is_held_up = false;
    if (partition->lease.granted_epoch != term->epoch)
        return read_lease_binds(owners, partition);
    review_alterations(owners, partition);
    for (const struct grant *grant = partition->lease.grants; grant < partition->lease.grants + 2;
         grant++) {
        if (grant->member == MEMBER_NONE)
            continue;
        struct follower *follower = &term->followers[homes_rank(&term->homes, grant->member)];
        const bool holds_up = (grant->is_revoked || follower->accepted < entry->depends) &&
                              waits_until(owners, partition, grant->until_us);
        note_lateness(owners, partition, follower, holds_up);
        is_held_up |= holds_up;
    }
    return is_held_up;
}

void read_lease_revoke(struct owners *owners, struct partition *partition, uint16_t member) {
    struct read_lease *lease = &partition->lease;
    const struct owner_message revoke =
        partition_message(partition, MESSAGE_GRANT, lease->granted_epoch);
    for (struct grant *grant = lease->grants; grant < lease->grants + 2; grant++) {
        if (lease->granted_epoch != partition->term->epoch || grant->is_revoked ||
            grant->until_us <= owners_now_us(owners) ||
            (member != MEMBER_NONE && member != grant->member))
            continue;
        grant->is_revoked = true;
        if (peers_protocol(owners->co->peers, grant->member) != 0)
            outbox_send(&owners->outbox, grant->member, &revoke);
    }
}

/* The grant of the present `granted_epoch` to `member`, or else a free one. */
static struct grant *find_grant(struct read_lease *lease, uint16_t member) {
    const uint16_t first = lease->grants[0].member;
    return &lease->grants[first != member && first != MEMBER_NONE];
}

/* Frames may be reordered, so a later request of the holder stays granted. */
static void on_given_back(struct owners *owners, struct partition *partition, uint16_t member,
                          const struct owner_message *message) {
    struct grant *grant = find_grant(&partition->lease, member);
    if (partition->lease.granted_epoch != message->epoch || grant->member != member ||
        grant->asked_us > message->lease.mono_us)
        return;
    grant->until_us = 0;
    partition_make_due(owners, partition);
}

bool read_lease_has_equal_rows(struct owners *owners, struct partition *partition,
                               struct follower *follower, uint64_t alterations) {
    struct term *term = partition->term;
    struct holder *holder = &follower->holder;
    review_alterations(owners, partition);
    if (holder->alterations != alterations)
        doubt_rows(holder);
    holder->alterations = alterations;
    match_hashes(owners, partition, holder);
    if (holder->may_differ)
        holder->awaited_hash = partition_hash(owners, partition->number);
    if (follower->equal < term->trust_index) {
        comparison_check_acks(owners, term);
        comparison_await_acks(owners, term);
    }
    return !holder->may_differ && follower->equal >= term->trust_index &&
           readiness_trusts_rows(owners, term);
}

/* Rules 8, 10, 11 and 13. */
static bool may_grant_as_owner(struct owners *owners, struct partition *partition, uint16_t member,
                               const struct owner_message *ask) {
    struct term *term = partition->term;
    const uint8_t rank = homes_rank(&term->homes, member);
    const uint64_t now_us = owners_now_us(owners), time_us = owners->core->now.wall_us;
    if (term->homes.majority != 2 || rank == term->homes.count || term->is_draining ||
        !term_has_follower(term, liveness_process(&owners->liveness, member)) ||
        most(time_us, ask->lease.time_us) - least(time_us, ask->lease.time_us) >
            ask->lease.length_us)
        return false;
    const struct holder *holder = &term->followers[rank].holder;
    const bool are_all_users = lease_users_are_all(owners, member);
    const bool is_quick = holder->barred_us <= now_us &&
                          (holder->late_us == 0 || now_us - holder->late_us <= FREE_WAIT_US);
    return read_lease_has_equal_rows(owners, partition, &term->followers[rank],
                                     ask->lease.alterations) &&
           are_all_users && (is_quick || RD_PLANTED(owners->core, LAGGING_HOLDER_RENEWS));
}

static void on_ask(struct owners *owners, struct partition *partition, uint16_t member,
                   const struct owner_message *ask) {
    struct following *following = &partition->following;
    struct read_lease *lease = &partition->lease;
    struct term *term = partition->term;
    const uint64_t now_us = owners_now_us(owners);
    if (following->promised != ask->epoch || !read_lease_is_possible(owners, partition) ||
        (term != NULL ? !may_grant_as_owner(owners, partition, member, ask)
                      : following->leader != member || following->has_ended))
        return;
    if (term == NULL)
        following->heard_us = now_us; /* the owner may only serve reads */
    if (lease->granted_epoch != ask->epoch)
        lease->grants[0] = lease->grants[1] = (struct grant){.member = MEMBER_NONE};
    lease->granted_epoch = ask->epoch;
    struct grant *grant = find_grant(lease, member);
    if (grant->is_revoked && grant->until_us > now_us)
        return;
    const uint64_t bound_us = RD_PLANTED(owners->core, LEASE_WITHOUT_A_MARGIN)
                                  ? ask->lease.length_us
                                  : with_margin_us(ask->lease.length_us);
    *grant = (struct grant){.member = member,
                            .asked_us = most(grant->asked_us, ask->lease.mono_us),
                            .until_us = most(grant->until_us, now_us + bound_us)};
    struct owner_message answer = *ask;
    answer.kind = MESSAGE_GRANT;
    answer.lease.commit = partition->log.commit;
    answer.lease.settled = term != NULL ? term->settled : 0;
    outbox_send(&owners->outbox, member, &answer);
}

/* ---- events ---------------------------------------------------------------------------------- */

enum rd_err read_lease_on_message(struct owners *owners, struct partition *partition,
                                  uint16_t member, const struct owner_message *message) {
    if (message->kind == MESSAGE_SETTLED) {
        if (partition->following.promised == message->epoch &&
            partition->following.leader == member)
            take_settled(owners, partition, message->settled.index);
        return RD_OK;
    }
    if (message->lease.length_us > MOST_US || message->payload.len > 0)
        return RD_EPROTO;
    if (message->kind == MESSAGE_GRANT)
        on_grant(owners, partition, member, message);
    else if (message->lease.length_us == 0)
        on_given_back(owners, partition, member, message);
    else
        on_ask(owners, partition, member, message);
    return RD_OK;
}

void read_leases_on_timer(struct owners *owners) {
    struct partition *next = owners->leased;
    owners->leased = NULL;
    owners->lease_us = UINT64_MAX;
    while (next != NULL) {
        struct partition *partition = next;
        struct read_lease *lease = &partition->lease;
        next = lease->next;
        lease->is_listed = false;
        if (lease->awaited_us != 0 && !waits_until(owners, partition, lease->awaited_us)) {
            lease->awaited_us = 0;
            partition_make_due(owners, partition);
        }
        const uint64_t renewal_us = renew(owners, partition);
        if (renewal_us != UINT64_MAX)
            schedule(owners, partition, renewal_us);
    }
}
