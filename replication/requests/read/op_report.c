/* DYNREPLICAS. Replies when all have answered or the deadline has come, whichever is first. A home asks itself first: those that hold the same
 * as it does need not send it. */
#include "replication/requests/read/op_report.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/requests/read/op_read.h"
#include "replication/requests/read/tally.h"
#include "replication/values/counter.h"
#include "replication/values/object_elements.h"

#define MOST_WAITS 500 /* of one sample for tree nodes: its elements are few */

void op_report_release(struct request *request) {
    client_reply_free(request->report.reply);
    tally_free(&request->report.tally);
}

static void finish(struct coordinator *co, struct request *request) {
    struct op_report *op = &request->report;
    struct client_reply *reply = op->reply;
    size_t shown = 0;
    for (size_t i = 0; i < reply->report_count; i++) {
        struct replica_report report = reply->reports[i];
        if (report.home || report.state == REPLICA_OK)
            reply->reports[shown++] = report;
        else
            buf_free(&report.clock);
    }
    reply->report_count = shown;
    request->report.reply = NULL;
    coordinator_finish(co, request, reply);
}

bool op_report_ask(struct coordinator *co, struct request *request, uint16_t member, bool home,
                   const struct read_tally *tally) {
    if (member == MEMBER_SELF) {
        struct asker asker = request_asker(request, 0);
        return replica_read(home ? co->replica : co->hints, request->key, &asker) == RD_OK;
    }
    struct wire_msg msg = {.kind = WIRE_READ};
    msg.read.id = request_id(request);
    msg.read.digest = tally->own.digest;
    msg.read.key = (struct resp_slice){request->key->bytes, request->key->len};
    msg.read.fallback = !home;
    if (tally->by_digest)
        msg.read.brief = WIRE_BY_DIGEST;
    return peers_say(co->peers, member, &msg);
}

static void ask_others(struct coordinator *co, struct request *request) {
    struct op_report *op = &request->report;
    op->all_asked = true;
    for (uint8_t i = 0; i < op->count; i++)
        if (op->members[i] != MEMBER_SELF || i >= op->home_count)
            op->awaited +=
                op_report_ask(co, request, op->members[i], i < op->home_count, &op->tally);
}

/* One of those that were waited for is not any more. */
static void done_one(struct coordinator *co, struct request *request) {
    struct op_report *op = &request->report;
    assert(op->reply != NULL);
    if (!op->all_asked)
        ask_others(co, request);
    assert(op->awaited > 0);
    if (--op->awaited == 0)
        finish(co, request);
}

/* Lists the homes, and the healthy ones of the others in order of preference. */
static void list_nodes(const struct coordinator *co, const struct request *request,
                       struct op_report *op) {
    uint16_t list[RING_MAX_MEMBERS];
    size_t home_count;
    size_t listed = tally_list(&op->tally, co, request, 0, list, &home_count);
    op->home_count = op->count = (uint8_t)home_count;
    memcpy(op->members, list, home_count * sizeof(*list));
    for (size_t i = op->home_count; i < listed && op->count < REPORT_MAX_NODES; i++)
        if (coordinator_healthy(co, list[i]))
            op->members[op->count++] = list[i];
}

void op_report_start(struct coordinator *co, struct request *request,
                     const struct client_request *client) {
    struct op_report *op = &request->report;
    op->values_proto = client->values_proto;
    list_nodes(co, request, op);
    op->reply = coordinator_reply_new(co, RD_OK);
    if (op->reply != NULL)
        op->reply->reports = calloc(op->count + 1u, sizeof(*op->reply->reports));
    if (op->reply == NULL || op->reply->reports == NULL) {
        coordinator_finish(co, request, NULL);
        return;
    }
    op->reply->report_count = op->count;
    op->awaited = 1; /* the node itself, or nobody */
    for (uint8_t i = 0; i < op->count; i++) {
        struct replica_report *report = &op->reply->reports[i];
        const struct member *member = &co->members->items[op->members[i]];
        report->node = member->id;
        report->address = member->address;
        report->home = i < op->home_count;
        report->state = REPLICA_NO_ANSWER;
    }
    bool home = coordinator_is_home(co, request->partition);
    if (!home || !op_report_ask(co, request, MEMBER_SELF, true, &op->tally))
        done_one(co, request);
}

