/* Hashes and readings before a command. See readiness.h, and owners.h for the terms. */
#include "replication/owner/waiting/readiness.h"

#include "compat/compat.h"
#include "replication/owner/common/sender.h"
#include "replication/owner/execution/long_command.h"
#include "replication/owner/waiting/catch_up.h"
#include "replication/owner/waiting/comparison.h"
#include "replication/owner/waiting/fetches.h"
#include "replication/owner/waiting/waits.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/requests/read/op_read.h"
#include "replication/values/object_elements.h"

#define MOST_OPEN_READS 4096

/* A SET or DEL with W=1 waits for its quorum read for only this fraction of request-timeout. The
 * read helps it to replace all old values, but it must succeed without any other replica. */
#define PUT_WAIT_SHARE 8

/* Makes the command ignore all hashes and reads that were requested before now. */
static void restart(struct owners *owners, struct owner_command *command) {
    command->running.serial = ++owners->serial;
    command->running.index = owners->partitions[command->partition]->log.last + 1;
}

void readiness_begin(struct owners *owners, const struct partition *partition,
                     struct owner_command *command) {
    command->running.serial = ++owners->serial;
    command->running.index = partition->log.last + 1;
    command->running.wall_us = owners->core->now.wall_us;
    command->running.queued_us = owners_now_us(owners);
    if (partition->term != NULL)
        comparison_begin(partition->term, command);
}

void readiness_note_pages(struct owners *owners, struct owner_command *command) {
    command->running.serial = ++owners->serial;
    command->running.rereads = 0;
}

/* ---- hashes ---------------------------------------------------------------------------------- */

/* What a command asks of the followers. */
struct demand {
    uint64_t index;         /* their hashes count from this entry on */
    bool is_by_slot;        /* or those of its slot do (comparison.h): */
    uint32_t covered, same; /* ranks that have nothing more than the owner, and just as much */
    uint64_t stored;        /* and if they have stored this one */
    uint8_t count;          /* of replicas, with the owner */
    bool is_fresh;          /* what was found before it came does not count */
    bool wants_all;         /* that are enrolled */
};

static bool has_majority_answered(const struct owners *owners, const struct term *term) {
    uint8_t count = 1;
    for (uint8_t rank = 0; rank < term->homes.count; rank++)
        count += term->followers[rank].is_enrolled &&
                 peers_answers(owners->co->peers, term->homes.members[rank]);
    return count >= term->homes.majority;
}

static uint64_t last_change(const struct owners *owners, const struct term *term) {
    return owners->partitions[term->homes.number]->log.last_change;
}

/* A maintenance command needs replicas that equal the owner. In a shared log it asks that only of
 * its slot, and waits for entries in flight only if its key is in one. */
static void demand_for_chore(const struct owner_command *command, struct demand *demand) {
    const struct working_key *key = command->running.keys[0];
    demand->covered = demand->same;
    if (key->overlay == NULL && replica_is_stored(key->row))
        demand->stored = 0;
}

/* True if hashes that were equal once in the epoch vouch for the command's rows. A spread key
 * shares its log with sharded keys, so it is compared as these are. */
static bool is_compared_once(const struct owners *owners, const struct owner_command *command) {
    const struct resp_slice key = command_key_name(command);
    return readiness_is_whole(owners->core, key) && database_spread_of(key) == 0;
}

/* With a small W, the last write may be at any one replica. */
static bool has_small_default_w(const struct owners *owners, const struct term *term) {
    return owners->core->conf.w < term->homes.majority && !term->homes.is_strict;
}

static bool wants_all(const struct owners *owners, const struct term *term,
                      const struct owner_command *command) {
    return command->running.has_pages || !command_is_of_client(command) ||
           (command_may_write(command) && command->w < term->homes.majority) ||
           has_small_default_w(owners, term);
}

/* True if the command itself has to hear more followers than a majority. If a small W is the
 * default, all commands of a whole database wait for the same hashes, so none could go first. */
static bool needs_minority(const struct owners *owners, const struct term *term,
                           const struct owner_command *command) {
    if (is_compared_once(owners, command))
        return !command_is_of_client(command) || command->r > term->homes.majority ||
               (command_may_write(command) && command->w < term->homes.majority &&
                (!command->is_in_order || owners->core->conf.w >= term->homes.majority));
    return wants_all(owners, term, command) || command->r > term->homes.majority ||
           term_needs_more_copies(term, command);
}

