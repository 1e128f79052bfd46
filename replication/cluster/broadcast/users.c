/* Changes of users, and how all nodes come to have them. See users.h.
 *
 * Invariants: (1) durable <= flushed <= version; (2) core->users_hash is that of the map; (3) a
 * node has one change of its own under way at most, so a confirmation needs no more than a number.
 */
#include "replication/cluster/broadcast/users.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "replication/values/lww_map.h"

#define MOST_CHANGES 1024 /* that wait */

struct users_change {
    struct users_change *next;
    uint64_t tag;
    struct blob *entries; /* a reference */
    uint64_t seen;        /* the version from which the client has made them */
    uint32_t w;
    uint64_t deadline_us;
    uint64_t version; /* that has them; 0: they have not been applied yet */
};

void users_init(struct users *users, struct core *core, struct peers *peers, struct birth *birth) {
    *users = (struct users){.core = core, .peers = peers, .birth = birth};
}

static void drop_first_change(struct users *users) {
    struct users_change *change = users->changes;
    users->changes = change->next;
    blob_unref(change->entries);
    free(change);
}

void users_free(struct users *users) {
    while (users->changes != NULL)
        drop_first_change(users);
    buf_free(&users->map);
    free(users->known);
    *users = (struct users){0};
}

enum rd_err users_restore(struct users *users, struct resp_slice row) {
    if (!lww_map_is_valid(row))
        return RD_ECORRUPT;
    users->core->users_hash = lww_map_hash(row);
    return buf_append(&users->map, row.data, row.len);
}

/* Makes room for all members. False: there is no memory for that. */
static bool know_all(struct users *users) {
    uint16_t count = users->peers->members->count;
    if (count <= users->known_count)
        return true;
    struct users_peer *grown = realloc(users->known, count * sizeof(*grown));
    if (grown == NULL)
        return false;
    memset(grown + users->known_count, 0, (size_t)(count - users->known_count) * sizeof(*grown));
    users->known = grown;
    users->known_count = count;
    return true;
}

/* Merges entries into the map. `may_grow`: also past USERS_MOST_BYTES, as what others have
 * accepted must. Errors, nothing changed: RD_ENOMEM, RD_ETOOLARGE. */
static enum rd_err merge(struct users *users, struct resp_slice entries, bool may_grow) {
    struct buf merged = {0};
    const struct resp_slice before = resp_slice_of(&users->map);
    enum rd_err err = lww_map_merge(before, entries, &merged);
    if (err == RD_OK && !may_grow && buf_len(&merged) > USERS_MOST_BYTES &&
        buf_len(&merged) > before.len)
        err = RD_ETOOLARGE;
    if (err != RD_OK || resp_slice_compare(before, resp_slice_of(&merged)) == 0) {
        buf_free(&merged);
        return err;
    }
    buf_free(&users->map);
    users->map = merged;
    users->version++;
    users->core->users_hash = lww_map_hash(resp_slice_of(&merged));
    effects_push(users->core->effects, EFF_USERS);
    return RD_OK;
}

/* ---- changes of this node's clients ---------------------------------------------------------- */

static void answer(struct users *users, uint64_t tag, enum rd_err err, const char *text) {
    struct client_reply *reply = effects_reply_new(users->core->effects);
    if (reply != NULL) {
        reply->err = err;
        snprintf(reply->text, sizeof(reply->text), "%s", text);
    }
    effects_reply(users->core->effects, tag, reply);
}

static unsigned needed(const struct users *users, const struct users_change *change) {
    unsigned members = peers_holder_count(users->peers) + 1u;
    return change->w < members ? change->w : members;
}

static void send_to_all(struct users *users, struct resp_slice entries) {
    struct wire_msg msg = {.kind = WIRE_USERS};
    uint64_t now_us = users->core->now.wall_us; /* an earlier process has used lower numbers */
    users->number = now_us > users->number ? now_us : users->number + 1;
    msg.users.entries = entries;
    msg.users.number = users->number;
    for (uint16_t i = MEMBER_SELF + 1; i < users->known_count; i++) {
        users->known[i].confirmed = false;
        users->known[i].awaited =
            peers_say(users->peers, i, &msg) && peers_healthy(users->peers, i);
    }
}

