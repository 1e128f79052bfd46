/* Questions to sync the store; see syncs.h. */
#include "replication/requests/common/syncs.h"

#include <assert.h>
#include <string.h>

struct sync_question {
    uint64_t id;
    uint16_t member;
};

bool syncs_take(struct syncs *syncs, uint16_t member, uint64_t id) {
    const struct sync_question question = {.id = id, .member = member};
    return buf_append(&syncs->waiting, &question, sizeof question) == RD_OK;
}

bool syncs_ask(struct coordinator *co, uint16_t member, uint64_t id) {
    if (member == MEMBER_SELF)
        return syncs_take(&co->syncs, member, id);
    const struct wire_msg msg = {.kind = WIRE_SYNC, .sync = {.id = id}};
    return peers_say(co->peers, member, &msg);
}

void syncs_flush(struct syncs *syncs) {
    assert(buf_len(&syncs->in_batch) == 0);
    syncs->in_batch = syncs->waiting;
    syncs->waiting = (struct buf){0};
}

void syncs_stored(struct coordinator *co, bool synced, syncs_answer_fn *own) {
    struct buf *questions = &co->syncs.in_batch;
    struct sync_question question;
    for (size_t at = 0; at < buf_len(questions); at += sizeof question) {
        memcpy(&question, buf_data(questions) + at, sizeof question);
        const struct wire_msg msg = {.kind = WIRE_SYNC_ANSWER,
                                     .sync = {.id = question.id, .synced = synced}};
        if (question.member == MEMBER_SELF)
            own(co, question.id, MEMBER_SELF, synced);
        else
            peers_say(co->peers, question.member, &msg);
    }
    buf_free(questions);
}
