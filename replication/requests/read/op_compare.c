/* Both ends of COMPARE. See op_compare.h.
 *
 * Invariants: (1) the place of a compare in the table is the lowest byte of its id; (2) the reads of one that is in the table have not been
 * answered; (3) of those that are open nothing but the keys is known: rows are looked at when the turn ends, many at once, since most of the time
 * would else be spent waiting for memory. */
#include "replication/requests/read/op_compare.h"

#include <assert.h>
#include <string.h>

#include "base/bounds.h"
#include "base/prefetch.h"
#include "replication/requests/common/coordinator.h"
#include "replication/requests/read/op_read.h"
#include "replication/values/object_elements.h"
#include "replication/values/ring/slot.h"
#include "replication/version/codec.h"

#define LONGEST_KEY 512 /* others are worth a request of their own */
#define LONGEST_ROW (GLANCES_BYTES / 4)
static_assert(GLANCES_MAX <= ROWS_PREFETCHED, "they are fetched at once");
static_assert(GLANCES_MAX <= 64, "compare.decoded has a bit for each");
#define PLACE_MASK (COMPARES_MAX - 1)
#define SHORTEST_PATIENCE_US 2000

/* ---- the table ------------------------------------------------------------------------------------ */

void op_compare_init(struct compares *compares, struct coordinator *co) {
    /* Peers may still answer what this process asked in its last life: see coordinator_init. */
    *compares = (struct compares){.co = co, .number = co->generations[0], .due_us = UINT64_MAX};
}

static void forget(struct compares *compares, struct compare *compare) {
    compares->items[compare->id & PLACE_MASK] = NULL;
    compares->open -= !compare->asked;
    while (compares->end > 0 && compares->items[compares->end - 1] == NULL)
        compares->end--;
    pool_give(&compares->spare, compare);
}

void op_compare_free(struct compares *compares) {
    for (uint16_t i = 0; i < compares->end; i++) {
        struct compare *compare = compares->items[i];
        if (compare == NULL)
            continue;
        for (uint32_t k = 0; k < GLANCES_MAX; k++)
            if ((compare->decoded >> k & 1) != 0)
                object_free(&compare->objects[k]);
        free(compare->reads);
        free(compare);
    }
    pool_free(&compares->spare);
    *compares = (struct compares){0};
}

/* A new one in the first place that is free; NULL: there is none, or no memory. */
static struct compare *open_new(struct compares *compares, uint16_t member) {
    uint16_t place = 0;
    while (place < compares->end && compares->items[place] != NULL)
        place++;
    if (place == COMPARES_MAX)
        return NULL;
    struct compare *compare = pool_take(&compares->spare, sizeof(*compare));
    if (compare == NULL)
        return NULL;
    compare->reads = effects_glances_new(compares->co->core->effects);
    if (compare->reads == NULL) {
        pool_give(&compares->spare, compare);
        return NULL;
    }
    compare->id = ++compares->number * COMPARES_MAX + place;
    compare->member = member;
    compare->asked = false;
    compare->decoded = 0;
    compare->patience_us = UINT64_MAX;
    compare->len = 0;
    compares->items[place] = compare;
    compares->newest = place;
    compares->end = place == compares->end ? place + 1 : compares->end;
    compares->open++;
    return compare;
}

/* ---- keys on the wire ----------------------------------------------------------------------------- */

/* What a key takes besides its bytes, at most: the digest, the slot, its length. */
#define COMPARE_HEAD_BYTES (8 + 2 + VARINT_MAX_BYTES)

/* Appends a key to those of the frame. It may lie there already, further behind. */
static void put_key(struct compare *compare, uint64_t digest, const struct row_name *row) {
    uint8_t *at = compare->keys + compare->len;
    struct resp_slice key = row->key;
    bytes_put_u64(at, digest);
    bytes_put_u16(at + 8, row->slot);
    at += 10 + varint_write(at + 10, key.len);
    if (key.len > 0)
        memmove(at, key.data, key.len);
    compare->len = (size_t)(at - compare->keys) + key.len;
}