/* Applies the change here, and sends it. On an error nothing was changed; `why` may say more. */
static enum rd_err begin(struct users *users, struct users_change *change,
                         char why[BIRTH_WHY_BYTES]) {
    const struct resp_slice entries = {change->entries->bytes, change->entries->len};
    unsigned reached = peers_reachable_count(users->peers) + 1u;
    struct buf stamped = {0};
    if (change->seen != users->version || users->behind)
        return RD_EAGAIN;
    if (users->birth->state != BIRTH_BORN) {
        snprintf(why, BIRTH_WHY_BYTES, "the cluster has not been founded yet; nothing was changed");
        return RD_ECLUSTERDOWN;
    }
    if (reached < needed(users, change)) {
        snprintf(why, BIRTH_WHY_BYTES,
                 "%u nodes must store a change of users, and only %u can be reached; nothing was "
                 "changed",
                 needed(users, change), reached);
        return RD_ENOQUORUM;
    }
    enum rd_err err = know_all(users) ? RD_OK : RD_ENOMEM;
    if (err == RD_OK)
        err =
            lww_map_stamp(entries, resp_slice_of(&users->map), users->core->now.wall_us, &stamped);
    if (err == RD_OK)
        err = merge(users, resp_slice_of(&stamped), false);
    if (err == RD_OK) {
        change->version = users->version;
        send_to_all(users, resp_slice_of(&stamped));
    } else if (err == RD_ETOOLARGE) {
        snprintf(why, BIRTH_WHY_BYTES,
                 "the names and rules of all users would have more than %u MB; nothing was changed",
                 USERS_MOST_BYTES >> 20);
    }
    buf_free(&stamped);
    return err;
}

/* Answers the change if it is time for that. False: it has to wait. */
static bool conclude(struct users *users, struct users_change *change) {
    char why[BIRTH_WHY_BYTES] = "";
    bool late = users->core->now.mono_us >= change->deadline_us;
    if (change->version == 0 && users->birth->state != BIRTH_BORN && !late) {
        birth_want(users->birth);
        return false;
    }
    enum rd_err err = change->version == 0 ? begin(users, change, why) : RD_OK;
    if (err != RD_OK) {
        answer(users, change->tag, err, why);
        return true;
    }
    unsigned stored = users->durable >= change->version;
    bool waits = stored == 0 && users->core->store_err == RD_OK;
    for (uint16_t i = MEMBER_SELF + 1; i < users->known_count; i++) {
        stored += users->known[i].confirmed;
        waits = waits || users->known[i].awaited;
    }
    bool enough = stored >= needed(users, change);
    if (!late && (waits || !enough))
        return false;
    if (!enough)
        snprintf(why, sizeof(why),
                 "%u nodes must store a change of users, and only %u did so in time; it is in "
                 "force at this node, and may still reach the others",
                 needed(users, change), stored);
    answer(users, change->tag, enough ? RD_OK : RD_EUNKNOWN, why);
    return true;
}

static uint64_t next_deadline_us(const struct users *users) {
    uint64_t timeout_us = core_request_us(users->core);
    return users->core->now.mono_us +
           (timeout_us > USERS_PATIENCE_US ? timeout_us : USERS_PATIENCE_US);
}

static void go_on(struct users *users) {
    while (users->changes != NULL && conclude(users, users->changes)) {
        drop_first_change(users);
        if (users->changes != NULL)
            users->changes->deadline_us = next_deadline_us(users);
    }
}

void users_ask(struct users *users, const struct client_request *request) {
    const struct resp_slice entries = {request->value->bytes, request->value->len};
    struct users_change *change;
    size_t waiting;
    assert(entries.len > 0 && lww_map_is_valid(entries));
    LL_COUNT(users->changes, change, waiting);
    change = waiting < MOST_CHANGES ? malloc(sizeof(*change)) : NULL;
    if (change == NULL) {
        answer(users, request->tag, waiting < MOST_CHANGES ? RD_ENOMEM : RD_EOVERLOADED, "");
        return;
    }
    *change = (struct users_change){.tag = request->tag,
                                    .entries = blob_ref(request->value),
                                    .seen = request->users_version,
                                    .w = request->w != 0 ? request->w : users->core->conf.w,
                                    .deadline_us = next_deadline_us(users)};
    LL_APPEND(users->changes, change);
    go_on(users);
}

