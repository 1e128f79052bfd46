/* sim/judge: see judge.h. */
#include "sim/checks/judge.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"

#define STAMP_US 1000      /* stamps of one millisecond are told apart by counting */
#define MOST_AHEAD_MS 1000 /* a node's time, after a crash */

/* ---- what single requests say ---------------------------------------------------------------- */

static uint32_t quorum_of(uint32_t asked, uint32_t usual, uint32_t n) {
    uint32_t quorum = asked > 0 ? asked : usual;
    return quorum < n ? quorum : n;
}

/* How many replicas the request asked for: never more than the key had homes, while the cluster was smaller. */
static uint32_t quorum_then(const struct judge *judge, const struct op *op, uint32_t asked,
                            uint32_t usual) {
    const uint32_t n = judge->n[op->region];
    return quorum_of(asked, usual, op->homes > 0 && op->homes < n ? op->homes : n);
}

/* Of a sloppy quorum only the homes that answered count: what fallbacks keep reaches the homes some
 * time later. */
static uint32_t homes_of(uint32_t quorum, const struct op *op) {
    return quorum > op->stand_ins ? quorum - op->stand_ins : 0;
}

static uint32_t judge_r(const struct judge *judge, const struct op *read) {
    return homes_of(quorum_then(judge, read, read->r, judge->plan->world.node.r), read);
}

/* Why fewer home replicas than its quorum stand behind the answer, if so. */
static enum excuse shortfall(const struct op *op) {
    if (op->stand_ins == 0) {
        return EXCUSE_NONE;
    }
    return op->outages != 0 ? EXCUSE_POWER_FAILED : EXCUSE_FALLBACKS;
}

struct reading judge_reading(const struct judge *judge, const struct op *read) {
    const struct world_conf *world = &judge->plan->world;
    return (struct reading){.r = judge_r(judge, read),
                            .why = shortfall(read),
                            .from_us = read->asked_us,
                            .to_us = read->answered_us,
                            .region = read->region,
                            .may_be_leased = world->node.partitioner == PARTITIONER_DATABASE &&
                                             world->node.holds_read_leases &&
                                             (world->without_leases >> read->node & 1) == 0};
}

bool judge_maybe_happened(const struct op *op) {
    if (!op->answered) {
        return true;
    }
    switch (op->err) {
    case RD_EREFUSED:
    case RD_ENOQUORUM:
    case RD_EBADCONTEXT:
    case RD_ETOOMANYSIBLINGS:
    case RD_ETOOLARGE:
    case RD_ECROWDED:
    case RD_EOVERLOADED:
    case RD_ECLUSTERDOWN:
    case RD_EREMOVED:
    case RD_EOLDNODES:
    case RD_ELOADING:
    case RD_ENOSPACE:
    case RD_EMAXMEMORY:
        return false;
    default:
        return true;
    }
}

static bool has_id(const struct object *object, uint64_t id) {
    for (uint32_t i = 0; i < object->count; i++) {
        const struct blob *value = object->siblings[i].value;
        if (value != NULL && workload_value_id(value) == id) {
            return true;
        }
    }
    return false;
}

bool judge_shows(const struct object *object, const struct judged_write *write) {
    return has_id(object, write->op->value_id);
}

/* The request by which the reader of the context that `write` carried had seen that value: the
 * read, or a write whose context it went on from; NULL if it had not. */
static const struct op *context_saw(const struct op *write, uint64_t id) {
    for (const struct op *seen = write->seen; seen != NULL; seen = seen->seen) {
        if (seen->kind == CLIENT_READ) {
            return has_id(&seen->object, id) ? seen : NULL;
        }
        if (seen->value_id == id && seen->value != NULL) {
            return seen;
        }
    }
    return NULL;
}

/* ---- pairs of writes ------------------------------------------------------------------------- */

static bool is_one_region(uint32_t a, uint32_t b) {
    return a == b && a != WORLD_ANY_REGION;
}

/* How many replicas of the region have lost their copy since the write. */
static uint32_t lost_since(const struct judge *judge, const struct judged_write *write,
                           uint32_t region, uint64_t until_us) {
    return losses_count(judge->losses, plan_region_holders(judge->plan, region),
                        workload_key_number(write->op->key), write->op->asked_us, until_us);
}

/* EXCUSE_NONE if some replica that acknowledged `earlier` has surely acknowledged `later` too, and
 * still knew of the one when it met the other. */
