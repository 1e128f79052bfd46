/* sim/machine: drives one node: events in, effects out, turns.
 *
 * 1. EFF_SEND and EFF_CLOSE wait in `out` until the turn ends; all else is carried out after the
 *    step.
 * 2. A planned crash ends the machine between two effects; machine->node is NULL from then on, so
 *    everything here looks again after each effect.
 */
#include "sim/machine.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/node_testing.h"
#include "replication/values/preflist.h"
#include "sim/mem.h"

/* True if the machine has just died of a planned crash. */
static bool dies(struct world *world, uint32_t i) {
    struct machine *machine = &world->machines[i];
    if (machine->crash_after == 0 || --machine->crash_after > 0) {
        return false;
    }
    machine_crash(world, i, machine->crash_how);
    return true;
}

/* ---- lines and hashes ------------------------------------------------------------------------ */

static void frame_line(struct world *world, const char *from, const char *to, struct blob *frame) {
    struct resp_command_reader reader;
    resp_command_init(&reader, &world->limits);
    const struct resp_slice *argv;
    size_t argc, consumed;
    struct buf text = {0};
    if (resp_command_read(&reader, frame->bytes, frame->len, &consumed, &argv, &argc) == RD_OK) {
        trace_text_frame(&text, argv, argc);
    }
    trace_line(&world->trace, world->now_us, "%s -> %s  %.*s", from, to, (int)buf_len(&text),
               (const char *)buf_data(&text));
    buf_free(&text);
    resp_command_free(&reader);
}

static void put_line(struct world *world, uint32_t i, const struct effect *put) {
    struct buf text = {0};
    const struct row_key *at = &put->store_put.at;
    trace_text_bytes(&text, at->key->bytes, at->key->len);
    mem_printf(&text, " ");
    struct object object;
    if (put->store_put.value == NULL) {
        mem_printf(&text, "erased");
    } else if (at->space == STORE_OBJECTS &&
               object_decode(put->store_put.value->bytes, put->store_put.value->len, &object) ==
                   RD_OK) {
        trace_text_object(&text, &object);
        object_free(&object);
    } else {
        mem_printf(&text, "(row)");
    }
    trace_line(&world->trace, world->now_us, "%s stores  %.*s", network_name(world->network, i),
               (int)buf_len(&text), (const char *)buf_data(&text));
    buf_free(&text);
}

static void answer_line(struct world *world, uint32_t i, const struct op *op) {
    struct buf text = {0};
    history_text_answer(op, &text);
    trace_line(&world->trace, world->now_us, "%s -> client  %.*s", network_name(world->network, i),
               (int)buf_len(&text), (const char *)buf_data(&text));
    buf_free(&text);
}

/* ---- effects --------------------------------------------------------------------------------- */

/* Lists the homes of the key as machine `i` sees them, or, without `out`, counts them; 0: it does not run, or does not know. */
static size_t homes_seen_by(struct world *world, uint32_t i, const struct blob *key,
                            struct node_id out[PREFLIST_MAX_N]) {
    const struct node *node = world->machines[i].node;
    uint16_t list[PREFLIST_MAX_N];
    size_t homes = 0;
    if (node == NULL) {
        return 0;
    }
    uint16_t slot = node_slot(node, key->bytes, key->len);
    node_preflist(node, slot_partition(slot, node_partitions(node)), list, world->conf.node.n,
                  &homes);
    for (size_t k = 0; out != NULL && k < homes; k++) {
        struct member_view view;
        node_member(node, list[k], clock_read(&world->machines[i].clock, world->now_us), &view);
        out[k] = view.id;
    }
    return homes;
}

void machine_note_homes(struct world *world, uint32_t i, struct op *op) {
    struct node_id homes[PREFLIST_MAX_N];
    bool reads = op->kind == CLIENT_READ;
    size_t least = op->key == NULL ? 0 : homes_seen_by(world, i, op->key, reads ? NULL : homes);
    size_t count = least;
    for (uint32_t k = 0; !reads && k < world->conf.nodes; k++) {
        const struct node *node = world->machines[k].node;
        struct node_id self = node == NULL ? (struct node_id){0} : node_self(node);
        for (size_t h = 0; h < count; h++) {
            if (node != NULL && node_id_compare(&self, &homes[h]) == 0) {
                size_t seen = homes_seen_by(world, k, op->key, NULL);
                least = seen > 0 && seen < least ? seen : least;
            }
        }
    }
    if (least > 0 && (op->homes == 0 || least < op->homes)) {
        op->homes = (uint32_t)least;
    }
}

