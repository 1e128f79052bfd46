/* Answers that wait for a sync; see synced_answers.h. */
#include "replication/cluster/peers/synced_answers.h"

#include <string.h>

#define AT_ONCE 1
#define PATIENCE_US 5000000 /* no peer waits longer */
#define POLL_US 2000        /* a client may be waiting at the peer */

void synced_answers_free(struct synced_answers *answers) {
    buf_free(&answers->syncing);
    buf_free(&answers->later);
    *answers = (struct synced_answers){0};
}

void synced_answers_add(struct synced_answers *answers, const struct synced_answer *answer) {
    if (buf_len(&answers->later) < SYNCED_ANSWERS_MOST * sizeof *answer)
        (void)buf_append(&answers->later, answer, sizeof *answer);
    if (answers->due_us == 0)
        answers->due_us = AT_ONCE;
}

static void say_all(const struct buf *all, struct peers *peers) {
    struct synced_answer answer;
    for (size_t at = 0; at < buf_len(all); at += sizeof answer) {
        memcpy(&answer, buf_data(all) + at, sizeof answer);
        const struct wire_msg stored = {.kind = answer.kind, .write_answer = {.id = answer.id}};
        const struct wire_msg synced = {.kind = answer.kind,
                                        .sync = {.id = answer.id, .synced = 1}};
        (void)peers_say(peers, answer.member, answer.kind == WIRE_WRITE_ANSWER ? &stored : &synced);
    }
}

bool synced_answers_send(struct synced_answers *answers, struct peers *peers) {
    const uint64_t now_us = peers->core->now.mono_us;
    while (buf_len(&answers->syncing) == 0 || core_is_synced(peers->core, &answers->ticket)) {
        say_all(&answers->syncing, peers);
        buf_free(&answers->syncing);
        *answers = (struct synced_answers){.syncing = answers->later, .asked_us = now_us};
        if (buf_len(&answers->syncing) == 0)
            return true;
    }
    answers->due_us = now_us + POLL_US;
    if (now_us < answers->asked_us + PATIENCE_US)
        return true;
    synced_answers_free(answers);
    return false;
}
