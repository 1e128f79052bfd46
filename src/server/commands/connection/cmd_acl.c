/* The subcommands of ACL that change no user, and the second look that EXEC takes at rights. */
#include "server/commands/connection/cmd_acl.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/table/command_access.h"
#include "exec/table/command_table.h"
#include "exec/types/values.h"
#include "replication/values/ring/database.h"
#include "server/acl/describe.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clock.h"
#include "server/commands/common/command_docs.h"
#include "server/config/config_users.h"
#include "server/log.h"
#include "server/server.h"

#define GENPASS_MOST_BITS 4096
#define LOG_ENTRIES 10

static struct acl_accounts *accounts_of(const struct call *call) {
    return &call->clients->access->accounts;
}

/* An error with argument `index` between two texts. */
static enum call_progress refuse(struct call *call, const char *before, size_t index,
                                 const char *behind) {
    const struct resp_slice *arg = &call->argv[index];
    return call_errorf(call, "ERR %s'%.*s'%s", before, (int)(arg->len < 128 ? arg->len : 128),
                       (const char *)arg->data, behind);
}

static enum call_progress refuse_arguments(struct call *call) {
    return refuse(call, "unknown subcommand or wrong number of arguments for ", 1,
                  ". Try ACL HELP.");
}

enum call_progress cmd_acl_help(struct call *call) {
    command_write_help(command_find(call->clients->commands, "acl", strlen("acl")),
                       call_reply(call));
    return CALL_DONE;
}

enum call_progress cmd_acl_whoami(struct call *call) {
    const struct resp_slice name =
        call->client != NULL ? call->client->account->name : (struct resp_slice){0};
    resp_write_bulk(call_reply(call), name.data, name.len);
    return CALL_DONE;
}

enum call_progress cmd_acl_genpass(struct call *call) {
    uint8_t bytes[GENPASS_MOST_BITS / 8];
    char hex[2 * sizeof bytes + 1];
    int64_t bits = 256;
    if (call->argc > 3) {
        return refuse_arguments(call);
    }
    if (call->argc == 3 && !call_arg_i64(call, 2, &bits)) {
        return CALL_DONE;
    }
    if (bits <= 0 || bits > GENPASS_MOST_BITS) {
        return call_errorf(call,
                           "ERR ACL GENPASS argument must be the number of bits for the output "
                           "password, a positive number up to %d",
                           GENPASS_MOST_BITS);
    }
    hash_random_bytes(bytes, sizeof bytes);
    text_hex(bytes, sizeof bytes, hex);
    resp_write_bulk(call_reply(call), hex, (size_t)(bits + 3) / 4);
    return CALL_DONE;
}

enum call_progress cmd_acl_cat(struct call *call) {
    const struct command_table *commands = call->clients->commands;
    struct resp_deferred names;
    size_t category = 0;
    if (call->argc > 3) {
        return refuse_arguments(call);
    }
    if (call->argc == 3 && !command_category_find(call->argv[2], &category)) {
        return refuse(call, "Unknown category ", 2, "");
    }
    struct resp_writer *w = call_reply(call);
    size_t count = call->argc == 2 ? command_category_count() : command_total(commands);
    resp_write_open(w, &names);
    for (size_t i = 0; i < count; i++) {
        if (call->argc == 2) {
            resp_write_text(w, command_category_name(i));
        } else if (command_category_has(category, command_by_ordinal(commands, i))) {
            resp_write_text(w, command_by_ordinal(commands, i)->name);
        }
    }
    resp_write_close_array(w, &names);
    return CALL_DONE;
}

enum call_progress cmd_acl_log(struct call *call) {
    struct acl_denials *denials = &call->clients->access->denials;
    int64_t count = LOG_ENTRIES;
    if (call->argc > 3) {
        return refuse_arguments(call);
    }
    if (call->argc == 3 && call_arg_is(call, 2, "reset")) {
        acl_denials_keep(denials, 0);
        return call_ok(call);
    }
    if (call->argc == 2 || call_arg_i64(call, 2, &count)) {
        acl_denials_write(denials, count < 0 ? 0 : (size_t)count, clock_now().wall_us / 1000,
                          call_reply(call));
    }
    return CALL_DONE;
}