static void describe_clock(const struct version *version, struct buf *out) {
    for (uint32_t i = 0; i < version->count; i++) {
        const struct version_entry *entry = &version->entries[i];
        if (buf_printf(out, "%s%016llx.%u:%llu", i == 0 ? "" : " ",
                       (unsigned long long)entry->actor.incarnation, entry->actor.epoch,
                       (unsigned long long)entry->counter) != RD_OK)
            return; /* a shorter line is all there is memory for */
    }
}

/* As DYNSIBLINGS counts: an expiry is no value, and the parts of a counter are one. */
static uint32_t count_siblings(const struct object *object, uint64_t wall_ms) {
    struct object seen = {0};
    const bool is_folded =
        object_copy(object, &seen) == RD_OK && counter_fold_string(&seen, wall_ms) == RD_OK;
    const struct object *counted = is_folded ? &seen : object;
    uint32_t count = 0;
    for (uint32_t i = 0; i < counted->count; i++)
        count += counted->siblings[i].kind != KIND_TTL;
    object_free(&seen);
    return count;
}

static void fill_line(struct op_report *op, const struct read_answer *answer, bool is_own,
                      uint64_t wall_ms, struct replica_report *report) {
    struct holding holding;
    const struct object *object =
        answer->same && op->own != NULL ? &op->own->object : answer->object;
    const bool keeps = op->values_proto != 0 && answer->err == RD_OK && object != NULL;
    if (!tally_count(&op->tally, answer, is_own, &holding) ||
        (keeps && object_copy(object, &report->object) != RD_OK)) {
        report->state = REPLICA_FAILED;
        return;
    }
    report->state = answer->err == RD_ENOTFOUND ? REPLICA_NOT_FOUND : REPLICA_OK;
    report->digest = holding.digest;
    if (answer->same && op->own != NULL) {
        report->siblings = op->own->siblings;
        (void)buf_append(&report->clock, buf_data(&op->own->clock), buf_len(&op->own->clock));
    } else if (answer->object != NULL) {
        report->siblings = count_siblings(answer->object, wall_ms);
        describe_clock(&answer->object->version, &report->clock);
    }
    if (is_own)
        op->own = report;
}

/* ---- samples --------------------------------------------------------------------------------- */

/* False: no answer will come. */
static bool load_for_sample(struct coordinator *co, uint16_t member, const struct wire_msg *msg) {
    const struct asker asker = {
        .kind = ASKER_SAMPLE,
        .member = member,
        .id = msg->sample.id,
        .sample = {.proto = (uint8_t)msg->sample.proto, .is_hint = msg->sample.hint == 1}};
    struct blob *key = NULL;
    const bool is_asked =
        co->core->sample != NULL &&
        blob_new(msg->sample.key.data, msg->sample.key.len, &key) == RD_OK &&
        replica_load(asker.sample.is_hint ? co->hints : co->replica, key, &asker) == RD_OK;
    blob_unref(key);
    return is_asked;
}

/* False: no answer will come. */
static bool ask_for_sample(struct coordinator *co, const struct request *request, uint16_t member,
                           bool home) {
    const struct wire_msg msg = {.kind = WIRE_SAMPLE,
                                 .sample = {.id = request_id(request),
                                            .key = {request->key->bytes, request->key->len},
                                            .hint = !home,
                                            .proto = request->report.values_proto}};
    return member == MEMBER_SELF ? load_for_sample(co, member, &msg)
                                 : peers_say(co->peers, member, &msg);
}

/* The line whose sample is awaited from `member`; NULL: there is none. */
static struct replica_report *find_sampled(const struct op_report *op, uint16_t member) {
    for (uint8_t i = 0; i < op->count; i++)
        if (op->members[i] == member && op->reply->reports[i].awaits_sample)
            return &op->reply->reports[i];
    return NULL;
}

