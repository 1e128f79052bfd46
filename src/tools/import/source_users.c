/* The ACL users of an import's source; see source_users.h.
 *
 * Both sides describe a user in ACL LIST as "user NAME RULE...", with the hashes of its passwords.
 * No name or pattern has a space in it, and ACL SETUSER joins the words of a selector again. */
#include "tools/import/source_users.h"

#include <stdlib.h>

#include "base/show.h"
#include "base/text.h"
#include "resp/info_text.h"
#include "server/acl/check.h"
#include "server/acl/describe.h"
#include "server/acl/words.h"
#include "tools/import/user_rights.h"

#define SHOWN_BYTES 128

struct carrier {
    struct source_users *users;
    const struct import_options *options;
    struct transfer *transfer;
    bool is_quiet;
    bool is_redis_6; /* the source is */
    struct connection *source, *cluster;
    struct buf clients;         /* the source's CLIENT LIST; empty: it does not matter */
    struct buf listed, present; /* ACL LIST of the source and of the cluster, a user in each line */
    const struct reply
        *commands; /* the source's last reply, that to COMMAND; NULL: there is none */
};

/* ---- words ----------------------------------------------------------------------------------- */

/* Takes what comes before the next `separator` off `rest`. */
static struct resp_slice take_until(struct resp_slice *rest, char separator) {
    const uint8_t *end = rest->len == 0 ? NULL : memchr(rest->data, separator, rest->len);
    const struct resp_slice word = {rest->data,
                                    end == NULL ? rest->len : (size_t)(end - rest->data)};
    *rest = end == NULL ? (struct resp_slice){0}
                        : (struct resp_slice){end + 1, rest->len - word.len - 1};
    return word;
}

static bool has_word(struct resp_slice line, struct resp_slice word) {
    while (line.len > 0) {
        if (resp_slice_equal(take_until(&line, ' '), word)) {
            return true;
        }
    }
    return false;
}

/* The value of a field such as "user=" in a line of CLIENT LIST. */
static struct resp_slice client_field(struct resp_slice line, const char *label) {
    while (line.len > 0) {
        const struct resp_slice word = take_until(&line, ' ');
        if (resp_slice_begins(word, label)) {
            return (struct resp_slice){word.data + strlen(label), word.len - strlen(label)};
        }
    }
    return resp_slice_text("");
}

struct listed_user {
    struct resp_slice name, rules;
    char shown[SHOWN_BYTES]; /* the name, safe to print */
};

static struct listed_user read_user(struct resp_slice line) {
    (void)take_until(&line, ' ');
    struct listed_user user = {.name = take_until(&line, ' ')};
    user.rules = line;
    show_plainly(user.shown, sizeof user.shown, user.name.data, user.name.len);
    return user;
}

static bool is_default(const struct listed_user *user) {
    return resp_slice_equal(user->name, resp_slice_text(ACL_DEFAULT_USER));
}

static bool has_flag(const struct listed_user *user, const char *flag) {
    return has_word(user->rules, resp_slice_text(flag));
}

/* ---- logins ---------------------------------------------------------------------------------- */

static bool find_in_cluster(const struct carrier *carrier, struct resp_slice name,
                            struct listed_user *out) {
    for (struct resp_slice rest = resp_slice_of(&carrier->present); rest.len > 0;) {
        *out = read_user(take_until(&rest, '\n'));
        if (resp_slice_equal(out->name, name)) {
            return true;
        }
    }
    return false;
}

/* True if every login that works at the source works with `copy`. AUTH with only a password is an
 * error while the default user needs none. */
static bool takes_same_logins(const struct listed_user *user, const struct listed_user *copy) {
    const struct resp_slice on = resp_slice_text("on");
    const struct resp_slice nopass = resp_slice_text("nopass");
    if (!has_word(user->rules, on) || !has_word(copy->rules, on)) {
        return !has_word(user->rules, on);
    }
    if (has_word(copy->rules, nopass) && !is_default(user)) {
        return true;
    }
    for (struct resp_slice rest = user->rules; rest.len > 0;) {
        const struct resp_slice rule = take_until(&rest, ' ');
        if ((resp_slice_begins(rule, "#") || resp_slice_equal(rule, nopass)) &&
            !has_word(copy->rules, rule)) {
            return false;
        }
    }
    return true;
}

