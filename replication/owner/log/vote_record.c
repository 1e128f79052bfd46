/* The encoding of a vote. See vote_record.h, and owners.h for the terms. */
#include "replication/owner/log/vote_record.h"

enum { MAY_VOTE = 1, MAY_ELECT = 2, HAS_ROSTER = 4 };

void vote_record_pack(struct packer *packer, const struct vote_record *record) {
    const bool has_roster = !roster_state_is_empty(&record->roster);
    pack_number(packer, record->promised);
    pack_number(packer, (record->may_vote ? MAY_VOTE : 0) | (has_roster ? HAS_ROSTER : 0) |
                            (has_roster && record->may_elect ? MAY_ELECT : 0));
    pack_number(packer, record->log.head.id);
    pack_number(packer, record->log.head.epoch);
    pack_number(packer, record->log.head.homes);
    pack_number(packer, record->log.last);
    pack_number(packer, record->log.commit);
    if (has_roster)
        roster_state_pack(packer, &record->roster);
    pack_raw(packer, record->packed);
}

bool vote_record_unpack(struct resp_slice bytes, struct vote_record *out) {
    struct unpacker unpacker = {.bytes = bytes};
    struct log_summary *log = &out->log;
    out->promised = unpack_number(&unpacker, MESSAGE_MOST_COUNTED);
    const uint64_t flags = unpack_number(&unpacker, MAY_VOTE | MAY_ELECT | HAS_ROSTER);
    out->may_vote = (flags & MAY_VOTE) != 0;
    out->may_elect = (flags & (MAY_VOTE | MAY_ELECT)) != 0;
    log->head.id = unpack_number(&unpacker, UINT64_MAX);
    log->head.epoch = unpack_number(&unpacker, out->promised);
    log->head.homes = (uint8_t)unpack_number(&unpacker, PREFLIST_MAX_N);
    log->last = unpack_number(&unpacker, MESSAGE_MOST_COUNTED);
    log->commit = unpack_number(&unpacker, log->last);
    out->roster = (struct roster_state){0};
    if ((flags & HAS_ROSTER) != 0)
        roster_state_unpack(&unpacker, &out->roster);
    if (unpacker.has_failed)
        return false;
    out->packed = (struct resp_slice){bytes.data + unpacker.at, bytes.len - unpacker.at};
    if (log->head.id == 0)
        return (log->head.epoch | log->head.homes | log->last | out->packed.len) == 0;
    return log->head.epoch != 0 && log->head.homes != 0 && log->last != 0 &&
           entry_list_keys(out->packed, NULL, NULL);
}