/* True if term_distrust has voided a parked command's answers. That may happen again and again. */
static bool has_lost_answers(const struct running *running) {
    return running->ticket != 0 && running->confirmation.since > running->serial;
}

bool readiness_lacks_minority(const struct owners *owners, const struct term *term,
                              const struct owner_command *command) {
    const struct confirmation *known = &command->running.confirmation;
    return command->task != TASK_REFRESH && needs_minority(owners, term, command) &&
           known->questions > 0 &&
           1 + __builtin_popcount(known->covered | known->differing) < term_count_enrolled(term);
}

/* Decides how many followers must confirm the command, and how recently. If the majority may be
 * gone it asks afresh: once in the log, the command could no longer run unfenced. */
static struct demand demand_of(const struct owners *owners, const struct term *term,
                               struct owner_command *command) {
    const struct running *running = &command->running;
    const uint8_t majority = term->homes.majority;
    const bool is_chore = !command_is_of_client(command);
    const bool has_small_w = command_may_write(command) && command->w < majority;
    const bool asks_all = running->asks_all_until_us > owners_now_us(owners);
    struct demand demand = {.count = (uint8_t)most(majority, least(command->r, term->homes.count)),
                            .stored =
                                running->has_pages || is_chore ? last_change(owners, term) : 0,
                            .wants_all = asks_all || wants_all(owners, term, command)};
    demand.is_fresh = running->has_pages || is_chore || (has_small_w && !command->is_in_order) ||
                      asks_all || demand.count > majority || !is_compared_once(owners, command) ||
                      !has_majority_answered(owners, term);
    demand.index = demand.is_fresh ? most(running->index, term->trust_index) : term->trust_index;
    demand.is_by_slot = demand.is_fresh && !running->has_pages && (!is_chore || term->is_shared);
    if (demand.is_by_slot && term->homes.count > 1) {
        demand.same = comparison_update(owners, term, command);
        demand.covered = running->confirmation.covered;
        if (RD_PLANTED(owners->core, SENDERS_HASH_IS_BELIEVED) &&
            running->confirmation.questions == 0)
            demand.covered |= running->confirmation.other;
    }
    if (is_chore && demand.is_by_slot && running->key_count == 1)
        demand_for_chore(command, &demand);
    if (!demand.is_fresh && RD_PLANTED(owners->core, OWNER_TRUSTS_ITS_COPY))
        demand.index = 0;
    return demand;
}

static bool is_needed(const struct owners *owners, const struct term *term, uint8_t rank,
                      const struct demand *demand) {
    return demand->wants_all || (!term->homes.is_strict &&
                                 peers_is_just_back(owners->co->peers, term->homes.members[rank]));
}

/* True if enough followers have reported the owner's hash, so that no key has to be read. */
static bool is_verified(const struct owners *owners, const struct term *term,
                        const struct demand *demand, struct key_standing *out) {
    const struct oplog *log = &owners->partitions[term->homes.number]->log;
    uint8_t count = 1;
    *out = (struct key_standing){.is_agreed = true};
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const struct follower *follower = &term->followers[rank];
        if (rank == term->rank)
            continue;
        if (follower->is_enrolled &&
            (follower->equal >= demand->index || (demand->covered >> rank & 1) != 0) &&
            follower->stored >= demand->stored) {
            count++;
            out->is_agreed &= (demand->same >> rank & 1) != 0 ||
                              least(log->stored, follower->stored) >= log->last_change;
        } else if (follower->is_enrolled && is_needed(owners, term, rank, demand)) {
            return false;
        } else {
            out->missing |= UINT32_C(1) << term->homes.members[rank] % 32;
            out->is_agreed = false;
        }
    }
    return count >= demand->count && log->stored >= demand->stored;
}

bool readiness_trusts_rows(const struct owners *owners, const struct term *term) {
    const struct demand demand = {.index = term->trust_index,
                                  .count = term->homes.majority,
                                  .wants_all = has_small_default_w(owners, term)};
    struct key_standing standing;
    return is_verified(owners, term, &demand, &standing);
}

/* True if the hashes have been compared with nothing on its way, so that they are not going to
 * become equal by waiting. */
