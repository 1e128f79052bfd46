/* The keys in which home replicas differ; see op_differences.h.
 *
 * 1. A member `counts` only while it has answered each question that it was asked.
 * 2. Outside of `ranges`, the home replicas that count have had the same rows, each at some time
 *    since the request began. A listing would tell no more. */
#include "replication/requests/read/op_differences.h"

#include <stdlib.h>

#include "replication/replica/range_sums.h"
#include "replication/requests/common/syncs.h"
#include "replication/requests/read/tally.h"
#include "replication/values/ring/key_order.h"

/* Hints come first: one that is delivered meanwhile is then found at its home. */
enum stage { STAGE_HINTS, STAGE_SUMS, STAGE_ROWS, STAGE_SYNC, STAGES };

enum { LIST_HINTS, LIST_ROWS, LISTS };

#define FIRST_RANGE_SLOTS 256 /* of a sharded database */
#define SUMS_TIME_SHARE 4     /* of request-timeout: after that what is left is listed */

struct difference_list {
    bool is_there;
    struct scan_position to;
    struct buf page;
    size_t at;      /* behind the entry at hand */
    bool has_entry; /* there is one */
    uint16_t slot;
    struct scan_entry entry;
};

struct source {
    bool is_home; /* of a partition that is compared, and its rows are wanted */
    bool counts, is_awaited;
    struct buf sums; /* of `ranges` */
    struct difference_list lists[LISTS];
};

struct op_differences {
    struct acknowledged write;
    bool all_databases, skips_sync;
    uint32_t database;
    struct scan_position from;
    uint16_t last_slot;
    enum stage stage;
    struct blob *ranges;    /* a reference: where replicas may differ; NULL: anywhere */
    unsigned depth;         /* how often these have been narrowed down */
    uint64_t sums_until_us; /* monotonic */
    size_t awaited;
    uint16_t count;
    struct source sources[]; /* by member */
};

void op_differences_release(struct request *request) {
    struct op_differences *op = request->differences;
    if (op == NULL) {
        return;
    }
    for (size_t i = 0; i < op->count; i++) {
        for (size_t k = 0; k < LISTS; k++) {
            scan_position_free(&op->sources[i].lists[k].to);
            buf_free(&op->sources[i].lists[k].page);
        }
        buf_free(&op->sources[i].sums);
    }
    blob_unref(op->ranges);
    scan_position_free(&op->from);
    free(op);
}

static uint16_t partition_of(const struct coordinator *co, uint32_t slot) {
    return slot_partition((uint16_t)slot, co->core->conf.partitions);
}

static bool is_wanted(const struct op_differences *op, uint32_t database) {
    return op->all_databases ? database != DATABASE_SCRIPTS : database == op->database;
}

static bool is_only_strict(const struct coordinator *co, const struct op_differences *op) {
    return !op->all_databases && database_set_has(&co->core->strictness.strict, op->database);
}

/* True if a strict database that is compared lies in `partition`. */
static bool has_strict(const struct coordinator *co, const struct op_differences *op,
                       uint16_t partition) {
    const struct database_set *strict = &co->core->strictness.strict;
    for (uint32_t database = 0;
         strict->count > 0 && (database = database_set_next(strict, database)) < DATABASE_MOST;
         database++) {
        if (is_wanted(op, database) && partition_of(co, strictness_slot(database)) == partition) {
            return true;
        }
    }
    return false;
}

/* ---- counting -------------------------------------------------------------------------------- */

/* The rows of `member`; NULL if it does not count. */
static const struct difference_list *rows_of(const struct op_differences *op, uint16_t member) {
    const struct source *source = member < op->count ? &op->sources[member] : NULL;
    const bool is_done = source != NULL && source->counts && !source->is_awaited &&
                         (op->skips_sync || op->stage >= STAGE_SYNC);
    return is_done && source->lists[LIST_ROWS].is_there ? &source->lists[LIST_ROWS] : NULL;
}

static uint32_t count_listed(const struct op_differences *op, const uint16_t *homes, size_t count) {
    uint32_t listed = 0;
    for (size_t i = 0; i < count; i++) {
        listed += rows_of(op, homes[i]) != NULL;
    }
    return listed;
}

