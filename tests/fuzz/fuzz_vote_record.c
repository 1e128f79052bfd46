/* Any bytes as the stored vote of a strict database, with its rosters: what is accepted is sound,
 * and comes back the same when it is packed again. */
#include <assert.h>

#include "replication/owner/log/vote_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct vote_record record;
    struct vote_record again;
    struct buf packed = {0};
    if (!vote_record_unpack((struct resp_slice){data, size}, &record))
        return 0;
    const struct roster *roster = &record.roster.decided;
    assert((roster->version == 0) == (roster->voters.count == 0));
    assert(!roster->has_move || roster_after_move(roster).count + 1 >= roster->voters.count);
    vote_record_pack(&(struct packer){.out = &packed}, &record);
    const bool is_read = vote_record_unpack(resp_slice_of(&packed), &again);
    assert(is_read && again.promised == record.promised && again.may_vote == record.may_vote);
    assert(roster_compare(&again.roster.decided, roster) == 0);
    assert(roster_compare(&again.roster.proposed, &record.roster.proposed) == 0);
    assert(resp_slice_equal(again.packed, record.packed));
    buf_free(&packed);
    return 0;
}
