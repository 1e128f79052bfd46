/* Delivery of hints; see hints.h.
 *
 * Rows of a page may be older than the copies in flight: what is sent is merged, and a target is
 * struck off only if the hint is still what was sent.
 *
 * Invariants (hints_check): on_the_way and bytes_on_the_way are the sums over the window; at most
 * one page is under way. */
#include "replication/replica/hints/hints.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/core/question.h"
#include "replication/values/object_elements.h"

#define SPACE_HINTS 1
#define PAGE_ROWS 128
#define LEAST_ROWS 16 /* most rows of a page may be owed to nobody who can be reached */
#define PAGE_BYTES (512u << 10)
#define DELIVERY_US 25   /* of processor time that one takes, on both sides */
#define PAUSE_US 200000  /* between two passes */
#define RETRY_US 1000000 /* after an error; of one target's it becomes longer each time */
#define LONGEST_RETRY_US 10000000

void hints_init(struct hints *hints, const struct cluster *cluster, struct replica *own) {
    struct core *core = cluster->core;
    *hints = (struct hints){.core = core,
                            .members = cluster->members,
                            .peers = cluster->peers,
                            .budget = core->budget,
                            .placement = cluster->placement,
                            .own = own};
    hints->next_id = core->actors.incarnation &
                     INT32_MAX; /* not those of the last process, whose answers may still come */
    hints->receipts = (struct hint_receipts){
        .copies = &hints->copies, .peers = hints->peers, .last_number = hints->next_id};
    hint_ledger_init(&hints->ledger, core);
    hints->ledger.members = cluster->members;
    hints->ledger.placement = cluster->placement;
    replica_init_hints(&hints->copies, core, &hints->ledger);
}

static void forget(struct hints *hints, struct delivery *delivery) {
    assert(hints->on_the_way > 0 && hints->bytes_on_the_way >= delivery->bytes);
    hints->on_the_way--;
    hints->streams[delivery->member].on_the_way--;
    hints->bytes_on_the_way -= delivery->bytes;
    blob_unref(delivery->key);
    *delivery = (struct delivery){0};
}

void hints_free(struct hints *hints) {
    for (size_t i = 0; i < hints->window_size; i++)
        blob_unref(hints->window[i].key);
    free(hints->window);
    free(hints->streams);
    hint_receipts_free(&hints->receipts);
    if (hints->copies.core != NULL)
        replica_free(&hints->copies);
    hint_ledger_free(&hints->ledger);
    *hints = (struct hints){0};
}

static uint64_t now_us(const struct hints *hints) {
    return hints->core->now.mono_us;
}

/* ---- the window ---------------------------------------------------------------------------------- */

/* NULL without memory. */
static struct hint_stream *stream_to(struct hints *hints, uint16_t member) {
    if (member >= hints->stream_count) {
        struct hint_stream *grown = realloc(hints->streams, ((size_t)member + 1) * sizeof *grown);
        if (grown == NULL)
            return NULL;
        for (hints->streams = grown; hints->stream_count <= member; hints->stream_count++) {
            grown[hints->stream_count].on_the_way = 0;
            flow_init(&grown[hints->stream_count].flow, HINTS_WINDOW);
        }
    }
    hints->streams[member].flow.distance_us = peers_far_us(hints->peers, member);
    return &hints->streams[member];
}

static bool may_send(const struct hints *hints, const struct hint_stream *stream) {
    return stream != NULL && stream->on_the_way < budget_width(hints->budget, &stream->flow) &&
           hints->bytes_on_the_way < HINTS_WINDOW_BYTES &&
           !hint_receipts_are_full(&hints->receipts) && budget_open(hints->budget, now_us(hints));
}

/* NULL without memory. */
static struct delivery *free_place(struct hints *hints) {
    if (hints->on_the_way == hints->window_size) {
        const uint32_t size = (uint32_t)most(2 * (uint64_t)hints->window_size, HINTS_WINDOW);
        struct delivery *grown = realloc(hints->window, size * sizeof *grown);
        if (grown == NULL)
            return NULL;
        memset(grown + hints->window_size, 0, (size - hints->window_size) * sizeof *grown);
        hints->window = grown;
        hints->window_size = size;
    }
    while (hints->window[hints->next_place].id != 0)
        hints->next_place = (hints->next_place + 1) % hints->window_size;
    return &hints->window[hints->next_place];
}