/* Without memory the line has no sample. */
static void take_sample(struct coordinator *co, uint16_t member, const struct wire_msg *msg) {
    struct request *request = coordinator_find(co, msg->sample.id);
    struct replica_report *report = request != NULL && request->kind == REQUEST_REPORT
                                        ? find_sampled(&request->report, member)
                                        : NULL;
    if (report != NULL) {
        report->awaits_sample = false;
        (void)buf_append(&report->sample, msg->sample.bytes.data, msg->sample.bytes.len);
        done_one(co, request);
    }
}

static void give_sample(struct coordinator *co, uint16_t member, uint64_t id,
                        struct resp_slice bytes) {
    const struct wire_msg msg = {.kind = WIRE_SAMPLE_ANSWER, .sample = {.id = id, .bytes = bytes}};
    if (member == MEMBER_SELF)
        take_sample(co, member, &msg);
    else
        (void)peers_say(co->peers, member, &msg);
}

void op_report_on_loaded(struct coordinator *co, const struct replica_answer *answer) {
    struct asker asker = answer->asker;
    struct replica *replica = asker.sample.is_hint ? co->hints : co->replica;
    struct buf sample = {0};
    enum rd_err err = RD_EIO;
    if (answer->err == RD_OK && replica_is_loaded(answer->entry)) {
        const struct tree_access trees = replica_tree_access(replica, answer->entry);
        const struct sample_input in = {.key = replica_name(answer->entry).key,
                                        .object = replica_held(answer->entry),
                                        .trees = &trees,
                                        .now_ms = co->core->now.wall_us / 1000,
                                        .proto = asker.sample.proto};
        err = co->core->sample(co->core->rmw_arg, &in, &sample);
    }
    if (!replica_lacks_nodes(err) || ++asker.sample.waits > MOST_WAITS ||
        replica_await(replica, answer->entry, &asker) != RD_OK)
        give_sample(co, asker.member, asker.id,
                    err == RD_OK ? resp_slice_of(&sample) : (struct resp_slice){0});
    buf_free(&sample);
}

enum rd_err op_report_on_frame(struct coordinator *co, uint16_t member,
                               const struct wire_msg *msg) {
    if (msg->kind == WIRE_SAMPLE_ANSWER)
        take_sample(co, member, msg);
    else if (msg->sample.proto != 2 && msg->sample.proto != 3)
        return RD_EPROTO;
    else if (!load_for_sample(co, member, msg))
        give_sample(co, member, msg->sample.id, (struct resp_slice){0});
    return RD_OK;
}

/* ---- answers --------------------------------------------------------------------------------- */

void op_report_answer(struct coordinator *co, struct request *request,
                      const struct read_answer *answer) {
    struct op_report *op = &request->report;
    for (uint8_t i = 0; i < op->count; i++) {
        struct replica_report *report = &op->reply->reports[i];
        if (op->members[i] != answer->member || report->state != REPLICA_NO_ANSWER)
            continue;
        fill_line(op, answer, answer->member == MEMBER_SELF && report->home,
                  co->core->now.wall_us / 1000, report);
        report->awaits_sample = object_has_nodes(&report->object) &&
                                ask_for_sample(co, request, answer->member, report->home);
        op->awaited += report->awaits_sample;
        done_one(co, request);
        return;
    }
}

void op_report_lost(struct coordinator *co, struct request *request, uint16_t member) {
    struct read_answer failed = {.member = member, .err = RD_ECLOSED};
    if (find_sampled(&request->report, member) != NULL)
        take_sample(co, member, &(const struct wire_msg){.sample.id = request_id(request)});
    else
        op_report_answer(co, request, &failed);
}

void op_report_expired(struct coordinator *co, struct request *request) {
    finish(co, request);
}

void op_report_check(const struct request *request) {
    const struct op_report *op = &request->report;
    assert(op->reply != NULL && op->reply->report_count == op->count);
    assert(op->home_count <= op->count && op->count <= REPORT_MAX_NODES);
    assert(op->awaited > 0 && (op->all_asked || op->awaited == 1));
}
