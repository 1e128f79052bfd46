/* DYNCLUSTER REMOVE: a member is told that another one, or a region, is gone for good (estate.h).
 * DYNCLUSTER ADOPTED: and that nobody waits for its disk. */
#include <assert.h>
#include <stdio.h>

#include "base/text.h"
#include "replication/node/node_private.h"

static enum rd_err refuse(const char *text, char why[REPLACE_REASON_BYTES]) {
    snprintf(why, REPLACE_REASON_BYTES, "%s", text);
    return RD_EREFUSED;
}

#define LOSS_BYTES 47 /* of up to 16384 partitions */

/* "partitions 3, 5, 8 and 12 more" */
static void name_partitions(const struct replace_loss *loss, char out[LOSS_BYTES]) {
    uint32_t named = loss->partitions < REPLACE_LOSS_NAMED ? loss->partitions : REPLACE_LOSS_NAMED;
    int len = snprintf(out, LOSS_BYTES, "partition%s", loss->partitions > 1 ? "s" : "");
    assert(named > 0);
    for (uint32_t i = 0; i < named; i++)
        len += snprintf(out + len, LOSS_BYTES - (size_t)len, "%s %u", i > 0 ? "," : "",
                        loss->named[i]);
    if (loss->partitions > named)
        snprintf(out + len, LOSS_BYTES - (size_t)len, " and %u more", loss->partitions - named);
}

/* Whether what the operator accepts to lose is what would be lost; else `why` says what that is. */
static bool accepts_loss(const struct node *node, uint16_t member,
                         const struct client_request *client, char why[REPLACE_REASON_BYTES]) {
    struct replace_loss loss = replace_loss(&node->replace, member);
    char hex[NODE_ID_HEX + 1], names[LOSS_BYTES];
    if (loss.partitions == 0 || (client->forced && client->losing == loss.partitions))
        return true;
    text_hex(node->members.items[member].id.bytes, NODE_ID_BYTES, hex);
    name_partitions(&loss, names);
    snprintf(why, REPLACE_REASON_BYTES,
             "no other replica of %s is online: about %u keys. If lost for good: DYNCLUSTER REMOVE "
             "%.8s FORCE LOSING %u",
             names, loss.keys, hex, loss.partitions);
    return false;
}

/* True if the home replicas of strict databases are to go on without a majority of their voters
 * (owner/strict/election.h). That can be said of a member that is gone already. */
static bool overrules_voters(const struct node *node, const struct client_request *client) {
    return client->forced && node->core.strictness.marked.count > 0;
}

/* Whom an operator may say this of; MEMBER_NONE: nobody, as `why` says. `*done`: it was said
 * already. */
static uint16_t find_removable(const struct node *node, struct resp_slice text,
                               const struct client_request *client, bool *done,
                               char why[REPLACE_REASON_BYTES]) {
    if (node->birth.state != BIRTH_BORN || node->birth.gone) {
        snprintf(why, REPLACE_REASON_BYTES, "this node is not a member: ask one that is");
        return MEMBER_NONE;
    }
    uint16_t member = node_find_meant(node, text, why);
    if (member == MEMBER_NONE)
        return member;
    struct node_id id = node->members.items[member].id, estate = estate_of(&id);
    *done = certificate_names(&node->birth.certificate, &estate) ||
            (overrules_voters(node, client) &&
             successors_is_gone(&node->birth.certificate.successors, &id));
    if (member == MEMBER_SELF && !*done) {
        snprintf(why, REPLACE_REASON_BYTES,
                 "this is the node that you are asking: use DYNCLUSTER LEAVE, which first hands "
                 "over all its data");
        return MEMBER_NONE;
    }
    enum replace_for by = !client->forced       ? REPLACE_BY_NOBODY
                          : client->losing == 0 ? REPLACE_FORCED
                                                : REPLACE_LOSING;
    bool may =
        *done || (node_is_down(node, member, why) && accepts_loss(node, member, client, why) &&
                  replace_may(&node->replace, member, by, why));
    return may ? member : MEMBER_NONE;
}

/* All replicas of some partitions are lost with `gone`, unless its disk turns up again: until then
 * its estate counts as a member that is away, so that nothing is forgotten (reap.h). */
static enum rd_err await_disk(struct node *node, const struct node_id *gone,
                              const struct node_id *estate) {
    char hex[NODE_ID_HEX + 1];
    text_hex(gone->bytes, NODE_ID_BYTES, hex);
    effects_log(
        node->core.effects, LOG_WARNING,
        "Node %.8s was removed with the last replicas of some partitions. If its disk turns "
        "up, redynamo-server --adopt brings them back. Deletions take room until you say "
        "DYNCLUSTER ADOPTED %.8s",
        hex, hex);
    return birth_raise(&node->birth, estate, LAYOUT_LEAVING);
}

/* ---- a region -------------------------------------------------------------------------------- */

/* True if `member` is, or was, in the region that `client` names. */
static bool is_named(const struct node *node, uint16_t member,
                     const struct client_request *client) {
    const struct node_id *id = &node->members.items[member].id;
    const struct resp_slice name = {client->key, client->key_len};
    return name.len > 0 && resp_slice_compare(node_region_of(node, member), name) == 0 &&
           !node_id_is_estate(id) && certificate_names(&node->birth.certificate, id);
}

static bool is_to_be_removed(const struct node *node, uint16_t member,
                             const struct client_request *client) {
    return is_named(node, member, client) &&
           certificate_has_holder(&node->birth.certificate, &node->members.items[member].id);
}