static bool is_compared(const struct owners *owners, const struct term *term,
                        const struct demand *demand) {
    uint8_t count = 1, awaited = 0;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const struct follower *follower = &term->followers[rank];
        if (!follower->is_enrolled)
            continue;
        if (follower->accepted >= demand->index && follower->stored >= last_change(owners, term))
            count++;
        else if (is_needed(owners, term, rank, demand))
            return false;
        else
            awaited++;
    }
    return count >= term->homes.majority && (count >= demand->count || awaited == 0) &&
           owners->partitions[term->homes.number]->log.stored >= last_change(owners, term);
}

/* ---- readings -------------------------------------------------------------------------------- */

uint32_t readiness_far_ranks(const struct owners *owners, const struct term *term) {
    const uint16_t *members = term->homes.members;
    uint64_t nearest_us = DISTANCE_MOST_US;
    uint32_t ranks = 0;
    for (uint8_t rank = 0; rank < term->homes.count; rank++)
        if (term->followers[rank].is_enrolled)
            nearest_us = least(nearest_us, liveness_distance_us(&owners->liveness, members[rank]));
    for (uint8_t rank = 0; rank < term->homes.count; rank++)
        if (term->followers[rank].is_enrolled &&
            liveness_distance_us(&owners->liveness, members[rank]) >=
                2 * nearest_us + OWNERS_TICK_US)
            ranks |= UINT32_C(1) << rank;
    return ranks;
}

/* A reading does not wait for replicas that are far, slow or dropped, if the hashes of the others
 * would have been enough. */
static uint32_t ranks_to_spare(const struct owners *owners, const struct term *term,
                               const struct demand *demand) {
    const uint32_t far = readiness_far_ranks(owners, term);
    uint32_t spared = 0;
    uint8_t count = 1;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const struct follower *follower = &term->followers[rank];
        const uint16_t member = term->homes.members[rank];
        if (rank == term->rank)
            continue;
        if (follower->is_enrolled && (far >> rank & 1) == 0 &&
            !liveness_is_slow(&owners->liveness, member))
            count += follower->has_promised && !liveness_is_silent(&owners->liveness, member);
        else if (!is_needed(owners, term, rank, demand))
            spared |= UINT32_C(1) << rank;
    }
    return count >= demand->count ? spared : 0;
}

static bool has_reading(const struct working_key *key, const struct clearance *clearance) {
    const struct key_reading *reading = key->reading;
    if (reading == NULL || reading->serial < most(clearance->serial, reading->least_serial))
        return false;
    if (reading->discards != replica_count_discards(key->row))
        return false; /* it left out what the row had then, which is gone now */
    if ((reading->spared & ~clearance->spared) != 0)
        return false;
    return reading->err == RD_OK ? reading->r >= clearance->r : reading->r <= clearance->r;
}

static bool needs_reading(const struct working_key *key, const struct clearance *clearance) {
    return !clearance->is_verified || working_key_is_damaged(key);
}

/* Of a key that has been read. */
static bool awaits_followers(const struct owners *owners, const struct working_key *key,
                             const struct clearance *clearance) {
    return clearance->writes_in != NULL && catch_up_is_needed(owners, clearance->writes_in, key);
}

bool readiness_allows(const struct owners *owners, const struct working_key *key,
                      const struct clearance *clearance) {
    return working_key_state(key) == PIN_LOADED && key->locked_by == NULL &&
           (!needs_reading(key, clearance) ||
            (has_reading(key, clearance) && key->reading->err == RD_OK &&
             !awaits_followers(owners, key, clearance)));
}

/* A strict database has to write the removal of what has expired (draft.c). */
static bool shows_nothing(const struct core *core, struct resp_slice name,
                          const struct peeked_row *row, uint64_t now_ms) {
    struct object object;
    if (peeked_row_open(row, &object) != RD_OK)
        return false;
    const bool is_strict = strictness_marks_key(&core->strictness, name);
    const bool is_gone =
        !compat_has_pages(object.collection) && object_has_expired(&object, is_strict ? 0 : now_ms);
    object_free(&object);
    return is_gone;
}

/* A row that fewer than W replicas may have would have to be written back (batch.c). */
bool readiness_finds_missing(const struct owners *owners, const struct owner_command *command,
                             const struct clearance *clearance, struct resp_slice name,
                             uint64_t now_ms) {
    struct peeked_row row;
    if (!clearance->is_verified || command->running.keys[0]->is_hint ||
        !command_may_use(&owners->commands, command, name))
        return false;
    if (working_set_find(&owners->keys, name, false) != NULL ||
        !replica_peek(owners->co->replica, &(struct row_name){command->slot, name}, &row))
        return false;
    return row.bytes.data == NULL ||
           (!clearance->standing.is_scarce && shows_nothing(owners->core, name, &row, now_ms));
}