static bool is_certain(const struct coordinator *co, const struct op_differences *op,
                       uint16_t partition, bool is_strict) {
    uint16_t members[RING_MAX_MEMBERS];
    struct silence silence = {.home_count =
                                  placement_quorum(co->placement, partition, is_strict, members),
                              .is_strict = is_strict};
    const size_t count = is_strict
                             ? silence.home_count
                             : placement_list(co->placement, partition, members, RING_MAX_MEMBERS);
    for (size_t i = 0; i < count; i++) {
        const bool is_home = i < silence.home_count;
        const bool has_answered =
            is_home ? rows_of(op, members[i]) != NULL
                    : members[i] < op->count && op->sources[members[i]].lists[LIST_HINTS].is_there;
        if (!has_answered) {
            tally_note_silent(co, &op->write, members[i], is_home, &silence);
        }
    }
    return tally_is_certain(co, &op->write, &silence);
}

static bool is_certain_in_all_regions(const struct coordinator *co, const struct op_differences *op,
                                      uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N];
    struct silence silence = {.home_count = placement_homes(co->placement, partition, homes)};
    for (size_t i = 0; i < silence.home_count; i++) {
        if (rows_of(op, homes[i]) == NULL) {
            tally_note_silent(co, &op->write, homes[i], true, &silence);
        }
    }
    return tally_is_certain(co, &op->write, &silence);
}

/* The least counts of all partitions up to `last_slot`. */
static void count_copies(const struct coordinator *co, const struct op_differences *op,
                         uint16_t last_slot, struct client_reply *reply) {
    uint16_t homes[PREFLIST_MAX_N];
    reply->number = reply->wait.near = PREFLIST_MAX_N;
    for (uint32_t i = partition_of(co, op->from.slot); i <= partition_of(co, last_slot); i++) {
        const uint16_t partition = (uint16_t)i;
        const bool is_sure =
            (is_only_strict(co, op) || is_certain(co, op, partition, false)) &&
            (!has_strict(co, op, partition) || is_certain(co, op, partition, true)) &&
            (!tally_spans_regions(co) || is_certain_in_all_regions(co, op, partition));
        const uint32_t all =
            count_listed(op, homes, placement_homes(co->placement, partition, homes));
        const uint32_t near =
            count_listed(op, homes, placement_near(co->placement, partition, homes));
        reply->number = least(reply->number, is_sure ? all : 0);
        reply->wait.near = (uint16_t)least(reply->wait.near, near);
    }
}

/* ---- comparing ------------------------------------------------------------------------------- */

/* The page has been checked. */
static void advance_list(const struct coordinator *co, struct difference_list *list) {
    list->has_entry = list->at < buf_len(&list->page) &&
                      scan_page_next(resp_slice_of(&list->page), &list->at, &list->entry) == RD_OK;
    if (list->has_entry) {
        list->slot =
            slot_of_key(co->core->conf.partitioner, list->entry.key.data, list->entry.key.len);
    }
}

static struct difference_list *list_at(struct op_differences *op, size_t i) {
    return &op->sources[i / LISTS].lists[i % LISTS];
}

/* How far all lists reach; NULL: there is none. */
static const struct scan_position *find_shortest(struct op_differences *op) {
    const struct scan_position *to = NULL;
    for (size_t i = 0; i < (size_t)op->count * LISTS; i++) {
        const struct difference_list *list = list_at(op, i);
        if (list->is_there && (to == NULL || scan_position_compare(&list->to, to) < 0)) {
            to = &list->to;
        }
    }
    return to;
}

/* The list whose entry comes first; NULL: none has one. */
static const struct difference_list *find_first(struct op_differences *op) {
    const struct difference_list *first = NULL;
    for (size_t i = 0; i < (size_t)op->count * LISTS; i++) {
        const struct difference_list *list = list_at(op, i);
        if (list->has_entry && (first == NULL || key_order(list->slot, list->entry.key, first->slot,
                                                           first->entry.key) < 0)) {
            first = list;
        }
    }
    return first;
}

static bool is_at(const struct difference_list *list, struct resp_slice key) {
    return list->has_entry && resp_slice_equal(list->entry.key, key);
}

