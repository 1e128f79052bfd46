/* Making a database strict. See strict_switch.h. */
#include "replication/node/strict_switch.h"

#include "replication/requests/requests.h"

#define PATIENCE_US 10000000 /* of a client, beyond what requests and takeovers may take */

/* ---- clients --------------------------------------------------------------------------------- */

static bool refuse(struct coordinator *co, const struct barrier_asker *asker, enum rd_err err,
                   const char *text) {
    coordinator_turn_away(co, &(struct requester){.tag = asker->tag}, err, text);
    return true;
}

/* True if it has been refused. Hints would prolong the pause, so this node's go first. */
static bool mark(const struct strict_switch *change, const struct barrier_asker *asker,
                 bool is_late) {
    struct coordinator *co = change->co;
    struct strictness news = {0};
    if (member_barrier_refuses(&change->barrier, asker))
        return true;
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
static bool serve(void *arg, struct barrier_asker *asker) {
    const struct strict_switch *change = arg;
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

void strict_switch_ask(struct strict_switch *change, const struct client_request *client) {
    struct coordinator *co = change->co;
    if (client->database >= DATABASE_SCRIPTS ||
        !database_is_whole(co->core->conf.partitioner, client->database)) {
        coordinator_turn_away(
            co, &(struct requester){.tag = client->tag}, RD_EREFUSED,
            "only a whole database can be strict; database 0 is one with 'partitioner "
            "database'");
        return;
    }
    member_barrier_add(&change->barrier, client);
    member_barrier_serve(&change->barrier, serve, change);
}

/* ---- the steps ------------------------------------------------------------------------------- */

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

static bool has_no_hints(const struct strict_switch *change) {
    const struct hint_ledger *ledger = &change->hints->ledger;
    return (ledger->counted && ledger->rows == 0 && change->hints->copies.table.count == 0) ||
           RD_PLANTED(change->co->core, STRICT_BEFORE_A_HINT);
}

void strict_switch_on_frame(struct strict_switch *change, struct link *link,
                            const struct wire_msg *msg) {
    link->steps[LINK_BARRIER_STRICT] = (struct link_step){msg->strict.state, STRICT_QUIET};
    if (msg->strict.step == STRICT_DRAINED)
        change->barrier.drained[link->member] = msg->strict.state;
}

static void take_step(struct strict_switch *change) {
    const struct member_barrier *barrier = &change->barrier;
    const struct database_set *marked = &change->co->core->strictness.marked;
    const uint64_t state = member_barrier_state(barrier, marked->bits, sizeof(marked->bits));
    if (!is_quiet(change))
        return;
    const bool is_drained =
        member_barrier_has_heard(barrier, (struct link_step){state, STRICT_QUIET}) &&
        has_no_hints(change);
    const struct wire_msg msg = {
        .kind = WIRE_STRICT,
        .strict = {.state = state, .step = is_drained ? STRICT_DRAINED : STRICT_QUIET}};
    member_barrier_say(barrier, &msg);
    if (is_drained && member_barrier_is_drained(barrier, state))
        birth_join_strictness(change->co->birth, &(struct strictness){*marked, *marked});
}

void strict_switch_tick(struct strict_switch *change) {
    const struct strictness *strictness = &change->co->core->strictness;
    if (strictness->marked.count > strictness->strict.count && !change->co->birth->gone)
        take_step(change);
    member_barrier_serve(&change->barrier, serve, change);
}
