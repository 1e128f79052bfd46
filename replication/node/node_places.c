/* Places that change hands: what a node does when it meets somebody who claims them, and when it hears that somebody has them. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include <utlist.h>

#include "base/text.h"
#include "replication/node/node_private.h"
#include "replication/requests/requests.h"

static void let_in(struct node *node, struct link *link) {
    struct peers_news news = {0};
    peers_let_in(&node->peers, link, &news);
    node_on_news(node, &news);
}

#define WAITS                                                                                      \
    "I was restored from a backup, and take in no new node until each other member has "           \
    "been restored or removed"

/* A new node would be filled with restored data, and could not be told from one that has newer
 * data. So none is taken in while this node waits. True: the one behind `link` was refused. */
static bool refuse_while_waiting(struct node *node, struct link *link, enum refusal why) {
    if (!identity_waits(node->core.generation))
        return false;
    peers_refuse(&node->peers, link, WAITS, why);
    return true;
}

/* A member of which this node has never heard may have joined after its backup, and then has newer
 * data. So a node that was ever restored learns of new members only from those that it knows. */
static bool refuse_unknown_member(struct node *node, struct link *link) {
    if (identity_restore(node->core.generation) == 0 || !link->theirs.born ||
        identity_waits(link->theirs.generation) ||
        certificate_names(&node->birth.certificate, &link->theirs.node))
        return false;
    peers_refuse(&node->peers, link,
                 "my data was restored from a backup that does not know you, so we exchange none "
                 "until another member tells me of you",
                 REFUSED);
    return true;
}

/* At the address of `member` an empty node answers: it takes the places, or is told why not. */
static void on_stranger(struct node *node, uint16_t member, struct link *link) {
    char why[REPLACE_REASON_BYTES], reason[HANDSHAKE_REASON_BYTES], hex[NODE_ID_HEX + 1];
    struct node_id gone = node->members.items[member].id, by = link->theirs.node;
    if (identity_waits(node->core.generation)) {
        peers_refuse_stranger(&node->peers, link, WAITS);
        return;
    }
    if (replace_may(&node->replace, member, REPLACE_BY_EMPTY, why)) {
        enum rd_err err = birth_replace(&node->birth, &gone, &by);
        if (err == RD_OK) {
            peers_close(&node->peers, link); /* it is dialled again, as a member */
            return;
        }
        snprintf(why, sizeof(why), "%s", rd_err_text(err));
    }
    text_hex(gone.bytes, NODE_ID_BYTES, hex);
    snprintf(reason, sizeof(reason), "you are not node %.8s, and cannot replace it yet: %s", hex,
             why);
    peers_refuse_stranger(&node->peers, link, reason);
}

/* A member whose address is that of the applicant; MEMBER_NONE: there is none. */
static uint16_t member_at(const struct node *node, const struct link *link) {
    for (uint16_t i = 0; i < node->members.count; i++) {
        const struct member *member = &node->members.items[i];
        bool same = strcmp(member->address.host, link->host) == 0 ||
                    (link->announced[0] != 0 && strcmp(member->address.host, link->announced) == 0);
        if (same && member->cluster_port == link->port &&
            certificate_has_holder(&node->birth.certificate, &member->id))
            return i;
    }
    return MEMBER_NONE;
}

/* When this applicant came first. */
static uint64_t applied_us(struct node *node, const struct node_id *id) {
    uint64_t now_us = node->core.now.mono_us;
    struct applicant *oldest = &node->applicants[0];
    for (size_t i = 0; i < APPLICANTS; i++) {
        struct applicant *at = &node->applicants[i];
        if (at->since_us != 0 && node_id_compare(&at->id, id) == 0)
            return at->since_us;
        if (at->since_us < oldest->since_us)
            oldest = at;
    }
    *oldest = (struct applicant){*id, now_us};
    return now_us;
}

/* A member that has not shown since `since_us` that it is there; MEMBER_NONE: all have. One whose
 * machine has just died may be linked still, and who comes may be to take its places, if it has
 * any. */
static uint16_t silent_member(struct node *node, uint64_t since_us) {
    uint16_t silent = MEMBER_NONE;
    for (size_t i = 0; i < node->placement.count; i++) {
        uint16_t member = node->placement.to_member[i];
        if (member == MEMBER_SELF || estate_is(&node->members, member) ||
            transfer_owns_nothing(&node->transfer, member) ||
            (peers_reachable(&node->peers, member) &&
             node->peers.peers[member].watch.proved_us >= since_us))
            continue;
        silent = member;
        (void)peers_check_on(&node->peers, member);
    }
    return silent;
}

