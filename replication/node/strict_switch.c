/* Making a database strict. See strict_switch.h. */
#include "replication/node/strict_switch.h"

#include <stdio.h>
#include <stdlib.h>

#include <utlist.h>

#include "base/hash.h"
#include "base/text.h"
#include "replication/requests/requests.h"

#define PATIENCE_US 10000000 /* of a client, beyond what requests and takeovers may take */

struct strict_asker {
    struct strict_asker *next;
    uint64_t tag;
    uint32_t database;
    uint64_t since_us;
};

/* A member that has a say. What a removed one has left is no node. */
static bool counts(const struct coordinator *co, uint16_t member) {
    const struct node_id *id = &co->members->items[member].id;
    return !node_id_is_estate(id) && certificate_has_holder(&co->birth->certificate, id);
}

/* ---- clients --------------------------------------------------------------------------------- */

static bool refuse(struct coordinator *co, const struct strict_asker *asker, enum rd_err err,
                   const char *text) {
    coordinator_turn_away(co, &(struct requester){.tag = asker->tag}, err, text);
    return true;
}

/* True if it has been refused. Hints would prolong the pause, so this node's go first. */
static bool mark(const struct strict_switch *change, const struct strict_asker *asker,
                 bool is_late) {
    struct coordinator *co = change->co;
    char why[BIRTH_WHY_BYTES], hex[NODE_ID_HEX + 1];
    struct strictness news = {0};
    for (uint16_t member = 0; member < co->members->count; member++) {
        if (!counts(co, member) || coordinator_healthy(co, member))
            continue;
        text_hex(co->members->items[member].id.bytes, NODE_ID_BYTES, hex);
        snprintf(why, sizeof(why),
                 "all members must be online, and node %.8s is not; nothing has "
                 "changed",
                 hex);
        return refuse(co, asker, RD_ENOQUORUM, why);
    }
    const struct spread_summary spread =
        spread_summarize(&co->birth->certificate.spread, asker->database);
    if (spread.has_spread_keys || spread.is_held)
        return refuse(co, asker, RD_EREFUSED,
                      "a database with spread prefixes cannot be strict: bring them back with "
                      "DYNCLUSTER UNSPREAD first");
    if (change->hints->ledger.rows > 0)
        return is_late &&
               refuse(
                   co, asker, RD_EREFUSED,
                   "hints are waiting to be delivered (see DYNCLUSTER HINTS); nothing has changed");
    (void)database_set_add(&news.marked, asker->database);
    birth_join_strictness(co->birth, &news);
    return false;
}

/* True if it has been answered. */
static bool serve(const struct strict_switch *change, const struct strict_asker *asker) {
    struct coordinator *co = change->co;
    const struct strictness *strictness = &co->core->strictness;
    const uint64_t timeout_us = core_request_us(co->core);
    const bool is_late = co->core->now.mono_us - asker->since_us >= PATIENCE_US + 2 * timeout_us;
    if (co->birth->state != BIRTH_BORN) {
        birth_want(co->birth);
        return is_late && refuse(co, asker, RD_ECLUSTERDOWN, REQUEST_NOT_FOUNDED);
    }
    if (database_set_has(&strictness->strict, asker->database)) {
        const struct client_request probe = {.tag = asker->tag, .op = CLIENT_STRICT};
        owners_read_strictly(change->owners, &probe, asker->database);
        return true;
    }
    if (!database_set_has(&strictness->marked, asker->database))
        return mark(change, asker, is_late);
    return is_late &&
           refuse(co, asker, RD_EUNKNOWN,
                  "the database becomes strict as soon as all members are online and have "
                  "delivered their hints; until then it serves nothing");
}

static void serve_all(struct strict_switch *change) {
    for (struct strict_asker **at = &change->askers; *at != NULL;) {
        struct strict_asker *asker = *at;
        if (serve(change, asker)) {
            *at = asker->next;
            free(asker);
        } else {
            at = &asker->next;
        }
    }
}

