/* sim/wait_round: see wait_round.h. */
#include "sim/world/wait_round.h"

#include <stdlib.h>

#include "sim/world/parts/mem.h"

/* A request, with copies of what it borrows: the world passes it on later. */
struct wait_round {
    struct wait_round *next;
    struct client_request request;
    uint32_t part;
    struct blob *key;
    struct object goal;
    struct client_reply reply;
    struct op *op;
};

static void submit_question(struct world *world, uint32_t machine, struct wait_round *question) {
    struct client_request *request = &question->request;
    question->key = mem_blob(request->key != NULL ? request->key : "", request->key_len);
    request->key = request->key != NULL ? question->key->bytes : NULL;
    mem_must(object_copy(request->goal, &question->goal));
    request->goal = &question->goal;
    question->op = world_ask(world, &(struct op){.kind = request->op,
                                                 .node = machine,
                                                 .client = UINT32_MAX,
                                                 .key = question->key,
                                                 .given = request,
                                                 .whole_reply = &question->reply});
}

struct wait_round *wait_round_ask(struct world *world, uint32_t machine,
                                  struct replica_wait *wait) {
    const uint64_t now_us = world_instant(world, machine).mono_us;
    struct wait_round *first = NULL;
    struct wait_round question = {0};
    for (struct wait_round **end = &first;
         replica_wait_next(wait, now_us, &question.request, &question.part); end = &(*end)->next) {
        *end = mem_zero(sizeof question);
        **end = question;
        submit_question(world, machine, *end);
    }
    return first;
}

struct op *wait_round_open(const struct wait_round *round) {
    while (round != NULL && round->op->answered) {
        round = round->next;
    }
    return round != NULL ? round->op : NULL;
}

void wait_round_answer(struct wait_round *round, struct replica_wait *wait, uint64_t now_us) {
    for (; round != NULL; round = round->next) {
        round->reply.err = round->op->err;
        replica_wait_answer(wait, round->part, &round->reply, now_us);
    }
}

void wait_round_free(struct wait_round **round) {
    while (*round != NULL) {
        struct wait_round *question = *round;
        *round = question->next;
        client_reply_release(&question->reply);
        object_free(&question->goal);
        blob_unref(question->key);
        free(question);
    }
}
