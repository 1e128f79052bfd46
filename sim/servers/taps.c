/* See taps.h. What was kept back is never freed: the node's effects may borrow from it. */
#include "sim/servers/taps.h"

#include <stdlib.h>
#include <utlist.h>

#include "exec/table/spread/key_move.h"
#include "sim/servers/kernel/kernel.h"
#include "sim/world/parts/mem.h"
#include "store/directory/open.h"

/* Declares real_`name`, and begins the definition of what the server calls in its place. */
#define TAP(type, name, ...)                                                                       \
    type real_##name(__VA_ARGS__) __asm__("__real_" #name);                                        \
    type tapped_##name(__VA_ARGS__) __asm__("__wrap_" #name);                                      \
    type tapped_##name(__VA_ARGS__)

struct delayed {
    struct delayed *next;
    struct event event;
    struct client_request request;
};

static struct taps *own_taps(void) {
    return running_kernel->hosts[running_kernel->host].taps;
}

static struct delayed *delay_request(const struct client_request *request) {
    struct delayed *delayed = mem_zero(sizeof *delayed);
    delayed->event = (struct event){.kind = EV_CLIENT, .client = &delayed->request};
    delayed->request = *request;
    blob_ref(request->value);
    if (request->key != NULL) {
        delayed->request.key = mem_blob(request->key, request->key_len)->bytes;
    }
    if (request->others.len > 0) {
        delayed->request.others.data = mem_blob(request->others.data, request->others.len)->bytes;
    }
    return delayed;
}

/* ---- the node -------------------------------------------------------------------------------- */

TAP(enum rd_err, node_new, const struct node_conf *conf, const struct node_setup *setup,
    struct node **out, char *reason) {
    struct taps *taps = own_taps();
    struct node_conf planted = *conf;
    planted.planted_bug = taps->planted;
    const enum rd_err err = real_node_new(&planted, setup, out, reason);
    taps->process.node = err == RD_OK ? *out : NULL;
    return err;
}

TAP(void, node_free, struct node **node) {
    own_taps()->process.node = NULL;
    real_node_free(node);
}

void taps_inject(struct taps *taps, const struct client_request *request) {
    struct delayed *delayed = delay_request(request);
    LL_APPEND(taps->process.injected, delayed);
}

static struct delayed *delay_frame(const struct event *event) {
    struct delayed *delayed = mem_zero(sizeof *delayed);
    struct resp_slice *argv = mem_zero(event->frame.argc * sizeof *argv);
    for (size_t i = 0; i < event->frame.argc; i++) {
        const struct resp_slice word = event->frame.argv[i];
        argv[i] = (struct resp_slice){mem_blob(word.data, word.len)->bytes, word.len};
    }
    delayed->event = (struct event){
        .kind = EV_FRAME,
        .frame = {.link = event->frame.link, .argv = argv, .argc = event->frame.argc}};
    return delayed;
}

static bool is_filtered(const struct frame_filter *filter, const struct event *event) {
    struct wire_msg frame;
    return filter->matches != NULL && event->kind == EV_FRAME &&
           wire_decode(event->frame.argv, event->frame.argc, &frame) == RD_OK &&
           filter->matches(&frame);
}

static bool has_sloppy_reply(const struct effects *effects, size_t first) {
    for (size_t i = first; i < effects->count; i++) {
        const struct effect *effect = &effects->items[i];
        if (effect->kind == EFF_REPLY && effect->reply.reply != NULL &&
            effect->reply.reply->stand_ins > 0) {
            return true;
        }
    }
    return false;
}

TAP(void, node_step, struct node *node, struct instant now, const struct event *event,
    struct effects *effects) {
    struct taps *taps = own_taps();
    struct tapped_process *process = &taps->process;
    for (; process->injected != NULL; process->injected = process->injected->next) {
        real_node_step(node, now, &process->injected->event, effects);
    }
    for (; process->frames != NULL && taps->frames.matches == NULL;
         process->frames = process->frames->next) {
        real_node_step(node, now, &process->frames->event, effects);
    }
    if (!is_filtered(&taps->frames, event)) {
        const size_t first = effects->count;
        real_node_step(node, now, event, effects);
        taps->has_been_sloppy |= has_sloppy_reply(effects, first);
    } else if (taps->frames.keeps) {
        struct delayed *delayed = delay_frame(event);
        LL_APPEND(process->frames, delayed);
    }
}

/* ---- runs of writes -------------------------------------------------------------------------- */

/* The error stands for one key that cannot be read. No client may see it. */
TAP(enum rd_err, server_compute, void *arg, const struct rmw_input *in, struct rmw_output *out) {
    const bool is_refused = in->is_divisible && kernel_chance(running_kernel, 3);
    own_taps()->runs += in->is_divisible;
    own_taps()->refused_runs += is_refused;
    return is_refused ? RD_EIO : real_server_compute(arg, in, out);
}

/* ---- the mover ------------------------------------------------------------------------------- */

static enum rd_err pass_request(struct tapped_process *process, struct client_request *request) {
    process->passing -= process->passing != TAPS_ALL;
    return process->port.submit(process->port.arg, request);
}

static enum rd_err submit_for_mover(void *, struct client_request *request) {
    struct taps *taps = own_taps();
    struct tapped_process *process = &taps->process;
    if (request->op == CLIENT_SCAN && taps->stops_sweep) {
        return RD_ENOMEM;
    }
    taps->mover_reads += request->op == CLIENT_READ;
    taps->large_copies += request->value != NULL && request->value->len >= KEY_MOVE_LARGE_BYTES;
    taps->mover_changes += request->op == CLIENT_RMW;
    if (process->passing > 0 && process->requests == NULL) {
        return pass_request(process, request);
    }
    struct delayed *delayed = delay_request(request);
    LL_APPEND(process->requests, delayed);
    return RD_OK;
}

TAP(struct mover *, mover_new, const struct node *node, const struct mover_port *port) {
    struct tapped_process *process = &own_taps()->process;
    struct mover_port tapped = *port;
    tapped.submit = submit_for_mover;
    process->port = *port;
    process->passing = TAPS_ALL;
    return process->mover = real_mover_new(node, &tapped);
}

TAP(void, mover_tick, struct mover *mover) {
    struct tapped_process *process = &own_taps()->process;
    while (process->requests != NULL && process->passing > 0) {
        struct delayed *first = process->requests;
        process->requests = first->next;
        mem_must(pass_request(process, &first->request));
    }
    real_mover_tick(mover);
}

/* ---- the disk -------------------------------------------------------------------------------- */

TAP(enum rd_err, store_open, const struct store_conf *conf, struct store **out, char *reason) {
    *out = own_taps()->disk;
    return *out != NULL ? RD_OK : real_store_open(conf, out, reason);
}

TAP(void, store_close, struct store **store) {
    if (*store == own_taps()->disk) {
        *store = NULL;
    } else {
        real_store_close(store);
    }
}