/* Takes the first key off `left`. */
static bool take_key(struct resp_slice *left, uint64_t *digest, struct row_name *row) {
    struct resp_slice slot;
    if (!take_word(left, digest) || !take_bytes(left, 2, &slot) || !take_string(left, &row->key))
        return false;
    row->slot = bytes_get_u16(slot.data);
    return row->slot < SLOT_COUNT;
}

/* Takes them all, and has memory bring their rows closer, `whole` or only their digests. Returns
 * how many; 0 if they cannot be understood. */
static uint32_t take_keys(const struct core *core, struct resp_slice left, bool whole,
                          uint64_t digests[GLANCES_MAX], struct row_name rows[GLANCES_MAX]) {
    uint32_t count = 0;
    for (; left.len > 0; count++)
        if (count == GLANCES_MAX || !take_key(&left, &digests[count], &rows[count]))
            return 0;
    if (core->view.prefetch != NULL)
        core->view.prefetch(core->view.arg, rows, count, whole);
    return count;
}

static bool is_same(const uint8_t *same, uint32_t i) {
    return (same[i / 8] >> i % 8 & 1) != 0;
}

/* ---- reads that begin ----------------------------------------------------------------------------- */

/* Of the key's other homes the one that answers fastest, as in op_read.c, and of equals the one that is going to be asked anyway. MEMBER_NONE if none is
 * healthy. */
static uint16_t choose(const struct compares *compares, uint16_t partition, uint64_t *patience_us) {
    const struct coordinator *co = compares->co;
    const struct compare *newest = compares->items[compares->newest];
    uint16_t homes[PREFLIST_MAX_N], best = MEMBER_NONE;
    uint32_t quickest = UINT32_MAX;
    uint64_t timeout_us = core_request_us(co->core);
    size_t count = placement_near(co->placement, partition, homes);
    for (size_t i = 0; i < count; i++) {
        if (homes[i] == MEMBER_SELF || !peers_healthy(co->peers, homes[i]) ||
            member_is_filling(&co->members->items[homes[i]]))
            continue;
        uint32_t slowness = peers_slowness(co->peers, homes[i]);
        uint64_t p99 = latency_p99_us(peers_latency(co->peers, homes[i]), timeout_us / 10);
        *patience_us = 2 * p99 < *patience_us ? 2 * p99 : *patience_us;
        if (slowness < quickest || (slowness == quickest && newest != NULL && !newest->asked &&
                                    newest->member == homes[i])) {
            quickest = slowness;
            best = homes[i];
        }
    }
    return best;
}

/* One that is open for `member` and has room for the read. */
static struct compare *open_for(struct compares *compares, uint16_t member, size_t key_len) {
    for (uint16_t i = 0, seen = 0; i < compares->end && seen < compares->open; i++) {
        struct compare *compare = compares->items[i];
        if (compare == NULL || compare->asked)
            continue;
        seen++;
        if (compare->member == member && compare->reads->count < GLANCES_MAX &&
            compare->len + COMPARE_HEAD_BYTES + key_len <= COMPARE_KEYS_BYTES)
            return compare;
    }
    return open_new(compares, member);
}

/* Adds a read; `digest` means nothing until the row has been looked at. */
static void add(struct compares *compares, struct compare *compare, struct glance_asker asker,
                const struct row_name *row, uint64_t digest) {
    put_key(compare, digest, row);
    compare->reads->items[compare->reads->count++].asker = asker;
    compares->reads++;
}

/* True if the client wants to hear two homes, of which this node is one. */
static bool is_for_two(const struct coordinator *co, const struct client_request *client,
                       uint16_t partition) {
    uint32_t r = client->r != 0 ? client->r : co->core->conf.r;
    uint16_t homes[PREFLIST_MAX_N];
    return r >= 2 && !client->monotonic && !client->thorough &&
           coordinator_is_home(co, partition) &&
           (r == 2 || placement_near(co->placement, partition, homes) == 2);
}

