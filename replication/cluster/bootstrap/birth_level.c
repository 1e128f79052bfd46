/* The cluster's level (core/level.h): who understands what, how it rises, and how all hear of it.
 *
 * Invariants: (1) before a node says anything over a link that needs a level, BORN has said that
 * level over it: so whoever gets it knows the level, and has turned away all who are too old for
 * it; (2) the row of the birth, which has the level, is stored with or before the first row that
 * needs it. */
#include "replication/cluster/bootstrap/birth_private.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"

#define NAME_BYTES 48 /* of a node in a sentence: longer addresses do not help anybody */
#define NAMES_END (BIRTH_WHY_BYTES - 24) /* a client is told more behind them */

/* Who is linked has just proven what it speaks; of all others their last entries say it. */
static enum level level_of(const struct birth *birth, uint16_t member) {
    const struct link *link = peers_link(birth->peers, peers_link_to(birth->peers, member));
    if (member == MEMBER_SELF)
        return LEVEL_HIGHEST;
    return link != NULL ? level_of_protocol(link->theirs.newest)
                        : member_level(&birth->members->items[member]);
}

static bool counts(const struct birth *birth, uint16_t member) {
    const struct node_id *id = &birth->members->items[member].id;
    return certificate_has_say(&birth->certificate, id);
}

enum level birth_level_of(const struct birth *birth, uint16_t member) {
    return level_of(birth, member);
}

enum level birth_level_possible(const struct birth *birth) {
    enum level least = LEVEL_HIGHEST;
    for (uint16_t i = 0; birth->state == BIRTH_BORN && i < birth->members->count; i++)
        if (counts(birth, i) && level_of(birth, i) < least)
            least = level_of(birth, i);
    return birth->state == BIRTH_BORN ? least : LEVEL_FIRST;
}

enum level birth_level_at_founding(const struct birth *birth) {
    const struct members *founders = &birth->certificate.members;
    enum level least = birth->state == BIRTH_BORN ? LEVEL_HIGHEST : LEVEL_FIRST;
    for (uint16_t i = 0; i < founders->count; i++)
        if (member_level(&founders->items[i]) < least)
            least = member_level(&founders->items[i]);
    return least;
}

/* ---- who is too old -------------------------------------------------------------------------- */

/* Where clients find the member, if that is short, else how its id begins. */
static void name_of(const struct birth *birth, uint16_t i, char out[NAME_BYTES]) {
    const struct member *member = &birth->members->items[i];
    const char *away = i == MEMBER_SELF || peers_reachable(birth->peers, i) ? "" : " (offline)";
    const char *host = member->address.host;
    char hex[NODE_ID_HEX + 1];
    text_hex(member->id.bytes, NODE_ID_BYTES, hex);
    if (i == MEMBER_SELF && host[0] == 0)
        snprintf(out, NAME_BYTES, "this one");
    else if (host[0] == 0 || strlen(host) > 30 || member->address.port == 0)
        snprintf(out, NAME_BYTES, "%.8s%s", hex, away);
    else
        snprintf(out, NAME_BYTES, "%.30s:%u%s", host, (unsigned)member->address.port, away);
}

/* Names as many of those that do not understand `level` as there is room for. */
static void say_who_is_too_old(const struct birth *birth, enum level level,
                               char why[BIRTH_WHY_BYTES]) {
    static const char others[] = " and 1000 more";
    unsigned all = 0, named = 0;
    int len = snprintf(why, NAMES_END,
                       "it needs release %s on all nodes; to be upgraded:", level_release(level));
    for (uint16_t i = 0; i < birth->members->count; i++) {
        char name[NAME_BYTES];
        if (!counts(birth, i) || level_of(birth, i) >= level)
            continue;
        all++;
        name_of(birth, i, name);
        if (named < all - 1 || (size_t)len + strlen(name) + sizeof(others) + 2 > NAMES_END)
            continue;
        len += snprintf(why + len, NAMES_END - (size_t)len, "%s %s", named > 0 ? "," : "", name);
        named++;
    }
    if (all > named)
        snprintf(why + len, NAMES_END - (size_t)len, " and %u more", all - named);
}

void birth_turn_old_ones_away(struct birth *birth) {
    struct link *link, *next;
    char reason[HANDSHAKE_REASON_BYTES];
    HASH_ITER(hh, birth->peers->links, link, next)
    if (link->theirs.newest != 0 &&
        !handshake_reads_level(&birth->certificate, &link->theirs, reason))
        peers_refuse(birth->peers, link, reason, REFUSED);
}

/* ---- how it rises ---------------------------------------------------------------------------- */

static void log_new_level(struct birth *birth) {
    effects_log(birth->core->effects, LOG_NOTICE,
                "The cluster's level rises to %d. No node can go back to a release before %s",
                birth->certificate.level, level_release(birth->certificate.level));
}

static void rise(struct birth *birth, enum level level) {
    birth->certificate.level = level;
    birth_store(birth);
    if (birth_level_at_founding(birth) < level) /* else there has been no upgrade to report */
        log_new_level(birth);
    birth_turn_old_ones_away(birth);
    birth_tell_all(birth);
}

void birth_log_raised_at_load(struct birth *birth) {
    if (birth_level_possible(birth) >= LEVEL_LOWEST)
        log_new_level(birth);
    else
        effects_log(birth->core->effects, LOG_WARNING,
                    "Members last ran a release before %s. These are refused, and no node can go "
                    "back to one: if any still run, upgrade them now",
                    level_release(LEVEL_LOWEST));
}

static bool can_use_level(const struct birth *birth, enum level level, char why[BIRTH_WHY_BYTES]) {
    if (birth->certificate.level >= level)
        return true;
    if (birth->state != BIRTH_BORN) {
        snprintf(why, BIRTH_WHY_BYTES, "the cluster has not been founded yet");
        return false;
    }
    if (birth_level_possible(birth) >= level)
        return true;
    say_who_is_too_old(birth, level, why);
    return false;
}

bool birth_use_level(struct birth *birth, enum level level, char why[BIRTH_WHY_BYTES]) {
    if (!can_use_level(birth, level, why))
        return false;
    if (birth->certificate.level < level)
        rise(birth, level);
    return true;
}

bool birth_take_level(struct birth *birth, struct link *link, uint64_t level) {
    if (level > (uint64_t)LEVEL_HIGHEST) {
        peers_refuse(birth->peers, link,
                     "your cluster uses what came with a newer release than mine", REFUSED);
        return false;
    }
    if (birth->state == BIRTH_BORN && level > (uint64_t)birth->certificate.level)
        rise(birth, (enum level)level);
    return true;
}