static enum excuse may_not_meet(const struct judge *judge, const struct judged_write *earlier,
                                const struct judged_write *later) {
    const uint32_t region = later->op->region, n = judge->n[region];
    if (!is_one_region(earlier->op->region, region)) {
        return EXCUSE_OTHER_REGION;
    }
    if (later->w + earlier->w <= n) {
        return EXCUSE_SMALL_QUORUMS;
    }
    const uint32_t homes = later->homes + earlier->homes;
    if (homes <= n) {
        return excuse_or(shortfall(earlier->op), shortfall(later->op));
    }
    /* The owner of a whole database answers for all, and a vanished row leaves no trace there. */
    const bool is_owners =
        judge->plan->world.node.partitioner == PARTITIONER_DATABASE && !later->op->with_context;
    return (is_owners ? 1 : homes - n) > lost_since(judge, earlier, region, later->op->answered_us)
               ? EXCUSE_NONE
               : EXCUSE_COPY_LOST;
}

/* EXCUSE_NONE if whoever was answered `seen` has seen all that there will ever be of `write`: a
 * plain SET that is not acknowledged yet may still write its value anew, what it wrote anew may
 * still be on its way from a fallback, and a read of too few homes may have missed it. */
static enum excuse may_be_written_anew(const struct judge *judge, const struct judged_write *write,
                                       const struct op *seen) {
    const struct op *op = write->op;
    if (op->with_context) {
        return EXCUSE_NONE;
    }
    if (!judge_acknowledged(op) || op->answered_us >= seen->asked_us) {
        return EXCUSE_SET_READ_EARLY;
    }
    if (!is_one_region(op->region, seen->region)) {
        return EXCUSE_OTHER_REGION;
    }
    if (judge_r(judge, seen) + write->w <= judge->n[op->region]) {
        return excuse_or(shortfall(seen), EXCUSE_SMALL_QUORUMS);
    }
    return shortfall(op);
}

static bool clocks_exact(const struct judge *judge) {
    return judge->plan->skew_us == 0 && judge->plan->fault_weights[FAULT_CLOCK_DRIFT] == 0;
}

static bool last_write_wins(const struct judge *judge) {
    return judge->plan->world.node.conflict_resolution == CONFLICT_LAST_WRITE_WINS;
}

/* True if exact clocks have given `earlier` a lower stamp than `later`. */
static bool is_stamped_before(const struct judge *judge, const struct op *earlier,
                              const struct op *later) {
    const uint64_t ahead_us =
        earlier->most_ahead_ms > 0 ? (uint64_t)earlier->most_ahead_ms * 1000 : 0;
    return judge_acknowledged(earlier) && clocks_exact(judge) &&
           earlier->answered_us + 2 * STAMP_US + ahead_us < later->asked_us;
}

/* True if the value of an acknowledged write was replaced before the reply. If the stores do not
 * tell, another write must have overlapped it. */
static bool may_be_overtaken(const struct judge *judge, const struct judged_write *write) {
    const struct op *op = write->op;
    if (write->dropped_us != 0) {
        return write->dropped_us <= op->answered_us;
    }
    const struct judged_key *key = &judge->keys[workload_key_number(op->key)];
    for (size_t i = 0; i < key->write_count; i++) {
        const struct op *other = key->writes[i].op;
        if (other != op && key->writes[i].happened_maybe && other->asked_us <= op->answered_us &&
            (!judge_acknowledged(other) || other->answered_us >= op->asked_us)) {
            return true;
        }
    }
    return false;
}

/* EXCUSE_NONE if the plain write `later` surely replaces `earlier`, which was acknowledged before
 * it began. A SET that is overtaken leaves values with higher stamps than its own
 * (second_round.h). */
static enum excuse may_not_replace(const struct judge *judge, const struct judged_write *earlier,
                                   const struct judged_write *later) {
    const enum excuse apart = may_not_meet(judge, earlier, later);
    if (apart != EXCUSE_NONE || later->op->value == NULL || last_write_wins(judge)) {
        return apart;
    }
    const uint64_t stamp = earlier->op->value_id != 0 ? earlier->stamps.highest : UINT64_MAX;
    const bool may_be_higher =
        later->stamps.lowest != 0 ? stamp >= later->stamps.lowest
                                  : stamp != 0 && !is_stamped_before(judge, earlier->op, later->op);
    return may_be_higher && may_be_overtaken(judge, later) ? EXCUSE_SET_OVERTAKEN : EXCUSE_NONE;
}

