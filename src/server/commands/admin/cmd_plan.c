/* DYNCLUSTER PLAN: what a change of members would move; see replication/rebalance/outlook.h. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/core/strictness.h"
#include "replication/node/node.h"
#include "server/clients/calls/call.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"
#include "server/config/config.h"
#include "server/describe.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/store.h"

/* The number of an option, 1 to `most`. False: the error is written. */
static bool read_number(struct call *call, size_t i, const char *name, int most, uint32_t *out) {
    int64_t number;
    if (!call_arg_i64(call, i, &number)) {
        return false;
    }
    if (number < 1 || number > most) {
        call_errorf(call, "ERR %s must be 1 to %d", name, most);
        return false;
    }
    *out = (uint32_t)number;
    return true;
}

/* What comes behind JOIN and the number of nodes. False: the error is written. */
static bool read_options(struct call *call, struct outlook_change *change) {
    for (size_t i = 4; i < call->argc; i += 2) {
        if (i + 1 == call->argc) {
            call_error(call, "ERR syntax error");
            return false;
        }
        const struct resp_slice *value = &call->argv[i + 1];
        if (call_arg_is(call, i, "vnodes")) {
            if (!read_number(call, i + 1, "VNODES", RING_MAX_VNODES, &change->vnodes)) {
                return false;
            }
        } else if (call_arg_is(call, i, "group")) {
            if (call_server(call)->config->replica_group == 0) {
                call_error(call, "ERR this cluster has no replica groups: leave out GROUP");
                return false;
            }
            if (!read_number(call, i + 1, "GROUP", RING_MAX_GROUP, &change->group)) {
                return false;
            }
        } else if (call_arg_is(call, i, "zone") && value->len < sizeof change->zone) {
            snprintf(change->zone, sizeof change->zone, "%.*s", (int)value->len,
                     (const char *)value->data);
        } else {
            call_error(call, "ERR syntax error");
            return false;
        }
    }
    if (node_live(driver_node(call_server(call)->driver))->conf->has_regions &&
        strcspn(change->zone, "/") == 0) {
        call_error(call, "ERR this cluster has regions: add ZONE REGION/ZONE, or ZONE REGION for "
                         "nodes in a new zone each");
        return false;
    }
    return true;
}

static bool read_change(struct call *call, struct outlook_change *change) {
    static const char *const words[] = {[OUTLOOK_JOIN] = "join",
                                        [OUTLOOK_LEAVE] = "leave",
                                        [OUTLOOK_REMOVE] = "remove",
                                        [OUTLOOK_REPLACE] = "replace",
                                        [OUTLOOK_REPLICAS] = "replicas"};
    size_t kind = 0;
    while (kind < sizeof words / sizeof words[0] && !call_arg_is(call, 2, words[kind])) {
        kind++;
    }
    if (kind == sizeof words / sizeof words[0] ||
        (kind != OUTLOOK_JOIN && kind != OUTLOOK_REPLICAS && call->argc != 4)) {
        call_error(call, "ERR syntax error");
        return false;
    }
    *change = (struct outlook_change){.kind = (enum outlook_kind)kind};
    if (kind != OUTLOOK_JOIN) {
        return true;
    }
    int64_t joining;
    if (!call_arg_i64(call, 3, &joining)) {
        return false;
    }
    if (joining < 1 || joining > RING_MAX_MEMBERS) {
        call_errorf(call, "ERR 1 to %d nodes can join", RING_MAX_MEMBERS);
        return false;
    }
    change->joining = (uint32_t)joining;
    return read_options(call, change);
}

/* Nodes without an id are numbered. */
static void write_node(struct resp_writer *w, const struct outlook *outlook, uint16_t index) {
    char name[32];
    size_t first = 0;
    if (index == OUTLOOK_NOBODY) {
        resp_write_null(w);
        return;
    }
    if (!outlook->nodes[index].fresh) {
        describe_id(&outlook->nodes[index].id, w);
        return;
    }
    while (!outlook->nodes[first].fresh) {
        first++;
    }
    snprintf(name, sizeof name, "new-%zu", index - first + 1);
    resp_write_text(w, name);
}

