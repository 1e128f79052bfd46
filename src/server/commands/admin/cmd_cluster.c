/* CLUSTER: what cluster-aware clients ask, so that they send each command straight to a replica of its key.
 *
 * Every node is master of the slots whose first healthy home it is, and replica of those it holds besides. SLOTS and SHARDS may be
 * long (a range for each partition), so their encoded replies are kept until something changes.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/table/database_map.h"
#include "replication/node/node.h"
#include "replication/values/ring/database.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/master_view.h"
#include "server/config/config.h"
#include "server/describe.h"
#include "server/driver.h"
#include "server/server.h"
#include "server/topology.h"
#include "store/store.h"

/* Brings the topology up to date; on failure writes the error and returns NULL. */
static struct topology *look(struct call *call) {
    struct server *server = call_server(call);
    if (!config_shows_cluster(server->config) || call->is_mapped) {
        call_error(call, "ERR This instance has cluster support disabled");
        return NULL;
    }
    enum rd_err err =
        topology_update(call->clients->topology, driver_node(server->driver), clock_now());
    if (err != RD_OK) {
        call_fail(call, err, NULL);
        return NULL;
    }
    return call->clients->topology;
}

/* Replies what is kept, after encoding it with `encode` if nothing is. */
static enum call_progress reply_kept(struct call *call, enum topology_reply which,
                                     enum rd_err (*encode)(const struct topology *,
                                                           struct resp_writer *)) {
    struct topology *topology = look(call);
    if (topology == NULL) {
        return CALL_DONE;
    }
    struct buf *kept = topology_kept(topology, which, call->proto);
    if (buf_len(kept) == 0) {
        struct resp_writer w;
        resp_writer_init(&w, kept, call->proto);
        enum rd_err err = encode(topology, &w);
        if (err != RD_OK) {
            resp_writer_cancel(&w);
            return call_fail(call, err, NULL);
        }
        err = resp_writer_end(&w);
        if (err != RD_OK) {
            return call_fail(call, err, NULL);
        }
    }
    resp_write_raw(call_reply(call), buf_data(kept), buf_len(kept));
    return CALL_DONE;
}

/* True if the client came by TLS, and so is to be sent to the others' ports for it. */
static bool came_by_tls(const struct call *call) {
    return call->client != NULL && call->client->tls != NULL;
}

/* Who asks knows the cluster: it is sent to the port that shows each key at one node only, where
 * there is one. */
static unsigned port_of(const struct member_view *member, bool tls) {
    unsigned own = tls ? member->master_tls_port : member->master_port;
    return own != 0 ? own : tls ? member->tls_port : member->address.port;
}

/* ---- SLOTS ------------------------------------------------------------------------------------------ */

static enum rd_err encode_ports(const struct topology *topology, struct resp_writer *w, bool tls) {
    size_t count = 0, member_count = 0;
    const struct topology_range *ranges = topology_ranges(topology, &count);
    const struct member_view *members = topology_members(topology, &member_count);
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        const struct topology_range *range = &ranges[i];
        resp_write_array(w, 2 + (size_t)range->node_count);
        resp_write_int(w, range->first_slot);
        resp_write_int(w, range->last_slot);
        for (size_t j = 0; j < range->node_count; j++) {
            const struct member_view *member = &members[range->nodes[j]];
            resp_write_array(w, 4);
            resp_write_text(w, member->address.host);
            resp_write_int(w, port_of(member, tls));
            describe_id(&member->id, w);
            resp_write_map(w, 0);
        }
    }
    return RD_OK;
}

static enum rd_err encode_slots(const struct topology *topology, struct resp_writer *w) {
    return encode_ports(topology, w, false);
}

static enum rd_err encode_tls_slots(const struct topology *topology, struct resp_writer *w) {
    return encode_ports(topology, w, true);
}