/* The reading may have been made for another command, with a larger R. */
uint32_t readiness_count_fallbacks(const struct working_key *key,
                                   const struct clearance *clearance) {
    if (key->reading == NULL || !needs_reading(key, clearance))
        return 0;
    const struct read_report *report = &key->reading->report;
    const uint64_t homes = (uint64_t)__builtin_popcount(report->ranks);
    return (uint32_t)least(report->fallbacks, clearance->r - least(homes, clearance->r));
}

struct key_standing readiness_standing(const struct working_key *key,
                                       const struct clearance *clearance, uint64_t digest,
                                       uint8_t w) {
    struct key_standing standing = {.missing = UINT32_MAX};
    if (!needs_reading(key, clearance)) {
        standing = clearance->standing;
        standing.is_agreed &= key->overlay == NULL && working_key_is_stored(key);
        standing.is_scarce &= !standing.is_agreed;
    } else if (has_reading(key, clearance) && key->reading->err == RD_OK) {
        const struct read_report *report = &key->reading->report;
        standing.missing = report->missing;
        standing.is_agreed = report->is_agreed && report->digest == digest;
        standing.is_scarce = report->copies < least(report->answers, w) || report->digest != digest;
    }
    standing.is_unstored = key->row != NULL && replica_has_unlogged_write(key->row);
    /* No home replica would know of what a fallback has folded until its hint arrives. */
    standing.is_agreed &= !standing.is_unstored && !key->is_hint;
    return standing;
}

static uint32_t promised_ranks(const struct term *term) {
    uint32_t ranks = UINT32_C(1) << term->rank;
    for (uint8_t rank = 0; rank < term->homes.count; rank++)
        ranks |= (uint32_t)term->followers[rank].has_promised << rank;
    return ranks;
}

/* A move asks for more than a majority to find a copy that one home replica alone may have
 * (node/witnesses.h). No fallback replica can answer for that one. */
static bool seeks_copy(const struct owners *owners, const struct homes *homes,
                       const struct working_key *key, const struct clearance *clearance) {
    return clearance->r > homes->majority &&
           spread_rule_moves(
               spread_rule_of_key(&owners->co->birth->certificate.spread, working_key_name(key)));
}

static void begin_reading(struct owners *owners, const struct homes *homes, const struct term *term,
                          struct working_key *key, const struct clearance *clearance) {
    struct key_reading *reading = working_key_reading(&owners->keys, key);
    const struct requester from = part_requester(PART_READ, key);
    struct request *request;
    if (reading == NULL || reading->open_serial != 0 ||
        coordinator_open_at(owners->co, REQUEST_READ, &from, key->name, key->slot, &request) !=
            RD_OK)
        return;
    key->refs++;
    owners->open_reads++;
    reading->open_serial = ++owners->serial;
    reading->open_r = clearance->r;
    reading->open_spared = replica_is_damaged(key->row) ? 0 : clearance->spared;
    reading->open_discards = replica_count_discards(key->row);
    reading->voters = term != NULL ? promised_ranks(term) : 0;
    request->silent = liveness_silent_ranks(&owners->liveness, homes) | reading->open_spared;
    request->read.homes_only = seeks_copy(owners, homes, key, clearance);
    op_read_for_command(owners->co, request, clearance->r, term == NULL);
}

void readiness_read(struct owners *owners, const struct homes *homes, const struct term *term,
                    const struct owner_command *command, const struct clearance *clearance) {
    const struct running *running = &command->running;
    for (uint32_t i = 0; i < running->key_count && owners->open_reads < MOST_OPEN_READS; i++) {
        struct working_key *key = running->keys[i];
        if (needs_reading(key, clearance) && !has_reading(key, clearance))
            begin_reading(owners, homes, term, key, clearance);
    }
}

/* A fallback replica pulls nothing, so it can read only the nodes of its own hint. */
static bool has_all_of(const struct working_key *key, const struct object *head) {
    const struct collection *own =
        replica_pin_state(key->row) == PIN_LOADED ? replica_held(key->row)->collection : NULL;
    return !key->is_hint || head->collection->clock.count == 0 ||
           (own != NULL && ormap_slices_cover(&own->clock, &head->collection->clock));
}