enum call_progress cmd_acl_dryrun(struct call *call) {
    const struct acl_account *account = acl_accounts_find(accounts_of(call), call->argv[2]);
    const struct command *parent;
    struct acl_call asked = {.argv = call->argv + 3,
                             .argc = call->argc - 3,
                             .database = call->database,
                             .is_mapped = call->is_mapped};
    char why[ACL_REASON_BYTES];
    if (account == NULL) {
        return refuse(call, "User ", 2, " not found");
    }
    asked.row = command_resolve(call->clients->commands, asked.argv, asked.argc, &parent);
    if (asked.row == NULL) {
        return refuse(call, "Command ", 3, " not found");
    }
    if (!command_arity_ok(asked.row, asked.argc)) {
        return call_errorf(call, "ERR wrong number of arguments for '%s' command", asked.row->name);
    }
    const struct acl_verdict verdict = acl_check(&account->user, &asked);
    if (verdict.reason == ACL_ALLOWED) {
        return call_ok(call);
    }
    acl_explain(&verdict, account->name, true, why);
    resp_write_text(call_reply(call), why);
    return CALL_DONE;
}

/* ---- users as they are ----------------------------------------------------------------------- */

enum call_progress cmd_acl_users(struct call *call) {
    const struct acl_accounts *accounts = accounts_of(call);
    struct resp_writer *w = call_reply(call);
    struct resp_deferred names;
    resp_write_open(w, &names);
    for (size_t i = 0; i < accounts->count; i++) {
        if (acl_account_exists(accounts->items[i])) {
            resp_write_bulk(w, accounts->items[i]->name.data, accounts->items[i]->name.len);
        }
    }
    resp_write_close_array(w, &names);
    return CALL_DONE;
}

/* Appends the line of each user, ended by LF. That of an unreadable one is what was stored. */
static enum rd_err list_users(const struct call *call, struct buf *out) {
    const struct acl_accounts *accounts = accounts_of(call);
    bool fine = true;
    for (size_t i = 0; i < accounts->count && fine; i++) {
        struct acl_account *account = accounts->items[i];
        const struct resp_slice name = account->name, packed = resp_slice_of(&account->packed);
        if (!acl_account_exists(account)) {
            continue;
        }
        fine = acl_user_fill_in(&account->user, call_server(call)->config->requirepass) == RD_OK &&
               buf_printf(out, "user %.*s ", (int)name.len, (const char *)name.data) == RD_OK &&
               (account->unreadable ? buf_append(out, packed.data, packed.len)
                                    : acl_describe(&account->user, out)) == RD_OK &&
               buf_append(out, "\n", 1) == RD_OK;
    }
    return fine ? RD_OK : RD_ENOMEM;
}

enum call_progress cmd_acl_list(struct call *call) {
    struct buf lines = {0};
    struct resp_deferred list;
    if (list_users(call, &lines) != RD_OK) {
        buf_free(&lines);
        return call_fail(call, RD_ENOMEM, NULL);
    }
    struct resp_writer *w = call_reply(call);
    resp_write_open(w, &list);
    while (buf_len(&lines) > 0) {
        const uint8_t *line = buf_data(&lines), *end = memchr(line, '\n', buf_len(&lines));
        resp_write_bulk(w, line, (size_t)(end - line));
        buf_consume(&lines, (size_t)(end - line) + 1);
    }
    resp_write_close_array(w, &list);
    buf_free(&lines);
    return CALL_DONE;
}

bool cmd_acl_has_file(struct call *call) {
    bool has = call_server(call)->config->aclfile[0] != '\0';
    if (!has) {
        call_error(call, "ERR This Redis instance is not configured to use an ACL file. Users that "
                         "ACL SETUSER has made are stored with the data and need none; to use one, "
                         "set aclfile and restart the node.");
    }
    return has;
}

