/* DYNCLUSTER: the cluster as an operator looks at it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/node/node.h"
#include "replication/values/ring/preflist.h"
#include "replication/values/ring/slot.h"
#include "server/clients/calls/call.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"
#include "server/commands/keys/cmd_select.h"
#include "server/describe.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"

/* Programs read fields by their place, too: new ones come at the end. */
static void write_member(struct resp_writer *w, const struct member_view *member,
                         bool at_standalone_port) {
    const uint16_t plain = at_standalone_port ? member->sentinel.standalone_port : 0;
    const uint16_t tls = at_standalone_port ? member->sentinel.standalone_tls_port : 0;
    resp_write_map(w,
                   11 + (member->group != 0) + (member->tls_port != 0) + (plain != 0) + (tls != 0));
    resp_write_text(w, "id");
    describe_id(&member->id, w);
    resp_write_text(w, "address");
    describe_address(&member->address, w);
    resp_write_text(w, "cluster-port");
    resp_write_int(w, member->cluster_port);
    resp_write_text(w, "zone");
    resp_write_text(w, member->zone);
    resp_write_text(w, "vnodes");
    resp_write_int(w, member->vnodes);
    resp_write_text(w, "state");
    resp_write_text(w, describe_state(member->state));
    resp_write_text(w, "status");
    resp_write_text(w, describe_status(member->status));
    resp_write_text(w, "partitions");
    resp_write_int(w, member->partitions);
    resp_write_text(w, "hints-pending");
    resp_write_int(w, (int64_t)member->hints_pending);
    resp_write_text(w, "last-heard-ms");
    resp_write_int(w, (int64_t)member->heard_ms);
    resp_write_text(w, "level");
    resp_write_int(w, (int64_t)member->level);
    if (member->group != 0) {
        resp_write_text(w, "replica-group");
        resp_write_int(w, member->group);
    }
    if (member->tls_port != 0) {
        resp_write_text(w, "tls-port");
        resp_write_int(w, member->tls_port);
    }
    if (plain != 0) {
        resp_write_text(w, "standalone-port");
        resp_write_int(w, plain);
    }
    if (tls != 0) {
        resp_write_text(w, "standalone-tls-port");
        resp_write_int(w, tls);
    }
}

enum call_progress cmd_dyncluster_nodes(struct call *call) {
    const struct node *node = driver_node(call_server(call)->driver);
    struct instant now = clock_now();
    size_t count = *node_live(node)->member_count, shown = 0;
    struct member_view member;
    for (size_t i = 0; i < count; i++) {
        node_member(node, i, now, &member);
        shown += !member.twice;
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, shown);
    for (size_t i = 0; i < count; i++) {
        node_member(node, i, now, &member);
        if (!member.twice) {
            write_member(w, &member, call->client != NULL && call->client->at_standalone_port);
        }
    }
    return CALL_DONE;
}

static void write_hints(struct resp_writer *w, const struct member_view *member, uint64_t now_ms) {
    uint64_t since = member->hint_oldest_ms;
    resp_write_map(w, 6);
    resp_write_text(w, "id");
    describe_id(&member->id, w);
    resp_write_text(w, "address");
    describe_address(&member->address, w);
    resp_write_text(w, "state");
    resp_write_text(w, describe_state(member->state));
    resp_write_text(w, "hints");
    resp_write_int(w, (int64_t)member->hints_pending);
    resp_write_text(w, "bytes");
    resp_write_int(w, (int64_t)member->hint_bytes);
    resp_write_text(w, "oldest-ms");
    resp_write_int(w, since > 0 && since < now_ms ? (int64_t)(now_ms - since) : 0);
}

enum call_progress cmd_dyncluster_hints(struct call *call) {
    const struct node *node = driver_node(call_server(call)->driver);
    struct instant now = clock_now();
    size_t count = *node_live(node)->member_count, owed = 0;
    struct member_view member;
    for (size_t i = 0; i < count; i++) {
        node_member(node, i, now, &member);
        owed += member.hints_pending > 0;
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, owed);
    for (size_t i = 0; i < count; i++) {
        node_member(node, i, now, &member);
        if (member.hints_pending > 0) {
            write_hints(w, &member, now.wall_us / 1000);
        }
    }
    return CALL_DONE;
}

static void write_partition(struct resp_writer *w, const struct node *node, uint16_t partition,
                            const struct node_id *ids) {
    uint16_t list[PREFLIST_MAX_N];
    uint32_t partitions = node_live(node)->conf->partitions;
    const size_t count = node_homes(node, partition, list);
    uint16_t first = slot_first(partition, partitions);
    resp_write_map(w, 4);
    resp_write_text(w, "partition");
    resp_write_int(w, partition);
    resp_write_text(w, "first-slot");
    resp_write_int(w, first);
    resp_write_text(w, "last-slot");
    resp_write_int(w, first + (int64_t)(SLOT_COUNT / partitions) - 1);
    resp_write_text(w, "nodes");
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        describe_id(&ids[list[i]], w);
    }
}