/* This node has got a place to which it owes something: its own copy is merged, and answers as another node would. */
static bool merge_here(struct hints *hints, const struct delivery *place,
                       const struct object *object) {
    const struct asker asker = {.kind = ASKER_HINTS, .id = place->id};
    struct object copy;
    return object_copy(object, &copy) == RD_OK &&
           replica_merge(hints->own, place->key, &copy, &asker) == RD_OK;
}

/* Before its target pulls a hint, it may ask each home replica, one after the other. */
static uint64_t find_deadline_us(const struct hints *hints, bool is_pulled) {
    const struct core *core = hints->core;
    return now_us(hints) + 2 * core_timeout_us(core, now_us(hints)) +
           (is_pulled ? core->conf.n * core->farthest_us : 0);
}

/* Sends one object to one target. A failure leaves it to a later pass. */
static void send(struct hints *hints, uint16_t member, const struct node_id *target, bool must,
                 struct resp_slice key, const struct object *object, struct resp_slice bytes) {
    struct delivery *place = free_place(hints);
    struct wire_msg msg = {.kind = WIRE_WRITE};
    uint64_t number = ++hints->next_id & QUESTION_NUMBER_MASK;
    if (place == NULL || blob_new(key.data, key.len, &place->key) != RD_OK)
        return;
    watched_touch(&hints->core->watched, place->key);
    place->id = question_name(QUESTION_HINT, number, (uint64_t)(place - hints->window));
    place->member = member;
    place->strike =
        (struct strike){.target = *target, .digest = object_digest(object), .is_unsynced = !must};
    place->bytes = bytes.len + key.len;
    place->since_us = now_us(hints);
    extension_add(&hints->core->extension, now_us(hints), bytes.len);
    place->deadline_us = find_deadline_us(hints, object_has_nodes(object));
    hints->on_the_way++;
    hints->streams[member].on_the_way++;
    hints->bytes_on_the_way += place->bytes;
    msg.write.id = place->id;
    msg.write.key = key;
    msg.write.object = bytes;
    bool sent = member == MEMBER_SELF ? merge_here(hints, place, object)
                                      : peers_say(hints->peers, member, &msg);
    if (!sent) {
        forget(hints, place);
        return;
    }
    budget_spend(hints->budget, place->bytes);
    budget_work(hints->budget, DELIVERY_US);
}

static bool is_healthy(const struct hints *hints, uint16_t member) {
    return member == MEMBER_SELF || (member != MEMBER_NONE && peers_healthy(hints->peers, member));
}

/* True if the target has refused something just now. Others do not wait for it, and it is not sent all that it is owed each second while its disk is
 * full. */
static bool is_paused(const struct hints *hints, const struct node_id *id) {
    const struct hint_target *target = hint_ledger_find(&hints->ledger, id);
    return target != NULL && target->until_us > now_us(hints);
}

bool hints_can_deliver(const struct hints *hints, const struct node_id *target) {
    return is_healthy(hints, peers_holder(hints->peers, target)) && !is_paused(hints, target);
}

static void note_answer(struct hints *hints, const struct node_id *id, bool good) {
    struct hint_target *target = hint_ledger_find(&hints->ledger, id);
    if (target == NULL || (!good && target->until_us > now_us(hints)))
        return;
    uint64_t longer_us = target->pause_us == 0 ? RETRY_US : target->pause_us * 2;
    target->pause_us = good ? 0 : longer_us < LONGEST_RETRY_US ? longer_us : LONGEST_RETRY_US;
    target->until_us = good ? 0 : now_us(hints) + target->pause_us;
}

/* ---- a pass -------------------------------------------------------------------------------------- */