bool op_compare_start(struct compares *compares, const struct client_request *client,
                      bool *thorough) {
    const struct coordinator *co = compares->co;
    struct core *core = co->core;
    struct row_name row = {.key = {client->key, client->key_len}};
    uint64_t patience_us = core_request_us(core) / 4;
    if (core->view.peek == NULL || row.key.len > LONGEST_KEY)
        return false;
    row.slot = slot_of_key(core->conf.partitioner, row.key.data, row.key.len);
    uint16_t partition = slot_partition(row.slot, core->conf.partitions);
    if (!is_for_two(co, client, partition))
        return false;
    if (core->conf.read_repair && prng_chance(&core->prng, 1, READ_CHECKED_SHARE)) {
        *thorough = true;
        return false;
    }
    uint16_t member = choose(compares, partition, &patience_us);
    struct compare *compare =
        member == MEMBER_NONE ? NULL : open_for(compares, member, row.key.len);
    if (compare == NULL)
        return false;
    add(compares, compare, (struct glance_asker){client->tag, client->brief}, &row, 0);
    compare->patience_us = patience_us < compare->patience_us ? patience_us : compare->patience_us;
    return true;
}

/* ---- reads that end ------------------------------------------------------------------------------- */

/* Leaves a read to op_read. Its time has begun when it was first asked about. */
static void pass_on(struct coordinator *co, struct glance_asker asker, struct resp_slice key,
                    uint64_t since_us, bool thorough) {
    const struct requester from = {.tag = asker.tag};
    struct request *request;
    enum rd_err err = coordinator_open(co, REQUEST_READ, &from, key.data, key.len, &request);
    if (err != RD_OK) {
        coordinator_turn_away(co, &from, err, rd_err_text(err));
        return;
    }
    request->started_us = since_us;
    coordinator_deadline_at(co, request, since_us + core_request_us(co->core));
    request->read.ask_all = thorough;
    request->read.brief = asker.brief;
    op_read_start(co, request, 2, false);
}

void op_compare_show(struct coordinator *co, uint64_t tag, struct resp_slice key,
                     struct object *object) {
    struct client_reply *reply = NULL;
    struct blob *name = NULL;
    hlc_seen(&co->core->hlc, object_newest_stamp(object));
    if (blob_new(key.data, key.len, &name) == RD_OK)
        reply = op_read_show(co, name, object);
    if (reply != NULL) {
        reply->is_own_copy = reply->object.count == 0 && !object_has_gaps(&reply->object);
        effects_reply(co->core->effects, tag, reply);
    } else {
        coordinator_turn_away(co, &(struct requester){.tag = tag}, RD_ENOMEM,
                              rd_err_text(RD_ENOMEM));
    }
    object_free(object);
    blob_unref(name);
}

/* Answers the reads whose bit is set in `same`, and passes the others on. Those that are answered
 * with a glance stay in compare->reads. */
static void end_reads(struct compares *compares, struct compare *compare, const uint8_t *same,
                      bool thorough) {
    struct coordinator *co = compares->co;
    struct client_glances *reads = compare->reads;
    struct resp_slice left = {compare->keys, compare->len};
    struct row_name row;
    uint32_t count = reads->count;
    uint64_t digest, since_us = compare->asked ? compare->asked_us : co->core->now.mono_us;
    compares->reads -= count;
    reads->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool whole = take_key(&left, &digest, &row);
        assert(whole);
        (void)whole;
        bool decoded = (compare->decoded >> i & 1) != 0;
        if (!is_same(same, i))
            pass_on(co, reads->items[i].asker, row.key, since_us, thorough);
        else if (decoded)
            op_compare_show(co, reads->items[i].asker.tag, row.key, &compare->objects[i]);
        else
            reads->items[reads->count++] = reads->items[i];
        if (decoded)
            object_free(&compare->objects[i]);
    }
}

static void end(struct compares *compares, struct compare *compare, const uint8_t *same,
                bool thorough) {
    end_reads(compares, compare, same, thorough);
    effects_glances(compares->co->core->effects, compare->reads);
    forget(compares, compare);
}

static const uint8_t nothing[GLANCES_MAX / 8];