enum call_progress cmd_cluster_slots(struct call *call) {
    return came_by_tls(call) ? reply_kept(call, TOPOLOGY_TLS_SLOTS, encode_tls_slots)
                             : reply_kept(call, TOPOLOGY_SLOTS, encode_slots);
}

/* ---- SHARDS ----------------------------------------------------------------------------------------- */

static void encode_shard_node(const struct member_view *member, bool first, struct resp_writer *w) {
    bool plain = member->address.port != member->tls_port;
    resp_write_map(w, 6 + (size_t)plain + (member->tls_port != 0));
    resp_write_text(w, "id");
    describe_id(&member->id, w);
    if (plain) {
        resp_write_text(w, "port");
        resp_write_int(w, port_of(member, false));
    }
    if (member->tls_port != 0) {
        resp_write_text(w, "tls-port");
        resp_write_int(w, port_of(member, true));
    }
    resp_write_text(w, "ip");
    resp_write_text(w, member->address.host);
    resp_write_text(w, "endpoint");
    resp_write_text(w, member->address.host);
    resp_write_text(w, "role");
    resp_write_text(w, first ? "master" : "replica");
    resp_write_text(w, "replication-offset");
    resp_write_int(w, 0);
    resp_write_text(w, "health");
    resp_write_text(w, member->state == MEMBER_UP ? "online" : "fail");
}

static bool is_master_of(const struct topology_range *range, size_t member) {
    return range->node_count > 0 && range->nodes[0] == member;
}

/* The next run of slots that a member is master of, from range *at on. False: there is none. */
static bool next_run(const struct topology *topology, size_t member, size_t *at, uint16_t *first,
                     uint16_t *last) {
    size_t count = 0;
    const struct topology_range *ranges = topology_ranges(topology, &count);
    while (*at < count && !is_master_of(&ranges[*at], member)) {
        ++*at;
    }
    if (*at == count) {
        return false;
    }
    *first = ranges[*at].first_slot;
    do {
        *last = ranges[(*at)++].last_slot;
    } while (*at < count && is_master_of(&ranges[*at], member));
    return true;
}

/* Writes the members that hold all slots of a master, itself first. Returns how many they are; 0 if
 * it has no slots. */
static size_t find_shard_nodes(const struct topology *topology, size_t master,
                               uint16_t out[PREFLIST_MAX_N]) {
    size_t range_count = 0, count = 0;
    const struct topology_range *ranges = topology_ranges(topology, &range_count);
    for (const struct topology_range *range = ranges; range < ranges + range_count; range++) {
        if (!is_master_of(range, master)) {
            continue;
        }
        if (count == 0) {
            count = range->node_count;
            memcpy(out, range->nodes, count * sizeof *out);
        }
        size_t kept = 0;
        for (size_t i = 0; i < count; i++) {
            if (preflist_contains(range->nodes, range->node_count, out[i])) {
                out[kept++] = out[i];
            }
        }
        count = kept;
    }
    return count;
}

static void encode_shard(const struct topology *topology, size_t master, struct resp_writer *w) {
    size_t member_count = 0;
    const struct member_view *members = topology_members(topology, &member_count);
    uint16_t nodes[PREFLIST_MAX_N], first, last;
    const size_t count = find_shard_nodes(topology, master, nodes);
    struct resp_deferred slots;
    if (count == 0 && !topology_shows(topology, master)) {
        return;
    }
    resp_write_map(w, 2);
    resp_write_text(w, "slots");
    resp_write_open(w, &slots);
    for (size_t at = 0; next_run(topology, master, &at, &first, &last);) {
        resp_write_int(w, first);
        resp_write_int(w, last);
    }
    resp_write_close_array(w, &slots);
    resp_write_text(w, "nodes");
    resp_write_array(w, count > 0 ? count : 1);
    encode_shard_node(&members[master], true, w);
    for (size_t i = 1; i < count; i++) {
        encode_shard_node(&members[nodes[i]], false, w);
    }
}