enum call_progress cmd_acl_save(struct call *call) {
    struct server *server = call_server(call);
    char reason[CONFIG_REASON_BYTES] = "out of memory";
    struct buf lines = {0};
    if (!cmd_acl_has_file(call)) {
        return CALL_DONE;
    }
    enum rd_err err = list_users(call, &lines);
    if (err == RD_OK) {
        err = config_users_write(server->config, resp_slice_of(&lines), reason);
    }
    buf_free(&lines);
    if (err == RD_OK && server->review_files != NULL) {
        server->review_files(server);
    }
    if (err == RD_OK) {
        return call_ok(call);
    }
    log_line(server->log, LOG_WARNING, "ACL SAVE failed, and the file is as it was: %s", reason);
    return call_error(call, "ERR There was an error trying to save the ACLs. Please check the "
                            "server logs for more information");
}

/* Writes the first `count` pairs. False: there was no memory for one of the values. */
static bool write_selector(const struct acl_selector *selector, size_t count,
                           struct resp_writer *w) {
    static const struct {
        const char *name;
        enum rd_err (*describe)(const struct acl_selector *selector, struct buf *out);
    } parts[] = {{"commands", acl_describe_commands},
                 {"keys", acl_describe_keys},
                 {"channels", acl_describe_channels},
                 {"databases", acl_describe_databases}};
    bool fine = true;
    for (size_t i = 0; i < count; i++) {
        struct buf text = {0};
        fine = parts[i].describe(selector, &text) == RD_OK && fine;
        resp_write_text(w, parts[i].name);
        resp_write_bulk(w, buf_data(&text), buf_len(&text));
        buf_free(&text);
    }
    return fine;
}

static void write_login(const struct acl_user *user, struct resp_writer *w) {
    resp_write_text(w, "flags");
    resp_write_set(w, user->nopass ? 3 : 2);
    resp_write_text(w, user->enabled ? "on" : "off");
    if (user->nopass) {
        resp_write_text(w, "nopass");
    }
    resp_write_text(w, user->skip_sanitize ? "skip-sanitize-payload" : "sanitize-payload");
    resp_write_text(w, "passwords");
    resp_write_array(w, buf_len(&user->passwords) / HASH_SHA256_BYTES);
    for (size_t at = 0; at < buf_len(&user->passwords); at += HASH_SHA256_BYTES) {
        char hex[2 * HASH_SHA256_BYTES + 1];
        text_hex(buf_data(&user->passwords) + at, HASH_SHA256_BYTES, hex);
        resp_write_text(w, hex);
    }
}

enum call_progress cmd_acl_getuser(struct call *call) {
    struct acl_account *account = acl_accounts_find(accounts_of(call), call->argv[2]);
    if (account == NULL) {
        resp_write_null(call_reply(call));
        return CALL_DONE;
    }
    if (account->unreadable) {
        return refuse(call, "The rules of user ", 2, " cannot be read here; ACL LIST shows them");
    }
    struct acl_user *user = &account->user;
    struct resp_writer *w = call_reply(call);
    bool fine = acl_user_fill_in(user, call_server(call)->config->requirepass) == RD_OK;
    const size_t parts = acl_user_is_confined(user) ? 4 : 3; /* Redis has no "databases" */
    resp_write_map(w, 3 + parts);
    write_login(user, w);
    fine = write_selector(&user->selectors[0], parts, w) && fine;
    resp_write_text(w, "selectors");
    resp_write_array(w, user->selector_count - 1);
    for (size_t i = 1; i < user->selector_count; i++) {
        resp_write_map(w, parts);
        fine = write_selector(&user->selectors[i], parts, w) && fine;
    }
    return fine ? CALL_DONE : call_fail(call, RD_ENOMEM, NULL);
}

/* ---- EXEC ------------------------------------------------------------------------------------ */

#define RULES_CHANGED                                                                              \
    "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "   \
    "call. This command is no longer allowed for the following reason: no permission to "