enum copied { COPIED, NO_ROOM, NOT_PLAIN };

/* Keeps what memory has of a row for the compare's next read; `*digest`: 0 if there is none. */
static enum copied copy_row(struct coordinator *co, const struct row_name *name,
                            struct compare *compare, uint64_t *digest) {
    const struct core *core = co->core;
    struct client_glances *reads = compare->reads;
    struct client_glance *out = &reads->items[reads->count].glance;
    struct object_glance seen = {0};
    struct peeked_row row;
    if (!replica_peek(co->replica, name, &row) ||
        (core->conf.holds_read_leases && co->hooks.has_open_write(co->hooks.arg, name)))
        return NOT_PLAIN;
    *out = (struct client_glance){0};
    *digest = row.digest;
    if (row.bytes.data == NULL)
        return COPIED;
    if (object_glance(row.bytes.data, row.bytes.len, core->now.wall_us / 1000, &seen) != RD_OK) {
        struct object *object = &compare->objects[reads->count];
        if (peeked_row_open(&row, object) != RD_OK)
            return NOT_PLAIN;
        compare->decoded |= UINT64_C(1) << reads->count;
        return COPIED;
    }
    if (seen.count > 1 || row.bytes.len > LONGEST_ROW)
        return NOT_PLAIN;
    if (row.bytes.len > GLANCES_BYTES - reads->used)
        return NO_ROOM;
    uint8_t *copy = memcpy(reads->bytes + reads->used, row.bytes.data, row.bytes.len);
    reads->used += (uint32_t)row.bytes.len;
    out->object = (struct resp_slice){copy, row.bytes.len};
    out->digest = row.digest;
    out->found = seen.found;
    if (seen.found)
        out->value = (struct resp_slice){copy + (seen.value.data - row.bytes.data), seen.value.len};
    hlc_seen(&co->core->hlc, seen.stamp);
    return COPIED;
}

/* Looks at the rows. What is not plain is left to op_read, and what has no room to another compare. */
static void look(struct compares *compares, struct compare *compare) {
    struct coordinator *co = compares->co;
    struct client_glances *reads = compare->reads;
    struct compare *rest = NULL;
    struct row_name rows[GLANCES_MAX];
    uint64_t digests[GLANCES_MAX], digest;
    uint32_t count =
        take_keys(co->core, (struct resp_slice){compare->keys, compare->len}, true, digests, rows);
    assert(count == reads->count);
    compares->reads -= count;
    reads->count = 0;
    compare->len = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct glance_asker asker = reads->items[i].asker;
        enum copied copied = rest != NULL ? NO_ROOM : copy_row(co, &rows[i], compare, &digest);
        if (copied == COPIED)
            add(compares, compare, asker, &rows[i], digest);
        else if (copied == NO_ROOM &&
                 (rest != NULL || (rest = open_new(compares, compare->member)) != NULL))
            add(compares, rest, asker, &rows[i], 0);
        else
            pass_on(co, asker, rows[i].key, co->core->now.mono_us, false);
    }
    if (rest != NULL)
        rest->patience_us = compare->patience_us;
}

static void ask(struct compares *compares, struct compare *compare) {
    struct coordinator *co = compares->co;
    look(compares, compare);
    if (compare->reads->count == 0) {
        end(compares, compare, nothing, false);
        return;
    }
    struct wire_msg msg = {.kind = WIRE_COMPARE};
    msg.compare.id = compare->id;
    msg.compare.keys = (struct resp_slice){compare->keys, compare->len};
    if (!peers_say(co->peers, compare->member, &msg)) {
        end(compares, compare, nothing, false);
        return;
    }
    compares->open--;
    compare->asked = true;
    compare->asked_us = co->core->now.mono_us;
    compare->due_us =
        compare->asked_us +
        (compare->patience_us > SHORTEST_PATIENCE_US ? compare->patience_us : SHORTEST_PATIENCE_US);
    if (compare->due_us < compares->due_us)
        compares->due_us = compare->due_us;
}