/* One shard for each master: clients keep shards by their master's address. */
static enum rd_err encode_shards(const struct topology *topology, struct resp_writer *w) {
    size_t count = 0;
    struct resp_deferred shards;
    (void)topology_members(topology, &count);
    resp_write_open(w, &shards);
    for (size_t i = 0; i < count; i++) {
        encode_shard(topology, i, w);
    }
    resp_write_close_array(w, &shards);
    return RD_OK;
}

enum call_progress cmd_cluster_shards(struct call *call) {
    return reply_kept(call, TOPOLOGY_SHARDS, encode_shards);
}

/* ---- NODES ------------------------------------------------------------------------------------------ */

static const char *node_flags(const struct member_view *member) {
    if (member->self) {
        return "myself,master";
    }
    return member->state == MEMBER_UP        ? "master"
           : member->state == MEMBER_SUSPECT ? "master,fail?"
                                             : "master,fail";
}

static enum rd_err add_slots(const struct topology *topology, size_t member, struct buf *out) {
    uint16_t first, last;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && next_run(topology, member, &at, &first, &last);) {
        err =
            first == last ? buf_printf(out, " %u", first) : buf_printf(out, " %u-%u", first, last);
    }
    return err;
}

static enum rd_err add_node_line(const struct topology *topology, const struct member_view *member,
                                 size_t index, bool tls, uint64_t wall_ms, struct buf *out) {
    char id[NODE_ID_HEX + 1];
    text_hex(member->id.bytes, sizeof(member->id.bytes), id);
    enum rd_err err =
        buf_printf(out, "%s %s:%u@%u %s - 0 %" PRIu64 " %zu %s", id, member->address.host,
                   port_of(member, tls), (unsigned)member->cluster_port, node_flags(member),
                   member->self ? 0 : wall_ms - member->heard_ms, index + 1,
                   member->state == MEMBER_DOWN ? "disconnected" : "connected");
    err = err != RD_OK ? err : add_slots(topology, index, out);
    return err != RD_OK ? err : buf_append(out, "\n", 1);
}

enum call_progress cmd_cluster_nodes(struct call *call) {
    const struct topology *topology = look(call);
    if (topology == NULL) {
        return CALL_DONE;
    }
    size_t count = 0;
    const struct member_view *members = topology_members(topology, &count);
    uint64_t wall_ms = clock_now().wall_us / 1000;
    struct buf lines = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        if (topology_shows(topology, i)) {
            err = add_node_line(topology, &members[i], i, came_by_tls(call), wall_ms, &lines);
        }
    }
    if (err == RD_OK) {
        resp_write_verbatim(call_reply(call), "txt", buf_data(&lines), buf_len(&lines));
    } else {
        call_fail(call, err, NULL);
    }
    buf_free(&lines);
    return CALL_DONE;
}

/* ---- the short ones --------------------------------------------------------------------------------- */

/* What INFO counts. An epoch is the place in the order of members, as in NODES. */
struct census {
    size_t known;   /* members that NODES shows */
    size_t masters; /* of them, those that lead a slot */
    size_t last, self;
};

/* Error: RD_ENOMEM. */
static enum rd_err take_census(const struct topology *topology, struct census *out) {
    size_t member_count = 0, range_count = 0;
    const struct member_view *members = topology_members(topology, &member_count);
    const struct topology_range *ranges = topology_ranges(topology, &range_count);
    bool *leads = calloc(member_count, sizeof(*leads));
    if (leads == NULL) {
        return RD_ENOMEM;
    }
    *out = (struct census){0};
    for (size_t i = 0; i < range_count; i++) {
        if (ranges[i].node_count > 0 && members[ranges[i].nodes[0]].state == MEMBER_UP) {
            leads[ranges[i].nodes[0]] = true;
        }
    }
    for (size_t i = 0; i < member_count; i++) {
        if (topology_shows(topology, i)) {
            out->known++;
            out->masters += leads[i];
            out->last = i + 1;
            out->self = members[i].self ? i + 1 : out->self;
        }
    }
    free(leads);
    return RD_OK;
}