/* True if the target is a member no more, and nobody has come for its places: others have them. */
static bool has_left(const struct hints *hints, const struct node_id *target) {
    uint16_t member = peers_holder(hints->peers, target);
    return hints->peers->birth != NULL && member != MEMBER_NONE &&
           layout_is_gone(&hints->peers->birth->layout, &hints->members->items[member].id);
}

/* True if a node that can be reached may be owed something, or a pass has to confirm that
 * nobody is. */
static bool is_wanted(const struct hints *hints) {
    const struct hint_ledger *ledger = &hints->ledger;
    if (!ledger->counted || ledger->wrong || ledger->has_flushed_rows)
        return true;
    for (size_t i = 0; i < ledger->target_count; i++)
        if (ledger->targets[i].owed && !is_paused(hints, &ledger->targets[i].id) &&
            (ledger->rows == 0 ||
             is_healthy(hints, peers_holder(hints->peers, &ledger->targets[i].id)) ||
             has_left(hints, &ledger->targets[i].id)))
            return true;
    return false;
}

static void ask_page(struct hints *hints, uint32_t width) {
    const struct hint_ledger *ledger = &hints->ledger;
    struct blob *after = ledger->passed_key;
    /* What is not sent is read again. */
    uint32_t room = width + LEAST_ROWS;
    if (budget_has_clients(hints->budget, now_us(hints))) {
        const int64_t fit = hints->budget->slice_us / DELIVERY_US;
        room = fit > LEAST_ROWS ? (uint32_t)least((uint64_t)fit, room) : LEAST_ROWS;
    }
    hints->slice_us = hints->budget->slice_us;
    budget_work(hints->budget, LEAST_ROWS * BUDGET_ROW_US);
    assert(hints->passing && !hints->scanning && !hints->at_end);
    struct effect *effect = effects_push(hints->core->effects, EFF_STORE_SCAN);
    effect->store_scan =
        (struct store_scan_args){.token = SCAN_TOKEN(SCAN_HINTS, ++hints->scan),
                                 .space = SPACE_HINTS,
                                 .last_slot = SLOT_COUNT - 1,
                                 .positions = true,
                                 .after_slot = after != NULL ? ledger->passed_slot : 0,
                                 .after_key = after != NULL ? blob_ref(after) : NULL,
                                 .max_rows = room < PAGE_ROWS ? room : PAGE_ROWS,
                                 .max_bytes = PAGE_BYTES};
    hints->scanning = true;
}

/* Sends the object of a row to all healthy nodes that it is owed to. Returns false if it has to wait
 * for room. */
static bool deliver(struct hints *hints, struct resp_slice key, const struct hint_owed *owed,
                    const struct object *object) {
    struct buf bytes = {0};
    for (uint8_t i = 0; i < owed->count; i++) {
        if (!hints_can_deliver(hints, &owed->targets[i]))
            continue;
        uint16_t member = peers_holder(hints->peers, &owed->targets[i]);
        hints->last_member = member;
        bool can = may_send(hints, stream_to(hints, member)) &&
                   (buf_len(&bytes) > 0 || object_encode(object, &bytes) == RD_OK);
        if (!can) {
            buf_free(&bytes);
            return false;
        }
        send(hints, member, &owed->targets[i], owed->must, key, object, resp_slice_of(&bytes));
    }
    buf_free(&bytes);
    return true;
}

/* The replica looks at a row that is damaged or flushed, and so erases it. */
static enum rd_err erase_useless(struct hints *hints, struct resp_slice key_bytes) {
    const struct strike nobody = {0};
    struct blob *key;
    enum rd_err err = blob_new(key_bytes.data, key_bytes.len, &key);
    if (err == RD_OK) {
        err = replica_strike(&hints->copies, key, &nobody, NULL);
        blob_unref(key);
    }
    return err;
}

/* True if `target` has no place in the key's partition any more. */
static bool has_moved(const struct hints *hints, const uint16_t *homes, size_t count,
                      const struct node_id *target) {
    return !preflist_contains(homes, count, peers_holder(hints->peers, target));
}

