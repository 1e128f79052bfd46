/* What transfers and exchanges do for the votes in strict databases (owner/log/vote.h). */
#include "replication/rebalance/transfer.h"

#include "replication/rebalance/passage.h"

static bool is_taking(void *arg, uint16_t partition, uint16_t member, uint64_t attempt) {
    const struct transfer *transfer = arg;
    return transfer_is_ready(transfer, partition) &&
           mirror_from(&transfer->mirror, partition) == member &&
           transfer->passing[partition].their_number == attempt;
}

static bool has_compared(void *arg, uint16_t partition, uint16_t member, uint64_t *pass) {
    const struct transfer *transfer = arg;
    if (*pass == 0)
        *pass = exchange_next_pass(transfer->exchange, member);
    return compared_is_done(&transfer->estates.replace->compared, partition, member, *pass);
}

/* The giver may have given the place already, so it still counts as one that was filled. */
static void take_again(void *arg, uint16_t partition) {
    struct transfer *transfer = arg;
    if (mirror_from(&transfer->mirror, partition) == MEMBER_NONE)
        return;
    transfer->passing[partition].taking = TAKING_ASKED;
    transfer->passing[partition].taken = 0;
    transfer->mirror.filled_us = transfer->core->now.mono_us;
}

void transfer_serve_votes(struct transfer *transfer, struct owners *owners) {
    transfer->owners = transfer->estates.replace->owners = owners;
    owners_set_vote_port(owners,
                         &(struct vote_port){transfer, is_taking, has_compared, take_again});
}

/* It may give the place of a removed member, a new one, or one of two. */
static bool stays_home(const struct transfer *transfer, uint16_t partition) {
    const struct placement *placement = transfer->placement;
    const uint32_t first = partition * placement->n;
    for (uint32_t place = first; place < first + placement->n; place++)
        if (place != transfer->passing[partition].place && placement->places[place] == MEMBER_SELF)
            return true;
    return false;
}

static struct place_gift describe_gift(const struct transfer *transfer, uint16_t partition) {
    return (struct place_gift){.partition = partition,
                               .taker = mirror_to(&transfer->mirror, partition),
                               .attempt = transfer->passing[partition].number,
                               .giver_stays = stays_home(transfer, partition)};
}

/* One that gets a second place has its votes. */
static bool gives_spare(const struct transfer *transfer, uint16_t partition) {
    const uint16_t taker = mirror_to(&transfer->mirror, partition);
    return transfer->placement->places[transfer->passing[partition].place] == MEMBER_NONE &&
           passage_count_places(transfer->placement, partition, taker) > 0;
}

bool transfer_may_give_votes(struct transfer *transfer, uint16_t partition) {
    const struct place_gift gift = describe_gift(transfer, partition);
    return gives_spare(transfer, partition) || owners_may_give_votes(transfer->owners, &gift);
}

bool transfer_give_votes(struct transfer *transfer, uint16_t partition) {
    const struct place_gift gift = describe_gift(transfer, partition);
    return gives_spare(transfer, partition) || owners_give_votes(transfer->owners, &gift);
}