/* Moves all lists behind the entry of `first`. True if one of them has something else of its key,
 * or a home replica that counts has nothing. */
static bool pass_key(const struct coordinator *co, struct op_differences *op,
                     const struct difference_list *first) {
    const struct scan_entry entry = first->entry;
    uint16_t homes[PREFLIST_MAX_N];
    const size_t home_count = placement_homes(co->placement, partition_of(co, first->slot), homes);
    bool differs = false;
    for (size_t i = 0; i < home_count; i++) {
        const struct difference_list *rows = rows_of(op, homes[i]);
        differs |= rows != NULL && !is_at(rows, entry.key);
    }
    for (size_t i = 0; i < (size_t)op->count * LISTS; i++) {
        struct difference_list *list = list_at(op, i);
        if (is_at(list, entry.key)) {
            differs |= !resp_slice_equal(list->entry.object, entry.object);
            advance_list(co, list);
        }
    }
    return differs;
}

static enum rd_err compare(const struct coordinator *co, struct op_differences *op,
                           const struct scan_position *to, struct buf *keys) {
    const struct difference_list *first = NULL;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < (size_t)op->count * LISTS; i++) {
        advance_list(co, list_at(op, i));
    }
    while (err == RD_OK && (first = find_first(op)) != NULL &&
           scan_position_passed(to, first->slot, first->entry.key)) {
        const struct resp_slice key = first->entry.key;
        if (pass_key(co, op, first) && is_wanted(op, database_of(key))) {
            err = client_reply_add_key(keys, key);
        }
    }
    return err;
}

void op_differences_finish(struct coordinator *co, struct request *request) {
    struct op_differences *op = request->differences;
    const struct scan_position *to = find_shortest(op);
    struct client_reply *reply = coordinator_reply_new(co, RD_OK);
    if (reply != NULL && to != NULL) {
        count_copies(co, op, (uint16_t)least(to->slot, op->last_slot), reply);
        reply->cursor = (uint64_t)to->slot << CLIENT_CURSOR_SLOT_SHIFT;
        reply->after_key = blob_ref(to->key);
        reply->wait.is_at_end = to->slot > op->last_slot;
        reply->err = compare(co, op, to, &reply->keys);
    }
    coordinator_finish(co, request, reply);
}

void op_differences_give_up(struct coordinator *co, struct request *request) {
    coordinator_fail(co, request, RD_ENOQUORUM, "replicas have moved meanwhile");
}

/* ---- sums ------------------------------------------------------------------------------------ */

static struct resp_slice ranges_of(const struct op_differences *op) {
    return (struct resp_slice){op->ranges->bytes, op->ranges->len};
}

static uint64_t end_position(const struct op_differences *op) {
    return (op->last_slot + UINT64_C(1)) * SLOT_POSITIONS;
}

static bool is_ahead(const struct op_differences *op, struct position_range range) {
    const struct blob *key = op->from.key;
    const uint64_t position =
        key != NULL ? key_position(op->from.slot, (struct resp_slice){key->bytes, key->len})
                    : op->from.slot * SLOT_POSITIONS;
    return range.end > position && range.first < end_position(op);
}

static bool is_compared(const struct op_differences *op, uint16_t member) {
    return member < op->count && op->sources[member].is_home && op->sources[member].counts;
}

static bool is_known_to_all(const struct op_differences *op, size_t i) {
    for (uint16_t member = 0; member < op->count; member++) {
        if (is_compared(op, member) &&
            !range_sums_are_known(resp_slice_of(&op->sources[member].sums), i)) {
            return false;
        }
    }
    return true;
}

static bool differs_in(const struct coordinator *co, const struct op_differences *op,
                       uint16_t partition, size_t i, unsigned part) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t home_count = placement_homes(co->placement, partition, homes);
    uint64_t lowest = UINT64_MAX, highest = 0;
    for (size_t k = 0; k < home_count; k++) {
        if (is_compared(op, homes[k])) {
            const uint64_t sum =
                range_sums_get(resp_slice_of(&op->sources[homes[k]].sums), i, part);
            lowest = least(lowest, sum);
            highest = most(highest, sum);
        }
    }
    return lowest < highest;
}