static void write_moves(struct resp_writer *w, const struct outlook *outlook, double key_bytes) {
    resp_write_text(w, "moves");
    resp_write_array(w, outlook->move_count);
    for (size_t i = 0; i < outlook->move_count; i++) {
        const struct outlook_move *move = &outlook->moves[i];
        resp_write_map(w, 5);
        resp_write_text(w, "from");
        write_node(w, outlook, move->from);
        resp_write_text(w, "to");
        write_node(w, outlook, move->to);
        resp_write_figure(w, "partitions", move->partitions);
        resp_write_figure(w, "keys", move->keys);
        resp_write_figure(w, "bytes", (uint64_t)((double)move->keys * key_bytes));
    }
}

static void write_balance(struct resp_writer *w, const struct outlook *outlook) {
    resp_write_text(w, "balance");
    resp_write_array(w, outlook->node_count);
    for (uint16_t i = 0; i < outlook->node_count; i++) {
        resp_write_map(w, 3);
        resp_write_text(w, "id");
        write_node(w, outlook, i);
        resp_write_figure(w, "before", outlook->nodes[i].before);
        resp_write_figure(w, "after", outlook->nodes[i].after);
    }
}

/* The most keys that one node gives, or gets: the others are done before it. */
static uint64_t busiest(const struct outlook *outlook) {
    uint64_t most = 0;
    for (uint16_t node = 0; node < outlook->node_count; node++) {
        uint64_t gives = 0, gets = 0;
        for (size_t i = 0; i < outlook->move_count; i++) {
            gives += outlook->moves[i].from == node ? outlook->moves[i].keys : 0;
            gets += outlook->moves[i].to == node ? outlook->moves[i].keys : 0;
        }
        most = gives > most ? gives : most;
        most = gets > most ? gets : most;
    }
    return most;
}

static void write_majority(struct resp_writer *w, const char *name, struct outlook_majority of) {
    char text[32];
    snprintf(text, sizeof text, "%u of %u", of.needed, of.replicas);
    resp_write_text(w, name);
    resp_write_text(w, text);
}

/* As replica_table_warn_of_loss, from the present counts to those of `table`. */
static bool find_warning(const struct node *node, const char *table,
                         char out[REPLICA_TABLE_WARNING_BYTES]) {
    struct replicas_view now;
    struct replica_table before, after;
    node_replicas(node, &now);
    return replica_table_parse(resp_slice_text(now.table), &before) == NULL &&
           replica_table_parse(resp_slice_text(table), &after) == NULL &&
           replica_table_warn_of_loss(&before, &after, out);
}

/* What the figures of a join do not say. `whole_keys`: of all whole databases. */
static void write_join_notes(struct resp_writer *w, uint64_t whole_keys) {
    resp_write_text(w, "guess");
    resp_write_textf(w,
                     "The new nodes have no ids yet, and placement depends on those. So moves, "
                     "keys, bytes and eta-s are guesses%s",
                     whole_keys > 0 ? ": each whole database may move with all its keys, or stay"
                                    : "");
    if (whole_keys > 0) {
        resp_write_text(w, "warning");
        resp_write_textf(w,
                         "New nodes give no room to the %" PRIu64 " key%s of whole databases, "
                         "such as database 0 of standalone-port: each replica keeps all of a "
                         "database. DYNCLUSTER SPREAD spreads keys over all nodes",
                         whole_keys, whole_keys == 1 ? "" : "s");
    }
}

/* `whole_keys`: as above if nodes are to join; else NULL. */
static void write_plan(struct call *call, const struct outlook *outlook, const char *table,
                       const uint64_t *whole_keys) {
    const struct server *server = call_server(call);
    struct resp_writer *w = call_reply(call);
    struct store_stats stats = {0};
    store_stats(driver_store(server->driver), &stats);
    const uint64_t uncompressed = stats.row_bytes + stats.saved_bytes;
    double key_bytes = stats.live_keys == 0 ? 0 : (double)uncompressed / (double)stats.live_keys;
    double rate = (double)server->config->handoff_rate;
    const bool has_majorities = outlook->after.replicas != 0;
    char warning[REPLICA_TABLE_WARNING_BYTES];
    const bool warns = has_majorities && find_warning(driver_node(server->driver), table, warning);
    const unsigned notes = whole_keys != NULL ? 1U + (*whole_keys > 0) : 0;
    resp_write_map(w, has_majorities ? 10U + warns : 6U + notes);
    resp_write_figure(w, "partitions", outlook->partitions);
    resp_write_figure(w, "keys", outlook->keys);
    resp_write_figure(w, "bytes", (uint64_t)((double)outlook->keys * key_bytes));
    resp_write_figure(w, "eta-s",
                      rate == 0 ? 0 : (uint64_t)((double)busiest(outlook) * key_bytes / rate + 1));
    write_moves(w, outlook, key_bytes);
    write_balance(w, outlook);
    if (whole_keys != NULL) {
        write_join_notes(w, *whole_keys);
    }
    if (has_majorities) {
        write_majority(w, "strict-needs-before", outlook->before);
        write_majority(w, "strict-needs-during", outlook->during);
        write_majority(w, "strict-needs-after", outlook->after);
        resp_write_figure(w, "strict-crosses-regions", outlook->is_far);
    }
    if (warns) {
        resp_write_text(w, "warning");
        resp_write_text(w, warning);
    }
}