void machine_note_times(struct world *world, struct op *op) {
    int64_t true_ms = (int64_t)((CLOCK_EPOCH_US + world->now_us) / 1000);
    if (op->kind != CLIENT_WRITE && op->kind != CLIENT_RMW && op->kind != CLIENT_READ) {
        return;
    }
    for (uint32_t k = 0; k < world->conf.nodes; k++) {
        const struct machine *machine = &world->machines[k];
        if (machine->node == NULL) {
            continue;
        }
        int64_t ms =
            (int64_t)node_clock_ms(machine->node, clock_read(&machine->clock, world->now_us));
        world->latest_ms = ms > world->latest_ms ? ms : world->latest_ms;
        op->least_ahead_ms = ms - true_ms < op->least_ahead_ms ? ms - true_ms : op->least_ahead_ms;
    }
    op->most_ahead_ms = world->latest_ms - true_ms;
}

void machine_submit(struct world *world, const struct op *op) {
    queue_push(&world->queue, &(struct sim_event){.at_us = world->now_us,
                                                  .kind = WORLD_CLIENT,
                                                  .node = op->node,
                                                  .life = world->machines[op->node].life,
                                                  .a = op->tag});
}

/* The time of a command counts from when those before it on its connection have been answered. */
static void restart_successors(struct world *world, const struct op *op) {
    for (size_t k = op->tag; op->connection != 0 && k < world->history.count; k++) {
        struct op *later = world->history.ops[k];
        if (later->connection == op->connection && !later->answered) {
            later->repeated_us = world->now_us;
        }
    }
}

static void give_reply(struct world *world, uint32_t i, uint64_t tag, struct client_reply *reply) {
    struct op *op = history_op(&world->history, tag);
    struct node *node = world->machines[i].node;
    assert(op->node == i);
    if (op->command != NULL &&
        !commands_answer(&world->commands, node,
                         node_clock_ms(node, clock_read(&world->machines[i].clock, world->now_us)),
                         op, reply)) {
        op->repeated_us = world->now_us;
        machine_submit(world, op);
        return;
    }
    if (op->kind == CLIENT_STRICT && reply->err == RD_OK) {
        database_set_add(&world->strict, op->database);
    }
    restart_successors(world, op);
    machine_note_homes(world, i, op);
    machine_note_times(world, op);
    trace_mark(&world->trace, world->now_us, EFF_REPLY, i, tag << 8 | reply->err);
    if (op->wants_token && reply->err == RD_OK) {
        mem_must(node_seal(world->machines[i].node, op->key->bytes, op->key->len, &reply->object,
                           &reply->context));
    }
    history_answer(&world->history, op, reply, world->now_us);
    if (world->trace.listener != NULL) {
        answer_line(world, i, op);
    }
    if (world->hooks.on_answer != NULL) {
        world->hooks.on_answer(world->hooks.arg, op);
    }
}

static void say_stored(struct world *world, uint32_t i, uint64_t tag) {
    struct client_reply reply;
    client_reply_init(&reply);
    give_reply(world, i, tag, &reply);
    client_reply_release(&reply);
}

/* A read that was answered with what memory had: what it shows must be what a reader of the object would see, unless that has expired just now. */
static void give_glance(struct world *world, uint32_t i, uint64_t tag,
                        const struct client_glance *glance) {
    struct client_reply reply;
    client_reply_see(glance, &reply);
    mem_must(reply.err);
    const struct sibling *winner = object_winner(
        &reply.object, clock_read(&world->machines[i].clock, world->now_us).wall_us / 1000);
    assert(winner == NULL || !glance->found ||
           (winner->value->len == glance->value.len &&
            memcmp(winner->value->bytes, glance->value.data, glance->value.len) == 0));
    give_reply(world, i, tag, &reply);
    client_reply_release(&reply);
}