bool judge_may_be_newer(const struct judge *judge, const struct judged_write *winner,
                        const struct judged_write *loser) {
    const struct op *won = winner->op, *lost = loser->op;
    if (won->value == NULL) {
        return false; /* a deletion adds no dot */
    }
    bool over = judge_acknowledged(won) && won->answered_us < lost->asked_us;
    if (is_stamped_before(judge, won, lost)) {
        return false;
    }
    if (lost->with_context) {
        const struct op *seen = context_saw(lost, won->value_id);
        return seen == NULL || won->value_id == 0 || winner->same_id ||
               may_be_written_anew(judge, winner, seen) != EXCUSE_NONE;
    }
    return !(over && judge_acknowledged(lost) &&
             may_not_replace(judge, winner, loser) == EXCUSE_NONE);
}

static bool may_remove(const struct judge *judge, const struct judged_write *remover,
                       const struct judged_write *removed) {
    const struct op *later = remover->op, *earlier = removed->op;
    if (remover == removed || !remover->happened_maybe) {
        return false;
    }
    if (last_write_wins(judge) && judge_may_be_newer(judge, remover, removed)) {
        return true;
    }
    if (later->with_context) {
        return earlier->asked_us <= later->asked_us &&
               context_saw(later, earlier->value_id) != NULL;
    }
    bool over = judge_acknowledged(later) && later->answered_us < earlier->asked_us;
    return !over;
}

/* True if `remover` was acknowledged, and its client expects that the value of `removed` is gone.
 * Of two values with the same bytes it is not known which one a reader has seen. */
static bool is_to_remove(const struct judged_write *remover, const struct judged_write *removed) {
    const struct op *later = remover->op, *earlier = removed->op;
    if (remover == removed || !judge_acknowledged(later) || earlier->value == NULL) {
        return false;
    }
    if (later->with_context) {
        return !removed->same_id && earlier->asked_us <= later->asked_us &&
               context_saw(later, earlier->value_id) != NULL;
    }
    return judge_acknowledged(earlier) && earlier->answered_us < later->asked_us;
}

/* Why the value may survive it all the same. */
static enum excuse may_survive(const struct judge *judge, const struct judged_write *remover,
                               const struct judged_write *removed) {
    if (!remover->op->with_context) {
        return may_not_replace(judge, removed, remover);
    }
    const struct op *seen = context_saw(remover->op, removed->op->value_id);
    const enum excuse anew = may_be_written_anew(judge, removed, seen);
    if (anew != EXCUSE_NONE || seen->kind == CLIENT_READ) {
        return anew;
    }
    /* The answer to a write names its dot alone, which only a replica that has it can remove. */
    return removed->op->discounted ? EXCUSE_POWER_FAILED : may_not_meet(judge, removed, remover);
}

static void earliest(uint64_t *time, uint64_t other) {
    if (other < *time) {
        *time = other;
    }
}

static void note_erasable(struct judged_write *write, uint64_t from_us, enum excuse by) {
    from_us = most(from_us, least(write->dropped_us, write->expired_us));
    if (from_us < write->erasable_us) {
        write->erasable_us = from_us;
        write->erasable_by = by;
    }
}

/* Where the flush that `last`, its last page, belongs to began. */
static uint64_t flush_began_us(const struct op *last) {
    while (last->seen != NULL) {
        last = last->seen;
    }
    return last->asked_us;
}

/* True if a power failure may have taken back one of the pages before `last`, or one has run in
 * another region. */
static bool flush_has_lost_a_page(const struct op *last) {
    const struct op *page = last->seen;
    while (page != NULL && page->outages == 0 && page->region == last->region) {
        page = page->seen;
    }
    return page != NULL;
}

/* What the pages of FLUSHALLs do to the write. They delete what they have read and nothing else: of a value that was not there any more they prove no
 * more than that R replicas know. */
static void work_out_flushes(struct judge *judge, struct judged_write *write) {
    const struct op *op = write->op;
    for (size_t i = 0; i < judge->flush_count; i++) {
        const struct op *page = judge->flushes[i];
        if (!page->answered || op->asked_us < page->answered_us) {
            earliest(&write->removable_us, page->asked_us);
            note_erasable(write, page->asked_us,
                          judge_acknowledged(page) ? EXCUSE_NONE : EXCUSE_UNKNOWN_OUTCOME);
        }
        if (!judge_acknowledged(page) || page->next_cursor != 0 || !judge_acknowledged(op) ||
            op->answered_us >= flush_began_us(page) || flush_has_lost_a_page(page)) {
            continue;
        }
        earliest(&write->superseded_us, page->answered_us);
        const uint32_t r = quorum_then(judge, page, 0, judge->plan->world.node.r);
        const uint32_t w = quorum_then(judge, page, 0, judge->plan->world.node.w);
        if (is_one_region(op->region, page->region) &&
            write->homes + r >
                judge->n[op->region] + lost_since(judge, write, op->region, page->answered_us)) {
            earliest(&write->gone.us[op->region][homes_of(r < w ? r : w, page)], page->answered_us);
        }
    }
}

