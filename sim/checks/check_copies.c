/* sim/check_copies: see check_copies.h. */
#include "sim/checks/check_copies.h"

#include <inttypes.h>
#include <stdio.h>

#include "sim/workload/resizing.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"
#include "sim/world/stored.h"

enum { COPY_STEP_US = 100000, KEYS_A_CONNECTION = 3 };

/* ---- what the stores hold -------------------------------------------------------------------- */

struct key_holders {
    const struct copy_check *check;
    uint32_t machine;                   /* that is being read */
    uint32_t machines[COPY_CHECK_KEYS]; /* by write: a bit for each that has it */
};

static struct resp_slice key_written_by(const struct op *write) {
    return (struct resp_slice){write->key->bytes, write->key->len};
}

static void note_holder(void *arg, enum store_space space, const struct store_row *row) {
    struct key_holders *holders = arg;
    const struct resp_slice key = {row->key, row->key_len};
    if (space != STORE_OBJECTS || !resp_slice_begins(key, "copy")) {
        return;
    }
    for (size_t i = 0; i < COPY_CHECK_KEYS && holders->check->writes[i] != NULL; i++) {
        if (resp_slice_equal(key, key_written_by(holders->check->writes[i]))) {
            holders->machines[i] |= 1U << holders->machine;
        }
    }
}

static uint32_t bit_of_node(struct world *world, const struct node_id *id) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (node != NULL && node_id_compare(&node_live(node)->self, id) == 0) {
            return 1U << i;
        }
    }
    return 0;
}

/* The machines that are off, or that one of the `holders` takes for a home replica. */
static uint32_t find_possible_homes(struct world *world, const struct blob *key, uint32_t holders) {
    uint32_t machines = 0;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        uint16_t homes[PREFLIST_MAX_N];
        machines |= (uint32_t)(node == NULL) << i;
        if (node == NULL || (holders >> i & 1) == 0) {
            continue;
        }
        const uint16_t slot = node_slot(node, key->bytes, key->len);
        for (size_t k = stored_homes(node, slot_partition(slot, node_partitions(node)), homes);
             k > 0; k--) {
            struct member_view view;
            node_member(node, homes[k - 1], world_instant(world, i), &view);
            machines |= bit_of_node(world, &view.id);
        }
    }
    return machines;
}

static enum excuse may_lack_copies(const struct copy_check *check, const struct op *write) {
    const uint32_t key = workload_loss_key(key_written_by(write));
    bool has_lost = losses_count(faults_losses(check->faults), UINT64_MAX, key, write->asked_us,
                                 UINT64_MAX) > 0;
    for (uint32_t i = 0; i < world_nodes(check->world); i++) {
        has_lost |= faults_is_unmounted(check->faults, i);
    }
    if (write->outages != 0) {
        return EXCUSE_POWER_FAILED;
    }
    return has_lost ? EXCUSE_COPY_LOST : EXCUSE_NONE;
}

static void check_two_homes(struct copy_check *check, const struct op *write, uint32_t holders) {
    const struct losses *losses = faults_losses(check->faults);
    enum excuse excuse = write->stand_ins > 0 ? EXCUSE_FALLBACKS : may_lack_copies(check, write);
    if (write->homes < 2 ||
        losses_fewest_homes(losses, UINT64_MAX, write->asked_us, UINT64_MAX) < 2) {
        excuse = EXCUSE_SMALL_QUORUMS;
    }
    const int copies =
        __builtin_popcount(holders & find_possible_homes(check->world, write->key, holders));
    if (facts_must_hold(check->facts, FACT_COPIES, excuse) && copies < 2) {
        mem_printf(check->violation,
                   "too few copies: request %" PRIu64
                   " wrote %.*s, which %d home replicas have at %" PRIu64 " us",
                   write->tag, (int)write->key->len, (const char *)write->key->bytes, copies,
                   world_now_us(check->world));
    }
}

static void check_stores(struct copy_check *check, uint32_t counted) {
    struct key_holders holders = {.check = check};
    faults_note_homes(check->faults);
    for (; holders.machine < world_nodes(check->world); holders.machine++) {
        store_mem_each(world_disk(check->world, holders.machine)->store, note_holder, &holders);
    }
    for (size_t i = 0; i < COPY_CHECK_KEYS && buf_len(check->violation) == 0; i++) {
        const struct op *write = check->writes[i];
        const uint32_t copies = (uint32_t)__builtin_popcount(holders.machines[i]);
        if (write == NULL || write->err != RD_OK) {
            continue;
        }
        if (i < KEYS_A_CONNECTION &&
            facts_must_hold(check->facts, FACT_WAITED, may_lack_copies(check, write)) &&
            copies < counted) {
            mem_printf(check->violation,
                       "hollow: WAIT counted %u copies of %.*s at %" PRIu64 " us, and there are %u",
                       counted, (int)write->key->len, (const char *)write->key->bytes,
                       world_now_us(check->world), copies);
        } else {
            check_two_homes(check, write, holders.machines[i]);
        }
    }
}

