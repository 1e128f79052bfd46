/* The lists in which parked and ready calls wait. See call_state.h. */
#include "server/clients/call_state.h"

static void enqueue(struct call_queue *queue, struct call *call) {
    call->schedule.next = NULL;
    if (queue->last == NULL) {
        queue->first = call;
    } else {
        queue->last->schedule.next = call;
    }
    queue->last = call;
}

/* NULL: it is empty. */
static struct call *dequeue(struct call_queue *queue) {
    struct call *call = queue->first;
    if (call != NULL) {
        queue->first = call->schedule.next;
        queue->last = queue->first == NULL ? NULL : queue->last;
    }
    return call;
}

void call_park(struct call *call, enum park_reason reason, command_fn *resume) {
    call_set_state(call, CALL_PARKED, reason);
    call->schedule.resume = resume;
    if (reason == PARK_PAUSE) {
        enqueue(&call->clients->pause.waiting, call);
    } else if (reason == PARK_HOLD) {
        enqueue(&call->clients->spread.waiting, call);
    } else if (reason == PARK_SETTLE) {
        enqueue(&call->clients->settling, call);
    }
}

void call_wake(struct call *call) {
    call_set_state(call, CALL_READY, PARK_NONE);
    enqueue(&call->clients->ready, call);
}

struct call *call_take_ready(struct clients *clients) {
    return dequeue(&clients->ready);
}

void call_end_pause(struct clients *clients) {
    struct call_queue later = clients->settling;
    struct call *call = NULL;
    clients->settling = (struct call_queue){0};
    while ((call = dequeue(&clients->pause.waiting)) != NULL) {
        call_park(call, PARK_SETTLE, NULL);
    }
    while ((call = dequeue(&later)) != NULL) { /* some may have come behind a paused call */
        enqueue(&clients->settling, call);
    }
}

void call_end_hold(struct clients *clients) {
    struct call *call = NULL;
    while ((call = dequeue(&clients->spread.waiting)) != NULL) {
        call_park(call, PARK_SETTLE, NULL);
    }
}

void call_wake_settling(struct clients *clients) {
    struct call *call = NULL;
    while ((call = dequeue(&clients->settling)) != NULL) {
        call_wake(call);
    }
}