static void find_same(struct judged_key *key) {
    for (size_t i = 0; i < key->write_count; i++) {
        for (size_t k = 0; k < key->write_count; k++) {
            struct judged_write *write = &key->writes[i];
            write->same_id |= k != i && key->writes[k].op->value_id == write->op->value_id;
        }
    }
}

static void date_drops(struct judged_key *key, const struct drops *drops) {
    for (size_t i = 0; i < key->write_count; i++) {
        struct judged_write *write = &key->writes[i];
        write->dropped_us = write->same_id ? 0 : drops_first_us(drops, write->op->value_id);
        write->stamps = drops_stamps(drops, write->op->value_id);
    }
}

/* True if the time of some node may have reached `ms` when the read was answered. */
static bool may_have_come(const struct judge *judge, uint64_t ms, const struct op *read) {
    const bool capped = clocks_exact(judge) && read->most_ahead_ms > MOST_AHEAD_MS;
    const int64_t true_ms = (int64_t)((CLOCK_EPOCH_US + read->answered_us) / 1000);
    return (int64_t)ms <= true_ms + (capped ? MOST_AHEAD_MS : read->most_ahead_ms);
}

/* Reads tell when the value may have expired, and monotonic ones make sure of it. */
static void work_out_reads(const struct judge *judge, const struct judged_key *key,
                           struct judged_write *write) {
    const struct op *op = write->op;
    for (size_t i = 0; i < key->read_count; i++) {
        const struct op *read = key->reads[i];
        if (op->expires_ms != 0 && may_have_come(judge, op->expires_ms, read)) {
            earliest(&write->expired_us, read->answered_us);
        }
        if (read->monotonic && op->value_id != 0 && !write->same_id &&
            judge_shows(&read->object, write)) {
            earliest(&write->there.us[read->region][judge_r(judge, read)], read->answered_us);
        }
    }
    const bool is_early = write->expired_us != JUDGE_NEVER &&
                          CLOCK_EPOCH_US + write->expired_us < op->expires_ms * 1000;
    note_erasable(write, write->expired_us, is_early ? EXCUSE_WRONG_CLOCKS : EXCUSE_NONE);
}

/* What `other` does to `write`. Most pairs would change nothing, and are not worked out. */
static void work_out_pair(const struct judge *judge, struct judged_write *other,
                          struct judged_write *write) {
    const struct op *later = other->op;
    if (later->asked_us < write->removable_us && may_remove(judge, other, write)) {
        write->removable_us = later->asked_us;
    }
    if (later->answered_us < write->superseded_us && later->tag > write->op->tag &&
        judge_acknowledged(later) &&
        (write->op->value == NULL || may_remove(judge, other, write))) {
        write->superseded_us = later->answered_us;
    }
    if (later->answered_us >= write->gone.us[later->region][other->homes] ||
        !is_to_remove(other, write)) {
        return;
    }
    const enum excuse excuse = may_survive(judge, other, write);
    if (excuse == EXCUSE_NONE) {
        write->gone.us[later->region][other->homes] = later->answered_us;
    }
    if (write->replacer == NULL || later->answered_us < write->replacer->op->answered_us) {
        write->replacer = other;
        write->may_survive = excuse;
    }
}

static void work_out(struct judge *judge, struct judged_key *key, struct judged_write *write) {
    for (uint32_t region = 0; region <= WORLD_ANY_REGION; region++) {
        for (uint32_t w = 0; w <= judge->n[region]; w++) {
            write->there.us[region][w] = write->gone.us[region][w] = JUDGE_NEVER;
        }
    }
    write->removable_us = write->superseded_us = write->expired_us = JUDGE_NEVER;
    write->erasable_us = write->op->value == NULL ? write->op->asked_us : JUDGE_NEVER;
    if (judge_acknowledged(write->op)) {
        write->there.us[write->op->region][write->homes] = write->op->answered_us;
    }
    for (size_t i = 0; i < key->write_count; i++) {
        work_out_pair(judge, &key->writes[i], write);
    }
    if (write->replacer != NULL) {
        write->replacer->may_miss = excuse_or(write->replacer->may_miss, write->may_survive);
    }
    work_out_reads(judge, key, write);
    work_out_flushes(judge, write);
    write->removable_us = most(write->removable_us, write->dropped_us);
}