static enum rd_err take_object(struct key_reading *reading, const struct working_key *key,
                               struct client_reply *reply) {
    const bool has_row = replica_pin_state(key->row) == PIN_LOADED;
    const uint64_t own = has_row ? replica_digest(key->row) : 0;
    const uint64_t known = reading->serial != 0 ? reading->report.digest : own;
    reading->has_news = reply->report.digest != known;
    reading->report = reply->report;
    if (object_has_nodes(&reply->object)) /* the row has it all now (op_read_for_command) */
        return has_all_of(key, &reply->object) ? RD_OK : RD_ENOQUORUM;
    return object_merge(&reading->seen, &reply->object, NULL);
}

void readiness_on_read(struct owners *owners, struct working_key *key, struct client_reply *reply) {
    struct key_reading *reading = key->reading;
    struct homes homes;
    homes_find(&owners->liveness, key->partition, &homes);
    free(reading->text);
    reading->text = reply != NULL && reply->err != RD_OK ? strdup(reply->text) : NULL;
    reading->err = reply != NULL ? reply->err : RD_ENOMEM;
    if (reading->err == RD_OK)
        reading->err = take_object(reading, key, reply);
    if (reading->err == RD_OK && reading->voters != 0 &&
        __builtin_popcount(reading->report.ranks & reading->voters) < homes.majority)
        reading->err = RD_ENOQUORUM;
    if (reading->err == RD_OK)
        catch_up_on_read(owners, reading);
    reading->serial = reading->open_serial;
    reading->r = reading->open_r;
    reading->spared = reading->open_spared;
    reading->discards = reading->open_discards;
    reading->open_serial = 0;
    owners->open_reads--;
    partition_make_due(owners, owners->partitions[key->partition]);
    working_set_release(&owners->keys, key);
}

/* ---- hints ----------------------------------------------------------------------------------- */

void readiness_search(struct owners *owners, struct owner_command *command) {
    const struct requester from = part_requester(PART_SEARCH, command);
    struct request *request;
    command->running.hints = HINTS_MAYBE;
    if (coordinator_open_at(owners->co, REQUEST_SEARCH, &from, command->key, command->slot,
                            &request) != RD_OK)
        return;
    command->refs++;
    command->running.hints = HINTS_AWAITED;
    hint_search_start(owners->co, request);
}

void readiness_on_search(struct owners *owners, struct owner_command *command,
                         const struct client_reply *reply) {
    if (command->running.hints == HINTS_AWAITED) {
        command->running.hints = reply != NULL && reply->err == RD_OK ? HINTS_NONE : HINTS_MAYBE;
        restart(owners, command); /* a hint may have been delivered meanwhile */
        partition_make_due(owners, owners->partitions[command->partition]);
    }
    command_unref(&owners->commands, command);
}

/* ---- the verdict ----------------------------------------------------------------------------- */

struct assessment {
    enum readiness readiness;
    enum wait_reason reason; /* WAIT_NONE exactly if it is READY or FAILS */
};

static const struct assessment ready = {READY, WAIT_NONE}, fails = {FAILS, WAIT_NONE},
                               needs_reads = {NEEDS_READS, WAIT_READING};

static struct assessment waits_for(enum wait_reason reason) {
    return (struct assessment){WAITS, reason};
}

static struct assessment assess_rows(const struct owners *owners, struct owner_command *command) {
    struct running *running = &command->running;
    if (running->job != NULL && long_command_fail_if_killed(command))
        return fails;
    const enum wait_reason job = waits_find_job(command);
    if (job != WAIT_NONE) {
        (void)long_command_try_unlock(command);
        return waits_for(job);
    }
    if (running->loading < running->key_count &&
        working_key_state(running->keys[running->loading]) == PIN_LOADING)
        return waits_for(WAIT_ROW);
    for (uint32_t i = running->key_count; i > 0; i--) { /* the last row is loaded last */
        const enum pin_state state = working_key_update(&owners->keys, running->keys[i - 1]);
        running->loading = i - 1;
        if (state == PIN_LOADING)
            return waits_for(WAIT_ROW);
        if (state == PIN_FAILED) {
            command_fail(command, RD_EIO, "%s; nothing was written", rd_err_text(RD_EIO));
            return fails;
        }
    }
    return ready;
}

