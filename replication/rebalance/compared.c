/* Exchanges before and after which two nodes had the same layout; see compared.h. */
#include "replication/rebalance/compared.h"

void compared_note_same(struct compared *compared, uint16_t member) {
    struct compared_member *with = &compared->members[member];
    const uint64_t next = exchange_next_pass(compared->exchange, member);
    with->asks_us = compared->birth->core->now.mono_us;
    with->confirmed = exchange_passes(compared->exchange, member);
    if (with->confirmed >= with->awaited)
        with->done_at = with->same_at;
    if (with->done_at == with->same_at || with->awaited >= next) { /* else that one is under way */
        with->same_at = compared->birth->certificate.layout.moves;
        with->awaited = next;
    }
}

bool compared_prepare(struct compared *compared, uint16_t member) {
    struct compared_member *with = &compared->members[member];
    if (with->asks_us != 0 || compared->birth->certificate.layout.moves == 0)
        return true;
    birth_ask_layout(compared->birth, member, &with->asks_us);
    return false;
}

bool compared_is_done(struct compared *compared, uint16_t partition, uint16_t member,
                      uint64_t passes) {
    struct birth *birth = compared->birth;
    struct compared_member *with = &compared->members[member];
    const uint32_t n = birth_width(birth);
    const bool has_moved =
        layout_moved_at(&birth->certificate.layout, partition * n, n) > with->done_at;
    if (!has_moved && with->confirmed >= passes)
        return true;
    const bool is_untold = has_moved && with->same_at == with->done_at;
    if (is_untold ||
        exchange_passes(compared->exchange, member) >= (has_moved ? with->awaited : passes))
        birth_ask_layout(birth, member, &with->asks_us);
    else
        (void)exchange_ask(compared->exchange, member);
    return false;
}
