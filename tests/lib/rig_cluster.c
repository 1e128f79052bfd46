/* Rigs that are each other's peers. See rig_cluster.h. */
#include "tests/lib/rig_cluster.h"

#include <assert.h>
#include <string.h>

#include "base/hash.h"
#include "replication/values/elements/elements.h"

#define FIRST_PORT 7000 /* as in the rig's certificate */
#define FIRST_CLUSTER_PORT 17000
#define SLICE_MS 10
#define MOST_ITERATIONS 1000 /* nodes that need more talk for ever */

/* ---- a store that keeps hashes --------------------------------------------------------------- */

struct hashing {
    struct rig *rig;
    uint16_t first_slot, last_slot;
    uint64_t *leaves; /* one for each of these slots */
};

static unsigned leaf_of(void *arg, uint16_t slot, struct resp_slice key) {
    (void)arg;
    (void)slot;
    (void)key;
    return 0;
}

static uint64_t leaf_share(void *arg, uint16_t slot, struct resp_slice key, uint64_t digest) {
    (void)arg;
    (void)slot;
    return hash_xxh64(key.data, key.len, digest);
}

static void hash_row(void *arg, const char *key, const struct blob *value) {
    const struct hashing *hashing = arg;
    const struct store_view *view = &hashing->rig->node->core.view;
    const uint16_t slot = node_slot(hashing->rig->node, key, strlen(key));
    struct peeked_row row;
    (void)value;
    if (slot >= hashing->first_slot && slot <= hashing->last_slot &&
        view->peek(view->arg, slot, rig_slice(key), &row))
        hashing->leaves[slot - hashing->first_slot] ^=
            leaf_share(NULL, slot, rig_slice(key), row.digest);
}

/* Any slot may have rows. */
static uint16_t next_leafy(void *arg, uint16_t first_slot, uint16_t last_slot) {
    (void)arg;
    (void)last_slot;
    return first_slot;
}

static void read_leaves(void *arg, uint16_t first_slot, uint16_t last_slot, uint64_t *out) {
    struct hashing hashing = {arg, first_slot, last_slot, out};
    memset(out, 0, (size_t)(last_slot - first_slot + 1) * sizeof(*out));
    rig_each_object(arg, hash_row, &hashing);
}

static uint64_t sum_of_leaves(void *arg, uint16_t first_slot, uint16_t last_slot) {
    uint64_t leaves[SLOT_COUNT], sum = 0;
    read_leaves(arg, first_slot, last_slot, leaves);
    for (int i = 0; i <= last_slot - first_slot; i++)
        sum += leaves[i];
    return sum;
}

/* ---- links ----------------------------------------------------------------------------------- */

static bool is_online(const struct rig_cluster *cluster, unsigned node) {
    return cluster->nodes[node].node != NULL && !cluster->is_cut_off[node];
}

static struct rig_cluster_link *find_link(struct rig_cluster *cluster, uint64_t number) {
    for (unsigned i = 0; i < RIG_CLUSTER_LINKS; i++)
        if (cluster->links[i].number == number)
            return &cluster->links[i];
    return NULL;
}

/* `closer`: the end that knows it already, or RIG_CLUSTER_NODES. */
static void end_link(struct rig_cluster *cluster, struct rig_cluster_link *link, unsigned closer) {
    const struct event down = {.kind = EV_LINK_DOWN, .link_down.link = link->number};
    link->number = 0;
    for (unsigned i = 0; i < 2; i++) {
        struct rig *rig = &cluster->nodes[link->ends[i]];
        if (link->ends[i] != closer && rig->node != NULL && !rig_closed(rig, down.link_down.link))
            rig_step(rig, &down);
    }
}

static void end_broken_links(struct rig_cluster *cluster) {
    for (unsigned i = 0; i < RIG_CLUSTER_LINKS; i++) {
        struct rig_cluster_link *link = &cluster->links[i];
        if (link->number != 0 &&
            !(is_online(cluster, link->ends[0]) && is_online(cluster, link->ends[1])))
            end_link(cluster, link, RIG_CLUSTER_NODES);
    }
}

static void answer_dial(struct rig_cluster *cluster, unsigned from) {
    struct rig *rig = &cluster->nodes[from];
    const struct effect dial = rig->dials[--rig->dial_count];
    const unsigned to = (unsigned)dial.dial.port - FIRST_CLUSTER_PORT;
    struct rig_cluster_link *link = find_link(cluster, 0);
    if (to >= cluster->count || link == NULL || !is_online(cluster, from) ||
        !is_online(cluster, to)) {
        rig_step(rig, &(struct event){.kind = EV_DIAL_FAILED, .dial_failed.dial = dial.dial.dial});
        return;
    }
    *link = (struct rig_cluster_link){++cluster->links_made, {from, to}};
    struct event up = {.kind = EV_LINK_UP, .link_up = {.link = link->number, .host = "127.0.0.1"}};
    rig_step(&cluster->nodes[to], &up);
    up.link_up.dial = dial.dial.dial;
    rig_step(rig, &up);
}

