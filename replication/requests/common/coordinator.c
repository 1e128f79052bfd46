/* The request table.
 *
 * Invariants: (1) a slot's generation changes when its request ends, so no name is used twice;
 * (2) the deadline list is sorted; (3) in_flight + free_count = slot_count. */
#include "replication/requests/common/coordinator.h"

#include <assert.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "base/bounds.h"
#include "base/prefetch.h"
#include "base/touch.h"
#include "replication/core/question.h"

#define LATE_SHARE 10 /* who was asked late has so much of request-timeout all the same */
#define PROBE_SHARE 5 /* of request-timeout: after a pause, fallbacks wait so long for the homes */
#define LOOK_SHARE 4 /* of request-timeout: how often a deadline is moved that large values delay */

enum rd_err coordinator_init(struct coordinator *co, const struct cluster *cluster,
                             const struct copies *copies, const struct request_row *rows) {
    struct core *core = cluster->core;
    uint32_t count = core->conf.max_requests;
    *co = (struct coordinator){.rows = rows,
                               .core = core,
                               .members = cluster->members,
                               .peers = cluster->peers,
                               .replica = copies->own,
                               .hints = copies->kept,
                               .placement = cluster->placement,
                               .mirror = copies->mirror,
                               .birth = cluster->birth,
                               .scan_jobs = copies->scan_jobs,
                               .slot_count = count,
                               .free_count = count};
    awaited_init(&co->awaited, core, cluster->peers);
    co->slots = calloc(count, sizeof(*co->slots));
    co->generations = calloc(count, sizeof(*co->generations));
    co->free_slots = calloc(count, sizeof(*co->free_slots));
    if (co->slots == NULL || co->generations == NULL || co->free_slots == NULL) {
        coordinator_free(co);
        return RD_ENOMEM;
    }
    /* Peers may still answer what this process asked in its last life: names begin somewhere
     * else. */
    uint32_t first = (uint32_t)prng_u64(&core->prng) & INT32_MAX;
    for (uint32_t i = 0; i < count; i++) {
        co->free_slots[i] = count - 1 - i;
        co->generations[i] = first;
    }
    return RD_OK;
}

void write_args_free(struct write_args *args) {
    blob_unref(args->value);
    blob_unref(args->token);
    blob_unref(args->rmw);
    buf_free(&args->others);
    context_free(&args->context);
    *args = (struct write_args){0};
}

static void request_free(struct coordinator *co, struct request *request) {
    if (co->rows[request->kind].release != NULL)
        co->rows[request->kind].release(request);
    write_args_free(&request->args);
    blob_unref(request->key);
    pool_give(&co->spare, request);
}

void coordinator_free(struct coordinator *co) {
    buf_free(&co->syncs.waiting);
    buf_free(&co->syncs.in_batch);
    for (uint32_t i = 0; co->slots != NULL && i < co->slot_count; i++)
        if (co->slots[i] != NULL)
            request_free(co, co->slots[i]);
    awaited_free(&co->awaited);
    free(co->slots);
    free(co->generations);
    free(co->free_slots);
    scan_memory_free(&co->scan_memory);
    pool_free(&co->spare);
    *co = (struct coordinator){0};
}

/* Sorts a request into the deadline list; nearly always it is the last. */
static void insert_deadline(struct coordinator *co, struct request *request) {
    struct request *at = co->deadlines == NULL ? NULL : co->deadlines->prev; /* the last */
    while (at != NULL && at->deadline_us > request->deadline_us)
        at = at == co->deadlines ? NULL : at->prev;
    if (at == NULL)
        DL_PREPEND(co->deadlines, request);
    else
        DL_APPEND_ELEM(co->deadlines, at, request);
}

/* The same, if `at` has the same deadline. The thousands of pages of one command are moved
 * together, and each would otherwise pass all requests that are due later. */
static void insert_behind(struct coordinator *co, struct request *at, struct request *request) {
    while (at->next != NULL && at->next->deadline_us == request->deadline_us)
        at = at->next;
    DL_APPEND_ELEM(co->deadlines, at, request);
}

static uint64_t together_of(const struct request *request) {
    return request->kind == REQUEST_WRITE ? request->write.together : 0;
}

static struct request *lingering_with(const struct coordinator *co, uint64_t together) {
    struct request *at = co->deadlines;
    while (at != NULL && !(at->replied && together_of(at) == together))
        at = at->next;
    return at;
}