/* Why the node behind `link` cannot join; false: it can. */
static bool find_obstacle(struct node *node, const struct link *link,
                          char reason[HANDSHAKE_REASON_BYTES]) {
    char hex[NODE_ID_HEX + 1];
    uint16_t at = member_at(node, link);
    uint16_t away = silent_member(node, applied_us(node, &link->theirs.node));
    if (at != MEMBER_NONE) {
        text_hex(node->members.items[at].id.bytes, NODE_ID_BYTES, hex);
        snprintf(reason, HANDSHAKE_REASON_BYTES,
                 "you are not node %.8s, whose address you use: if it has lost its disk, you will "
                 "replace it",
                 hex);
        return true;
    }
    if (away != MEMBER_NONE && !link->joins) {
        text_hex(node->members.items[away].id.bytes, NODE_ID_BYTES, hex);
        snprintf(reason, HANDSHAKE_REASON_BYTES,
                 "node %.8s has not answered yet: if it is offline, wait until it is back, or use "
                 "DYNCLUSTER REPLACE to replace it, or DYNCLUSTER JOIN to join beside it",
                 hex);
        return true;
    }
    if (!placement_is_known(&node->placement) || node->members.count >= REPLACE_MOST_NAMES) {
        snprintf(reason, HANDSHAKE_REASON_BYTES, "there is no room for another member");
        return true;
    }
    return false;
}

/* A member of this cluster says that it is one, and knows more than this node: it had got a place by the time at which it was given up (transfer.c), or a power failure has
 * taken from this disk that it had joined. */
static bool is_back(struct node *node, const struct link *link) {
    const struct layout *layout = &node->birth.certificate.layout;
    enum layout_status known = layout_status(layout, &link->theirs.node);
    return link->theirs.born && known <= LAYOUT_GIVEN_UP && link->status > known &&
           link->status < LAYOUT_LEFT &&
           birth_raise(&node->birth, &link->theirs.node, (enum layout_status)link->status) == RD_OK;
}

/* A node that was born nowhere wants to be a member; or one that is a member, as it says, and of
 * which this node has never heard. */
static void on_applicant(struct node *node, struct link *link) {
    char reason[HANDSHAKE_REASON_BYTES];
    struct node_id id = link->theirs.node;
    if (refuse_unknown_member(node, link))
        return;
    if (is_back(node, link)) {
        let_in(node, link);
        return;
    }
    if (link->theirs.born) { /* this disk may be from before it came: see on_gone */
        let_in(node, link);
        return;
    }
    if (refuse_while_waiting(node, link, REFUSED_OUTCAST))
        return;
    if (find_obstacle(node, link, reason)) {
        link->early = node->core.now.mono_us < applied_us(node, &id) + PEERS_EARLY_US;
        peers_refuse(&node->peers, link, reason, REFUSED_OUTCAST);
        return;
    }
    enum rd_err err = birth_raise(&node->birth, &id, LAYOUT_JOINING);
    if (err != RD_OK) {
        peers_refuse(&node->peers, link, rd_err_text(err), REFUSED_OUTCAST);
        return;
    }
    text_hex(id.bytes, NODE_ID_BYTES, reason);
    effects_log(node->core.effects, LOG_NOTICE, "Node %.8s at %s joins the cluster", reason,
                link->host);
    let_in(node, link);
}

/* ---- a claim by command ---------------------------------------------------------------------------- */

static bool begins_with(const struct node_id *id, struct resp_slice text) {
    char hex[NODE_ID_HEX + 1];
    text_hex(id->bytes, NODE_ID_BYTES, hex);
    return text.len > 0 && text.len <= NODE_ID_HEX && memcmp(hex, text.data, text.len) == 0;
}

/* Who holds no places any more is meant only if nobody else can be. */
uint16_t node_find_meant(const struct node *node, struct resp_slice text,
                         char why[REPLACE_REASON_BYTES]) {
    const struct certificate *birth = &node->birth.certificate;
    uint16_t found = MEMBER_NONE, held = 0, removed = 0;
    for (uint16_t i = 0; i < node->members.count; i++) {
        const struct node_id *id = &node->members.items[i].id;
        if (!begins_with(id, text) || !certificate_names(birth, id) || node_id_is_estate(id))
            continue;
        bool holds = certificate_has_holder(birth, id);
        if (holds || held == 0)
            found = i;
        held += holds;
        removed += !holds;
    }
    if (held == 1 || (held == 0 && removed == 1))
        return found;
    snprintf(why, REPLACE_REASON_BYTES,
             held + removed > 0 ? "several members have an id with that prefix: give more digits"
                                : "no member has an id with that prefix (see DYNCLUSTER NODES, "
                                  "asked of a member)");
    return MEMBER_NONE;
}