void strict_switch_ask(struct strict_switch *change, const struct client_request *client) {
    struct coordinator *co = change->co;
    const struct strict_asker asked = {
        .tag = client->tag, .database = client->database, .since_us = co->core->now.mono_us};
    if (asked.database >= DATABASE_SCRIPTS ||
        (asked.database == 0 && co->core->conf.partitioner != PARTITIONER_DATABASE)) {
        (void)refuse(co, &asked, RD_EREFUSED,
                     "only a whole database can be strict; database 0 is one with 'partitioner "
                     "database'");
        return;
    }
    struct strict_asker *asker = malloc(sizeof(*asker));
    if (asker == NULL) {
        (void)refuse(co, &asked, RD_ENOMEM, rd_err_text(RD_ENOMEM));
        return;
    }
    *asker = asked;
    LL_PREPEND(change->askers, asker);
    serve_all(change);
}

void strict_switch_free(struct strict_switch *change) {
    struct strict_asker *asker, *next;
    LL_FOREACH_SAFE(change->askers, asker, next) {
        free(asker);
    }
    change->askers = NULL;
}

/* ---- the steps ------------------------------------------------------------------------------- */

/* What a step is said of: the marked databases, and who is a member. Never 0. */
static uint64_t hash_state(const struct coordinator *co) {
    const struct certificate *cluster = &co->birth->certificate;
    const struct database_set *marked = &cluster->strictness.marked;
    return hash_xxh64(marked->bits, sizeof(marked->bits),
                      cluster->layout.member_hash + cluster->successors.count) |
           1;
}

static bool is_quiet(const struct strict_switch *change) {
    const struct coordinator *co = change->co;
    const struct strictness *strictness = &co->core->strictness;
    for (uint32_t at = database_set_next(&strictness->marked, 0); at < DATABASE_MOST;
         at = database_set_next(&strictness->marked, at + 1))
        if (strictness_is_pending(strictness, at) &&
            (requests_use_database(co, at) || owners_use_database(change->owners, at)))
            return false;
    return co->birth->row_durable >= co->birth->strict_row;
}

/* Over a link that only waits for WELCOME the other end may have sent anything. */
static bool is_drained(const struct strict_switch *change, uint64_t state) {
    const struct coordinator *co = change->co;
    for (const struct link *link = co->peers->links; link != NULL; link = link->hh.next)
        if (link->state == LINK_AWAIT_WELCOME ||
            (link->state == LINK_READY && link->quiet_state != state))
            return false;
    for (uint16_t member = MEMBER_SELF + 1; member < co->members->count; member++)
        if (counts(co, member) && !peers_reachable(co->peers, member))
            return false;
    const struct hint_ledger *ledger = &change->hints->ledger;
    return (ledger->counted && ledger->rows == 0 && change->hints->copies.table.count == 0) ||
           RD_PLANTED(co->core, STRICT_BEFORE_A_HINT);
}

static void say(struct coordinator *co, uint64_t state, enum strict_step step) {
    const struct wire_msg msg = {.kind = WIRE_STRICT, .strict = {.state = state, .step = step}};
    struct blob *frame = NULL;
    if (wire_encode(&msg, &frame) == RD_OK)
        peers_send_everywhere(co->peers, frame);
    blob_unref(frame);
}

void strict_switch_on_frame(struct strict_switch *change, struct link *link,
                            const struct wire_msg *msg) {
    link->quiet_state = msg->strict.state;
    if (msg->strict.step == STRICT_DRAINED)
        change->drained[link->member] = msg->strict.state;
}

static void take_step(struct strict_switch *change) {
    struct coordinator *co = change->co;
    const uint64_t state = hash_state(co);
    if (!is_quiet(change))
        return;
    if (!is_drained(change, state)) {
        say(co, state, STRICT_QUIET);
        return;
    }
    say(co, state, STRICT_DRAINED);
    for (uint16_t member = MEMBER_SELF + 1; member < co->members->count; member++)
        if (counts(co, member) && change->drained[member] != state)
            return;
    const struct database_set *marked = &co->core->strictness.marked;
    birth_join_strictness(co->birth, &(struct strictness){*marked, *marked});
}

void strict_switch_tick(struct strict_switch *change) {
    const struct strictness *strictness = &change->co->core->strictness;
    if (strictness->marked.count > strictness->strict.count && !change->co->birth->gone)
        take_step(change);
    serve_all(change);
}