static void put(struct world *world, uint32_t i, struct effect *effect) {
    trace_mark(&world->trace, world->now_us, EFF_STORE_PUT, i, effect->store_put.new_digest);
    trace_bytes(&world->trace, effect->store_put.at.key->bytes, effect->store_put.at.key->len);
    if (effect->store_put.value != NULL) {
        trace_bytes(&world->trace, effect->store_put.value->bytes, effect->store_put.value->len);
    }
    if (world->trace.listener != NULL) {
        put_line(world, i, effect);
    }
    disk_put(&world->machines[i].disk, effect);
    if (world->hooks.on_row != NULL) {
        world->hooks.on_row(world->hooks.arg, i, effect);
    }
}

static void queue_out(struct machine *machine, uint64_t link, struct blob *frame) {
    machine->out =
        mem_grow(machine->out, &machine->out_cap, machine->out_count + 1, sizeof *machine->out);
    machine->out[machine->out_count++] = (struct outgoing){link, blob_ref(frame)};
    if (machine->pause_awaits_reading && frame != NULL) {
        const enum wire_kind kind = trace_frame_kind(frame);
        machine->pause_awaits_reading = kind != WIRE_READ && kind != WIRE_COMPARE;
    }
}

static void count_notice(struct world_notices *counts, const struct notice *notice) {
    counts->changed += notice->kind == NOTICE_CHANGED;
    counts->all_changed += notice->kind == NOTICE_ALL_CHANGED;
    counts->expired += notice->kind == NOTICE_EXPIRED;
    struct resp_slice key;
    for (size_t at = 0;
         notice->kind == NOTICE_EVICTED && client_reply_next_key(&notice->keys, &at, &key);)
        counts->evicted++;
    counts->classes = notice->kind == NOTICE_CLASSES ? notice->classes : counts->classes;
}

static void begin_job(struct world *world, uint32_t i, struct background_job *job) {
    struct machine *machine = &world->machines[i];
    machine->job = job;
    queue_push(&world->queue, &(struct sim_event){.at_us = world->now_us + world->conf.job_us,
                                                  .kind = WORLD_JOB,
                                                  .node = i,
                                                  .life = machine->life});
}

static void carry_out(struct world *world, uint32_t i, struct effect *effect) {
    struct machine *machine = &world->machines[i];
    switch (effect->kind) {
    case EFF_DIAL:
        trace_mark(&world->trace, world->now_us, EFF_DIAL, i, effect->dial.port);
        network_dial(world->network, i, effect->dial.dial, effect->dial.host, effect->dial.port,
                     world->now_us);
        break;
    case EFF_SEND:
        queue_out(machine, effect->send.link, effect->send.frame);
        break;
    case EFF_CLOSE:
        queue_out(machine, effect->close.link, NULL);
        break;
    case EFF_STORE_GET:
        trace_mark(&world->trace, world->now_us, EFF_STORE_GET, i, effect->store_get.token);
        disk_get(&machine->disk, effect, world->now_us);
        break;
    case EFF_STORE_PUT:
        put(world, i, effect);
        break;
    case EFF_STORE_SCAN:
        trace_mark(&world->trace, world->now_us, EFF_STORE_SCAN, i, effect->store_scan.token);
        disk_scan(&machine->disk, &effect->store_scan, world->now_us);
        break;
    case EFF_STORE_COMMIT:
        assert(!machine->commit_asked); /* one per turn */
        machine->commit_asked = true;
        machine->commit_began_us = world->now_us;
        machine->commit_token = effect->store_commit.token;
        machine->commit_syncs = effect->store_commit.sync;
        break;
    case EFF_REPLY:
        give_reply(world, i, effect->reply.tag, effect->reply.reply);
        break;
    case EFF_GLANCES:
        for (uint32_t k = 0; k < effect->glances->count && machine->node != NULL; k++) {
            give_glance(world, i, effect->glances->items[k].asker.tag,
                        &effect->glances->items[k].glance);
        }
        break;
    case EFF_STORED:
        say_stored(world, i, effect->stored.tag);
        break;
    case EFF_BACKGROUND:
        begin_job(world, i, effect->background);
        break;
    case EFF_USERS:
    case EFF_HEARD:
    case EFF_MESSAGE: /* for clients that listen: the simulator's do not */
        break;
    case EFF_NOTICE:
        count_notice(&machine->notices, &effect->notice);
        break;
    case EFF_FILLED:
        machine->filled++;
        break;
    case EFF_LOG:
        if (effect->log.level > LOG_DEBUG) {
            trace_bytes(&world->trace, effect->log.text, strlen(effect->log.text));
        }
        trace_line(&world->trace, world->now_us, "%s %s %s", network_name(world->network, i),
                   effect->log.level == LOG_DEBUG ? "." : "#", effect->log.text);
        if (world->hooks.on_log != NULL) {
            world->hooks.on_log(world->hooks.arg, i, effect->log.level, effect->log.text);
        }
        break;
    }
}