#define DENIAL_SCRIPT "return {err = ARGV[1] .. ARGV[2]}"
#define DENIAL_ARGS 5

static const char *denied_deed(enum acl_reason reason) {
    return reason == ACL_DENIED_COMMAND    ? "execute the command or subcommand"
           : reason == ACL_DENIED_DATABASE ? "access the database"
           : reason == ACL_DENIED_KEY      ? "touch the specified keys"
                                           : "access one of the channels used as arguments";
}

/* The other commands are carried out, at whichever node, and the error must stand among their
 * replies. A script that only returns it gets there by the way that all commands take. */
static enum rd_err add_denial(struct transaction *to, enum acl_reason reason) {
    const struct resp_slice argv[DENIAL_ARGS] = {
        resp_slice_text("eval_ro"), resp_slice_text(DENIAL_SCRIPT), resp_slice_text("0"),
        resp_slice_text(RULES_CHANGED), resp_slice_text(denied_deed(reason))};
    return transaction_add(to, argv, DENIAL_ARGS, UINT64_MAX);
}

/* That script needs no rights: it does nothing but fail, whoever has queued it. */
static bool is_denial(const struct acl_call *asked) {
    return asked->argc == DENIAL_ARGS && strcmp(asked->row->name, "eval_ro") == 0 &&
           resp_slice_compare(asked->argv[1], resp_slice_text(DENIAL_SCRIPT)) == 0;
}

/* Checks a queued command, and notes a denial in ACL LOG. As in Redis, a transaction runs to its
 * end if its user is deleted on the way. */
static enum acl_reason check_again(const struct call *call, const struct acl_call *asked) {
    if (call->account == NULL || !acl_account_exists(call->account) || is_denial(asked)) {
        return ACL_ALLOWED;
    }
    const struct acl_verdict verdict = acl_check(&call->account->user, asked);
    if (verdict.reason != ACL_ALLOWED) {
        access_note(call, &verdict, "multi");
    }
    return verdict.reason;
}

bool cmd_acl_refuses_step(struct call *call) {
    const struct acl_call asked = access_stored_call(call);
    enum acl_reason reason = check_again(call, &asked);
    if (reason != ACL_ALLOWED) {
        call_errorf(call, RULES_CHANGED "%s", denied_deed(reason));
    }
    return reason != ACL_ALLOWED;
}

enum rd_err cmd_acl_check_queued(struct call *call, struct transaction *transaction) {
    const struct resp_slice queued = resp_slice_of(&transaction->commands);
    struct transaction checked = {0};
    size_t at = 0, copied = 0;
    uint32_t database = transaction->began_in;
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < transaction->count && err == RD_OK; i++) {
        struct resp_slice *argv = NULL;
        const struct command *parent;
        size_t argc, from = at;
        if ((err = value_take_args(queued, &at, &argv, &argc)) != RD_OK) {
            break;
        }
        const struct acl_call asked = {
            command_resolve(call->clients->commands, argv, argc, &parent),
            argv,
            argc,
            .stored_names = true,
            .database = database,
            .is_mapped = call->is_mapped};
        enum acl_reason reason = check_again(call, &asked);
        if ((asked.row->flags & COMMAND_SELECTS) != 0) { /* a wrong one changes nothing */
            (void)value_parse_database(argv[1], DATABASE_SCRIPTS, &database);
        }
        if (reason != ACL_ALLOWED && (asked.row->flags & COMMAND_SELECTS) != 0) {
            err = RD_EREFUSED;
        } else if (reason != ACL_ALLOWED) {
            err = buf_append(&checked.commands, queued.data + copied, from - copied);
            err = err != RD_OK ? err : add_denial(&checked, reason);
            copied = at;
        }
        free(argv);
    }
    if (err == RD_OK && copied > 0 &&
        (err = buf_append(&checked.commands, queued.data + copied, at - copied)) == RD_OK) {
        const struct buf old = transaction->commands;
        transaction->commands = checked.commands;
        checked.commands = old;
    }
    transaction_free(&checked);
    return err;
}