void op_compare_ask(struct compares *compares) {
    while (compares->open > 0) /* asking may open another one, at any place */
        for (uint16_t i = 0; i < compares->end; i++)
            if (compares->items[i] != NULL && !compares->items[i]->asked)
                ask(compares, compares->items[i]);
}

void op_compare_lost(struct compares *compares, uint16_t member) {
    for (uint16_t i = 0; i < compares->end; i++) {
        struct compare *compare = compares->items[i];
        if (compare != NULL && compare->asked && compare->member == member)
            end(compares, compare, nothing, false);
    }
}

void op_compare_tick(struct compares *compares) {
    struct coordinator *co = compares->co;
    uint64_t now = co->core->now.mono_us;
    compares->due_us = UINT64_MAX;
    for (uint16_t i = 0; i < compares->end; i++) {
        struct compare *compare = compares->items[i];
        if (compare == NULL || !compare->asked)
            continue;
        if (compare->due_us <= now) {
            peers_answered(co->peers, compare->member, 2 * (now - compare->asked_us));
            end(compares, compare, nothing, true);
        } else if (compare->due_us < compares->due_us) {
            compares->due_us = compare->due_us;
        }
    }
}

enum rd_err op_compare_answer(struct compares *compares, uint16_t member,
                              const struct wire_msg *msg) {
    struct coordinator *co = compares->co;
    uint64_t id = msg->compare_answer.id;
    struct resp_slice same = msg->compare_answer.same;
    struct compare *compare = compares->items[id & PLACE_MASK];
    if (compare == NULL || compare->id != id || !compare->asked || compare->member != member) {
        co->core->stats.late_answers++;
        return RD_OK;
    }
    if (same.len != (compare->reads->count + 7) / 8)
        return RD_EPROTO;
    peers_answered(co->peers, member, co->core->now.mono_us - compare->asked_us);
    peers_served_at_once(co->peers, member, compare->asked_us);
    end(compares, compare, same.data, false);
    return RD_OK;
}

/* ---- the home that is asked ----------------------------------------------------------------------- */

/* True if this node's row, as it lies in memory, has the digest, or there is none and the digest is 0. Whatever is not known at once is no. */
static bool has_same(const struct coordinator *co, const struct row_name *name, uint64_t digest) {
    const struct core *core = co->core;
    struct peeked_row row;
    return placement_is_home(co->placement, slot_partition(name->slot, core->conf.partitions)) &&
           replica_peek(co->replica, name, &row) && row.digest == digest;
}

enum rd_err op_compare_asked(struct compares *compares, uint16_t member,
                             const struct wire_msg *msg) {
    struct coordinator *co = compares->co;
    uint8_t same[GLANCES_MAX / 8] = {0};
    struct wire_msg answer = {.kind = WIRE_COMPARE_ANSWER};
    struct row_name rows[GLANCES_MAX];
    uint64_t digests[GLANCES_MAX];
    uint32_t count = take_keys(co->core, msg->compare.keys, false, digests, rows);
    if (count == 0)
        return RD_EPROTO;
    bool can_tell = placement_is_known(co->placement);
    for (uint32_t i = 0; can_tell && i < count; i++)
        if (has_same(co, &rows[i], digests[i]))
            same[i / 8] |= (uint8_t)(1u << i % 8);
    answer.compare_answer.id = msg->compare.id;
    answer.compare_answer.same = (struct resp_slice){same, (count + 7) / 8};
    peers_say(co->peers, member, &answer);
    return RD_OK;
}

void op_compare_check(const struct compares *compares) {
    uint32_t open = 0, reads = 0;
    assert(compares->end == 0 || compares->items[compares->end - 1] != NULL);
    for (uint16_t i = 0; i < compares->end; i++) {
        const struct compare *compare = compares->items[i];
        if (compare == NULL)
            continue;
        assert((compare->id & PLACE_MASK) == i && compare->reads->count > 0);
        assert(!compare->asked || compare->due_us >= compares->due_us);
        open += !compare->asked;
        reads += compare->reads->count;
    }
    assert(open == compares->open && reads == compares->reads);
}