static void step(struct world *world, uint32_t i, const struct event *event) {
    struct machine *machine = &world->machines[i];
    trace_mark(&world->trace, world->now_us, 1000u + event->kind, i, machine->steps);
    machine->steps++;
    world->steps++;
    node_step(machine->node, clock_read(&machine->clock, world->now_us), event, &machine->effects);
    if (world->conf.check_every > 0 && machine->steps % world->conf.check_every == 0) {
        node_check(machine->node);
    }
    for (size_t k = 0; k < machine->effects.count && machine->node != NULL; k++) {
        bool silent =
            machine->effects.items[k].kind == EFF_LOG; /* so that tracing changes nothing */
        if (silent || !dies(world, i)) {
            carry_out(world, i, &machine->effects.items[k]);
        }
    }
    effects_clear(&machine->effects);
}

void machine_step(struct world *world, uint32_t i, const struct event *event) {
    struct machine *machine = &world->machines[i];
    assert(machine->node != NULL);
    step(world, i, event);
    if (machine->node != NULL && !machine->turn_open) {
        machine->turn_open = true;
        queue_push(&world->queue,
                   &(struct sim_event){.at_us = world->now_us +
                                                prng_below(&world->prng, world->conf.turn_us + 1),
                                       .kind = WORLD_TURN,
                                       .node = i,
                                       .life = machine->life});
    }
}

bool machine_glance(struct world *world, uint32_t i, struct client_request *request) {
    struct machine *machine = &world->machines[i];
    const struct instant now = clock_read(&machine->clock, world->now_us);
    struct client_glance glance;
    struct client_reply reply;
    struct op *op = history_op(&world->history, request->tag);
    const bool reads_elements = op->brief && op->command != NULL;
    client_reply_init(&reply);
    if (reads_elements && node_open_collection(machine->node, now, request, &reply.object)) {
        op->is_from_memory = true;
        give_reply(world, i, request->tag, &reply);
        client_reply_release(&reply);
        return true;
    }
    if (reads_elements || !node_read_local(machine->node, now, request, &glance)) {
        return false;
    }
    give_glance(world, i, request->tag, &glance);
    return true;
}

/* ---- the end of a turn ----------------------------------------------------------------------- */

static void flush(struct world *world, uint32_t i) {
    struct machine *machine = &world->machines[i];
    for (size_t k = 0; k < machine->out_count && machine->node != NULL; k++) {
        struct outgoing *out = &machine->out[k];
        if (dies(world, i)) {
            break;
        }
        trace_mark(&world->trace, world->now_us, EFF_SEND, i, out->link);
        if (out->frame == NULL) {
            network_close(world->network, i, out->link, world->now_us);
            continue;
        }
        trace_bytes(&world->trace, out->frame->bytes, out->frame->len);
        if (world->trace.listener != NULL) {
            frame_line(world, network_name(world->network, i),
                       network_name(world->network, network_peer(world->network, i, out->link)),
                       out->frame);
        }
        network_send(world->network, i, out->link, out->frame, world->now_us);
    }
    for (size_t k = 0; k < machine->out_count; k++) {
        blob_unref(machine->out[k].frame);
    }
    machine->out_count = 0;
}

/* One timer event at most is under way: when it comes too early, because the deadline has moved
 * back meanwhile, it is set again. */
void machine_set_timer(struct world *world, uint32_t i) {
    struct machine *machine = &world->machines[i];
    uint64_t at_us = clock_true_us(&machine->clock, world->now_us, node_deadline_us(machine->node));
    if (at_us >= machine->timer_us) {
        return;
    }
    machine->timer_us = at_us;
    queue_push(
        &world->queue,
        &(struct sim_event){
            .at_us = at_us, .kind = WORLD_TIMER, .node = i, .life = machine->life, .a = at_us});
}