/* ---- the client ------------------------------------------------------------------------------ */

static void set_new_key(struct copy_check *check, const struct node *node) {
    char name[24];
    const size_t len = (size_t)snprintf(name, sizeof name, "copy%u", check->count++);
    const struct client_request request = {.op = CLIENT_WRITE, .key = name, .key_len = len};
    struct blob *key = mem_blob(name, len);
    written_note(&check->written, &request, node_live(node)->conf,
                 world_instant(check->world, check->machine).mono_us);
    for (size_t i = COPY_CHECK_KEYS - 1; i > 0; i--) {
        check->writes[i] = check->writes[i - 1];
    }
    check->writes[0] = world_ask(check->world, &(struct op){.kind = CLIENT_WRITE,
                                                            .node = check->machine,
                                                            .client = UINT32_MAX,
                                                            .key = key,
                                                            .value = key});
    blob_unref(key);
}

static void begin_connection(struct copy_check *check) {
    check->machine = (uint32_t)prng_below(&check->prng, world_nodes(check->world));
    if (world_state(check->world, check->machine) != NODE_RUNNING ||
        faults_is_unmounted(check->faults, check->machine)) {
        return;
    }
    for (size_t i = 0; i < KEYS_A_CONNECTION; i++) {
        set_new_key(check, world_node(check->world, check->machine));
    }
}

/* Does nothing while a write is open. */
static void begin_wait(struct copy_check *check) {
    const struct node *node = world_node(check->world, check->machine);
    for (size_t i = 0; i < KEYS_A_CONNECTION; i++) {
        if (!check->writes[i]->answered) {
            return;
        }
        written_note_reply(&check->written,
                           &(struct client_reply){.stand_ins = check->writes[i]->stand_ins});
    }
    if (node == NULL) {
        copy_check_free(check);
        return;
    }
    struct replica_wait_conf conf = {.homes = node_live(node)->conf->homes,
                                     .homes_hash = *node_live(node)->homes_hash};
    conf.copies = 1 + (uint32_t)prng_below(&check->prng, 3);
    conf.on_disk = prng_chance(&check->prng, 1, 4);
    mem_must(replica_wait_new(&check->written, &conf, &check->wait));
}

/* As a WAIT whose time is over when it has asked about each key. */
static void go_on_waiting(struct copy_check *check) {
    wait_round_answer(check->round, check->wait,
                      world_instant(check->world, check->machine).mono_us);
    wait_round_free(&check->round);
    check->round = wait_round_ask(check->world, check->machine, check->wait);
    if (check->round == NULL) {
        check_stores(check, replica_wait_count(check->wait));
        copy_check_free(check);
    }
}

/* A cut leaves writes on just two replicas. An earlier one would keep the change from moving. */
static void cut_when_places_end(struct copy_check *check) {
    const bool do_places_end = resizing_all_show(check->world, "2", "moving");
    if (do_places_end && !check->has_cut) {
        faults_cut_now(check->faults);
    }
    check->has_cut = do_places_end;
}

void copy_check_start(struct copy_check *check, const struct plan *plan) {
    if (plan->goes_low) {
        prng_seed(&check->prng, plan->seed ^ UINT64_C(0x636f70696573));
        copy_check_step(check);
    }
}

void copy_check_step(struct copy_check *check) {
    if (check->is_ending) {
        return;
    }
    cut_when_places_end(check);
    if (!written_is_empty(&check->written)) {
        begin_wait(check);
    }
    if (check->wait != NULL && wait_round_open(check->round) == NULL) {
        go_on_waiting(check);
    }
    if (check->wait == NULL && written_is_empty(&check->written)) {
        begin_connection(check);
    }
    world_at(check->world, world_now_us(check->world) + COPY_STEP_US, COPY_CHECK_STEP, 0, 0);
}

void copy_check_free(struct copy_check *check) {
    wait_round_free(&check->round);
    replica_wait_end(&check->wait, NULL);
    written_free(&check->written);
}