/* What is owed to nodes whose places others have now is owed to these, this node perhaps among them: the holder of which place missed it nobody knows. False: it has to be tried again. */
static bool reroute(struct hints *hints, const struct scanned_row *row, struct hint_owed *owed,
                    const struct object *object) {
    const struct node_conf *conf = &hints->core->conf;
    uint16_t homes[PREFLIST_MAX_N];
    struct hint_owed now = {.must = owed->must};
    struct blob *key;
    bool moved = false;
    size_t count =
        placement_homes(hints->placement, slot_partition(row->slot, conf->partitions), homes);
    for (uint8_t i = 0; i < owed->count; i++)
        moved |= has_moved(hints, homes, count, &owed->targets[i]);
    if (!moved || count == 0)
        return true;
    for (size_t i = 0; i < count; i++)
        hint_owe(&now, &hints->members->items[homes[i]].id);
    if (blob_new(row->key.data, row->key.len, &key) != RD_OK)
        return false;
    bool done = true;
    for (uint8_t i = 0; i < owed->count; i++) {
        const struct strike strike = {.target = owed->targets[i], .digest = object_digest(object)};
        if (has_moved(hints, homes, count, &strike.target))
            done &= replica_strike(&hints->copies, key, &strike, &now) == RD_OK;
    }
    blob_unref(key);
    *owed = done ? now : *owed;
    return done;
}

/* Deals with one row. Returns false if it has to be met again. */
static bool take_row(struct hints *hints, const struct scanned_row *row) {
    struct hint_owed owed = {0};
    struct object object = {0};
    uint64_t bytes = row->value == NULL ? 0 : row->value->len;
    enum rd_err err = RD_ECORRUPT;
    if (row->value != NULL)
        err = hint_decode_blob(row->value, &owed, &object);
    if (err == RD_ENOMEM)
        return false;
    bool done = true;
    bytes += object_node_bytes(&object);
    if (row->err == RD_ENOTFOUND) { /* the page has ended among hints that were delivered */
        budget_work(hints->budget, SCAN_PASSED_US);
    } else if (err != RD_OK) {
        bytes = 0;
        done = erase_useless(hints, row->key) == RD_OK;
    } else if (truncations_cover(&hints->core->truncations, row->key, &object)) {
        done = erase_useless(hints, row->key) == RD_OK;
    } else {
        done = (hints->placement->wanted.preflist == NULL || reroute(hints, row, &owed, &object)) &&
               deliver(hints, row->key, &owed, &object);
    }
    object_free(&object);
    return done && hint_ledger_meet(&hints->ledger, row->slot, row->key, &owed, bytes) == RD_OK;
}

/* Goes on with the pass where it can. */
static void pump(struct hints *hints) {
    const struct hint_stream *stream = stream_to(hints, hints->last_member);
    const uint32_t width = stream != NULL ? budget_width(hints->budget, &stream->flow) : 0;
    const bool room = may_send(hints, stream) &&
                      width - stream->on_the_way >= least(width - width / 2, PAGE_ROWS);
    if (!hints->passing || hints->scanning)
        return;
    if (!hints->at_end && room) {
        ask_page(hints, width);
    } else if (hints->at_end && hints->on_the_way == 0 && buf_len(&hints->receipts.all) == 0) {
        hint_ledger_end(&hints->ledger);
        hints->passing = false;
        if (hints->next_pass_us < now_us(hints) + PAUSE_US)
            hints->next_pass_us = now_us(hints) + PAUSE_US;
    }
}

void hints_scanned(struct hints *hints, uint64_t number, enum rd_err err,
                   const struct scanned_row *rows, size_t count, bool end) {
    if (!hints->scanning || number != hints->scan)
        return;
    hints->scanning = false;
    if (err != RD_OK) {
        hint_ledger_give_up(&hints->ledger);
        hints->passing = false;
        hints->next_pass_us = now_us(hints) + RETRY_US;
        return;
    }
    size_t i = 0;
    budget_keep_up(hints->budget, hints->slice_us); /* or the page would be read again and again */
    while (i < count && take_row(hints, &rows[i]))
        i++;
    budget_work(hints->budget, LEAST_ROWS * BUDGET_ROW_US); /* budget_keep_up has given it back */
    hints->at_end = end && i == count;
    pump(hints);
}