/* The last range that a list has room for takes all that is left. */
static enum rd_err keep_range(const struct op_differences *op, struct position_range range,
                              struct buf *kept) {
    const size_t count = buf_len(kept) / RANGE_BYTES;
    if (count == RANGES_MOST || !is_ahead(op, range)) {
        return RD_OK;
    }
    range.end = count + 1 == RANGES_MOST ? end_position(op) : range.end;
    return range_append(kept, range);
}

static enum rd_err keep_parts(const struct coordinator *co, const struct op_differences *op,
                              size_t i, struct buf *kept) {
    const struct position_range range = range_at(ranges_of(op), i);
    const uint64_t width = (range.end - range.first) / STORE_PARTS;
    enum rd_err err = RD_OK;
    for (unsigned k = 0; k < STORE_PARTS && err == RD_OK; k++) {
        const struct position_range part = {range.first + k * width, range.first + (k + 1) * width};
        bool differs = false;
        for (uint32_t partition = partition_of(co, key_position_slot(part.first));
             partition <= partition_of(co, key_position_slot(part.end - 1)); partition++) {
            differs |= differs_in(co, op, (uint16_t)partition, i, k);
        }
        err = differs ? keep_range(op, part, kept) : RD_OK;
    }
    return err;
}

/* Without memory the ranges stay as they are. Frees `kept`. */
static bool replace_ranges(struct op_differences *op, enum rd_err err, struct buf *kept) {
    struct blob *ranges = NULL;
    if (err == RD_OK && blob_new(buf_data(kept), buf_len(kept), &ranges) == RD_OK) {
        blob_unref(op->ranges);
        op->ranges = ranges;
    }
    buf_free(kept);
    return ranges != NULL;
}

/* All sums have come: keeps the parts that differ. True if it pays to ask for theirs. */
static bool narrow_down(const struct coordinator *co, struct op_differences *op) {
    struct buf kept = {0};
    bool is_finer = false;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < op->ranges->len / RANGE_BYTES && err == RD_OK; i++) {
        const struct position_range range = range_at(ranges_of(op), i);
        const size_t len = buf_len(&kept);
        const bool is_cut = (range.end - range.first) % STORE_PARTS == 0 && is_known_to_all(op, i);
        err = is_cut ? keep_parts(co, op, i, &kept) : keep_range(op, range, &kept);
        is_finer |= is_cut && buf_len(&kept) > len;
    }
    op->depth++;
    return replace_ranges(op, err, &kept) && is_finer && co->core->now.mono_us < op->sums_until_us;
}

static bool gives_sums(const struct coordinator *co, uint16_t member, uint64_t share_us) {
    return member == MEMBER_SELF || (peers_protocol(co->peers, member) != 0 &&
                                     peers_far_us(co->peers, member) < share_us / 2);
}

/* The first page is listed whole: for a small database that is all, in one round trip. */
static void begin_ranges(const struct coordinator *co, struct op_differences *op, bool is_first) {
    const uint64_t share_us = co->core->conf.request_timeout_ms * UINT64_C(1000) / SUMS_TIME_SHARE;
    const uint64_t width =
        (op->from.slot == op->last_slot ? 1 : FIRST_RANGE_SLOTS) * SLOT_POSITIONS;
    struct buf kept = {0};
    enum rd_err err = RD_OK;
    for (uint16_t member = 0; member < op->count; member++) {
        if (is_first || (is_compared(op, member) && !gives_sums(co, member, share_us))) {
            return;
        }
    }
    for (uint64_t first = op->from.slot * SLOT_POSITIONS / width * width;
         first < end_position(op) && err == RD_OK; first += width) {
        err = range_append(&kept, (struct position_range){first, first + width});
    }
    op->sums_until_us = co->core->now.mono_us + share_us;
    (void)replace_ranges(op, err, &kept);
}

/* ---- asking ---------------------------------------------------------------------------------- */

static uint64_t round_of(const struct op_differences *op) {
    return op->stage + (uint64_t)op->depth * STAGES;
}

