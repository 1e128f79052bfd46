/* ACL SETUSER, DELUSER and LOAD. Each makes a map of the users that it changes and gives it to
 * the node (replication/cluster/broadcast/users.h), from which this node learns of it as all others
 * do. If users have changed in between the node says so, and the command starts again. */
#include "server/commands/connection/cmd_acl.h"

#include <stdlib.h>

#include "base/text.h"
#include "replication/cluster/broadcast/derived_password.h"
#include "replication/values/lww_map.h"
#include "server/acl/describe.h"
#include "server/acl/words.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/connection/user_sources.h"
#include "server/server.h"

/* The parts of call_submit: what is to be done with the answer. */
enum part { PART_OK, PART_COUNT };

static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    if (reply->err == RD_EAGAIN) {
        return call->clients->access->loading ? call_error(call, ACCESS_LOADING)
                                              : call->row->run(call);
    }
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    if (part == PART_COUNT) {
        resp_write_int(call_reply(call), (int64_t)call->number);
        return CALL_DONE;
    }
    return call_ok(call);
}

/* Sends the map unless `err` says that it could not be made, and frees it. The arguments are
 * kept: they are needed again, and the slow log hides passwords only in those that were. */
static enum call_progress submit(struct call *call, reply_fn *then, enum part part, enum rd_err err,
                                 struct buf *map) {
    struct client_request request = {.op = CLIENT_USERS,
                                     .users_version = call->clients->access->version};
    if (err == RD_OK) {
        err = call_keep_args(call);
    }
    if (err == RD_OK) {
        err = blob_new(buf_data(map), buf_len(map), &request.value);
    }
    if (err == RD_OK) {
        call->on_reply = then;
        err = call_submit(call, part, &request);
    }
    blob_unref(request.value);
    buf_free(map);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

/* ---- one user -------------------------------------------------------------------------------- */

/* Makes a map of the user as the rules leave it. Errors as of acl_user_apply. */
static enum rd_err make_user(const struct call *call, struct resp_slice name,
                             const struct resp_slice *rules, size_t count,
                             struct acl_mistake *mistake, struct buf *map) {
    const struct config *config = call_server(call)->config;
    const struct acl_syntax syntax = user_sources_syntax(config, call->clients->commands);
    const struct acl_account *account = acl_accounts_find(&call->clients->access->accounts, name);
    struct acl_user user;
    struct buf packed = {0};
    enum rd_err err =
        account == NULL || account->unreadable
            ? acl_user_init(&user, &syntax)
            : acl_user_unpack(&user, syntax.commands, resp_slice_of(&account->packed));
    if (err == RD_OK) {
        err = acl_user_fill_in(&user, config->requirepass);
    }
    if (err == RD_OK) {
        err = acl_user_apply(&user, &syntax, rules, count, mistake);
    }
    if (err == RD_OK) {
        err = acl_user_pack(&user, &packed);
    }
    if (err == RD_OK) {
        err = lww_map_add(map, &(struct lww_map_entry){name, resp_slice_of(&packed), 0});
    }
    buf_free(&packed);
    acl_user_free(&user);
    return err;
}

enum call_progress cmd_acl_setuser(struct call *call) {
    const struct resp_slice name = call->argv[2];
    struct acl_mistake mistake = {0};
    struct buf map = {0};
    if (name.len == 0 || !acl_is_word(name)) {
        return call_error(call, name.len == 0
                                    ? "ERR Usernames can't be empty"
                                    : "ERR Usernames can't contain spaces or null characters");
    }
    enum rd_err err = make_user(call, name, call->argv + 3, call->argc - 3, &mistake, &map);
    if (err != RD_ECONF) {
        return submit(call, on_reply, PART_OK, err, &map);
    }
    return mistake.why == NULL
               ? call_errorf(call, "ERR Unmatched parenthesis in acl selector starting at '%s'.",
                             mistake.rule)
               : call_errorf(call, "ERR Error in ACL SETUSER modifier '%s': %s", mistake.rule,
                             mistake.why);
}

enum call_progress cmd_acl_take_requirepass(struct call *call, reply_fn *then) {
    const struct acl_account *standard = call->clients->access->accounts.standard;
    const char *password = call_server(call)->config->requirepass;
    struct acl_mistake mistake;
    struct buf rule = {0}, map = {0};
    if (standard->user.by_requirepass) {
        const struct lww_map_entry entry = {standard->name, resp_slice_of(&standard->packed), 0};
        return submit(call, then, PART_OK, lww_map_add(&map, &entry), &map);
    }
    uint8_t hash[HASH_SHA256_BYTES];
    char hex[2 * HASH_SHA256_BYTES + 1];
    derived_password_hash(resp_slice_text(password), hash);
    text_hex(hash, sizeof hash, hex);
    enum rd_err err =
        password[0] == '\0' ? buf_printf(&rule, "nopass") : buf_printf(&rule, "#%s", hex);
    if (err == RD_OK) {
        const struct resp_slice rules[] = {resp_slice_text("resetpass"), resp_slice_of(&rule)};
        err = make_user(call, standard->name, rules, 2, &mistake, &map);
    }
    buf_free(&rule);
    return submit(call, then, PART_OK, err, &map);
}

/* ---- several --------------------------------------------------------------------------------- */

static int compare_names(const void *a, const void *b) {
    return resp_slice_compare(*(const struct resp_slice *)a, *(const struct resp_slice *)b);
}

enum call_progress cmd_acl_deluser(struct call *call) {
    const struct acl_accounts *accounts = &call->clients->access->accounts;
    size_t count = call->argc - 2;
    struct buf map = {0};
    for (size_t i = 2; i < call->argc; i++) {
        if (resp_slice_compare(call->argv[i], accounts->standard->name) == 0) {
            return call_error(call, "ERR The 'default' user cannot be removed");
        }
    }
    struct resp_slice *names = malloc(count * sizeof *names);
    if (names == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    memcpy(names, call->argv + 2, count * sizeof *names);
    qsort(names, count, sizeof *names, compare_names);
    enum rd_err err = RD_OK;
    call->number = 0;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        bool repeated = i > 0 && resp_slice_compare(names[i - 1], names[i]) == 0;
        /* Who is gone here is deleted again: too few nodes may have heard of it. */
        if (!repeated && acl_accounts_have_had(accounts, names[i])) {
            err = lww_map_add(&map, &(struct lww_map_entry){.name = names[i]});
            call->number += acl_accounts_find(accounts, names[i]) != NULL;
        }
    }
    free(names);
    if (err == RD_OK && buf_len(&map) == 0) {
        resp_write_int(call_reply(call), 0);
        return CALL_DONE;
    }
    return submit(call, on_reply, PART_COUNT, err, &map);
}

/* Makes a map of those who are `listed`, in which all other users are deleted: those of this
 * node by name, those in the files of others by ACL_LAST_LOAD. */
static enum rd_err replace_all(const struct acl_accounts *accounts, struct resp_slice listed,
                               struct buf *map) {
    const struct lww_map_entry load = {resp_slice_text(ACL_LAST_LOAD), resp_slice_text("load"), 0};
    struct buf deleted = {0}, mark = {0}, marked = {0}, newer = {0};
    enum rd_err err = lww_map_add(&mark, &load);
    err = err != RD_OK ? err : lww_map_merge(listed, resp_slice_of(&mark), &marked);
    err = err != RD_OK ? err
                       : lww_map_stamp(resp_slice_of(&marked), (struct resp_slice){0}, 1, &newer);
    for (size_t i = 0; i < accounts->count && err == RD_OK; i++) {
        if (acl_account_exists(accounts->items[i])) {
            err = lww_map_add(&deleted, &(struct lww_map_entry){.name = accounts->items[i]->name});
        }
    }
    if (err == RD_OK) {
        err = lww_map_merge(resp_slice_of(&deleted), resp_slice_of(&newer), map);
    }
    buf_free(&deleted);
    buf_free(&mark);
    buf_free(&marked);
    buf_free(&newer);
    return err;
}

enum call_progress cmd_acl_load(struct call *call) {
    char reason[CONFIG_REASON_BYTES];
    struct buf listed = {0}, map = {0};
    if (!cmd_acl_has_file(call)) {
        return CALL_DONE;
    }
    enum rd_err err =
        user_sources_read(call_server(call)->config, call->clients->commands, &listed, reason);
    if (err == RD_OK) {
        err = replace_all(&call->clients->access->accounts, resp_slice_of(&listed), &map);
    }
    buf_free(&listed);
    if (err == RD_ECONF || err == RD_EIO) {
        return call_errorf(call,
                           "ERR %s. WARNING: ACL errors detected, no change to the previously "
                           "active ACL rules was performed",
                           reason);
    }
    return submit(call, on_reply, PART_OK, err, &map);
}