static bool is_of_application(struct resp_slice client) {
    const struct resp_slice name = client_field(client, "name=");
    return !resp_slice_begins(client_field(client, "flags="), "S") &&
           !resp_slice_begins(name, "sentinel-") && !resp_slice_begins(name, SOURCE_USERS_OWN_NAME);
}

/* The address of an application's connection that is logged in as `name`; empty: there is none. */
static struct resp_slice find_client(const struct carrier *carrier, struct resp_slice name) {
    for (struct resp_slice rest = resp_slice_of(&carrier->clients); rest.len > 0;) {
        const struct resp_slice line = take_until(&rest, '\n');
        if (resp_slice_equal(client_field(line, "user="), name) && is_of_application(line)) {
            return client_field(line, "addr=");
        }
    }
    return (struct resp_slice){0};
}

static void report_user(struct carrier *carrier, const struct listed_user *user, const char *what,
                        const char *advice) {
    const struct resp_slice client = find_client(carrier, user->name);
    if (client.len > 0 && carrier->options->sentinel.address != NULL) {
        transfer_fail(carrier->transfer,
                      "the client %.*s could not log in after the switch: its user \"%s\" %s. %s",
                      (int)client.len, (const char *)client.data, user->shown, what, advice);
    } else if (!carrier->is_quiet) {
        transfer_say(carrier->transfer, "Warning: the user \"%s\" %s. %s.", user->shown, what,
                     advice);
    }
}

/* No advice may lock out an application that uses the cluster already. */
static const char *advise_on_login(const struct listed_user *user, const struct listed_user *copy) {
    if (has_flag(user, "nopass") || !has_flag(copy, "on")) {
        return "Give the application a login that both sides take";
    }
    if (has_flag(copy, "nopass")) {
        return "A password would lock out the cluster's other clients. If it has none, give it the "
               "source's; else give the application a user of its own";
    }
    return is_default(user)
               ? "Add the source's password to the cluster's with ACL SETUSER default '>PASSWORD'"
               : "Add the source's password to the cluster's with ACL SETUSER NAME '>PASSWORD'";
}

/* ---- rights ---------------------------------------------------------------------------------- */

/* All applications share the default user, so it is not confined. Errors: as user_rights_read. */
static enum rd_err read_wanted(const struct carrier *carrier, const struct listed_user *user,
                               struct acl_user *out, struct acl_mistake *mistake) {
    const enum rd_err err = user_rights_read(user->rules, carrier->is_redis_6, out, mistake);
    return err == RD_OK && carrier->options->has_to_db && !is_default(user)
               ? user_rights_confine(out, &carrier->users->databases, carrier->options->to_db)
               : err;
}

/* The import needs other rights at the source than in the cluster. */
static bool is_of_import(const struct carrier *carrier, const struct listed_user *user) {
    const char *from = carrier->options->from.user;
    const char *to = carrier->options->to.user;
    return from != NULL && to != NULL && strcmp(from, to) == 0 &&
           resp_slice_equal(user->name, resp_slice_text(from));
}

static void show_rights(struct carrier *carrier, const char *label, const struct acl_user *user) {
    struct buf text = {0};
    if (acl_describe_rights(user, &text) == RD_OK) {
        transfer_say(carrier->transfer, "  %s %.*s", label, (int)buf_len(&text),
                     (const char *)buf_data(&text));
    }
    buf_free(&text);
}

/* A default user that may do everything is the cluster's administrator, and has to stay that. */
static void report_rights(struct carrier *carrier, const struct listed_user *user,
                          const struct acl_user *wanted, const struct acl_user *present) {
    const bool stops = (carrier->options->copies_users || carrier->options->switches) &&
                       !(is_default(user) && acl_allows_all(present));
    if (stops || !carrier->is_quiet) {
        transfer_say(carrier->transfer, "Warning: the user \"%s\" has other rules in the cluster.",
                     user->shown);
        show_rights(carrier, "It needs:", wanted);
        show_rights(carrier, "It has:  ", present);
    }
    if (stops) {
        transfer_fail(carrier->transfer,
                      "the user \"%s\" would not have the rights that it had, and the import "
                      "changes no existing user. Change it with ACL SETUSER, or give the "
                      "application a user with another name, and import again",
                      user->shown);
    }
}

