/* What members tell each other of the members: to who has just come in reach, and in rounds. */
#include "base/hash.h"
#include "replication/node/node_private.h"

static bool may_know(void *arg, const struct node_id *id) {
    const struct node *node = arg;
    return node->birth.state != BIRTH_BORN || certificate_names(&node->birth.certificate, id);
}

/* Sends entries and wishes, if there are any; passes an error of building them on as silence:
 * gossip comes again. */
static void say_entries(struct node *node, uint16_t member, const struct buf *entries,
                        const struct buf *wanted) {
    if (buf_len(entries) == 0 && buf_len(wanted) == 0)
        return;
    struct wire_msg msg = {.kind = WIRE_ENTRIES};
    msg.entries.entries = resp_slice_of(entries);
    msg.entries.wanted = resp_slice_of(wanted);
    peers_say(&node->peers, member, &msg);
}

/* Once the cluster is born all know its members, and each member brings its own news: with hundreds
 * of them, all entries over each new link would be millions. */
static void introduce(struct node *node, uint16_t member) {
    struct buf entries = {0}, none = {0};
    enum rd_err err = node->birth.state == BIRTH_BORN
                          ? members_encode_one(&node->members.items[MEMBER_SELF], &entries)
                          : members_encode_all(&node->members, &entries);
    if (err == RD_OK)
        say_entries(node, member, &entries, &none);
    buf_free(&entries);
}

void node_greet(struct node *node, uint16_t member, struct link *link) {
    shared_settings_greet(&node->settings, link); /* BORN lets the peer's clients in */
    birth_tell_over(&node->birth, link, false);   /* before anything else goes over it */
    node_tell_whether_behind(node, member);
    exchange_met(&node->exchange, member);
    introduce(node, member);
    timings_tell(&node->timings, member);
    clock_watch_met(&node->clock_watch, member);
    messages_met(&node->messages, member);
    subscribers_met(&node->subscribers, link);
    notices_met(&node->notices, member);
    config_relay_met(&node->config_relay, member);
    owners_on_met(node->owners);
    eviction_met(&node->eviction, member);
}

void node_spread(struct node *node) {
    for (uint16_t i = 1; i < node->members.count; i++)
        if (peers_reachable(&node->peers, i))
            introduce(node, i);
}

/* Of all that gossip keeps the same everywhere: entries, and who has taken whose place. Who was
 * met before the birth, and is no member, is known here alone. */
static uint64_t known_hash(struct node *node) {
    const struct successors *records = &node->birth.certificate.successors;
    uint64_t hash = node->birth.certificate.layout.hash + node->core.users_hash;
    for (uint16_t i = 0; i < node->members.count; i++)
        if (may_know(node, &node->members.items[i].id))
            hash += member_hash(&node->members.items[i]);
    for (size_t i = 0; i < records->count; i++)
        hash += hash_xxh64(&records->items[i], sizeof(records->items[i]), 2);
    const struct strictness *strictness = &node->birth.certificate.strictness;
    if (strictness->marked.count > 0)
        hash += hash_xxh64(strictness->marked.bits, sizeof(strictness->marked.bits),
                           strictness->strict.count);
    const struct spread_record *spread = &node->birth.certificate.spread;
    if (spread->stage != SPREAD_UNUSED)
        hash += spread_change_id(spread) * spread->stage;
    enum level level = birth_level(&node->birth);
    return level == LEVEL_FIRST ? hash : hash + hash_xxh64(&level, sizeof(level), 5);
}

void node_gossip_with(struct node *node, uint16_t member) {
    struct wire_msg msg = {.kind = WIRE_GOSSIP};
    msg.gossip.hash = known_hash(node);
    msg.gossip.wall_ms = node->clock.wall_us / 1000;
    if (node->time.sure)
        msg.gossip.time_ms = node->core.now.wall_us / 1000;
    peers_say(&node->peers, member, &msg);
    node_tell_whether_behind(node, member);
}

void node_gossip(struct node *node) {
    uint16_t member = peers_random(&node->peers);
    if (member != MEMBER_NONE)
        node_gossip_with(node, member);
}

void node_note_same_layout(struct node *node, uint16_t member) {
    transfer_note_same(&node->transfer, member);
    compared_note_same(&node->replace.compared, member);
    hidden_moves_note_same(&node->replace.hidden_moves, member);
}

void node_on_gossip(struct node *node, uint16_t member, uint64_t hash) {
    struct buf lines = {0};
    struct wire_msg msg = {.kind = WIRE_DIGEST};
    if (hash == known_hash(node)) {
        node_note_same_layout(node, member);
        return;
    }
    birth_tell(&node->birth, member);
    if (node->birth.certificate.layout.hash != 0)
        birth_tell_layout(&node->birth, member, LAYOUT_MORE);
    if (members_digest(&node->members, &lines) == RD_OK) {
        msg.digest.lines = resp_slice_of(&lines);
        peers_say(&node->peers, member, &msg);
    }
    buf_free(&lines);
}

enum rd_err node_on_digest(struct node *node, uint16_t member, struct resp_slice lines) {
    struct buf entries = {0}, wanted = {0};
    enum rd_err err = members_compare(&node->members, lines, &entries, &wanted);
    if (err == RD_OK)
        say_entries(node, member, &entries, &wanted);
    buf_free(&entries);
    buf_free(&wanted);
    return err;
}

enum rd_err node_on_entries(struct node *node, uint16_t member, const struct wire_msg *msg) {
    struct buf entries = {0}, none = {0};
    uint32_t changed = 0;
    uint16_t before = node->members.count;
    enum rd_err err = members_merge(&node->members, msg->entries.entries, may_know, node, &changed);
    if (changed > 0)
        birth_members_changed(&node->birth);
    if (changed > 0 && node->birth.certificate.layout.member_count > 0)
        node->birth.seats++; /* who came later has the places that its entry asks for */
    if (err == RD_OK)
        err = members_encode_wanted(&node->members, msg->entries.wanted, &entries);
    if (err == RD_OK)
        say_entries(node, member, &entries, &none);
    buf_free(&entries);
    if (node->members.count > before && node->birth.state != BIRTH_BORN)
        for (uint16_t i = 1; i < node->members.count; i++) /* news of a new member spread at once */
            if (i != member && peers_reachable(&node->peers, i))
                introduce(node, i);
    return err;
}
