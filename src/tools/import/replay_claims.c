/* The part of a replay (replay.h) that makes databases its own.
 *
 * 1. Nothing is deleted before all checks have passed, for all databases that are wanted, and the
 *    guard is in place.
 * 2. A database that is in use does not refuse writes even for a moment, so each check is made once
 *    before the guard is taken, and again after that. */
#include <inttypes.h>
#include <unistd.h>

#include "exec/table/database_map.h"
#include "tools/import/replay_private.h"

#define UNUSED_AFTER_MS 5000 /* without a write of another client */
#define POLL_MS 100

static const struct reply *ask(struct replay *replay, const char *command, const char *argument) {
    struct sender *sender = &replay->importer.sender;
    const struct resp_slice words[] = {resp_slice_text(command),
                                       resp_slice_text(argument == NULL ? "" : argument)};
    const struct reply *reply = transfer_goes_on(&sender->transfer)
                                    ? sender_request(sender, argument == NULL ? 1 : 2, words)
                                    : NULL;
    if (reply != NULL && reply->type == REPLY_ERROR) {
        transfer_demand(&sender->transfer, sender->connection, reply, REPLY_STATUS, command);
        return NULL;
    }
    return reply;
}

static uint32_t real_number(const struct replay *replay, uint32_t db) {
    return database_map_in(replay->importer.sender.zero == TRANSFER_ZERO_STANDALONE,
                           (uint32_t)importer_number(&replay->importer, db));
}

/* ---- checks ---------------------------------------------------------------------------------- */

static bool has_content(struct replay *replay, uint32_t db) {
    importer_select(&replay->importer, db);
    const struct reply *key = ask(replay, "RANDOMKEY", NULL);
    return key != NULL && key->type != REPLY_NIL;
}

static void refuse_content(struct replay *replay, uint32_t db) {
    transfer_fail(
        replay_transfer(replay),
        "database %" PRIu64 " of %s has keys, so it would not become a copy of the source. %s",
        importer_number(&replay->importer, db), replay->options->to.address,
        replay->flushes ? "Another client has just written them"
                        : "Check --to and --to-db. If they are not needed, --flush deletes them");
}

/* Two imports that had reserved one database would refuse each other's writes. Queuing a write in
 * the selected one shows that. */
static void check_other_imports(struct replay *replay, uint32_t db) {
    struct connection *connection = replay->importer.sender.connection;
    if (!transfer_goes_on(replay_transfer(replay)) ||
        connection_error_has(connection_call(connection, "MULTI", NULL), "")) {
        return;
    }
    const struct reply *reply = connection_call(connection, "DEL", "", NULL);
    if (connection_error_has(reply, "until the import")) {
        transfer_fail(replay_transfer(replay),
                      "another import fills database %" PRIu64 ". Choose a free one with --to-db",
                      importer_number(&replay->importer, db));
    }
    (void)connection_call(connection, "DISCARD", NULL);
}

/* A node checks a user's rights when it queues a command, so none of these runs. */
static void check_rights(struct replay *replay, bool loads_libraries) {
    static const char *const commands[][4] = {{"FLUSHDB"},
                                              {"DBSIZE"},
                                              {"RESTORE", "", "0", ""},
                                              {"FUNCTION", "DELETE", ""},
                                              {"FUNCTION", "LOAD", ""}};
    struct transfer *transfer = replay_transfer(replay);
    struct connection *connection = replay->importer.sender.connection;
    if (ask(replay, "MULTI", NULL) == NULL) {
        return;
    }
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        const char *const *words = commands[i];
        const struct reply *reply =
            loads_libraries || strcmp(words[0], "FUNCTION") != 0
                ? connection_call(connection, words[0], words[1], words[2], words[3], NULL)
                : NULL;
        if (connection_error_has(reply, "no permissions to run")) {
            transfer_demand(transfer, connection, reply, REPLY_STATUS, words[0]);
        }
    }
    (void)connection_call(connection, "DISCARD", NULL);
    (void)transfer_is_connected(transfer, connection);
}

/* The newest write of another client to a wanted database. */
static struct write_guard_use find_use(struct replay *replay) {
    struct write_guard_use use = {.idle_ms = UINT64_MAX};
    for (uint32_t db = replay_set_next(&replay->wanted, 0); db < DATABASE_MOST;
         db = replay_set_next(&replay->wanted, db + 1)) {
        write_guard_find_use(replay->guard, real_number(replay, db), &use);
    }
    if (use.error[0] != 0) {
        transfer_fail(replay_transfer(replay),
                      "cannot ask all nodes whether clients use the keys that --flush would delete "
                      "(%s). If none does, delete them with FLUSHDB",
                      use.error);
    }
    return use;
}

static void refuse_use(struct replay *replay, const struct write_guard_use *use) {
    transfer_fail(replay_transfer(replay),
                  "a client of %s is writing to a database that the import would fill. Check --to, "
                  "or stop that client",
                  use->address);
}