/* ---- answers ------------------------------------------------------------------------------------- */

void hints_answered(struct hints *hints, uint64_t id, uint16_t member, enum rd_err err) {
    const uint32_t place = question_index(id);
    struct delivery *delivery = place < hints->window_size ? &hints->window[place] : NULL;
    if (delivery == NULL || delivery->id != id || delivery->member != member) {
        hints->core->stats.late_answers++;
        return;
    }
    flow_took(&hints->streams[member].flow, now_us(hints) - delivery->since_us, now_us(hints));
    note_answer(hints, &delivery->strike.target, err == RD_OK);
    const struct hint_receipt receipt = {
        .key = delivery->key, .member = member, .strike = delivery->strike};
    if (err == RD_OK && delivery->strike.is_unsynced)
        replica_strike(&hints->copies, delivery->key, &delivery->strike, NULL);
    else if (err == RD_OK)
        hint_receipts_add(&hints->receipts, &receipt);
    forget(hints, delivery);
    pump(hints);
}

void hints_pulled(struct hints *hints, uint16_t member, struct resp_slice key) {
    for (size_t i = 0; i < hints->window_size; i++) {
        struct delivery *at = &hints->window[i];
        if (at->id != 0 && at->member == member &&
            resp_slice_equal((struct resp_slice){at->key->bytes, at->key->len}, key))
            at->deadline_us = find_deadline_us(hints, true);
    }
}

void hints_lost(struct hints *hints, uint16_t member) {
    hint_receipts_lost(&hints->receipts, member);
    for (size_t i = 0; i < hints->window_size; i++)
        if (hints->window[i].id != 0 && hints->window[i].member == member)
            forget(hints, &hints->window[i]);
}

void hints_tick(struct hints *hints) {
    for (size_t i = 0; i < hints->window_size; i++)
        if (hints->window[i].id != 0 && hints->window[i].deadline_us <= now_us(hints))
            forget(hints, &hints->window[i]);
    hint_receipts_tick(&hints->receipts, hints->at_end && hints->on_the_way == 0);
    if (!hints->passing && hints->next_pass_us <= now_us(hints) && is_wanted(hints)) {
        assert(!hints->scanning);
        hint_ledger_begin(&hints->ledger);
        hints->passing = true;
        hints->at_end = hints->ledger.has_flushed_rows = false;
    }
    pump(hints);
}

/* ---- what is seen of it -------------------------------------------------------------------------- */

bool hints_are_none(const struct hints *hints) {
    const struct hint_ledger *ledger = &hints->ledger;
    for (size_t i = 0; i < ledger->target_count; i++)
        if (ledger->targets[i].owed)
            return false;
    return ledger->counted && !ledger->wrong && ledger->rows == 0 && hints->copies.table.count == 0;
}

struct hint_sum hints_owed(const struct hints *hints, uint16_t index) {
    struct hint_sum sum = {0};
    for (size_t i = 0; i < hints->ledger.target_count; i++) {
        const struct hint_target *target = &hints->ledger.targets[i];
        if (!peers_holds(hints->peers, index, &target->id))
            continue;
        sum.count += target->sum.count;
        sum.bytes += target->sum.bytes;
        if (target->sum.oldest_ms != 0 &&
            (sum.oldest_ms == 0 || target->sum.oldest_ms < sum.oldest_ms))
            sum.oldest_ms = target->sum.oldest_ms;
    }
    return sum;
}

void hints_check(const struct hints *hints) {
    uint32_t count = 0;
    uint64_t bytes = 0;
    for (size_t i = 0; i < hints->window_size; i++) {
        count += hints->window[i].id != 0;
        bytes += hints->window[i].bytes;
    }
    assert(count == hints->on_the_way && bytes == hints->bytes_on_the_way);
    assert(!hints->scanning || hints->passing);
    assert(hints->passing == hints->ledger.passing);
    replica_check(&hints->copies);
}