/* Here there is no address that answers as somebody else. */
bool node_is_down(const struct node *node, uint16_t member, char why[REPLACE_REASON_BYTES]) {
    const struct node_id *id = &node->members.items[member].id;
    struct node_id holder = successors_holder(&node->birth.certificate.successors, id);
    char hex[NODE_ID_HEX + 1], other[NODE_ID_HEX + 1];
    text_hex(id->bytes, NODE_ID_BYTES, hex);
    text_hex(holder.bytes, NODE_ID_BYTES, other);
    if (node_id_is_estate(&holder))
        snprintf(why, REPLACE_REASON_BYTES,
                 "node %.8s was removed, and others take over its partitions", hex);
    else if (node_id_compare(id, &holder) != 0)
        snprintf(why, REPLACE_REASON_BYTES, "node %.8s has already replaced node %.8s", other, hex);
    else if (member == MEMBER_SELF)
        snprintf(why, REPLACE_REASON_BYTES, "node %.8s is the node that you are asking", hex);
    else if (!peers_reachable(&node->peers, member) &&
             (member >= node->peers.peer_count ||
              node->peers.peers[member].watch.state != WATCH_DOWN))
        snprintf(why, REPLACE_REASON_BYTES,
                 "node %.8s may be alive: it counts as down after %u ms without a sign of life",
                 hex, node->core.conf.failure_timeout_ms);
    else
        return true;
    return false;
}

static bool is_the_one(void *arg, const struct node_id *id) {
    return node_id_compare(arg, id) == 0;
}

/* Makes the node at the other end of `link` known, with the address that it says, or from which it comes. Errors: those of members_merge. */
static enum rd_err learn_claimant(struct node *node, struct link *link, struct resp_slice entry) {
    struct node_id by = link->theirs.node;
    uint32_t changed;
    enum rd_err err = members_merge(&node->members, entry, is_the_one, &by, &changed);
    uint16_t index = members_find(&node->members, &by);
    if (err != RD_OK || index == MEMBER_NONE)
        return err != RD_OK ? err : RD_EPROTO;
    struct member *member = &node->members.items[index];
    if (member->address.host[0] == 0)
        memcpy(member->address.host, link->host, sizeof(member->address.host));
    return RD_OK;
}

static void warn_of_unsent_writes(struct node *node, const struct node_id *gone,
                                  const char *alone) {
    char hex[NODE_ID_HEX + 1];
    text_hex(gone->bytes, NODE_ID_BYTES, hex);
    effects_log(node->core.effects, LOG_WARNING,
                "Node %.8s is replaced. It %s, so writes that it had not passed on are lost. If "
                "its disk is left, redynamo-server --adopt brings them back",
                hex, alone);
}

/* A fresh node asks for the places of a member: it gets them, and is let in at once, or is told why not. */
static void on_claim(struct node *node, const struct peers_news *claim, struct link *link) {
    char why[REPLACE_REASON_BYTES];
    uint16_t member = node_find_meant(node, claim->gone, why);
    if (link->theirs.born) {
        peers_refuse(&node->peers, link, "you are not a member of this cluster", REFUSED_CLAIM);
        return;
    }
    if (refuse_while_waiting(node, link, REFUSED_CLAIM))
        return;
    if (member == MEMBER_NONE || !node_is_down(node, member, why) ||
        !replace_may(&node->replace, member, REPLACE_BY_EMPTY, why)) {
        peers_refuse(&node->peers, link, why, REFUSED_CLAIM);
        return;
    }
    struct node_id gone = node->members.items[member].id, by = link->theirs.node;
    const char *alone = replace_why_alone(&node->replace, member);
    enum rd_err err = learn_claimant(node, link, claim->entry);
    if (err == RD_OK)
        err = birth_replace(&node->birth, &gone, &by);
    if (err != RD_OK) {
        peers_refuse(&node->peers, link, rd_err_text(err), REFUSED_CLAIM);
        return;
    }
    if (alone != NULL)
        warn_of_unsent_writes(node, &gone, alone);
    let_in(node, link);
}

/* ---- others that come ------------------------------------------------------------------------------ */