/* A SET or DEL needs no old value. So it also replaces one that is damaged everywhere, and with W=1
 * it does not fail with its reading. */
static bool can_do_without(const struct owners *owners, const struct term *term,
                           const struct owner_command *command, const struct clearance *clearance) {
    const struct working_key *key = command->running.keys[0];
    const bool is_damaged = working_key_is_damaged(key);
    if (command->task != TASK_PUT || (command->w > 1 && !is_damaged))
        return false;
    if (term != NULL && term->homes.is_strict) /* no good copy may be out of reach */
        return is_damaged && has_reading(key, clearance) &&
               term_count_enrolled(term) == term->homes.count;
    if (has_reading(key, clearance))
        return true;
    const uint64_t waited_us = owners_now_us(owners) - command->running.queued_us;
    return command->w == 1 && (term == NULL || is_damaged) &&
           (waited_us >= owners_timeout_us(owners) / PUT_WAIT_SHARE ||
            sender_is_late(owners, command));
}

/* The rows of a paged collection must be a consistent snapshot, but each is read on its own. They
 * are one if reading all of them again brings nothing new. */
static bool must_reread(struct owners *owners, struct owner_command *command) {
    struct running *running = &command->running;
    bool has_news = false;
    if (!running->has_pages || running->rereads > READINESS_MOST_REREADS)
        return false;
    for (uint32_t i = 0; i < running->key_count; i++) {
        struct key_reading *reading = running->keys[i]->reading;
        if (reading != NULL && reading->has_news) {
            has_news = true;
            reading->has_news = false;
        }
    }
    if (!has_news || running->rereads++ == READINESS_MOST_REREADS)
        return false;
    running->serial = ++owners->serial;
    return true;
}

static struct assessment assess_readings(struct owners *owners, const struct term *term,
                                         struct owner_command *command,
                                         struct clearance *clearance) {
    const struct running *running = &command->running;
    if (command->task == TASK_PUT && working_key_is_damaged(running->keys[0]))
        clearance->r = 1; /* so the reading fails only if no replica in reach has a good copy */
    if (can_do_without(owners, term, command, clearance))
        return ready;
    for (uint32_t i = running->key_count; i > 0; i--) {
        const struct working_key *key = running->keys[i - 1];
        if (!needs_reading(key, clearance))
            continue;
        if (!has_reading(key, clearance))
            return needs_reads;
        const struct key_reading *reading = key->reading;
        if (reading->err == RD_OK)
            continue;
        command_fail(command, reading->err, "%s; nothing was written",
                     reading->text != NULL ? reading->text : rd_err_text(reading->err));
        return fails;
    }
    if (clearance->is_verified || !must_reread(owners, command))
        return ready;
    clearance->serial = running->serial;
    return needs_reads;
}

/* NEEDS_READS: their hashes are not going to become equal. */
static struct assessment ask_followers(struct owners *owners, struct owner_command *command,
                                       const struct demand *demand) {
    const struct partition *partition = owners->partitions[command->partition];
    const enum comparison comparison =
        demand->is_by_slot ? comparison_ask(owners, partition, command) : COMPARISON_FAILS;
    /* The log goes on beside a parked command, so a far follower never has all its entries. */
    if (command->running.ticket != 0 && needs_minority(owners, partition->term, command) &&
        (comparison == COMPARISON_FAILS || command->running.confirmation.differing != 0 ||
         has_lost_answers(&command->running)))
        return needs_reads;
    if (comparison != COMPARISON_FAILS)
        return comparison == COMPARISON_DIFFERS ? needs_reads : waits_for(WAIT_HASHES);
    if (is_compared(owners, partition->term, demand))
        return needs_reads;
    return (struct assessment){partition->log.last >= demand->index ? WAITS : NEEDS_ENTRY,
                               WAIT_HASHES};
}

/* Waits for followers that are behind on a large key (catch_up.h). The keys have been read. */
static struct assessment assess_followers(struct owners *owners, const struct term *term,
                                          const struct owner_command *command,
                                          const struct clearance *clearance) {
    struct assessment result = ready;
    for (uint32_t i = 0; i < command->running.key_count; i++) {
        struct working_key *key = command->running.keys[i];
        if (!awaits_followers(owners, key, clearance))
            continue;
        if (catch_up_wants_reading(owners, key))
            begin_reading(owners, &term->homes, term, key, clearance);
        if (object_node_bytes(replica_held(key->row)) >= EXTENSION_LEAST_BYTES)
            result = waits_for(WAIT_LONG_CATCH_UP);
        else if (result.readiness == READY)
            result = waits_for(WAIT_CATCH_UP);
    }
    return result;
}