/* Ends the oldest request that waits for late answers only: what they could repair is no reason to
 * turn a client away. The writes of a transaction end together, or some might be sent once more
 * without the others. */
static bool make_room(struct coordinator *co) {
    struct request *at = co->lingering > 0 ? co->deadlines : NULL;
    while (at != NULL && !at->replied)
        at = at->next;
    if (at == NULL)
        return false;
    uint64_t together = together_of(at);
    do {
        if (co->rows[at->kind].make_way != NULL)
            co->rows[at->kind].make_way(co, at);
        else
            coordinator_close(co, at);
    } while (together != 0 && (at = lingering_with(co, together)) != NULL);
    return true;
}

/* These writes have been sent, so their hints are mostly wasted. The limit is high enough that a
 * link gets congested first, unless the rows are much larger than their frames. */
void coordinator_limit_backlog(struct coordinator *co) {
    while (co->lingering_bytes > 3 * co->core->conf.backlog_bytes && make_room(co))
        continue;
}

/* One large write does not fill the backlog, since some replica is always the last to answer. */
static uint32_t backlog_share(const struct coordinator *co, const struct request *request) {
    const struct blob *row = request->kind == REQUEST_WRITE       ? request->write.encoded
                             : request->kind == REQUEST_FAR_WRITE ? request->far.row
                                                                  : NULL;
    return row != NULL ? (uint32_t)least(row->len, co->core->conf.backlog_bytes / 2) : 0;
}

/* Reads and writes are many, and their lists of nodes, which stand last, are long and filled as they grow: they are not
 * zeroed. */
#define ZEROED_BYTES (offsetof(struct request, write) + offsetof(struct op_write, to.all))
static_assert(offsetof(struct op_write, to.all) >= offsetof(struct op_read, homes) &&
                  offsetof(struct op_write, to.all) >= sizeof(struct op_forward),
              "the rest of all three is zeroed");

static struct request *new_request(struct coordinator *co, enum request_kind kind) {
    struct request *request = pool_take(&co->spare, sizeof(*request));
    bool usual = kind == REQUEST_READ || kind == REQUEST_WRITE || kind == REQUEST_PARKED ||
                 kind == REQUEST_FAR_WRITE;
    if (request != NULL)
        memset(request, 0, usual ? ZEROED_BYTES : sizeof(*request));
    return request;
}

static bool has_no_key(enum request_kind kind) {
    return kind == REQUEST_COUNT || kind == REQUEST_SCAN || kind == REQUEST_DIFFERENCES;
}

enum rd_err coordinator_open_at(struct coordinator *co, enum request_kind kind,
                                const struct requester *from, struct blob *key, uint16_t slot,
                                struct request **out) {
    assert(key != NULL || has_no_key(kind));
    if (co->free_count == 0 && !make_room(co))
        return RD_EOVERLOADED;
    struct request *request = new_request(co, kind);
    if (request == NULL)
        return RD_ENOMEM;
    request->key = blob_ref(key);
    request->hash_slot = slot;
    request->partition = slot_partition(slot, co->core->conf.partitions);
    request->kind = kind;
    request->from = *from;
    request->slot = co->free_slots[--co->free_count];
    request->generation = co->generations[request->slot];
    request->started_us = co->core->now.mono_us;
    request->deadline_us = co->core->now.mono_us + core_request_us(co->core);
    co->slots[request->slot] = request;
    co->in_flight++;
    insert_deadline(co, request);
    *out = request;
    return RD_OK;
}

enum rd_err coordinator_open(struct coordinator *co, enum request_kind kind,
                             const struct requester *from, const void *key, size_t key_len,
                             struct request **out) {
    struct blob *name;
    if (has_no_key(kind))
        return coordinator_open_at(co, kind, from, NULL, 0, out);
    enum rd_err err = blob_new(key, key_len, &name);
    if (err != RD_OK)
        return err;
    uint16_t slot = slot_of_key(co->core->conf.partitioner, key, key_len);
    err = coordinator_open_at(co, kind, from, name, slot, out);
    blob_unref(name);
    return err;
}

uint64_t request_id(const struct request *request) {
    return question_name(QUESTION_REQUEST, request->generation, request->slot + 1);
}

void coordinator_rename(struct coordinator *co, struct request *request) {
    request->generation = (request->generation + 1) & INT32_MAX;
    co->generations[request->slot] = request->generation;
}