/* A write just before the import may have been the last one; a further one shows a user. */
static void wait_until_unused(struct replay *replay) {
    struct write_guard_use use = find_use(replay);
    if (use.idle_ms < UNUSED_AFTER_MS && transfer_goes_on(replay_transfer(replay))) {
        transfer_say(replay_transfer(replay), "Checking that no client uses the cluster's keys.");
    }
    while (use.idle_ms < UNUSED_AFTER_MS && transfer_goes_on(replay_transfer(replay))) {
        const uint64_t before_ms = use.idle_ms;
        (void)usleep(POLL_MS * 1000);
        use = find_use(replay);
        if (use.idle_ms <= before_ms) {
            refuse_use(replay, &use);
        }
    }
}

/* ---- claiming -------------------------------------------------------------------------------- */

/* Returns the wanted databases that are not empty, and stops at one that may not be emptied. */
static struct replay_set find_filled(struct replay *replay) {
    struct replay_set filled = {0};
    for (uint32_t db = replay_set_next(&replay->wanted, 0); db < DATABASE_MOST;
         db = replay_set_next(&replay->wanted, db + 1)) {
        filled.has[db] = has_content(replay, db);
        if (!filled.has[db]) {
            check_other_imports(replay, db);
        }
        if (filled.has[db] && !replay->flushes) {
            refuse_content(replay, db);
        }
    }
    return filled;
}

static void take_guard(struct replay *replay, const struct replay_set *filled) {
    for (uint32_t db = replay_set_next(&replay->wanted, 0);
         db < DATABASE_MOST && transfer_goes_on(replay_transfer(replay));
         db = replay_set_next(&replay->wanted, db + 1)) {
        write_guard_reserve(replay->guard, real_number(replay, db));
        if (!filled->has[db] && has_content(replay, db)) {
            refuse_content(replay, db);
        }
    }
}

static void delete_content(struct replay *replay, uint32_t db) {
    importer_select(&replay->importer, db);
    const struct reply *size = ask(replay, "DBSIZE", NULL);
    const int64_t count = size == NULL ? 0 : size->integer;
    if (ask(replay, "FLUSHDB", NULL) != NULL) {
        transfer_say(replay_transfer(replay),
                     "Deleted %" PRId64 " %s in database %" PRIu64 ", as --flush asks.", count,
                     count == 1 ? "key" : "keys", importer_number(&replay->importer, db));
    }
}

static void delete_all(struct replay *replay, const struct replay_set *filled) {
    const struct write_guard_use use = find_use(replay);
    if (use.idle_ms < UNUSED_AFTER_MS) {
        refuse_use(replay, &use);
    }
    for (uint32_t db = replay_set_next(filled, 0); db < DATABASE_MOST;
         db = replay_set_next(filled, db + 1)) {
        replay->has_flushed |= transfer_goes_on(replay_transfer(replay));
        delete_content(replay, db);
    }
}

void replay_want(struct replay *replay, uint64_t db) {
    if (db < DATABASE_SCRIPTS && (replay->owned.has[db] || replay->wanted.has[db])) {
        return;
    }
    importer_select(&replay->importer, db);
    if (replay->importer.no_db[0] != 0 || db >= DATABASE_SCRIPTS) {
        transfer_fail(replay_transfer(replay),
                      "the source uses database %" PRIu64 ", and database %" PRIu64
                      " cannot be selected at %s. Raise the setting databases",
                      db, importer_number(&replay->importer, db), replay->options->to.address);
    } else {
        replay->wanted.has[db] = true;
    }
}

bool replay_claim_wanted(struct replay *replay) {
    struct transfer *transfer = replay_transfer(replay);
    const struct replay_set filled = find_filled(replay);
    const bool deletes = replay_set_next(&filled, 0) < DATABASE_MOST;
    if (deletes && transfer_goes_on(transfer)) {
        check_rights(replay, replay->wants_libraries);
    }
    if (deletes && transfer_goes_on(transfer)) {
        wait_until_unused(replay);
    }
    if (replay->guard != NULL) {
        take_guard(replay, &filled);
    }
    if (deletes && transfer_goes_on(transfer)) {
        delete_all(replay, &filled);
    }
    for (uint32_t db = replay_set_next(&replay->wanted, 0);
         db < DATABASE_MOST && transfer_goes_on(transfer);
         db = replay_set_next(&replay->wanted, db + 1)) {
        importer_select(&replay->importer, db);
        importer_begin_filling(&replay->importer);
    }
    for (uint32_t db = 0; db < DATABASE_MOST && transfer_goes_on(transfer); db++) {
        replay->owned.has[db] |= replay->wanted.has[db];
    }
    replay->wanted = (struct replay_set){0};
    return transfer_goes_on(transfer);
}

bool replay_claim(struct replay *replay, uint64_t db) {
    if (replay_owns(replay, db)) {
        return true;
    }
    replay_want(replay, db);
    return replay_claim_wanted(replay);
}

void replay_empty(struct replay *replay, uint64_t db) {
    if (replay_owns(replay, db) && transfer_goes_on(replay_transfer(replay))) {
        importer_select(&replay->importer, db);
        ask(replay, "FLUSHDB", NULL);
        key_table_clear(&replay->keys, db);
    }
}
