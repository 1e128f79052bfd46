/* Exchanges that were begun after places had moved; see compared.h. */
#include "replication/rebalance/compared.h"

static struct compared_member *look_at(struct compared *compared, uint16_t member) {
    struct compared_member *with = &compared->members[member];
    if (with->passes != 0 && exchange_passes(compared->exchange, member) >= with->passes)
        *with = (struct compared_member){.done_at = with->same_at};
    return with;
}

void compared_note_same(struct compared *compared, uint16_t member) {
    struct compared_member *with = &compared->members[member];
    if (with->asks_us == 0)
        return;
    with->asks_us = 0;
    with->same_at = compared->birth->certificate.layout.moves;
    with->passes = exchange_next_pass(compared->exchange, member);
}

bool compared_since_move(struct compared *compared, uint16_t partition, uint16_t member) {
    struct birth *birth = compared->birth;
    const uint32_t n = birth->core->conf.n;
    const uint32_t moved_at = layout_moved_at(&birth->certificate.layout, partition * n, n);
    struct compared_member *with = look_at(compared, member);
    if (with->done_at >= moved_at)
        return true;
    if (with->passes != 0)
        (void)exchange_ask(compared->exchange, member);
    else
        birth_ask_layout(birth, member, &with->asks_us);
    return false;
}