size_t coordinator_expect(const struct coordinator *co, const uint64_t *ids, size_t count,
                          const struct request **out) {
    const size_t used_bytes = offsetof(struct request, write.to.all[3]); /* by most */
    size_t found = 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t slot = (uint32_t)ids[i] - 1;
        if (slot < co->slot_count && co->slots[slot] != NULL)
            touch(out[found++] = co->slots[slot], used_bytes);
    }
    for (size_t i = 0; i < found; i++)
        prefetch_to_read(out[i]->key);
    return found;
}

struct request *coordinator_find(struct coordinator *co, uint64_t id) {
    uint32_t slot = (uint32_t)id - 1;
    struct request *request = slot < co->slot_count ? co->slots[slot] : NULL;
    if (request != NULL && request_id(request) == id)
        return request;
    co->core->stats.late_answers++;
    return NULL;
}

void coordinator_hedge_at(struct coordinator *co, struct request *request, uint64_t at_us) {
    assert(at_us > 0);
    if (request->hedge_us != 0)
        DL_DELETE2(co->hedges, request, hedge_prev, hedge_next);
    request->hedge_us = at_us;
    struct request *at = co->hedges == NULL ? NULL : co->hedges->hedge_prev; /* the last */
    while (at != NULL && at->hedge_us > at_us)
        at = at == co->hedges ? NULL : at->hedge_prev;
    if (at == NULL)
        DL_PREPEND2(co->hedges, request, hedge_prev, hedge_next);
    else
        DL_APPEND_ELEM2(co->hedges, at, request, hedge_prev, hedge_next);
}

void coordinator_deadline_at(struct coordinator *co, struct request *request, uint64_t at_us) {
    assert(co->slots[request->slot] == request);
    const bool follows =
        co->moved != NULL && co->moved != request && co->moved->deadline_us == at_us;
    DL_DELETE(co->deadlines, request);
    request->deadline_us = at_us;
    if (follows)
        insert_behind(co, co->moved, request);
    else
        insert_deadline(co, request);
    co->moved = request;
}

void coordinator_carries(struct coordinator *co, uint16_t member, uint64_t bytes) {
    if (bytes < EXTENSION_LEAST_BYTES)
        return;
    extension_add(&co->core->extension, co->core->now.mono_us, bytes);
    if (member != MEMBER_SELF && member < co->peers->peer_count)
        watch_carries(&co->peers->failure, &co->peers->peers[member].watch, bytes);
}

void coordinator_streams(struct coordinator *co, uint16_t member, uint64_t bytes) {
    if (bytes < EXTENSION_LEAST_BYTES)
        return;
    extension_stream(&co->core->extension, co->core->now.mono_us, bytes);
    if (member != MEMBER_SELF && member < co->peers->peer_count)
        watch_streams(&co->peers->failure, &co->peers->peers[member].watch, bytes);
}

void coordinator_announce_delay(struct coordinator *co, struct request *request) {
    coordinator_announce_delay_to(co, &request->from, request->started_us, &request->more_ms);
}

void coordinator_announce_delay_to(struct coordinator *co, const struct requester *from,
                                   uint64_t since_us, uint32_t *told_ms) {
    const uint64_t more_ms = extension_delay_us(&co->core->extension, since_us) / 1000;
    if (more_ms <= *told_ms)
        return;
    *told_ms = (uint32_t)more_ms;
    if (from->kind != FROM_PEER)
        return;
    struct wire_msg msg = {.kind = WIRE_DELAY};
    msg.delay.id = from->id;
    msg.delay.more_ms = more_ms;
    peers_say(co->peers, from->member, &msg);
}

/* The deadline with all extensions that are known now. */
static uint64_t last_moment_us(const struct coordinator *co, const struct request *request) {
    uint64_t delay_us = core_delay_us(co->core, request->started_us);
    if (request->kind == REQUEST_FORWARD)
        delay_us *= 2; /* its coordinator sends the value on, and answers in its own time */
    delay_us = most(delay_us, (uint64_t)request->more_ms * 1000);
    return request->started_us + core_request_us(co->core) + delay_us;
}

bool coordinator_is_overdue(const struct coordinator *co, const struct request *request) {
    return co->core->now.mono_us >= last_moment_us(co, request);
}