enum rd_err users_take_files(struct users *users, struct resp_slice entries) {
    struct buf stamped = {0};
    struct wire_msg all = {.kind = WIRE_USERS};
    if (entries.len == 0 || users->birth->state != BIRTH_BORN)
        return RD_OK;
    enum rd_err err =
        lww_map_stamp(entries, resp_slice_of(&users->map), users->core->now.wall_us, &stamped);
    err = err != RD_OK ? err : merge(users, resp_slice_of(&stamped), true);
    buf_free(&stamped);
    all.users.entries = resp_slice_of(&users->map);
    for (uint16_t i = MEMBER_SELF + 1; err == RD_OK && i < users->peers->members->count; i++)
        peers_say(users->peers, i, &all);
    return err;
}

void users_tick(struct users *users) {
    go_on(users);
}

static void end_behind(struct users *users) {
    if (users->behind)
        effects_push(users->core->effects, EFF_USERS);
    users->behind = false;
}

void users_lost(struct users *users, uint16_t member) {
    if (users->behind && peers_reachable_count(users->peers) == 0)
        end_behind(users); /* nobody is left to send the map */
    if (member < users->known_count && !peers_reachable(users->peers, member)) {
        users->known[member].awaited = false;
        go_on(users);
    }
}

/* ---- other members --------------------------------------------------------------------------- */

static void note_compared(struct users *users, uint16_t member) {
    users->known[member].compared = users->heard = true;
    end_behind(users);
}

void users_compare(struct users *users, uint16_t member, uint64_t hash) {
    struct wire_msg msg = {.kind = WIRE_USERS};
    if (hash == 0 || hash == users->core->users_hash) {
        if (know_all(users))
            note_compared(users, member);
        return;
    }
    if (!users->heard && !users->behind) {
        users->behind = true;
        effects_push(users->core->effects, EFF_USERS);
    }
    msg.users.wanted = 1;
    peers_say(users->peers, member, &msg);
}

/* Tells members of their changes that are on disk by now. */
static void confirm(struct users *users) {
    for (uint16_t i = MEMBER_SELF + 1; i < users->known_count; i++) {
        struct users_peer *peer = &users->known[i];
        struct wire_msg msg = {.kind = WIRE_USERS_STORED};
        if (peer->its_change == 0 || peer->its_version > users->durable)
            continue;
        msg.users.number = peer->its_change;
        peer->its_change = 0;
        peers_say(users->peers, i, &msg);
    }
}

/* Without memory they are dropped: gossip brings them again. */
static void take_entries(struct users *users, uint16_t member, const struct wire_msg *msg) {
    struct users_peer *peer = &users->known[member];
    uint64_t before = users->version;
    if (merge(users, msg->users.entries, true) != RD_OK)
        return;
    if (msg->users.number == 0) { /* no single change: all that it has */
        users->catch_ups += !peer->compared && users->version != before;
        note_compared(users, member);
        return;
    }
    peer->its_change = msg->users.number;
    peer->its_version = users->version;
    confirm(users);
}

enum rd_err users_take(struct users *users, uint16_t member, const struct wire_msg *msg) {
    if (msg->users.wanted > 1 || !lww_map_is_valid(msg->users.entries))
        return RD_EPROTO;
    if (users->birth->state != BIRTH_BORN || !know_all(users))
        return RD_OK;
    if (msg->kind == WIRE_USERS_STORED) {
        if (msg->users.number == users->number) {
            users->known[member].awaited = false;
            users->known[member].confirmed = true;
            go_on(users);
        }
    } else if (msg->users.wanted == 1) {
        struct wire_msg all = {.kind = WIRE_USERS};
        all.users.entries = resp_slice_of(&users->map);
        peers_say(users->peers, member, &all);
    } else {
        take_entries(users, member, msg);
    }
    return RD_OK;
}

/* ---- the disk -------------------------------------------------------------------------------- */

bool users_flush(struct users *users) {
    if (!core_put_meta(users->core, "users", resp_slice_of(&users->map)))
        return false;
    users->flushed = users->version;
    return true;
}

void users_stored(struct users *users, bool ok) {
    if (ok)
        users->durable = users->flushed;
    else
        users->flushed = users->durable;
    confirm(users);
    go_on(users);
}