/* Why `remover`, which may remove the value of `removed`, does so against its client's wish. */
static enum excuse is_unwanted(const struct judged_write *remover,
                               const struct judged_write *removed) {
    if (!judge_acknowledged(remover->op)) {
        return EXCUSE_UNKNOWN_OUTCOME;
    }
    return remover->op->answered_us < removed->op->asked_us ? EXCUSE_WRONG_CLOCKS : EXCUSE_NONE;
}

/* A value is erasable if a write that may have removed it is. True if a time has changed. */
static bool spread_erasable(const struct judge *judge, struct judged_key *key) {
    bool changed = false;
    for (size_t i = key->write_count; i-- > 0;) {
        const struct judged_write *other = &key->writes[i];
        const uint64_t from_us = most(other->erasable_us, other->op->asked_us);
        for (size_t k = 0; from_us != JUDGE_NEVER && k < key->write_count; k++) {
            struct judged_write *write = &key->writes[k];
            if (most(from_us, write->dropped_us) < write->erasable_us && write->op->value != NULL &&
                may_remove(judge, other, write)) {
                note_erasable(write, from_us,
                              excuse_or(is_unwanted(other, write), other->erasable_by));
                changed = true;
            }
        }
    }
    return changed;
}

/* ---- the whole history ----------------------------------------------------------------------- */

static void add(struct judge *judge, const struct op *op) {
    if (op->kind == CLIENT_FLUSH && op->database == 0 && judge_maybe_happened(op)) {
        judge->flushes = mem_grow(judge->flushes, &judge->flush_cap, judge->flush_count + 1,
                                  sizeof *judge->flushes);
        judge->flushes[judge->flush_count++] = op;
    }
    if (op->key == NULL || op->command != NULL || !workload_is_key(op->key)) {
        return;
    }
    struct judged_key *key = &judge->keys[workload_key_number(op->key)];
    key->key = op->key;
    if (op->kind == CLIENT_READ && judge_acknowledged(op)) {
        key->reads = mem_grow(key->reads, &key->read_cap, key->read_count + 1, sizeof *key->reads);
        key->reads[key->read_count++] = op;
    } else if (op->kind == CLIENT_WRITE) {
        key->writes =
            mem_grow(key->writes, &key->write_cap, key->write_count + 1, sizeof *key->writes);
        uint32_t w = quorum_then(judge, op, op->w, judge->plan->world.node.w);
        key->writes[key->write_count++] = (struct judged_write){
            .op = op, .w = w, .homes = homes_of(w, op), .happened_maybe = judge_maybe_happened(op)};
    }
}

void judge_init(struct judge *judge, const struct judge_input *input) {
    const struct plan *plan = input->plan;
    *judge = (struct judge){.plan = plan,
                            .losses = input->losses,
                            .nodes = input->nodes,
                            .equal_us = input->equal_us,
                            .key_count = plan->keys};
    for (uint32_t region = 0; region <= WORLD_ANY_REGION; region++) {
        judge->n[region] = plan_has_regions(plan)
                               ? plan_region_homes(plan, region)
                               : (uint32_t)least(plan->world.node.n, input->nodes);
    }
    judge->keys = mem_zero(plan->keys * sizeof *judge->keys);
    for (size_t i = 0; i < input->history->count; i++) {
        add(judge, input->history->ops[i]);
    }
    for (uint32_t k = 0; k < judge->key_count; k++) {
        struct judged_key *key = &judge->keys[k];
        find_same(key);
        if (input->drops != NULL && !last_write_wins(judge)) { /* there a read drops values, too */
            date_drops(key, input->drops);
        }
        for (size_t i = 0; i < key->write_count; i++) {
            work_out(judge, key, &key->writes[i]);
        }
        while (spread_erasable(judge, key)) {
        }
    }
}

void judge_free(struct judge *judge) {
    for (uint32_t k = 0; k < judge->key_count; k++) {
        free(judge->keys[k].writes);
        free(judge->keys[k].reads);
    }
    free(judge->keys);
    free(judge->flushes);
    buf_free(&judge->violation);
    *judge = (struct judge){0};
}

/* ---- what a reading must show ---------------------------------------------------------------- */

/* True if a reading that begins then shows what any region has. */
static bool stands_for_all(const struct judge *judge, uint64_t from_us) {
    return judge->equal_us != 0 && from_us >= judge->equal_us;
}