/* A write with a large W waits while an earlier one lacks copies, so that such writes do not fill
 * the log. In a shared log all followers that it needs first say whether they have its rows. */
static bool awaits_more_replicas(struct owners *owners, const struct term *term,
                                 struct owner_command *command) {
    const struct confirmation *known = &command->running.confirmation;
    if (!term_needs_more_copies(term, command))
        return false;
    if (term_is_spreading(term))
        return true;
    const int answered = 1 + __builtin_popcount(known->covered | known->differing);
    return term->is_shared && !has_lost_answers(&command->running) &&
           answered < (int)least(command->w, term_count_enrolled(term)) &&
           comparison_ask(owners, owners->partitions[command->partition], command) ==
               COMPARISON_AWAITED;
}

/* True if the entry of a ready write would stall at followers that it needs (fetches.h). A follower
 * that has not confirmed the command is waited for only while its answer is due, or if it might
 * have to fetch a collection. */
static bool awaits_fetches(struct owners *owners, const struct term *term,
                           struct owner_command *command, const struct clearance *clearance) {
    const struct partition *partition = owners->partitions[term->homes.number];
    const uint32_t loading = fetches_loading_ranks(owners, command);
    const uint32_t slow = loading | fetches_stuck_ranks(owners, partition);
    const struct confirmation *known = &command->running.confirmation;
    uint8_t quick = 1, confirming = 1;
    if (slow == 0)
        return false;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        if (!term->followers[rank].is_enrolled || (slow >> rank & 1) != 0)
            continue;
        quick++;
        confirming += !clearance->is_verified || (known->covered >> rank & 1) != 0;
    }
    const bool are_enough =
        quick >= least(most(term->homes.majority, command->w), term_count_enrolled(term));
    if (are_enough && confirming >= term->homes.majority)
        return false;
    return comparison_ask(owners, partition, command) == COMPARISON_AWAITED || !are_enough ||
           loading != 0 || object_has_nodes(working_key_held(command->running.keys[0]));
}

static struct assessment assess_as_owner(struct owners *owners, struct term *term,
                                         struct owner_command *command, struct clearance *out) {
    const struct demand demand = demand_of(owners, term, command);
    if (!demand.is_fresh) /* a reading since the command's arrival is always recent enough */
        out->serial = least(out->serial, term->trust_serial);
    out->r = demand.count;
    out->is_verified = is_verified(owners, term, &demand, &out->standing);
    if (!out->is_verified && term->homes.count > 1) {
        comparison_check_acks(owners, term);
        if (!demand.is_fresh)
            comparison_await_acks(owners, term);
        out->is_verified = is_verified(owners, term, &demand, &out->standing);
    }
    out->standing.is_scarce = command->w > term->homes.majority;
    if (!out->is_verified && term->homes.count == 1)
        return waits_for(WAIT_STORE);
    out->spared = out->is_verified ? 0 : ranks_to_spare(owners, term, &demand);
    const struct assessment readings = assess_readings(owners, term, command, out);
    if (!out->is_verified && command->task == TASK_COMPUTE && command_may_write(command))
        out->writes_in = term;
    if (readings.readiness == READY && out->writes_in != NULL)
        return assess_followers(owners, term, command, out);
    if (readings.readiness != NEEDS_READS || out->is_verified)
        return readings;
    return ask_followers(owners, command, &demand);
}

/* The followers can answer while the disk does. In a shared log they are also asked about the
 * commands behind this one, so that all disks work at the same time. */
static enum readiness assess_while_loading(struct owners *owners, const struct term *term,
                                           struct owner_command *command, struct clearance *out) {
    const struct demand demand = demand_of(owners, term, command);
    if (!is_verified(owners, term, &demand, &out->standing))
        return ask_followers(owners, command, &demand).readiness == NEEDS_ENTRY ? NEEDS_ENTRY
                                                                                : WAITS;
    if (term->is_shared && command->running.next != NULL)
        (void)comparison_ask(owners, owners->partitions[command->partition], command);
    return WAITS;
}

/* True if the command has been given its error: its R or W needs a replica that has hung for long.
 * Waiting for that would hold up the other commands of its keys. */
