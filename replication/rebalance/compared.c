/* Exchanges that were begun after places had moved; see compared.h. */
#include "replication/rebalance/compared.h"

static struct compared_member *look_at(struct compared *compared, uint16_t member) {
    struct compared_member *with = &compared->members[member];
    if (with->passes != 0 && exchange_passes(compared->exchange, member) >= with->passes)
        *with = (struct compared_member){.done_at = with->told_at};
    return with;
}

void compared_expect(struct compared *compared, uint16_t member) {
    struct birth *birth = compared->birth;
    struct compared_member *with = look_at(compared, member);
    const uint32_t now = birth->certificate.layout.moves;
    if (with->passes != 0 || with->done_at == now || !peers_reachable(birth->peers, member))
        return;
    birth_tell_layout(birth, member, LAYOUT_NEWS);
    with->told_at = now;
    with->passes = exchange_next_pass(compared->exchange, member);
}

bool compared_since_move(struct compared *compared, uint16_t partition, uint16_t member) {
    const struct birth *birth = compared->birth;
    const uint32_t n = birth->core->conf.n;
    const uint32_t moved_at = layout_moved_at(&birth->certificate.layout, partition * n, n);
    if (look_at(compared, member)->done_at >= moved_at)
        return true;
    compared_expect(compared, member);
    (void)exchange_ask(compared->exchange, member);
    return false;
}