void machine_timer(struct world *world, uint32_t i, uint64_t set_for_us) {
    struct machine *machine = &world->machines[i];
    if (set_for_us != machine->timer_us) {
        return; /* an earlier one has been set since */
    }
    machine->timer_us = UINT64_MAX;
    uint64_t deadline_us = node_deadline_us(machine->node);
    if (clock_read(&machine->clock, world->now_us).mono_us < deadline_us) {
        machine_set_timer(world, i);
    } else {
        machine_step(world, i, &(struct event){.kind = EV_TIMER});
    }
}

void machine_end_turn(struct world *world, uint32_t i) {
    struct machine *machine = &world->machines[i];
    machine->turn_open = false;
    step(world, i, &(struct event){.kind = EV_TURN_END});
    flush(world, i);
    if (machine->node == NULL) {
        return;
    }
    assert(!node_has_dirty_rows(machine->node) || machine->commit_asked);
    if (machine->commit_asked) {
        machine->commit_asked = false;
        disk_commit(&machine->disk, machine->commit_token, world->now_us);
    } else if (machine->stops && node_last_status(machine->node).may_end) {
        world->clean_stops++;
        machine_crash(world, i, CRASH_PROCESS);
        return;
    }
    machine_set_timer(world, i);
}

/* ---- what comes in --------------------------------------------------------------------------- */

void machine_frame(struct world *world, uint32_t i, const struct network_arrival *arrival) {
    struct resp_command_reader reader;
    resp_command_init(&reader, &world->limits);
    struct event event = {.kind = EV_FRAME, .frame = {.link = arrival->link}};
    size_t consumed;
    enum rd_err err = resp_command_read(&reader, arrival->frame->bytes, arrival->frame->len,
                                        &consumed, &event.frame.argv, &event.frame.argc);
    assert(err == RD_OK && consumed == arrival->frame->len); /* nodes send whole frames */
    trace_bytes(&world->trace, arrival->frame->bytes, arrival->frame->len);
    if (resp_slice_equal(event.frame.argv[0], (struct resp_slice){(const uint8_t *)"DISK", 4})) {
        /* the news of a slow commit may come long after its end */
        world->slow_until_us = most(world->slow_until_us, world->now_us + world->slowest_us);
    }
    machine_step(world, i, &event);
    resp_command_free(&reader);
}

void machine_completion(struct world *world, uint32_t i, enum disk_lane lane) {
    struct disk_completion completion = disk_arrive(&world->machines[i].disk, lane);
    struct event event = {0};
    switch (completion.work) {
    case DISK_GET:
        event.kind = EV_STORE_GOT;
        event.store_got.token = completion.token;
        event.store_got.err = completion.err;
        event.store_got.value = completion.value;
        break;
    case DISK_COMMIT:
        machine_end_commit(world, i);
        event.kind = EV_STORE_DONE;
        event.store_done.token = completion.token;
        event.store_done.err = completion.err;
        event.store_done.synced = world->machines[i].commit_syncs && completion.err == RD_OK &&
                                  store_sync(world->machines[i].disk.store) == RD_OK;
        break;
    case DISK_SCAN:
        event.kind = EV_STORE_SCANNED;
        event.store_scanned.token = completion.token;
        event.store_scanned.err = completion.err;
        event.store_scanned.rows = completion.rows;
        event.store_scanned.count = completion.count;
        event.store_scanned.end = completion.end;
        break;
    }
    trace_mark(&world->trace, world->now_us, event.kind, i, completion.err);
    machine_step(world, i, &event);
    disk_completion_free(&completion);
}

/* A fifth of request-timeout, not a quarter, since clocks drift. */
uint64_t machine_slow_until_us(const struct world *world, uint32_t i) {
    const uint64_t began_us = world->machines[i].commit_began_us;
    const uint64_t took_us = began_us == 0 ? 0 : world->now_us - began_us;
    return took_us > world->conf.node.request_timeout_ms * UINT64_C(1000) / 5
               ? world->now_us +
                     least(took_us, world->conf.node.failure_timeout_ms * UINT64_C(1000))
               : 0;
}

void machine_end_commit(struct world *world, uint32_t i) {
    const uint64_t until_us = machine_slow_until_us(world, i);
    if (until_us > 0) {
        world->slow_until_us = most(world->slow_until_us, until_us);
        world->slowest_us = most(world->slowest_us, until_us - world->now_us);
    }
    world->machines[i].commit_began_us = 0;
}
