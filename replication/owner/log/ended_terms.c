/* The record of ended terms. See ended_terms.h, and owners.h for the terms. */
#include "replication/owner/log/ended_terms.h"

#include <stdlib.h>

/* True if the sender's record of an earlier term may still be asked for. */
static bool is_kept(const struct owners *owners, const struct sessions *sessions, uint64_t sender) {
    const struct session *session = sessions_find(sessions, sender);
    return (session == NULL || !session->is_present) &&
           liveness_find_process(&owners->liveness, sender) != MEMBER_NONE;
}

void ended_terms_add(const struct owners *owners, struct partition *partition) {
    struct ended_terms *ended = &partition->ended;
    const struct sessions *sessions = &partition->log.sessions;
    const uint64_t epoch = partition->term->epoch;
    struct ended_sender *senders =
        calloc((size_t)ended->count + sessions->count + 1, sizeof(*senders));
    if (senders == NULL) {
        return;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < ended->count; i++) {
        if (is_kept(owners, sessions, ended->senders[i].sender)) {
            senders[count++] = ended->senders[i];
        }
    }
    for (uint32_t i = 0; i < sessions->count; i++) {
        const struct session *session = &sessions->items[i];
        if (session->is_present) {
            senders[count++] = (struct ended_sender){session->sender, epoch, session->last};
        }
    }
    free(ended->senders);
    *ended = (struct ended_terms){epoch, senders, count};
}

bool ended_terms_find(const struct ended_terms *ended, uint64_t epoch, uint64_t sender,
                      uint64_t *last) {
    for (uint32_t i = 0; i < ended->count; i++) {
        if (ended->senders[i].sender == sender && ended->senders[i].epoch == epoch) {
            *last = ended->senders[i].last;
            return true;
        }
    }
    if (epoch == 0 || epoch != ended->last_epoch) {
        return false;
    }
    *last = 0; /* it has sent nothing in that term */
    return true;
}