bool coordinator_waits_on(struct coordinator *co, struct request *request, bool hopes) {
    uint64_t now_us = co->core->now.mono_us;
    uint64_t timeout_us = core_request_us(co->core);
    uint64_t last_us = last_moment_us(co, request);
    if (!hopes || now_us >= last_us)
        return false;
    uint64_t left_us = last_us - now_us;
    uint64_t look_us = timeout_us / LOOK_SHARE + 1; /* whether there is hope may change */
    coordinator_deadline_at(co, request, now_us + (left_us < look_us ? left_us : look_us));
    return true;
}

bool coordinator_may_answer(const struct coordinator *co, uint16_t member) {
    return member == MEMBER_SELF ||
           (peers_reachable(co->peers, member) && co->peers->peers[member].watch.state == WATCH_UP);
}

uint32_t coordinator_rank_bit(const struct coordinator *co, const struct request *request,
                              uint16_t member) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = coordinator_homes(co, request, homes);
    for (size_t i = 0; i < count; i++)
        if (homes[i] == member)
            return UINT32_C(1) << i;
    return 0;
}

bool coordinator_is_silent(const struct coordinator *co, const struct request *request,
                           uint16_t member) {
    return request->silent != 0 &&
           (request->silent & coordinator_rank_bit(co, request, member)) != 0;
}

void coordinator_note_silent(const struct coordinator *co, struct request *request, uint16_t member,
                             bool silent) {
    if (silent)
        request->silent |= coordinator_rank_bit(co, request, member);
    else if (request->silent != 0)
        request->silent &= ~coordinator_rank_bit(co, request, member);
}

/* A slow disk is no reason to wait for a replica that the request can do without. */
bool coordinator_waited(const struct coordinator *co, uint64_t since_us, uint32_t share) {
    const struct core *core = co->core;
    const uint64_t timeout_us =
        core_request_us(core) + extension_delay_us(&core->extension, since_us);
    return core->now.mono_us - since_us >= timeout_us / share;
}

bool coordinator_holds_up(const struct coordinator *co, const struct request *request,
                          uint16_t member, bool home, uint64_t asked_us) {
    /* Large values make this node late, too. Who has not proven since that he lives is not to be
     * replaced for that: it would cost one more of them. */
    bool busy = extension_delay_us(&co->core->extension, asked_us) > 0;
    if (!(busy ? coordinator_may_answer(co, member) : coordinator_healthy(co, member)))
        return true;
    bool late = coordinator_waited(co, request->started_us, 2);
    return coordinator_waited(co, asked_us, late ? LATE_SHARE : 4) && (late || !home);
}

/* Takes the request out of the table; the caller still owns it. */
static void close_request(struct coordinator *co, struct request *request) {
    assert(co->slots[request->slot] == request);
    if (request->hedge_us != 0)
        DL_DELETE2(co->hedges, request, hedge_prev, hedge_next);
    DL_DELETE(co->deadlines, request);
    if (co->moved == request)
        co->moved = NULL;
    co->slots[request->slot] = NULL;
    co->generations[request->slot] = (request->generation + 1) & QUESTION_NUMBER_MASK;
    co->free_slots[co->free_count++] = request->slot;
    co->in_flight--;
    co->lingering -= request->replied;
    co->lingering_bytes -= request->lingering_bytes;
}

struct client_reply *coordinator_reply_new(struct coordinator *co, enum rd_err err) {
    struct client_reply *reply = effects_reply_new(co->core->effects);
    if (reply != NULL)
        reply->err = err;
    return reply;
}

/* Tells a peer how its forwarded write ended. */
static void answer_peer(struct coordinator *co, const struct requester *from,
                        const struct client_reply *reply, bool handled) {
    struct wire_msg msg = {.kind = WIRE_FORWARD_ANSWER};
    msg.forward_answer.id = from->id;
    msg.forward_answer.err = reply == NULL ? RD_ENOMEM : reply->err;
    msg.forward_answer.handled = handled;
    if (reply != NULL) {
        msg.forward_answer.existed = reply->existed;
        msg.forward_answer.stand_ins = reply->stand_ins;
        msg.forward_answer.reply = resp_slice_of(&reply->reply);
        msg.forward_answer.text =
            (struct resp_slice){(const uint8_t *)reply->text, strlen(reply->text)};
        msg.forward_answer.context = resp_slice_of(&reply->context);
    }
    peers_say(co->peers, from->member, &msg);
}

/* Answers whoever asked; takes `reply` over. Without memory for a reply the effect itself says
 * so. */