/* Why the command makes no sense at this node; NULL: it does. */
static const char *find_wrong_region(const struct node *node, const struct client_request *client) {
    bool is_known = false;
    if (!node->core.conf.has_regions)
        return "this cluster has no regions";
    if (node->birth.state != BIRTH_BORN || node->birth.gone)
        return "this node is not a member: ask one that is";
    if (is_named(node, MEMBER_SELF, client))
        return "this node is in that region: ask a node of a region that stays";
    for (uint16_t i = 0; i < node->members.count; i++)
        is_known |= is_named(node, i, client);
    return is_known ? NULL : "no member is in that region (INFO dynamo lists the regions)";
}

/* True if all members of the region may be removed; else `why` says why not. */
static bool may_remove_region(const struct node *node, const struct client_request *client,
                              char why[REPLACE_REASON_BYTES]) {
    char hex[NODE_ID_HEX + 1];
    unsigned count = 0;
    for (uint16_t i = 0; i < node->members.count; i++) {
        if (!is_to_be_removed(node, i, client))
            continue;
        count++;
        if (peers_reachable(&node->peers, i)) {
            text_hex(node->members.items[i].id.bytes, NODE_ID_BYTES, hex);
            snprintf(why, REPLACE_REASON_BYTES,
                     "node %.8s of that region is still connected. Nodes that run are removed with "
                     "DYNCLUSTER LEAVE, which loses nothing",
                     hex);
            return false;
        }
        if (!node_is_down(node, i, why) || !accepts_loss(node, i, client, why) ||
            !replace_may(&node->replace, i, REPLACE_FORCED, why))
            return false;
    }
    if (node->members.count + count > REPLACE_MOST_NAMES)
        snprintf(why, REPLACE_REASON_BYTES, "the cluster's list of replaced members is full");
    else if (count > 0 && !client->forced)
        snprintf(why, REPLACE_REASON_BYTES,
                 "writes that this region has acknowledged and not yet sent would be lost, and its "
                 "%u nodes could not come back. If it is gone for good, add FORCE",
                 count);
    else
        return true;
    return false;
}

/* Members that are gone already are passed over, so the command can be repeated. */
static enum rd_err remove_region(struct node *node, const struct client_request *client,
                                 char why[REPLACE_REASON_BYTES]) {
    const char *wrong = find_wrong_region(node, client);
    enum rd_err err = RD_OK;
    if (wrong != NULL)
        return refuse(wrong, why);
    if (!may_remove_region(node, client, why))
        return RD_EREFUSED;
    for (uint16_t i = 0; i < node->members.count && err == RD_OK; i++) {
        if (!is_to_be_removed(node, i, client))
            continue;
        const struct node_id gone = node->members.items[i].id, estate = estate_of(&gone);
        err = birth_replace(&node->birth, &gone, &estate);
        if (err == RD_OK && overrules_voters(node, client))
            err = birth_raise(&node->birth, &gone, LAYOUT_LEFT);
    }
    return err;
}

/* ---- the commands ---------------------------------------------------------------------------- */

static enum rd_err remove_member(struct node *node, const struct client_request *client,
                                 char why[REPLACE_REASON_BYTES]) {
    char hex[NODE_ID_HEX + 1] = "";
    struct resp_slice text = {(const uint8_t *)hex, client->key_len};
    bool done = false;
    if (!claim_read_id((struct resp_slice){client->key, client->key_len}, hex))
        return refuse(CLAIM_NO_ID, why);
    uint16_t member = find_removable(node, text, client, &done, why);
    if (member == MEMBER_NONE)
        return RD_EREFUSED;
    struct node_id gone = node->members.items[member].id, estate = estate_of(&gone);
    assert(done || member != MEMBER_SELF);
    enum rd_err err = done ? RD_OK : birth_replace(&node->birth, &gone, &estate);
    if (err == RD_OK && !done && client->losing > 0)
        err = await_disk(node, &gone, &estate);
    if (err == RD_OK && overrules_voters(node, client))
        err = birth_raise(&node->birth, &gone, LAYOUT_LEFT);
    return err;
}

enum rd_err node_remove(struct node *node, const struct client_request *client,
                        char why[REPLACE_REASON_BYTES]) {
    return (client->of_region ? remove_region : remove_member)(node, client, why);
}

/* Why the estate of `member` cannot be closed; NULL: it is, or can be. */
static const char *find_unclosable(const struct node *node, uint16_t member) {
    struct node_id estate = estate_of(&node->members.items[member].id);
    if (!certificate_names(&node->birth.certificate, &estate))
        return "that member was not removed";
    if (certificate_awaits(&node->birth.certificate, &node->members.items[member].id) &&
        placement_homes_of(&node->placement, members_find(&node->members, &estate)) > 0)
        return "the other members have not taken over all of its partitions yet: repeat the "
               "command when DYNCLUSTER NODES shows none for it";
    return NULL;
}

enum rd_err node_close_estate(struct node *node, const struct client_request *client,
                              char why[REPLACE_REASON_BYTES]) {
    char hex[NODE_ID_HEX + 1];
    if (!claim_read_id((struct resp_slice){client->key, client->key_len}, hex))
        return refuse(CLAIM_NO_ID, why);
    const uint16_t member =
        node_find_meant(node, (struct resp_slice){(const uint8_t *)hex, client->key_len}, why);
    if (member == MEMBER_NONE)
        return RD_EREFUSED;
    const char *obstacle = find_unclosable(node, member);
    const struct node_id estate = estate_of(&node->members.items[member].id);
    return obstacle != NULL ? refuse(obstacle, why)
                            : birth_raise(&node->birth, &estate, LAYOUT_LEFT);
}