/* A node whose places another has: it hears so, and is shown out. */
static void on_gone(struct node *node, struct link *link) {
    if (refuse_unknown_member(node, link))
        return;
    if (is_back(node, link)) {
        let_in(node, link);
        return;
    }
    if (!certificate_names(&node->birth.certificate, &link->theirs.node)) {
        link->heard_out = true; /* it says how it came to be a member, and dials again */
        birth_tell_over(&node->birth, link, true);
        return;
    }
    struct node_id holder =
        successors_holder(&node->birth.certificate.successors, &link->theirs.node);
    char reason[HANDSHAKE_REASON_BYTES], hex[NODE_ID_HEX + 1];
    bool left = node_id_compare(&holder, &link->theirs.node) == 0;
    text_hex(holder.bytes, NODE_ID_BYTES, hex);
    if (left)
        snprintf(reason, sizeof(reason), "you have left the cluster");
    else if (node_id_is_estate(&holder))
        snprintf(reason, sizeof(reason), "you were removed while you were offline");
    else
        snprintf(reason, sizeof(reason), "node %.8s has replaced you while you were offline", hex);
    birth_tell_over(&node->birth, link, false);
    peers_refuse(&node->peers, link, reason, REFUSED);
}

/* A member comes with a disk that is older than tombstone-grace, or was restored. It is to begin
 * with an empty one. If it cannot be rebuilt, a restored one is refused, and dials again; a plain
 * copy is used, since what it has may be needed. */
static void on_outdated(struct node *node, uint16_t member, struct link *link) {
    char why[REPLACE_REASON_BYTES], hex[NODE_ID_HEX + 1];
    if (replace_may(&node->replace, member, REPLACE_BY_ITSELF, why)) {
        peers_refuse(&node->peers, link,
                     "your disk is an old copy: keys may have been deleted since, and could come "
                     "back. Set it aside, and you will be rebuilt",
                     REFUSED_OUTDATED);
        return;
    }
    if (identity_waits_apart(link->theirs.generation, &node->members, member)) {
        char reason[HANDSHAKE_REASON_BYTES];
        snprintf(reason, sizeof(reason),
                 "your data is from a backup, and you cannot be rebuilt now: %.170s", why);
        peers_refuse(&node->peers, link, reason, REFUSED);
        return;
    }
    text_hex(node->members.items[member].id.bytes, NODE_ID_BYTES, hex);
    effects_log(node->core.effects, LOG_WARNING,
                "Node %.8s has come back with an old copy of its disk. It is used all the same "
                "(%s), so keys that were deleted since may return",
                hex, why);
    node->peers.peers[member].old_copy = true;
    let_in(node, link);
}

void node_on_news(struct node *node, const struct peers_news *news) {
    struct link *link = peers_link(&node->peers, news->link);
    if (link == NULL)
        return;
    switch (news->change) {
    case PEERS_SAME:
        break;
    case PEERS_READY:
        node_greet(node, news->member, link);
        break;
    case PEERS_STRANGER:
        on_stranger(node, news->member, link);
        break;
    case PEERS_CLAIM:
        on_claim(node, news, link);
        break;
    case PEERS_OUTDATED:
        on_outdated(node, news->member, link);
        break;
    case PEERS_BEHIND:
        node_on_behind(node, link);
        break;
    case PEERS_APPLICANT:
        on_applicant(node, link);
        break;
    case PEERS_GONE:
        on_gone(node, link);
        break;
    }
}

bool node_answers_for(const struct node *node, uint16_t partition) {
    return !placement_is_known(&node->placement) ||
           placement_is_home(&node->placement, partition) ||
           transfer_is_ready(&node->transfer, partition);
}

void node_tell_homes(struct node *node, uint16_t member, uint16_t first, uint16_t last) {
    if (node->birth.state == BIRTH_BORN &&
        node->transfer.same[member] != node->birth.certificate.layout.hash)
        birth_tell_places(&node->birth, member, first, last);
}

void node_places_changed(struct node *node) {
    const struct certificate *born = &node->birth.certificate;
    node->places_version = birth_version(&node->birth);
    for (uint16_t i = 0; i < node->members.count; i++)
        if (i != MEMBER_SELF && certificate_is_gone(born, &node->members.items[i].id)) {
            node->members.items[i].is_behind = false;
            requests_gone(&node->co, i);
            peers_end(&node->peers, i);
            exchange_gone(&node->exchange, i);
        }
    if (node->placement.wanted.preflist != NULL)
        requests_moved(&node->co); /* writes go on: what the old holder is sent follows */
    reap_give_up(&node->reap);
    for (uint16_t i = 1; node->birth.gone && i < node->members.count; i++)
        peers_end(&node->peers, i);
}