enum call_progress cmd_cluster_info(struct call *call) {
    const struct topology *topology = look(call);
    if (topology == NULL) {
        return CALL_DONE;
    }
    const struct node *node = driver_node(call_server(call)->driver);
    struct node_health health;
    struct driver_stats driver = {0};
    struct census census;
    node_health(node, clock_now(), &health);
    driver_stats(call_server(call)->driver, &driver);
    enum rd_err err = take_census(topology, &census);
    if (err != RD_OK) {
        return call_fail(call, err, NULL);
    }
    /* Cluster clients give up on "fail", so the state is "ok" while any slot is served: as in Redis
     * with cluster-require-full-coverage no. */
    const size_t failing = (size_t)health.readiness.partitions_failing * SLOT_COUNT /
                           node_live(node)->conf->partitions;
    char text[768];
    int len = snprintf(
        text, sizeof(text),
        "cluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%zu\r\n"
        "cluster_slots_pfail:0\r\ncluster_slots_fail:%zu\r\ncluster_known_nodes:%zu\r\n"
        "cluster_size:%zu\r\ncluster_current_epoch:%zu\r\ncluster_my_epoch:%zu\r\n"
        "cluster_stats_messages_sent:%" PRIu64 "\r\ncluster_stats_messages_received:%" PRIu64
        "\r\ntotal_cluster_links_buffer_limit_exceeded:%" PRIu64 "\r\n",
        failing < SLOT_COUNT ? "ok" : "fail", SLOT_COUNT, SLOT_COUNT - failing, failing,
        census.known, census.masters, census.last, census.self, driver.frames_out, driver.frames_in,
        driver.links_dropped);
    resp_write_verbatim(call_reply(call), "txt", text, (size_t)len);
    return CALL_DONE;
}

enum call_progress cmd_cluster_myid(struct call *call) {
    struct node_id self = node_live(driver_node(call_server(call)->driver))->self;
    describe_id(&self, call_reply(call));
    return CALL_DONE;
}

enum call_progress cmd_cluster_keyslot(struct call *call) {
    const struct resp_slice *key = &call->argv[2];
    const enum partitioner partitioner =
        call->is_mapped ? PARTITIONER_DATABASE
                        : (enum partitioner)call_server(call)->config->partitioner;
    resp_write_int(call_reply(call), slot_of_tag(partitioner, key->data, key->len));
    return CALL_DONE;
}

/* A slot has keys of database 0, and of one other database at most. */
static uint64_t count_in_database(const struct call *call, uint16_t slot) {
    struct store *store = driver_store(call_server(call)->driver);
    const struct expired_keys *expired = node_live(driver_node(call_server(call)->driver))->expired;
    const uint64_t above = store_above_count(store, slot, slot);
    if (call->database == 0) {
        return expired_keys_correct(expired, KEYS_OF_DATABASE_0, slot, slot,
                                    store_live_count(store, slot, slot) - above);
    }
    return slot == database_slot(call->database)
               ? expired_keys_correct(expired, KEYS_ABOVE, slot, slot, above)
               : 0;
}

enum call_progress cmd_cluster_countkeysinslot(struct call *call) {
    int64_t slot = 0;
    if (!call_arg_i64(call, 2, &slot)) {
        return CALL_DONE;
    }
    if (slot < 0 || slot >= SLOT_COUNT) {
        return call_error(call, "ERR Invalid slot");
    }
    slot = database_map_slot_in(call->is_mapped, call->database, (uint16_t)slot);
    const struct topology *masters = master_view(call);
    uint64_t keys = masters != NULL
                        ? master_view_count(call, masters, (uint16_t)slot, (uint16_t)slot)
                        : count_in_database(call, (uint16_t)slot);
    resp_write_int(call_reply(call), (int64_t)keys);
    return CALL_DONE;
}
