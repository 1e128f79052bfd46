/* Looking at one key from outside: DYNSIBLINGS (what a read finds), DYNREPLICAS (what each replica holds), DYNPREFLIST (who
 * should hold it). */
#include <inttypes.h>
#include <stdlib.h>

#include "replication/node/node.h"
#include "replication/values/lifetime.h"
#include "replication/values/object.h"
#include "replication/values/ring/preflist.h"
#include "replication/version/hlc.h"
#include "server/clients/calls/call.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"
#include "server/commands/keys/replica_value.h"
#include "server/commands/keys/sibling_list.h"
#include "server/describe.h"
#include "server/driver.h"
#include "server/server.h"

/* ---- DYNSIBLINGS ------------------------------------------------------------------------------------ */

static void write_slice(struct resp_writer *w, struct resp_slice bytes) {
    if (bytes.data != NULL) {
        resp_write_bulk(w, bytes.data, bytes.len);
    } else {
        resp_write_null(w);
    }
}

/* One entry; `sibling` NULL: the tombstone. Those of a collection say what they belong to. */
static void write_sibling(struct resp_writer *w, const struct object *object,
                          const struct element_sibling *sibling, const struct sibling_view *view,
                          const struct buf *clock) {
    bool collects = sibling != NULL && sibling->kind != KIND_STRING;
    resp_write_map(w, collects ? 8 : 6);
    if (collects) {
        resp_write_text(w, "type");
        resp_write_text(w, view->type);
        resp_write_text(w, "element");
        write_slice(w, view->element);
    }
    resp_write_text(w, "value");
    sibling_view_write(w, view);
    resp_write_text(w, "dot");
    if (sibling != NULL) {
        describe_dot(&sibling->dot, w);
    } else {
        resp_write_null(w);
    }
    resp_write_text(w, "clock");
    resp_write_bulk(w, buf_data(clock), buf_len(clock));
    resp_write_text(w, "time");
    resp_write_int(w,
                   (int64_t)hlc_wall_ms(sibling != NULL ? sibling->stamp : object->deleted_stamp));
    resp_write_text(w, "expires");
    if (view->expires_ms != 0) {
        resp_write_int(w, (int64_t)view->expires_ms);
    } else {
        resp_write_null(w);
    }
    resp_write_text(w, "tombstone");
    resp_write_bool(w, sibling == NULL);
}

static bool is_element(const struct sibling_view *view, struct resp_slice name) {
    return view->element.data != NULL && resp_slice_compare(view->element, name) == 0;
}

static enum call_progress write_siblings(struct call *call, const struct client_reply *read,
                                         const struct element_sibling *siblings, size_t count) {
    const struct object *object = &read->object;
    unsigned kinds = 0;
    for (size_t i = 0; i < count; i++) {
        kinds |= 1U << siblings[i].kind;
    }
    if (replica_value_is_denied(call, kinds)) {
        return CALL_DONE;
    }
    struct buf clock = {0};
    enum rd_err err = describe_version(&object->version, &clock);
    if (err != RD_OK) {
        buf_free(&clock);
        return call_fail(call, err, NULL);
    }
    struct resp_writer *w = call_reply(call);
    struct sibling_view view = {0};
    struct resp_deferred shown;
    resp_write_open(w, &shown);
    if (count == 0 && !object_is_empty(object) && call->argc == 2) {
        write_sibling(w, object, NULL, &view, &clock);
    }
    for (size_t i = 0; i < count; i++) {
        const struct element_sibling *sibling = &siblings[i];
        if (sibling_view(sibling, &view) && (call->argc == 2 || is_element(&view, call->argv[2]))) {
            write_sibling(w, object, sibling, &view, &clock);
        }
    }
    resp_write_close_array(w, &shown);
    buf_free(&clock);
    return CALL_DONE;
}

static enum call_progress siblings_reply(struct call *call, uint32_t part,
                                         struct client_reply *reply) {
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    return sibling_list(call, reply,
                        &(struct sibling_request){true, call->argc > 2 ? 2 : 0, write_siblings});
}