#define COUNTS_AT_ONCE 16

/* A plan while it waits for the sizes of the whole databases: this node may hold none of them. */
struct planning {
    struct outlook_change change;
    char table[REPLICA_TABLE_TEXT_BYTES];
    uint32_t next_database; /* to be counted; DATABASE_MOST: none is left */
    unsigned open;          /* counts that are on their way */
    enum rd_err err;        /* why one could not be sent */
    uint64_t all_whole_keys;
    uint64_t whole_keys[]; /* by partition */
};

static enum call_progress conclude(struct call *call, struct planning *planning) {
    const struct node *node = driver_node(call_server(call)->driver);
    const struct resp_slice subject = planning->change.kind == OUTLOOK_REPLICAS
                                          ? resp_slice_text(planning->table)
                                          : call->argv[3];
    struct outlook outlook;
    char why[OUTLOOK_REASON_BYTES];
    planning->change.whole_keys = planning->whole_keys;
    enum rd_err err = node_plan(node, &planning->change, subject, &outlook, why);
    if (err == RD_OK && planning->err != RD_OK) {
        call_fail(call, planning->err, "this node cannot count the keys now: ask another one");
    } else if (err == RD_OK) {
        write_plan(call, &outlook, planning->table,
                   planning->change.kind == OUTLOOK_JOIN ? &planning->all_whole_keys : NULL);
    } else if (err == RD_ECONF) {
        call_errorf(call, "ERR a cluster has 1 to %d members", RING_MAX_MEMBERS);
    } else {
        call_fail(call, err, why);
    }
    outlook_free(&outlook);
    return CALL_DONE;
}

static enum call_progress count_more(struct call *call, struct planning *planning) {
    while (planning->err == RD_OK && planning->open < COUNTS_AT_ONCE &&
           planning->next_database < DATABASE_MOST) {
        struct client_request request = {.op = CLIENT_COUNT, .database = planning->next_database};
        planning->next_database =
            config_database_after(call_server(call)->config, request.database);
        planning->err = call_submit(call, request.database, &request);
        planning->open += planning->err == RD_OK;
    }
    return planning->open > 0 ? CALL_WAITS : conclude(call, planning);
}

static enum call_progress on_counted(struct call *call, uint32_t database,
                                     struct client_reply *reply) {
    const struct server *server = call_server(call);
    struct planning *planning = call->state;
    const uint16_t slot = strictness_slot(database);
    /* A plan is needed most while nodes are down, when a strict database may refuse to count. */
    const uint64_t keys = reply->err == RD_OK
                              ? reply->number
                              : store_above_in_slot(driver_store(server->driver), slot);
    planning->whole_keys[slot_partition(slot, (uint32_t)server->config->partitions)] += keys;
    planning->all_whole_keys += keys;
    planning->open--;
    return count_more(call, planning);
}

enum call_progress cmd_dyncluster_plan(struct call *call) {
    const struct config *config = call_server(call)->config;
    struct planning *planning =
        calloc(1, sizeof *planning + (size_t)config->partitions * sizeof planning->whole_keys[0]);
    call->state = planning;
    call->free_state = free;
    call->on_reply = on_counted;
    if (planning == NULL || call_keep_args(call) != RD_OK) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    if (!read_change(call, &planning->change) ||
        (planning->change.kind == OUTLOOK_REPLICAS &&
         !words_join(call, 3, planning->table, sizeof planning->table))) {
        return CALL_DONE;
    }
    if (!database_is_whole(config->partitioner, 0)) {
        planning->next_database = config_database_after(config, 0);
    }
    return count_more(call, planning);
}