static void refuse_user(struct carrier *carrier, const struct listed_user *user, const char *why) {
    transfer_fail(carrier->transfer,
                  "the user \"%s\" cannot be copied: %s. Create it with ACL SETUSER, and import "
                  "again",
                  user->shown, why);
}

/* Rules that cannot be read are those of a later release. `reports`: it says how they differ. */
static bool has_same_rights(struct carrier *carrier, const struct listed_user *user,
                            const struct listed_user *copy, bool reports) {
    const struct user_rights_scope scope = {
        carrier->commands, carrier->options->has_to_db ? &carrier->users->databases : NULL};
    struct acl_user wanted = {0};
    struct acl_user present = {0};
    struct acl_mistake mistake = {0};
    const bool is_read = read_wanted(carrier, user, &wanted, &mistake) == RD_OK &&
                         user_rights_read(copy->rules, false, &present, &mistake) == RD_OK;
    const bool is_same = is_read && user_rights_are_same(&wanted, &present, scope);
    if (reports && is_read && !is_same) {
        report_rights(carrier, user, &wanted, &present);
    } else if (reports && !is_read && !carrier->is_quiet) {
        transfer_say(carrier->transfer,
                     "Warning: the rules of the user \"%s\" cannot be compared, because of \"%s\".",
                     user->shown, mistake.rule);
    }
    acl_user_free(&wanted);
    acl_user_free(&present);
    return is_same;
}

/* ---- copying --------------------------------------------------------------------------------- */

/* False: the transfer has stopped. */
static bool send_user(struct carrier *carrier, const struct listed_user *user,
                      const struct acl_user *wanted) {
    struct buf command = {0};
    struct resp_slice *words = NULL;
    size_t count = 0;
    if (buf_printf(&command, "ACL SETUSER %.*s reset ", (int)user->name.len,
                   (const char *)user->name.data) != RD_OK ||
        acl_describe(wanted, &command) != RD_OK ||
        acl_split(resp_slice_of(&command), &words, &count) != RD_OK) {
        transfer_fail(carrier->transfer, "%s", rd_err_text(RD_ENOMEM));
    } else {
        connection_send(carrier->cluster, count, words);
        const struct reply *reply = connection_receive(carrier->cluster);
        if (transfer_is_connected(carrier->transfer, carrier->cluster) &&
            reply->type == REPLY_ERROR) {
            refuse_user(carrier, user, (const char *)reply->text.data);
        }
    }
    free(words);
    buf_free(&command);
    return transfer_goes_on(carrier->transfer);
}

static void copy_user(struct carrier *carrier, const struct listed_user *user) {
    char text[sizeof ", and confined it to db=" + SHOWN_BYTES] = "";
    char numbers[SHOWN_BYTES];
    struct acl_user wanted = {0};
    struct acl_mistake mistake = {0};
    enum rd_err err = read_wanted(carrier, user, &wanted, &mistake);
    if (err == RD_OK) {
        err = buf_printf(&carrier->users->created, "%.*s ", (int)user->name.len,
                         (const char *)user->name.data);
    }
    if (carrier->options->has_to_db) {
        database_set_show(&carrier->users->databases, ',', numbers, sizeof numbers);
        (void)snprintf(text, sizeof text, ", and confined it to db=%s", numbers);
    }
    if (err == RD_ECONF) {
        char why[sizeof "its rule  is not known" + sizeof mistake.rule];
        (void)snprintf(why, sizeof why, "its rule %s is not known", mistake.rule);
        refuse_user(carrier, user, why);
    } else if (err != RD_OK) {
        transfer_fail(carrier->transfer, "%s", rd_err_text(err));
    } else if (send_user(carrier, user, &wanted)) {
        transfer_say(carrier->transfer, "Copied the user \"%s\"%s.", user->shown, text);
    }
    acl_user_free(&wanted);
}