static bool ask_for_list(struct coordinator *co, const struct request *request, uint16_t member) {
    const struct op_differences *op = request->differences;
    const struct scan_job_args order = {.member = MEMBER_SELF,
                                        .id = request_id(request),
                                        .round = round_of(op),
                                        .ranges = op->stage == STAGE_HINTS ? NULL : op->ranges,
                                        .sums = op->stage == STAGE_SUMS,
                                        .from = op->from,
                                        .last_slot = op->last_slot,
                                        .max_rows = SCAN_ANSWER_ROWS,
                                        .tombstones = true,
                                        .hints = op->stage == STAGE_HINTS};
    if (member == MEMBER_SELF) {
        return scan_jobs_start(co->scan_jobs, &order) == RD_OK;
    }
    struct wire_msg msg = {.kind = WIRE_SCAN};
    msg.scan.id = order.id;
    msg.scan.round = order.round;
    msg.scan.flags = WIRE_SCAN_TOMBSTONES | (order.hints ? WIRE_SCAN_HINTS : 0) |
                     (op->from.key != NULL ? WIRE_SCAN_BEHIND_KEY : 0);
    if (order.ranges != NULL) {
        msg.scan.flags |= order.sums ? WIRE_SCAN_SUMS : WIRE_SCAN_RANGES;
        msg.scan.pattern = ranges_of(op);
    }
    msg.scan.slot = op->from.slot;
    if (op->from.key != NULL) {
        msg.scan.key = (struct resp_slice){op->from.key->bytes, op->from.key->len};
    }
    msg.scan.last_slot = order.last_slot;
    msg.scan.max_rows = order.max_rows;
    return peers_say(co->peers, member, &msg);
}

static bool has_question(const struct coordinator *co, const struct op_differences *op,
                         uint16_t member) {
    if (op->stage == STAGE_HINTS) {
        return op->write.known_homes < op->write.w && !placement_is_far(co->placement, member);
    }
    return op->sources[member].is_home &&
           (op->stage == STAGE_SUMS ? op->ranges != NULL
                                    : op->stage == STAGE_ROWS || !op->skips_sync);
}

static void ask_all(struct coordinator *co, struct request *request) {
    struct op_differences *op = request->differences;
    for (uint16_t member = 0; member < op->count; member++) {
        struct source *source = &op->sources[member];
        if (source->counts && has_question(co, op, member)) {
            source->is_awaited = op->stage == STAGE_SYNC
                                     ? syncs_ask(co, member, request_id(request))
                                     : ask_for_list(co, request, member);
            source->counts = source->is_awaited;
            op->awaited += source->is_awaited;
        }
    }
}

/* Goes through the stages until a member is awaited, or ends the request. */
static void advance(struct coordinator *co, struct request *request) {
    struct op_differences *op = request->differences;
    while (op->awaited == 0 && op->stage < STAGES) {
        const bool asks_again =
            op->stage == STAGE_SUMS && op->ranges != NULL && narrow_down(co, op);
        if (asks_again || ++op->stage < STAGES) {
            ask_all(co, request);
        }
    }
    if (op->awaited == 0) {
        op_differences_finish(co, request);
    }
}

/* Other regions are asked only if this one has too few replicas, or may lack a write. */
static void choose_homes(const struct coordinator *co, struct op_differences *op,
                         uint16_t partition, uint32_t copies) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = placement_quorum(co->placement, partition, has_strict(co, op, partition), homes);
    uint32_t usable = 0;
    for (size_t i = 0; i < count; i++) {
        usable += op->sources[homes[i]].counts;
    }
    if (usable < copies || tally_spans_regions(co)) {
        count = placement_homes(co->placement, partition, homes);
    }
    for (size_t i = 0; i < count; i++) {
        op->sources[homes[i]].is_home = true;
    }
}

static enum rd_err find_range(const struct coordinator *co, struct op_differences *op,
                              const struct client_request *client) {
    const bool is_whole =
        !op->all_databases && database_is_whole(co->core->conf.partitioner, op->database);
    const uint16_t first = is_whole ? strictness_slot(op->database) : 0;
    op->last_slot = is_whole ? first : SLOT_COUNT - 1;
    const uint16_t slot =
        (uint16_t)least(most(client->cursor >> CLIENT_CURSOR_SLOT_SHIFT, first), op->last_slot);
    scan_position_slot(&op->from, slot);
    const struct resp_slice after = {client->key, client->key_len};
    return client->key != NULL ? scan_position_key(&op->from, slot, after) : RD_OK;
}