static enum call_progress ask(struct call *call, enum client_op op,
                              enum call_progress (*on_reply)(struct call *, uint32_t,
                                                             struct client_reply *)) {
    const struct resp_slice *key = &call->argv[1];
    struct client_request request = {
        .op = op,
        .key = key->data,
        .key_len = key->len,
        .values_proto = op == CLIENT_REPLICAS && call->number != 0 ? (uint8_t)call->proto : 0};
    call->on_reply = on_reply;
    enum rd_err err = call_submit(call, 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

enum call_progress cmd_dynsiblings(struct call *call) {
    if (call->argc > 3) {
        return call_error(call, "ERR wrong number of arguments for 'dynsiblings' command");
    }
    if (call_keep_args(call) != RD_OK) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    return ask(call, CLIENT_READ, siblings_reply);
}

/* ---- DYNREPLICAS ------------------------------------------------------------------------------------ */

static const char *replica_state_text(enum replica_state state) {
    switch (state) {
    case REPLICA_OK:
        return "ok";
    case REPLICA_NOT_FOUND:
        return "not-found";
    case REPLICA_FAILED:
        return "failed";
    default:
        return "no-answer";
    }
}

static enum call_progress replicas_reply(struct call *call, uint32_t part,
                                         struct client_reply *reply) {
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    if (call->number != 0 && replica_value_is_denied(call, replica_value_kinds(call, reply))) {
        return CALL_DONE;
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, reply->report_count);
    for (size_t i = 0; i < reply->report_count; i++) {
        const struct replica_report *report = &reply->reports[i];
        resp_write_map(w, call->number != 0 ? 7 + REPLICA_VALUE_FIELDS : 7);
        resp_write_text(w, "node");
        describe_id(&report->node, w);
        resp_write_text(w, "address");
        describe_address(&report->address, w);
        resp_write_text(w, "role");
        resp_write_text(w, report->home ? "home" : "fallback");
        resp_write_text(w, "state");
        resp_write_text(w, replica_state_text(report->state));
        resp_write_text(w, "siblings");
        resp_write_int(w, report->siblings);
        resp_write_text(w, "clock");
        resp_write_bulk(w, buf_data(&report->clock), buf_len(&report->clock));
        resp_write_text(w, "digest");
        resp_write_textf(w, "%016" PRIx64, report->digest);
        if (call->number != 0) {
            replica_value_write(call, reply, i);
        }
    }
    return CALL_DONE;
}

enum call_progress cmd_dynreplicas(struct call *call) {
    if (call->argc > 3 || (call->argc == 3 && !call_arg_is(call, 2, "values"))) {
        return call_error(call, "ERR syntax error");
    }
    call->number = call->argc == 3;
    if (call->number != 0 && call_keep_args(call) != RD_OK) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    return ask(call, CLIENT_REPLICAS, replicas_reply);
}

/* ---- DYNPREFLIST ------------------------------------------------------------------------------------ */

/* As node_preflist, with the home replicas of other regions behind the near ones. `list` has room
 * for all members. */
static size_t list_all_regions(const struct node *node, uint16_t partition, uint16_t *list,
                               size_t *homes) {
    uint16_t far[PREFLIST_MAX_N];
    const size_t far_count = node_far_homes(node, partition, far);
    const size_t count =
        node_preflist(node, partition, list, *node_live(node)->member_count - far_count, homes);
    memmove(list + *homes + far_count, list + *homes, (count - *homes) * sizeof(*list));
    memcpy(list + *homes, far, far_count * sizeof(*list));
    *homes += far_count;
    return count + far_count;
}

#define LOOKUP_FIELDS 3

/* What the status page needs to judge the answers of the replicas. */
static void write_lookup_fields(struct resp_writer *w, const struct node *node,
                                struct resp_slice key) {
    const struct node_conf *conf = node_live(node)->conf;
    const bool is_strict =
        database_set_has(node_live(node)->strict_databases, database_selected(key));
    resp_write_text(w, "writeQuorum");
    resp_write_int(w, conf->w);
    resp_write_text(w, "isSloppy");
    resp_write_bool(w, conf->sloppy_quorum && conf->hinted_handoff && !is_strict);
    resp_write_text(w, "mayHaveMoved");
    resp_write_bool(w, spread_rule_of_key(node_live(node)->spread, key) != NULL &&
                           !spread_is_old_name(node_live(node)->spread, key));
}

enum call_progress cmd_dynpreflist(struct call *call) {
    const struct node *node = driver_node(call_server(call)->driver);
    size_t members = *node_live(node)->member_count;
    uint16_t *list = malloc(members * sizeof(*list));
    if (list == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    uint16_t slot =
        slot_of_key(node_live(node)->conf->partitioner, call->argv[1].data, call->argv[1].len);
    uint16_t partition = slot_partition(slot, node_live(node)->conf->partitions);
    size_t homes = 0;
    size_t count = list_all_regions(node, partition, list, &homes);
    struct resp_writer *w = call_reply(call);
    const bool is_lookup = call->client != NULL && call->client->lookup != LOOKUP_NONE;
    resp_write_map(w, is_lookup ? 3 + LOOKUP_FIELDS : 3);
    if (is_lookup) {
        write_lookup_fields(w, node, call->argv[1]);
    }
    resp_write_text(w, "slot");
    resp_write_int(w, slot);
    resp_write_text(w, "partition");
    resp_write_int(w, partition);
    resp_write_text(w, "nodes");
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        struct member_view member;
        node_member(node, list[i], clock_now(), &member);
        resp_write_map(w, 5);
        resp_write_text(w, "node");
        describe_id(&member.id, w);
        resp_write_text(w, "address");
        describe_address(&member.address, w);
        resp_write_text(w, "role");
        resp_write_text(w, i < homes ? "home" : "fallback");
        resp_write_text(w, "zone");
        resp_write_text(w, member.zone);
        resp_write_text(w, "state");
        resp_write_text(w, describe_state(member.state));
    }
    free(list);
    return CALL_DONE;
}