enum call_progress cmd_dyncluster_repair(struct call *call) {
    struct node *node = driver_node(call_server(call)->driver);
    int64_t partition = 0, partitions = node_live(node)->conf->partitions;
    bool all = call->argc == 2 || (call->argc == 3 && call_arg_is(call, 2, "all"));
    if (!all && (call->argc != 4 || !call_arg_is(call, 2, "partition"))) {
        return call_error(call, "ERR syntax error");
    }
    if (!all && !call_arg_i64(call, 3, &partition)) {
        return CALL_DONE;
    }
    if (partition < 0 || partition >= partitions) {
        return call_errorf(call, "ERR there are %lld partitions, 0 to %lld", (long long)partitions,
                           (long long)partitions - 1);
    }
    resp_write_int(call_reply(call), node_repair(node, all ? UINT32_MAX : (uint32_t)partition));
    return CALL_DONE;
}

static enum call_progress told_about_node(struct call *call, uint32_t part,
                                          struct client_reply *reply) {
    (void)part;
    return reply->err == RD_OK ? call_ok(call) : call_fail(call, reply->err, reply->text);
}

/* Has the node decide; it answers when its disk has that. */
static enum call_progress ask_to_decide(struct call *call, struct client_request *request) {
    call->on_reply = told_about_node;
    enum rd_err err = call_submit(call, 0, request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

enum call_progress cmd_dyncluster_replace(struct call *call) {
    struct client_request request = {
        .op = CLIENT_REPLACE, .key = call->argv[2].data, .key_len = call->argv[2].len};
    return ask_to_decide(call, &request);
}

#define FORCE_IS_OUTSIDE                                                                           \
    "FORCE is outside the promise of strict databases: they may lose acknowledged writes, so a "   \
    "lock or an id may be given twice"

static enum call_progress told_about_removal(struct call *call, uint32_t part,
                                             struct client_reply *reply) {
    struct server *server = call_server(call);
    char text[sizeof reply->text + sizeof FORCE_IS_OUTSIDE + 2];
    if (node_live(driver_node(server->driver))->strict_databases->count == 0) {
        return told_about_node(call, part, reply);
    }
    if (reply->err != RD_OK && strstr(reply->text, "FORCE") != NULL) {
        snprintf(text, sizeof text, "%s. " FORCE_IS_OUTSIDE, reply->text);
        return call_fail(call, reply->err, text);
    }
    if (reply->err == RD_OK && call->number != 0) {
        log_line(server->log, LOG_WARNING, "A node was removed by force. " FORCE_IS_OUTSIDE);
    }
    return told_about_node(call, part, reply);
}

static enum call_progress ask_to_remove(struct call *call, struct client_request *request) {
    call->number = request->forced;
    call->on_reply = told_about_removal;
    const enum rd_err err = call_submit(call, 0, request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static enum call_progress remove_region(struct call *call) {
    if (call->argc < 4 || call->argc > 5 || (call->argc == 5 && !call_arg_is(call, 4, "force"))) {
        return call_error(call, "ERR syntax error");
    }
    struct client_request request = {.op = CLIENT_REMOVE,
                                     .key = call->argv[3].data,
                                     .key_len = call->argv[3].len,
                                     .forced = call->argc == 5,
                                     .of_region = true};
    return ask_to_remove(call, &request);
}

enum call_progress cmd_dyncluster_remove(struct call *call) {
    if (call_arg_is(call, 2, "region")) {
        return remove_region(call);
    }
    struct client_request request = {.op = CLIENT_REMOVE,
                                     .key = call->argv[2].data,
                                     .key_len = call->argv[2].len,
                                     .forced = call->argc > 3};
    int64_t losing = 0;
    if ((call->argc > 3 && !call_arg_is(call, 3, "force")) || call->argc == 5 || call->argc > 6 ||
        (call->argc == 6 && !call_arg_is(call, 4, "losing"))) {
        return call_error(call, "ERR syntax error");
    }
    if (call->argc == 6 && !call_arg_i64(call, 5, &losing)) {
        return CALL_DONE;
    }
    if (losing < 0 || losing > SLOT_COUNT) {
        return call_errorf(call, "ERR LOSING wants a number of partitions, 0 to %d", SLOT_COUNT);
    }
    request.losing = (uint32_t)losing;
    return ask_to_remove(call, &request);
}

enum call_progress cmd_dyncluster_strict(struct call *call) {
    const struct server *server = call_server(call);
    struct client_request request = {.op = CLIENT_STRICT};
    if (!database_of_arg(call, 2, &request.database)) {
        return CALL_DONE;
    }
    if (!database_is_whole(server->config->partitioner, request.database)) {
        return call_error(call, "ERR database 0 can be strict only with 'partitioner database'. "
                                "For that of standalone-port, send this command to that port");
    }
    if (database_set_has(node_live(driver_node(server->driver))->strict_databases,
                         request.database)) {
        return call_ok(call);
    }
    return ask_to_decide(call, &request);
}

enum call_progress cmd_dyncluster_replicas(struct call *call) {
    char text[REPLICA_TABLE_TEXT_BYTES];
    if (!words_join(call, 2, text, sizeof text)) {
        return CALL_DONE;
    }
    struct client_request request = {
        .op = CLIENT_SET_REPLICAS, .key = text, .key_len = strlen(text)};
    return ask_to_decide(call, &request);
}

enum call_progress cmd_dyncluster_ring(struct call *call) {
    const struct node *node = driver_node(call_server(call)->driver);
    int64_t first = 0, end = node_live(node)->conf->partitions;
    if (call->argc != 2) {
        if (call->argc != 4 || !call_arg_is(call, 2, "partition")) {
            return call_error(call, "ERR syntax error");
        }
        int64_t partition = 0;
        if (!call_arg_i64(call, 3, &partition)) {
            return CALL_DONE;
        }
        if (partition < 0 || partition >= end) {
            return call_errorf(call, "ERR there are %lld partitions, 0 to %lld", (long long)end,
                               (long long)end - 1);
        }
        first = partition;
        end = partition + 1;
    }
    size_t members = *node_live(node)->member_count;
    struct node_id *ids = malloc(members * sizeof(*ids));
    if (ids == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    for (size_t i = 0; i < members; i++) {
        struct member_view member;
        node_member(node, i, clock_now(), &member);
        ids[i] = member.id;
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, (size_t)(end - first));
    for (int64_t partition = first; partition < end; partition++) {
        write_partition(w, node, (uint16_t)partition, ids);
    }
    free(ids);
    return CALL_DONE;
}

enum call_progress cmd_dyncluster_join(struct call *call) {
    struct node_address seed;
    if (!config_parse_seed(&call->argv[2], &seed)) {
        return call_error(call, "ERR the address must be HOST:CLUSTER-PORT");
    }
    enum rd_err err = node_join(driver_node(call_server(call)->driver), &seed);
    return err == RD_OK ? ask_to_decide(call, &(struct client_request){.op = CLIENT_JOIN})
                        : call_fail(call, err, "this node belongs to a cluster already");
}

enum call_progress cmd_dyncluster_leave(struct call *call) {
    return ask_to_decide(call, &(struct client_request){.op = CLIENT_LEAVE});
}

static void write_count(struct resp_writer *w, const char *name, int64_t count) {
    resp_write_text(w, name);
    if (count < 0) {
        resp_write_null(w);
    } else {
        resp_write_int(w, count);
    }
}

static void write_transfer(struct resp_writer *w, const struct node *node,
                           const struct transfer_view *moves, const struct transfer_pace *pace,
                           struct instant now) {
    struct member_view from, to;
    node_member(node, moves->from, now, &from);
    node_member(node, moves->to, now, &to);
    resp_write_map(w, 10);
    write_count(w, "partition", moves->partition);
    resp_write_text(w, "from");
    describe_id(&from.id, w);
    resp_write_text(w, "to");
    describe_id(&to.id, w);
    resp_write_text(w, "state");
    resp_write_text(w, moves->state);
    write_count(w, "keys", moves->keys);
    write_count(w, "keys-done", (int64_t)moves->keys_done);
    write_count(w, "bytes-done", (int64_t)moves->bytes_done);
    write_count(w, "keys-per-s", (int64_t)pace->keys_per_s);
    write_count(w, "bytes-per-s", (int64_t)pace->bytes_per_s);
    write_count(w, "eta-s", pace->eta_s);
}

enum call_progress cmd_dyncluster_transfers(struct call *call) {
    const struct node *node = driver_node(call_server(call)->driver);
    struct instant now = clock_now();
    struct transfer_view moves;
    struct node_health health;
    size_t count = 0;
    for (uint32_t p = 0; p < node_live(node)->conf->partitions; p++) {
        count += node_transfer(node, (uint16_t)p, &moves);
    }
    node_health(node, now, &health);
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, count);
    for (uint32_t p = 0; p < node_live(node)->conf->partitions; p++) {
        if (node_transfer(node, (uint16_t)p, &moves)) {
            write_transfer(w, node, &moves, &health.pace, now);
        }
    }
    return CALL_DONE;
}