/* Why the reading need not meet one of the replicas of its region that knew before it began.
 * `teller` is the write that they know it from. */
static enum excuse may_not_hear_there(const struct judge *judge, const struct judged_write *write,
                                      const struct known_since *known, const struct op *teller,
                                      struct reading reading) {
    const uint32_t n = judge->n[reading.region];
    uint32_t replicas = n;
    while (replicas > 0 && known->us[reading.region][replicas] >= reading.from_us) {
        replicas--;
    }
    if (replicas + reading.r <= n) {
        const bool is_near = is_one_region(teller->region, reading.region);
        return excuse_or(excuse_or(shortfall(teller), reading.why),
                         is_near ? EXCUSE_SMALL_QUORUMS : EXCUSE_OTHER_REGION);
    }
    /* A node that has just started from a snapshot learns of that only from a second one. */
    const uint32_t lost = lost_since(judge, write, reading.region, reading.to_us);
    const bool may_be_alone_with_a_loss =
        (reading.may_be_leased && lost > 0) || (reading.r == 1 && n > 1 && judge->plan->has_slips);
    return replicas + reading.r > n + lost && !may_be_alone_with_a_loss ? EXCUSE_NONE
                                                                        : EXCUSE_COPY_LOST;
}

/* The same of all regions. */
static enum excuse may_not_hear(const struct judge *judge, const struct judged_write *write,
                                const struct known_since *known, const struct op *teller,
                                struct reading reading) {
    if (!stands_for_all(judge, reading.from_us)) {
        return reading.region == WORLD_ANY_REGION
                   ? EXCUSE_NO_NEAR_REPLICA
                   : may_not_hear_there(judge, write, known, teller, reading);
    }
    enum excuse of_teller = EXCUSE_NONE;
    for (reading.region = 0; reading.region <= WORLD_ANY_REGION; reading.region++) {
        reading.r = judge->n[reading.region];
        const enum excuse excuse = may_not_hear_there(judge, write, known, teller, reading);
        if (excuse == EXCUSE_NONE) {
            return EXCUSE_NONE;
        }
        of_teller = reading.region == teller->region ? excuse : of_teller;
    }
    return of_teller;
}

enum excuse judge_may_miss(const struct judge *judge, const struct judged_write *write,
                           struct reading reading) {
    return may_not_hear(judge, write, &write->there, write->op, reading);
}

bool judge_is_gone(const struct judge *judge, const struct judged_write *write,
                   struct reading reading) {
    return may_not_hear(judge, write, &write->gone, write->op, reading) == EXCUSE_NONE;
}

enum excuse judge_may_return(const struct judge *judge, const struct judged_write *write,
                             struct reading reading) {
    const enum excuse unheard =
        may_not_hear(judge, write, &write->gone, write->replacer->op, reading);
    return unheard == EXCUSE_NONE ? EXCUSE_NONE : excuse_or(write->may_survive, unheard);
}

enum excuse judge_may_be_erased(const struct judged_write *write, const struct op *read) {
    const uint64_t expires_us = write->op->expires_ms * 1000;
    const bool is_due = expires_us != 0 && expires_us <= CLOCK_EPOCH_US + read->answered_us;
    return write->erasable_us > read->answered_us || is_due ? EXCUSE_NONE : write->erasable_by;
}

bool judge_accounts_for(const struct judged_write *write, const struct op *read) {
    return write->erasable_us <= read->answered_us ||
           (write->removable_us <= read->answered_us ? read->object.count > 0
                                                     : judge_shows(&read->object, write));
}

enum excuse judge_may_uncover(const struct judge *judge, const struct judged_key *key,
                              const struct op *read) {
    for (size_t i = 0; last_write_wins(judge) && i < key->write_count; i++) {
        const struct op *op = key->writes[i].op;
        const bool over = judge_acknowledged(op) && op->answered_us < read->asked_us;
        const bool has_arrived =
            is_one_region(op->region, read->region) || stands_for_all(judge, read->asked_us);
        if (op->value == NULL && key->writes[i].happened_maybe && !(over && has_arrived) &&
            op->asked_us < read->answered_us) {
            return EXCUSE_LAST_WRITE_WINS;
        }
    }
    return EXCUSE_NONE;
}

void judge_violated(struct judge *judge, const char *format, ...) {
    if (buf_len(&judge->violation) > 0) {
        return;
    }
    char text[400];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    mem_printf(&judge->violation, "%s", text);
}
