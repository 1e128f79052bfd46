/* SENTINEL: what clients ask to find a node that serves. clients/pubsub/sentinel.h chooses it.
 *
 * As in Redis, an instance is described by a map whose values are all strings. */
#include <string.h>

#include "server/clients/call.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/describe.h"
#include "server/driver.h"
#include "server/server.h"

/* Clients know this code as "ask the next Sentinel". */
#define NO_MASTER "IDONTKNOW this node does not serve, or reaches too few others: ask another node"

static bool uses_tls(const struct call *call) {
    return call->client != NULL && call->client->tls != NULL;
}

/* A node that listens on all addresses learns its own from its peers. Without any, it is the one
 * that the client has connected to: "host:port" or "[host]:port". */
static void write_host(struct call *call, const struct member_view *member) {
    const char *local = call->client != NULL ? call->client->local_address : "";
    const char *colon = strrchr(local, ':');
    if (member->address.host[0] != '\0' || !member->self || colon == NULL) {
        resp_write_text(call_reply(call), member->address.host);
        return;
    }
    const size_t bracket = local[0] == '[';
    resp_write_bulk(call_reply(call), local + bracket, (size_t)(colon - local) - 2 * bracket);
}

static void write_number(struct resp_writer *w, const char *field, uint64_t value) {
    resp_write_text(w, field);
    resp_write_bulk_int(w, (int64_t)value);
}

#define INSTANCE_FIELDS 4

/* The fields that masters and Sentinels share, except for the name. */
static void write_instance(struct call *call, const struct member_view *member, const char *flags) {
    struct resp_writer *w = call_reply(call);
    resp_write_text(w, "ip");
    write_host(call, member);
    write_number(w, "port", sentinel_port(member, uses_tls(call)));
    resp_write_text(w, "runid");
    describe_id(&member->id, w);
    resp_write_text(w, "flags");
    resp_write_text(w, flags);
}

/* True if the client can use member `index`, which is then in `out`, as another Sentinel. */
static bool find_other_sentinel(const struct call *call, size_t index, struct member_view *out) {
    node_member(driver_node(call_server(call)->driver), index, clock_now(), out);
    return !out->self && out->status != MEMBER_REMOVED && sentinel_port(out, uses_tls(call)) != 0;
}

static size_t count_other_sentinels(const struct call *call) {
    size_t count = 0;
    struct member_view member;
    for (size_t i = 0; i < *node_live(driver_node(call_server(call)->driver))->member_count; i++) {
        count += find_other_sentinel(call, i, &member);
    }
    return count;
}

static void write_master(struct call *call, struct resp_slice name,
                         const struct member_view *master) {
    struct resp_writer *w = call_reply(call);
    resp_write_map(w, 1 + INSTANCE_FIELDS + 4);
    resp_write_text(w, "name");
    resp_write_bulk(w, name.data, name.len);
    write_instance(call, master, "master");
    resp_write_text(w, "role-reported");
    resp_write_text(w, "master");
    write_number(w, "num-slaves", 0);
    write_number(w, "num-other-sentinels", count_other_sentinels(call));
    write_number(w, "quorum", 1); /* each node decides alone */
}

/* Finds the master that the command names. False: the error is written. */
static bool find_named_master(struct call *call, struct member_view *out) {
    struct server *server = call_server(call);
    sentinel_note_name(&call->clients->sentinel, call->argv[2]);
    if (!sentinel_find_master(server, uses_tls(call), out)) {
        call_error(call, NO_MASTER);
        return false;
    }
    return true;
}

enum call_progress cmd_sentinel_get_master_addr(struct call *call) {
    struct member_view master;
    if (find_named_master(call, &master)) {
        resp_write_array(call_reply(call), 2);
        write_host(call, &master);
        resp_write_bulk_int(call_reply(call), sentinel_port(&master, uses_tls(call)));
    }
    return CALL_DONE;
}

enum call_progress cmd_sentinel_master(struct call *call) {
    struct member_view master;
    if (find_named_master(call, &master)) {
        write_master(call, call->argv[2], &master);
    }
    return CALL_DONE;
}

/* Without a master the list is empty: redis-py asks the next node then, but not after an error. */
enum call_progress cmd_sentinel_masters(struct call *call) {
    struct server *server = call_server(call);
    struct member_view master;
    struct resp_deferred list;
    struct resp_slice name;
    const char *rest = server->config->sentinel_master_names;
    const bool found = sentinel_find_master(server, uses_tls(call), &master);
    call->clients->sentinel.in_use = true;
    resp_write_open(call_reply(call), &list);
    while (found && sentinel_next_name(&rest, &name)) {
        write_master(call, name, &master);
    }
    resp_write_close_array(call_reply(call), &list);
    return CALL_DONE;
}

/* Clients check that a replica says so in ROLE, and no node does. Without any they read from the
 * master. */
enum call_progress cmd_sentinel_replicas(struct call *call) {
    resp_write_array(call_reply(call), 0);
    return CALL_DONE;
}

enum call_progress cmd_sentinel_sentinels(struct call *call) {
    struct resp_writer *w = call_reply(call);
    struct member_view member;
    resp_write_array(w, count_other_sentinels(call));
    for (size_t i = 0; i < *node_live(driver_node(call_server(call)->driver))->member_count; i++) {
        if (find_other_sentinel(call, i, &member)) {
            resp_write_map(w, 1 + INSTANCE_FIELDS);
            resp_write_text(w, "name");
            describe_id(&member.id, w);
            write_instance(call, &member,
                           member.state == MEMBER_UP ? "sentinel" : "s_down,sentinel,disconnected");
        }
    }
    return CALL_DONE;
}
