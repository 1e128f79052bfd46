/* What a cut of a change stream has to wait for; see node_cuts.h. */
#include "replication/node/node_cuts.h"

#include "replication/node/node_private.h"
#include "replication/owner/log/vote.h"

struct log_end {
    uint32_t database;
    uint64_t log_id, epoch, last_change;
};

bool node_cuts_is_rebuilding(const struct node *node) {
    return member_is_filling(&node->members.items[MEMBER_SELF]);
}

enum rd_err node_cuts_note_ends(const struct node *node, struct buf *ends) {
    enum rd_err err = RD_OK;
    buf_truncate(ends, 0);
    for (const struct vote *vote = node->owners->votes.all; vote != NULL && err == RD_OK;
         vote = vote->next) {
        const struct oplog *log = &vote->partition->log;
        const struct log_end end = {vote->database, log->head.id, log->head.epoch,
                                    log->last_change};
        err = buf_append(ends, &end, sizeof end);
    }
    return err;
}

/* After a takeover the new log has what was acknowledged of the old one. */
static uint64_t awaited_index(const struct vote *vote, const struct buf *ends) {
    const struct oplog *log = &vote->partition->log;
    const struct log_end *all = (const struct log_end *)buf_data(ends);
    for (size_t i = 0; i < buf_len(ends) / sizeof *all; i++) {
        if (all[i].database == vote->database && all[i].log_id == log->head.id &&
            all[i].epoch == log->head.epoch) {
            return all[i].last_change;
        }
    }
    return log->last_change;
}

bool node_cuts_are_stored(const struct node *node, const struct buf *ends) {
    for (const struct vote *vote = node->owners->votes.all; vote != NULL; vote = vote->next) {
        const struct oplog *log = &vote->partition->log;
        const bool is_only_on_disk =
            log->head.id == 0 &&
            (vote->is_loading || (vote_is_held(node->owners, vote) && vote_has_changes(vote)));
        if (is_only_on_disk || log->stored < awaited_index(vote, ends)) {
            return false;
        }
    }
    return true;
}