static bool has_closed(const struct rig *rig, uint64_t link) {
    for (size_t i = 0; i < rig->close_count; i++)
        if (rig->closes[i] == link)
            return true;
    return false;
}

static void deliver_oldest(struct rig_cluster *cluster, unsigned from) {
    struct rig *rig = &cluster->nodes[from];
    const struct rig_frame frame = rig->frames[0];
    const struct rig_cluster_link *link = find_link(cluster, frame.link);
    memmove(rig->frames, rig->frames + 1, --rig->frame_count * sizeof(frame));
    const unsigned to = link != NULL ? link->ends[link->ends[0] == from] : from;
    if (link != NULL &&
        (cluster->lets_pass == NULL || cluster->lets_pass(cluster->arg, from, to, &frame.msg)) &&
        !has_closed(&cluster->nodes[to], frame.link))
        rig_say_on(&cluster->nodes[to], frame.link, &frame.msg);
    blob_unref(frame.bytes);
}

bool rig_cluster_say(struct rig_cluster *cluster, unsigned from, unsigned to,
                     const struct wire_msg *msg) {
    for (unsigned i = 0; i < RIG_CLUSTER_LINKS; i++) {
        const struct rig_cluster_link *link = &cluster->links[i];
        const bool connects = (link->ends[0] == from && link->ends[1] == to) ||
                              (link->ends[0] == to && link->ends[1] == from);
        if (link->number != 0 && connects && !has_closed(&cluster->nodes[to], link->number)) {
            rig_say_on(&cluster->nodes[to], link->number, msg);
            return true;
        }
    }
    return false;
}

/* ---- running --------------------------------------------------------------------------------- */

static bool run_disk(struct rig_cluster *cluster, unsigned node) {
    struct rig *rig = &cluster->nodes[node];
    bool has_worked = rig->get_count + rig->scan_count > 0;
    rig_load_all(rig);
    while (rig->scan_count > 0)
        rig_scanned(rig, RD_OK);
    (void)rig_turn_end(rig);
    for (; rig->commit_count > 0 && !cluster->is_disk_silent[node]; has_worked = true)
        rig_committed(rig, cluster->commits_end_with[node]);
    return has_worked || rig->get_count > 0;
}

bool rig_cluster_iterate(struct rig_cluster *cluster, unsigned node) {
    struct rig *rig = &cluster->nodes[node];
    end_broken_links(cluster);
    if (rig->node == NULL)
        return false;
    const bool has_worked =
        run_disk(cluster, node) || rig->dial_count + rig->frame_count + rig->close_count > 0;
    while (rig->dial_count > 0)
        answer_dial(cluster, node);
    while (rig->frame_count > 0)
        deliver_oldest(cluster, node);
    while (rig->close_count > 0) {
        struct rig_cluster_link *link = find_link(cluster, rig->closes[--rig->close_count]);
        if (link != NULL)
            end_link(cluster, link, node);
    }
    return has_worked;
}

void rig_cluster_settle(struct rig_cluster *cluster) {
    unsigned idle = 0;
    for (unsigned i = 0; idle < cluster->count && i < MOST_ITERATIONS; i++)
        idle = rig_cluster_iterate(cluster, i % cluster->count) ? 0 : idle + 1;
    assert(idle == cluster->count || cluster->has_liars);
}

void rig_cluster_elapse(struct rig_cluster *cluster, uint64_t ms) {
    rig_cluster_settle(cluster);
    for (uint64_t passed = 0; passed < ms; passed += SLICE_MS) {
        for (unsigned i = 0; i < cluster->count; i++) {
            struct rig *rig = &cluster->nodes[i];
            if (rig->node != NULL) {
                rig_elapse(rig, SLICE_MS);
            } else {
                rig->now.mono_us += SLICE_MS * UINT64_C(1000);
                rig->now.wall_us += SLICE_MS * UINT64_C(1000);
            }
        }
        rig_cluster_settle(cluster);
    }
}

/* ---- start and end --------------------------------------------------------------------------- */

void rig_cluster_kill(struct rig_cluster *cluster, unsigned node) {
    rig_stop(&cluster->nodes[node]);
    end_broken_links(cluster);
}

