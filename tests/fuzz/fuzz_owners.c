/* Fuzzes replication/owner: three nodes run commands, so that each becomes a sender, an owner, a
 * candidate and a follower. Meanwhile they are sent altered copies of their own messages, and
 * invented ones, also those about votes in a strict database and about maps of logs. They must not
 * crash, must keep their invariants (the rig checks them after each step), and must answer each
 * request exactly once.
 *
 * The input is a list of actions: a byte that chooses, then what the action needs. */
#include <stdlib.h>
#include <string.h>

#include "replication/owner/common/message.h"
#include "replication/owner/common/partition_number.h"
#include "tests/lib/rig_cluster.h"

#define NODES 3
#define REMEMBERED 16 /* messages */
#define MOST_ACTIONS 200
#define MOST_WAIT_MS 5000 /* for the last replies */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct remembered {
    struct owner_message message;
    struct buf payload;
    unsigned from, to;
};

struct run {
    const uint8_t *at, *end; /* the rest of the input */
    struct rig_cluster cluster;
    struct remembered seen[REMEMBERED];
    unsigned seen_count;
    unsigned drops; /* so many OWNERS frames are lost next */
};

static uint8_t take(struct run *run) {
    return run->at < run->end ? *run->at++ : 0;
}

static void must(enum rd_err err) {
    if (err != RD_OK)
        abort();
}

/* ---- messages -------------------------------------------------------------------------------- */

static bool remember(void *arg, unsigned from, unsigned to, const struct wire_msg *msg) {
    struct run *run = arg;
    if (msg->kind != WIRE_OWNERS)
        return true;
    struct unpacker unpacker = {.bytes = msg->owners.messages};
    while (unpack_has_more(&unpacker)) {
        struct remembered *seen = &run->seen[run->seen_count++ % REMEMBERED];
        if (!message_unpack(&unpacker, partition_count(&run->cluster.nodes[from].conf),
                            &seen->message))
            break; /* it has counted an invented number beyond its limit */
        buf_truncate(&seen->payload, 0);
        must(buf_append(&seen->payload, seen->message.payload.data, seen->message.payload.len));
        seen->from = from;
        seen->to = to;
    }
    const bool passes = run->drops == 0;
    run->drops -= !passes;
    return passes;
}

static const struct remembered *take_seen(struct run *run) {
    return &run->seen[(run->seen_count - 1 - take(run)) % REMEMBERED];
}

/* A number near the old one, one at a limit, or one that means something elsewhere. */
static uint64_t take_number(struct run *run, uint64_t old) {
    const uint8_t byte = take(run);
    const struct node *node = run->cluster.nodes[byte / 8 % NODES].node;
    switch (byte % 8) {
    case 0:
        return old + 1 + byte / 8;
    case 1:
        return old - 1 - byte / 8;
    case 2:
        return UINT64_MAX >> (byte / 8);
    case 3:
        return node != NULL ? node->core.process : 0;
    case 4:
        return take_seen(run)->message.numbers[byte / 8 % MESSAGE_MOST_NUMBERS];
    case 5:
        return take_seen(run)->message.epoch;
    default:
        return byte / 8;
    }
}

static void alter(struct run *run, struct owner_message *message, struct buf *payload) {
    const uint8_t byte = take(run);
    const size_t len = buf_len(payload);
    uint64_t *number = &message->numbers[byte / 8 % MESSAGE_MOST_NUMBERS];
    if (byte % 8 == 0) {
        message->kind = (enum owner_message_kind)((message->kind + byte / 8) % MESSAGE_KINDS);
    } else if (byte == 249) {
        message->map_id = take_seen(run)->message.map_id ^ take(run) % 2 * 2;
    } else if (byte == 241) {
        message->partition = take_seen(run)->message.partition;
    } else if (byte % 8 == 1) {
        message->epoch = take_number(run, message->epoch);
    } else if (byte % 8 < 5) {
        *number = take_number(run, *number);
    } else if (byte % 8 == 5 && len > 0) {
        uint8_t *at = (uint8_t *)buf_data(payload) + (take(run) + byte / 8 * 256U) % len;
        *at += take(run);
    } else if (byte % 8 == 6) {
        const struct buf *other = &take_seen(run)->payload;
        buf_truncate(payload, byte < 128 ? 0 : len);
        must(buf_append(payload, buf_data(other), buf_len(other)));
    } else {
        const size_t kept = take(run) % (len + 1);
        buf_truncate(payload, kept);
        for (int i = 0; i < byte / 8; i++)
            must(buf_append(payload, &(uint8_t){take(run)}, 1));
    }
}