/* Its application has not needed that right in database 0. */
static void check_select(struct carrier *carrier, const struct listed_user *user) {
    char number[TRANSFER_NUMBER_BYTES];
    const struct resp_slice words[] = {resp_slice_text("ACL"), resp_slice_text("DRYRUN"),
                                       user->name, resp_slice_text("SELECT"),
                                       transfer_number(number, carrier->options->to_db)};
    connection_send(carrier->cluster, sizeof words / sizeof words[0], words);
    const struct reply *reply = connection_receive(carrier->cluster);
    if (reply != NULL && reply->type == REPLY_STRING) {
        transfer_say(carrier->transfer,
                     "Warning: the user \"%s\" may not select database %s in the cluster. Give it "
                     "+select, and that database.",
                     user->shown, number);
    }
}

static bool was_created(const struct carrier *carrier, const struct listed_user *user) {
    return has_word(resp_slice_of(&carrier->users->created), user->name);
}

/* For all users before the first is created. */
static void check_user(struct carrier *carrier, const struct listed_user *user) {
    const struct import_options *options = carrier->options;
    struct listed_user copy = {0};
    if (!find_in_cluster(carrier, user->name, &copy)) {
        if (!options->copies_users) {
            report_user(carrier, user, "does not exist in the cluster", "--users copies it");
        }
        return;
    }
    if (has_flag(user, "on") && !was_created(carrier, user) && !is_of_import(carrier, user)) {
        (void)has_same_rights(carrier, user, &copy, true);
    }
    if ((options->copies_users || options->switches) && !takes_same_logins(user, &copy)) {
        report_user(carrier, user, "has other passwords in the cluster, or is disabled there",
                    advise_on_login(user, &copy));
    }
}

static void carry_user(struct carrier *carrier, const struct listed_user *user) {
    const struct import_options *options = carrier->options;
    struct listed_user copy = {0};
    const bool is_due =
        find_in_cluster(carrier, user->name, &copy)
            ? was_created(carrier, user) && !has_same_rights(carrier, user, &copy, false)
            : options->copies_users;
    if (is_due) {
        copy_user(carrier, user);
    }
    if (carrier->is_quiet || !has_flag(user, "on") || !transfer_goes_on(carrier->transfer)) {
        return;
    }
    if (options->to_db != 0) {
        check_select(carrier, user);
    }
    if (options->has_to_db && options->copies_users && is_default(user)) {
        transfer_say(carrier->transfer,
                     "The user \"default\" is not confined: its FLUSHALL empties the databases of "
                     "all applications.");
    }
}

/* ---- the whole ------------------------------------------------------------------------------- */

/* NULL: there is no list. Redis 5 has no users. */
static const struct reply *list_users(struct carrier *carrier, struct connection *connection) {
    const struct reply *reply = connection_call(connection, "ACL", "LIST", NULL);
    if (reply != NULL && reply->type == REPLY_ARRAY) {
        return reply;
    }
    if (reply == NULL || carrier->options->copies_users) {
        transfer_demand(carrier->transfer, connection, reply, REPLY_ARRAY, "ACL LIST");
    } else if (connection_error_has(reply, "NOPERM") && !carrier->is_quiet) {
        transfer_say(carrier->transfer,
                     "The users are not compared, since the import may not run ACL LIST at %s.",
                     connection_address(connection));
    }
    return NULL;
}

/* Appends a line for each user. False: there is no list. */
static bool read_users(struct carrier *carrier, struct connection *connection, struct buf *out) {
    const struct reply *reply = list_users(carrier, connection);
    for (size_t i = 0; reply != NULL && i < reply->count; i++) {
        if (buf_printf(out, "%s\n", (const char *)reply->items[i].text.data) != RD_OK) {
            transfer_fail(carrier->transfer, "%s", rd_err_text(RD_ENOMEM));
        }
    }
    return reply != NULL && transfer_goes_on(carrier->transfer);
}