static bool lacks_replicas(const struct owners *owners, const struct homes *homes,
                           struct owner_command *command) {
    const size_t needed =
        least(most(command->r, command_may_write(command) ? command->w : 0), homes->count);
    uint16_t fallbacks[PREFLIST_MAX_N];
    size_t count = 0;
    if (needed <= homes->majority)
        return false;
    for (uint8_t rank = 0; rank < homes->count; rank++)
        count += !liveness_is_long_lost(&owners->liveness, homes->members[rank]);
    if (count < needed)
        count += coordinator_fallbacks(owners->co, homes->partition, fallbacks, needed - count);
    if (count < needed)
        command_fail(command, RD_ENOQUORUM,
                     "%zu of %u replicas can be reached, %zu are needed; nothing was written",
                     count, homes->count, needed);
    return count < needed;
}

/* A key has one reading at a time. True if that of another command hears replicas which this one
 * would spare. */
static bool awaits_wider_reading(const struct owner_command *command,
                                 const struct clearance *clearance) {
    for (uint32_t i = 0; i < command->running.key_count; i++) {
        const struct key_reading *reading = command->running.keys[i]->reading;
        if (reading != NULL && reading->open_serial != 0 &&
            (clearance->spared & ~reading->open_spared) != 0)
            return true;
    }
    return false;
}

/* Says more exactly what a command waits for that needs hashes or a reading. A reading hears all
 * replicas that it does not spare, and may have to pull a collection. */
static enum wait_reason find_answers(const struct owners *owners, const struct term *term,
                                     const struct owner_command *command,
                                     const struct clearance *clearance, enum wait_reason reason) {
    const enum wait_reason pull = waits_find_row(command);
    const bool is_shared_reading = term->is_shared && reason == WAIT_READING;
    const bool is_own_need = needs_minority(owners, term, command);
    if (!is_own_need && !(is_shared_reading && clearance->spared == 0) &&
        !awaits_wider_reading(command, clearance))
        return pull != WAIT_NONE ? pull : is_shared_reading ? WAIT_SHARED_READING : reason;
    if (pull != WAIT_NONE)
        return WAIT_WIDE_READING;
    if (!is_shared_reading)
        return WAIT_MINORITY;
    return is_own_need && owners->core->conf.w >= term->homes.majority ? WAIT_MINORITY_READING
                                                                       : WAIT_WIDE_READING;
}

/* Adds the waits that keep an entry from stalling the log. */
static struct assessment assess_with_followers(struct owners *owners, struct term *term,
                                               struct owner_command *command,
                                               struct clearance *out) {
    if (lacks_replicas(owners, &term->homes, command))
        return fails;
    struct assessment result = assess_as_owner(owners, term, command, out);
    if (result.reason == WAIT_HASHES || result.reason == WAIT_READING)
        result.reason = find_answers(owners, term, command, out, result.reason);
    if (result.readiness != READY)
        return result;
    if (awaits_more_replicas(owners, term, command))
        return waits_for(WAIT_MINORITY);
    if (term->is_shared && command_may_write(command) && awaits_fetches(owners, term, command, out))
        return waits_for(WAIT_FETCH);
    return ready;
}

static struct assessment assess(struct owners *owners, const struct homes *homes, struct term *term,
                                struct owner_command *command, struct clearance *out) {
    struct assessment rows = assess_rows(owners, command);
    if (rows.readiness == FAILS)
        return fails;
    *out = (struct clearance){.serial = command->running.serial, .r = command->r};
    if (command->running.hints == HINTS_AWAITED)
        return rows.readiness != READY ? rows : waits_for(WAIT_HINTS);
    if (rows.readiness != READY) {
        if (term != NULL && homes->count > 1)
            rows.readiness = assess_while_loading(owners, term, command, out);
        return rows;
    }
    if (term == NULL)
        return assess_readings(owners, NULL, command, out);
    return term->homes.count == 1 ? assess_as_owner(owners, term, command, out)
                                  : assess_with_followers(owners, term, command, out);
}

enum readiness readiness_assess(struct owners *owners, const struct homes *homes, struct term *term,
                                struct owner_command *command, struct clearance *out) {
    const struct assessment result = assess(owners, homes, term, command, out);
    assert((result.reason == WAIT_NONE) ==
           (result.readiness == READY || result.readiness == FAILS));
    waits_note(owners, command, result.reason);
    return result.readiness;
}