static void send_altered(struct run *run, uint8_t how) {
    const struct remembered *seen = take_seen(run);
    struct owner_message message = seen->message;
    struct buf payload = {0}, frame = {0};
    struct packer packer = {.out = &frame};
    const unsigned from = how % 8 == 7 ? take(run) % NODES : seen->from;
    const unsigned to = how % 8 >= 6 ? take(run) % NODES : seen->to;
    must(buf_append(&payload, buf_data(&seen->payload), buf_len(&seen->payload)));
    for (int i = 0; i < how / 8 % 4; i++)
        alter(run, &message, &payload);
    message.payload = resp_slice_of(&payload);
    message_end(&packer, message_begin(&packer, &message));
    const struct wire_msg msg = {.kind = WIRE_OWNERS, .owners.messages = resp_slice_of(&frame)};
    run->cluster.has_liars = true;
    (void)rig_cluster_say(&run->cluster, from, to, &msg);
    buf_free(&payload);
    buf_free(&frame);
}

static void send_any_bytes(struct run *run, unsigned to) {
    const size_t wanted = take(run);
    const struct resp_slice bytes = {run->at, least(wanted, (size_t)(run->end - run->at))};
    run->at += bytes.len;
    run->cluster.has_liars = true;
    (void)rig_cluster_say(&run->cluster, (to + 1) % NODES, to,
                          &(struct wire_msg){.kind = WIRE_OWNERS, .owners.messages = bytes});
}

/* ---- clients and faults ---------------------------------------------------------------------- */

static void ask(struct run *run, struct rig *rig) {
    static const char *const orders[] = {"a", "?", "+a", "+b", "+c", "!"};
    const uint8_t what = take(run), how = take(run);
    const char *key = what % 8 >= 2 && what % 8 <= 4 ? "{k}set" : "{k}";
    const struct client_request request = {.connection = how % 4, .w = how / 4 % 4};
    if (what % 8 < 6)
        (void)rig_command(rig, request, key, what >= 192 ? "{k}z" : NULL, orders[what % 8]);
    else
        (void)rig_set(rig, what >= 128 ? "{k}set" : key, what % 8 == 6 ? "v" : NULL);
}

static void cause_fault(struct run *run, unsigned node) {
    struct rig_cluster *cluster = &run->cluster;
    switch (take(run) % 6) {
    case 0:
        rig_cluster_restart(cluster, node);
        break;
    case 1:
        cluster->is_cut_off[node] = !cluster->is_cut_off[node];
        break;
    case 2:
        cluster->is_disk_silent[node] = !cluster->is_disk_silent[node];
        break;
    case 3:
        cluster->commits_end_with[node] = cluster->commits_end_with[node] == RD_OK ? RD_EIO : RD_OK;
        break;
    default:
        run->drops++;
    }
}

static void act(struct run *run) {
    const uint8_t action = take(run);
    const unsigned node = action / 16 % NODES;
    if (action % 16 < 3)
        ask(run, &run->cluster.nodes[node]);
    else if (action % 16 < 7)
        (void)rig_cluster_iterate(&run->cluster, node);
    else if (action % 16 == 7)
        rig_cluster_settle(&run->cluster);
    else if (action % 16 == 8)
        rig_cluster_elapse(&run->cluster, action / 16 * UINT64_C(20));
    else if (action % 16 == 9)
        cause_fault(run, node);
    else if (action % 16 == 10)
        send_any_bytes(run, node);
    else
        send_altered(run, take(run));
}

static bool has_unanswered(const struct rig_cluster *cluster) {
    return cluster->nodes[0].unanswered + cluster->nodes[1].unanswered +
               cluster->nodes[2].unanswered >
           0;
}

/* A peer that claims to be busy, or to have a slow disk, prolongs all deadlines. */
static void finish(struct run *run) {
    struct rig_cluster *cluster = &run->cluster;
    run->drops = 0;
    for (unsigned i = 0; i < NODES; i++) {
        cluster->is_cut_off[i] = cluster->is_disk_silent[i] = false;
        cluster->commits_end_with[i] = RD_OK;
    }
    for (uint64_t ms = 0; has_unanswered(cluster); ms += 10) {
        if (ms > MOST_WAIT_MS + 3 * EXTENSION_MOST_US / 1000)
            abort();
        rig_cluster_elapse(cluster, 10);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct run *run = calloc(1, sizeof(*run));
    struct node_conf conf = rig_conf();
    if (run == NULL)
        abort();
    run->at = data;
    run->end = data + size;
    const uint8_t how = take(run);
    conf.max_requests = 8;
    conf.tree_node_entries = how % 2 * 2;
    conf.partitioner = (how & 2) != 0 ? PARTITIONER_DATABASE : conf.partitioner;
    if ((how & 2) != 0 && (how & 32) == 0)
        (void)database_set_add(&conf.strict_databases, 0);
    run->cluster.has_cold_stores = (how & 4) != 0;
    run->cluster.lets_pass = remember;
    run->cluster.arg = run;
    rig_cluster_start(&run->cluster, &conf, NODES);
    (void)rig_command(&run->cluster.nodes[how / 8 % NODES], (struct client_request){0}, "{k}", NULL,
                      "a");
    if (how < 192)
        rig_cluster_settle(&run->cluster);
    for (int i = 0; i < MOST_ACTIONS && run->at < run->end; i++)
        act(run);
    finish(run);
    rig_cluster_free(&run->cluster);
    for (int i = 0; i < REMEMBERED; i++)
        buf_free(&run->seen[i].payload);
    free(run);
    return 0;
}