/* Only --sentinel cannot do without them. */
static void read_clients(struct carrier *carrier) {
    connection_call(carrier->source, "CLIENT", "SETNAME", SOURCE_USERS_OWN_NAME, NULL);
    const struct reply *reply = connection_call(carrier->source, "CLIENT", "LIST", NULL);
    if (reply == NULL || carrier->options->sentinel.address != NULL) {
        transfer_demand(carrier->transfer, carrier->source, reply, REPLY_STRING, "CLIENT LIST");
    }
    if (reply != NULL && reply->type == REPLY_STRING &&
        buf_append(&carrier->clients, reply->text.data, reply->text.len) != RD_OK) {
        transfer_fail(carrier->transfer, "%s", rd_err_text(RD_ENOMEM));
    }
}

static void note_database(struct carrier *carrier, struct resp_slice number) {
    uint64_t db = 0;
    if (text_u64((const char *)number.data, number.len, &db) == RD_OK &&
        db < DATABASE_SCRIPTS - carrier->options->to_db) {
        (void)database_set_add(&carrier->users->databases,
                               (uint32_t)(db + carrier->options->to_db));
    }
}

/* Database 0, those with keys, and those that clients have selected, such as an empty queue. The
 * numbers of the others are free for further servers. */
static void find_databases(struct carrier *carrier) {
    const struct reply *reply = connection_call(carrier->source, "INFO", "keyspace", NULL);
    if (!transfer_demand(carrier->transfer, carrier->source, reply, REPLY_STRING, "INFO")) {
        return;
    }
    note_database(carrier, resp_slice_text("0"));
    for (struct resp_slice rest = reply->text; rest.len > 0;) {
        struct resp_slice line = take_until(&rest, '\n');
        const struct resp_slice name = take_until(&line, ':');
        if (resp_slice_begins(name, "db")) {
            note_database(carrier, (struct resp_slice){name.data + 2, name.len - 2});
        }
    }
    for (struct resp_slice rest = resp_slice_of(&carrier->clients); rest.len > 0;) {
        const struct resp_slice line = take_until(&rest, '\n');
        if (is_of_application(line)) {
            note_database(carrier, client_field(line, "db="));
        }
    }
}

/* False: the users cannot be compared. */
static bool read_surroundings(struct carrier *carrier) {
    if (!read_users(carrier, carrier->cluster, &carrier->present) ||
        !read_users(carrier, carrier->source, &carrier->listed)) {
        return false;
    }
    const struct reply *reply = connection_call(carrier->source, "INFO", "server", NULL);
    carrier->is_redis_6 =
        reply != NULL &&
        resp_slice_begins(info_text_value((const char *)reply->text.data, "redis_version"), "6.");
    if (carrier->options->sentinel.address != NULL || carrier->options->has_to_db) {
        read_clients(carrier);
    }
    if (carrier->options->has_to_db) {
        find_databases(carrier);
    }
    carrier->commands = connection_call(carrier->source, "COMMAND", NULL);
    return transfer_is_connected(carrier->transfer, carrier->source);
}

static void for_each_user(struct carrier *carrier,
                          void (*take)(struct carrier *carrier, const struct listed_user *user)) {
    for (struct resp_slice rest = resp_slice_of(&carrier->listed);
         rest.len > 0 && transfer_goes_on(carrier->transfer);) {
        const struct listed_user user = read_user(take_until(&rest, '\n'));
        take(carrier, &user);
    }
}

bool source_users_carry(struct source_users *users, struct importer *cluster) {
    struct transfer *transfer = &cluster->sender.transfer;
    struct carrier carrier = {.users = users,
                              .options = users->options,
                              .transfer = transfer,
                              .is_quiet = users->has_warned,
                              .source = connection_open(&users->options->from),
                              .cluster = cluster->sender.connection};
    users->has_warned = true;
    (void)database_set_join(&users->databases, &cluster->filled);
    if (transfer_is_connected(transfer, carrier.source) && read_surroundings(&carrier)) {
        for_each_user(&carrier, check_user);
        for_each_user(&carrier, carry_user);
    }
    connection_close(&carrier.source);
    buf_free(&carrier.clients);
    buf_free(&carrier.listed);
    buf_free(&carrier.present);
    return transfer_goes_on(transfer);
}

bool source_users_refresh(struct source_users *users, struct importer *cluster) {
    return !users->options->has_to_db || buf_len(&users->created) == 0 ||
           source_users_carry(users, cluster);
}

void source_users_free(struct source_users *users) {
    buf_free(&users->created);
}