static void answer(struct coordinator *co, const struct requester *from, struct client_reply *reply,
                   bool handled) {
    if (from->kind != FROM_CLIENT && from->kind != FROM_PEER) {
        if (from->kind == FROM_EXPIRY)
            co->on_expiry_read(co->expiry_arg, from, reply);
        if (from->kind == FROM_PART)
            co->hooks.on_part(co->hooks.arg, from, reply);
        client_reply_free(reply);
        return;
    }
    if (from->kind == FROM_PEER) {
        answer_peer(co, from, reply, handled);
        client_reply_free(reply);
        return;
    }
    if (reply == NULL)
        effects_push(co->core->effects, EFF_REPLY)->reply.tag = from->tag;
    else
        effects_reply(co->core->effects, from->tag, reply);
}

static void note_replied(struct coordinator *co, struct request *request, enum rd_err err) {
    assert(!request->replied);
    core_trace(co->core, "request %llu ends: %s", (unsigned long long)request_id(request),
               rd_err_name(err));
    request->replied = true;
    co->lingering++;
    request->lingering_bytes = backlog_share(co, request);
    co->lingering_bytes += request->lingering_bytes;
}

void coordinator_linger(struct coordinator *co, struct request *request) {
    assert(request->from.kind == FROM_NOBODY);
    note_replied(co, request, RD_OK);
}

void coordinator_say_stored(struct coordinator *co, struct request *request) {
    assert(request->from.kind == FROM_CLIENT);
    note_replied(co, request, RD_OK);
    effects_push(co->core->effects, EFF_STORED)->stored.tag = request->from.tag;
}

void coordinator_answer(struct coordinator *co, const struct requester *from,
                        struct client_reply *reply) {
    answer(co, from, reply, true);
}

void coordinator_reply(struct coordinator *co, struct request *request,
                       struct client_reply *reply) {
    note_replied(co, request, reply == NULL ? RD_ENOMEM : reply->err);
    if (request->from.kind != FROM_CLIENT || reply == NULL || reply->err != RD_OK ||
        !co->hooks.delays_reply(co->hooks.arg, request, reply))
        answer(co, &request->from, reply, true);
}

void coordinator_close(struct coordinator *co, struct request *request) {
    assert(request->replied);
    close_request(co, request);
    request_free(co, request);
}

void coordinator_finish(struct coordinator *co, struct request *request,
                        struct client_reply *reply) {
    coordinator_reply(co, request, reply);
    coordinator_close(co, request);
}

void coordinator_fail(struct coordinator *co, struct request *request, enum rd_err err,
                      const char *format, ...) {
    struct client_reply *reply = coordinator_reply_new(co, err);
    if (reply != NULL) {
        va_list args;
        va_start(args, format);
        vsnprintf(reply->text, sizeof(reply->text), format, args);
        va_end(args);
    }
    coordinator_finish(co, request, reply);
}

void coordinator_turn_away(struct coordinator *co, const struct requester *from, enum rd_err err,
                           const char *text) {
    struct client_reply *reply = coordinator_reply_new(co, err);
    if (reply != NULL)
        snprintf(reply->text, sizeof(reply->text), "%s", text);
    answer(co, from, reply, false);
}

bool coordinator_is_home(const struct coordinator *co, uint16_t partition) {
    return co->birth->state == BIRTH_BORN && !co->birth->gone && !peers_disowned(co->peers) &&
           placement_is_home(co->placement, partition) &&
           !member_is_filling(&co->members->items[MEMBER_SELF]);
}

size_t coordinator_homes_with_self(const struct coordinator *co, uint16_t partition) {
    uint16_t list[PREFLIST_MAX_N];
    return coordinator_is_home(co, partition) ? placement_near(co->placement, partition, list) : 0;
}

size_t coordinator_homes(const struct coordinator *co, const struct request *request,
                         uint16_t *out) {
    const bool is_strict = co->placement->regions != NULL && request->key != NULL &&
                           (strictness_has_key(&co->core->strictness, request_key(request)) ||
                            RD_PLANTED(co->core, FAR_ANSWER_COUNTS));
    return placement_quorum(co->placement, request->partition, is_strict, out);
}

bool coordinator_can_ask(const struct coordinator *co, uint16_t member) {
    return member == MEMBER_SELF || peers_reachable(co->peers, member);
}

bool coordinator_healthy(const struct coordinator *co, uint16_t member) {
    return member == MEMBER_SELF || peers_healthy(co->peers, member);
}

bool coordinator_same_zone(const struct coordinator *co, uint16_t a, uint16_t b) {
    const char *zone = co->members->items[a].zone;
    return zone[0] != 0 && strcmp(zone, co->members->items[b].zone) == 0;
}