void rig_cluster_restart(struct rig_cluster *cluster, unsigned node) {
    struct rig *rig = &cluster->nodes[node];
    const struct node_conf conf = rig->conf;
    rig_cluster_kill(cluster, node);
    rig->next_link = ++cluster->starts; /* the seed */
    rig_start(rig, &conf);
    rig->node->core.actors.incarnation += cluster->starts;
    node_set_rmw(rig->node, rig_compute, NULL);
    if (!cluster->has_cold_stores) {
        rig_show_rows(rig);
        rig->node->core.view.leaves = read_leaves;
        rig->node->core.view.sum_of_leaves = sum_of_leaves;
        rig->node->core.view.next_leafy = next_leafy;
        rig->node->core.view.leaf_of = leaf_of;
        rig->node->core.view.leaf_share = leaf_share;
        rig->node->core.view.leaves_per_slot = 1;
    }
    rig_settle(rig);
    rig_step(rig, &(struct event){.kind = EV_TIMER});
}

void rig_cluster_start(struct rig_cluster *cluster, const struct node_conf *conf, unsigned count) {
    assert(count <= RIG_CLUSTER_NODES && cluster->count == 0);
    cluster->count = count;
    for (unsigned i = 0; i < count; i++) {
        struct rig *rig = &cluster->nodes[i];
        rig->conf = *conf;
        rig->conf.port = (uint16_t)(FIRST_PORT + i);
        rig->conf.cluster_port = (uint16_t)(FIRST_CLUSTER_PORT + i);
        rig_store_identity(rig);
        memcpy(rig_row(rig, 2, "identity")->bytes, rig_id(i).bytes, NODE_ID_BYTES);
        rig_store_birth(rig, count - 1);
        rig_cluster_restart(cluster, i);
    }
    rig_cluster_settle(cluster);
}

void rig_cluster_free(struct rig_cluster *cluster) {
    for (unsigned i = 0; i < cluster->count; i++)
        rig_reset(&cluster->nodes[i]);
    memset(cluster, 0, sizeof(*cluster));
}

unsigned rig_cluster_home(const struct rig_cluster *cluster, const char *key, unsigned place) {
    const struct rig *rig = cluster->nodes;
    uint16_t homes[PREFLIST_MAX_N];
    while (rig->node == NULL)
        rig++;
    const uint16_t partition = node_conf_partition(&rig->conf, rig_slice(key));
    const size_t count = placement_homes(&rig->node->placement, partition, homes);
    assert(place < count);
    return rig->node->members.items[homes[place]].id.bytes[0] / rig_id(0).bytes[0] - 1U;
}

/* ---- commands -------------------------------------------------------------------------------- */

static enum rd_err append(const struct rmw_input *in, struct rmw_key *place) {
    const size_t old = place->value != NULL ? place->value->len : 0;
    struct rmw_update change = {.change = RMW_SET};
    const enum rd_err err = blob_alloc(old + in->payload->len, &change.value);
    if (err != RD_OK)
        return err;
    if (old > 0)
        memcpy(change.value->bytes, place->value->bytes, old);
    memcpy(change.value->bytes + old, in->payload->bytes, in->payload->len);
    rmw_key_change(place, &change, in->now_ms);
    return RD_OK;
}

static enum rd_err add_member(const struct rmw_input *in, struct rmw_key *place) {
    const struct resp_slice member = {in->payload->bytes, in->payload->len};
    struct elements *elements = place->elements;
    if (place->value != NULL || elements == NULL)
        return RD_EREFUSED;
    elements->kind = KIND_SET;
    (void)elements_put(elements, member, (struct resp_slice){0}, 0);
    rmw_key_change(place, &(struct rmw_update){.change = RMW_ELEMENTS}, in->now_ms);
    return elements_error(elements);
}

enum rd_err rig_compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    const int kind = in->payload->len > 0 ? in->payload->bytes[0] : '!';
    enum rd_err err = kind == '!' ? RD_EREFUSED : RD_OK;
    (void)arg;
    if (in->is_large)
        return RD_EAGAIN;
    out->only_reads = kind == '?';
    for (size_t i = 0; i < in->key_count && err == RD_OK && !out->only_reads; i++)
        err = kind == '+' ? add_member(in, &in->keys[i]) : append(in, &in->keys[i]);
    const struct blob *value = in->keys[0].value;
    return err == RD_OK && value != NULL ? buf_append(&out->reply, value->bytes, value->len) : err;
}

uint64_t rig_command(struct rig *rig, struct client_request request, const char *key,
                     const char *other, const char *order) {
    struct buf others = {0};
    enum rd_err err = blob_new(order, strlen(order), &request.value);
    if (err == RD_OK && other != NULL)
        err = client_reply_add_key(&others, rig_slice(other));
    assert(err == RD_OK);
    request.op = CLIENT_RMW;
    request.key = key;
    request.key_len = strlen(key);
    request.others = resp_slice_of(&others);
    request.only_reads = order[0] == '?';
    const uint64_t tag = rig_ask(rig, request);
    blob_unref(request.value);
    buf_free(&others);
    return tag;
}