void op_differences_start(struct coordinator *co, struct request *request,
                          const struct client_request *client) {
    const uint16_t count = co->members->count;
    struct op_differences *op = calloc(1, sizeof *op + count * sizeof *op->sources);
    request->differences = op;
    if (op != NULL) {
        *op = (struct op_differences){.write = tally_describe_write(co, request, client),
                                      .all_databases = client->all_databases,
                                      .skips_sync = client->wait.skips_sync,
                                      .database = client->database,
                                      .count = count};
    }
    if (op == NULL || find_range(co, op, client) != RD_OK) {
        coordinator_finish(co, request, NULL);
        return;
    }
    if (!placement_is_known(co->placement)) {
        op_differences_give_up(co, request);
        return;
    }
    for (uint16_t member = 0; member < count; member++) {
        op->sources[member].counts =
            coordinator_healthy(co, member) && !member_is_filling(&co->members->items[member]);
    }
    for (uint32_t i = partition_of(co, op->from.slot); i <= partition_of(co, op->last_slot); i++) {
        choose_homes(co, op, (uint16_t)i, client->copies);
    }
    begin_ranges(co, op, client->cursor == 0 && client->key == NULL);
    ask_all(co, request);
    advance(co, request);
}

/* ---- answers --------------------------------------------------------------------------------- */

static bool is_awaited(const struct op_differences *op, uint16_t member) {
    return member < op->count && op->sources[member].is_awaited;
}

static void settle(struct op_differences *op, uint16_t member, bool counts) {
    struct source *source = &op->sources[member];
    op->awaited -= source->is_awaited;
    source->is_awaited = false;
    source->counts = counts;
}

static bool is_sound(const struct coordinator *co, const struct op_differences *op,
                     const struct scan_answer *answer) {
    const struct scan_position end = {.slot = (uint16_t)(op->last_slot + 1)};
    if (op->stage == STAGE_SUMS) {
        return answer->err == RD_OK &&
               buf_len(&answer->page) == op->ranges->len / RANGE_BYTES * RANGE_SUMS_BYTES;
    }
    return answer->err == RD_OK && scan_position_compare(&op->from, &answer->to) < 0 &&
           scan_position_compare(&answer->to, &end) <= 0 &&
           scan_page_check(resp_slice_of(&answer->page), co->core->conf.partitioner, &op->from,
                           &answer->to) == RD_OK;
}

void op_differences_listed(struct coordinator *co, struct request *request,
                           struct scan_answer *answer) {
    struct op_differences *op = request->differences;
    if (op->stage >= STAGE_SYNC || answer->round != round_of(op) ||
        !is_awaited(op, answer->member)) {
        co->core->stats.late_answers++;
        return;
    }
    struct source *source = &op->sources[answer->member];
    const bool is_good = is_sound(co, op, answer);
    if (is_good && op->stage == STAGE_SUMS) {
        buf_free(&source->sums);
        source->sums = answer->page;
        answer->page = (struct buf){0};
    } else if (is_good) {
        source->lists[op->stage == STAGE_HINTS ? LIST_HINTS : LIST_ROWS] =
            (struct difference_list){.is_there = true, .to = answer->to, .page = answer->page};
        answer->to = (struct scan_position){0};
        answer->page = (struct buf){0};
    }
    settle(op, answer->member, is_good);
    advance(co, request);
}

void op_differences_synced(struct coordinator *co, struct request *request, uint16_t member,
                           bool synced) {
    struct op_differences *op = request->differences;
    if (op->stage == STAGE_SYNC && is_awaited(op, member)) {
        settle(op, member, synced);
        advance(co, request);
    }
}

void op_differences_lost(struct coordinator *co, struct request *request, uint16_t member) {
    if (member < request->differences->count) {
        settle(request->differences, member, false);
        advance(co, request);
    }
}

void op_differences_review(struct coordinator *co, struct request *request) {
    struct op_differences *op = request->differences;
    for (uint16_t member = 0; member < op->count; member++) {
        if (is_awaited(op, member) && !coordinator_may_answer(co, member)) {
            settle(op, member, false);
        }
    }
    advance(co, request);
}