/* How much the zone of `member` is in use by the first `count` of `list`, which begins with `homes`
 * homes. One home weighs more than all fallbacks: its copy is certain to count for the quorum. */
static size_t zone_use(const struct coordinator *co, uint16_t member, const uint16_t *list,
                       size_t homes, size_t count) {
    size_t use = 0;
    for (size_t i = 0; i < count; i++)
        if (coordinator_same_zone(co, member, list[i]))
            use += i < homes ? PREFLIST_MAX_N : 1;
    return use;
}

/* Moves the first fallback from list[at] on whose zone is least in use to list[at]. */
static void pick_by_zone(const struct coordinator *co, uint16_t *list, size_t homes, size_t at,
                         size_t count) {
    size_t best = at, fewest = SIZE_MAX;
    for (size_t i = at; i < count && fewest > 0; i++) {
        size_t use = zone_use(co, list[i], list, homes, at);
        if (use < fewest) {
            best = i;
            fewest = use;
        }
    }
    uint16_t member = list[best];
    memmove(list + at + 1, list + at, (best - at) * sizeof(*list));
    list[at] = member;
}

/* True if the others may still give the member up. It would then drop its hints with its dir. */
static bool is_joining(const struct coordinator *co, uint16_t member) {
    return layout_status(&co->birth->certificate.layout, &co->members->items[member].id) ==
           LAYOUT_JOINING;
}

bool coordinator_uses_fallbacks(const struct coordinator *co) {
    return co->core->conf.sloppy_quorum && co->core->conf.hinted_handoff &&
           !is_joining(co, MEMBER_SELF);
}

/* After a pause of this node, a home replica is not missing because a fallback has answered its
 * probe first. One that has died meanwhile must leave a request the time to use a fallback. */
static bool is_about_to_answer(const struct coordinator *co, uint16_t home) {
    const uint64_t patience_us = core_request_us(co->core) / PROBE_SHARE;
    return co->core->now.mono_us < co->peers->failure.woke_us + patience_us &&
           peers_awaits_proof(co->peers, home);
}

size_t coordinator_fallbacks(const struct coordinator *co, uint16_t partition, uint16_t *out,
                             size_t max) {
    uint16_t list[RING_MAX_MEMBERS];
    if (!coordinator_uses_fallbacks(co))
        return 0;
    size_t n = placement_near(co->placement, partition, list);
    size_t listed = placement_list(co->placement, partition, list, RING_MAX_MEMBERS);
    size_t healthy = 0, homes = 0, count = 0;
    for (size_t i = 0; i < listed; i++) {
        if (i < n && is_about_to_answer(co, list[i]))
            return 0;
        if (coordinator_healthy(co, list[i]) && (i < n || !is_joining(co, list[i]))) {
            list[healthy++] = list[i];
            homes += i < n;
        }
    }
    for (size_t at = homes; at < healthy && count < max; at++) {
        if (count < n)
            pick_by_zone(co, list, homes, at, healthy);
        out[count++] = list[at];
    }
    return count;
}

struct asker request_asker(const struct request *request, uint64_t round) {
    return (struct asker){
        .kind = ASKER_REQUEST, .member = MEMBER_SELF, .id = request_id(request), .round = round};
}

void coordinator_check(const struct coordinator *co) {
    awaited_check(&co->awaited);
    assert(co->in_flight + co->free_count == co->slot_count);
    uint32_t listed = 0, lingering = 0;
    uint64_t last = 0;
    for (const struct request *at = co->deadlines; at != NULL; at = at->next) {
        assert(co->slots[at->slot] == at && co->generations[at->slot] == at->generation);
        assert(at->deadline_us >= last);
        if (at->kind == REQUEST_READ && at->read.quorum.needed > 0)
            quorum_check(&at->read.quorum);
        if (at->kind == REQUEST_WRITE && at->write.quorum.needed > 0)
            quorum_check(&at->write.quorum);
        last = at->deadline_us;
        lingering += at->replied;
        listed++;
    }
    assert(listed == co->in_flight && lingering == co->lingering);
    assert(lingering > 0 || co->lingering_bytes == 0);
    last = 0;
    for (const struct request *at = co->hedges; at != NULL; at = at->hedge_next) {
        assert(co->slots[at->slot] == at && at->hedge_us >= last && at->hedge_us > 0);
        last = at->hedge_us;
    }
}
