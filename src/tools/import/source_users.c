/* The ACL users of an import's source; see source_users.h.
 *
 * Both sides describe a user in ACL LIST as "user NAME RULE...", with the hashes of its passwords.
 * No name or pattern has a space in it, and ACL SETUSER joins the words of a selector again. */
#include "tools/import/source_users.h"

#include <stdlib.h>

#include "base/show.h"
#include "resp/info_text.h"

#define SHOWN_BYTES 128

struct carrier {
    const struct import_options *options;
    struct transfer *transfer;
    bool is_quiet;
    bool is_redis_6; /* the source is */
    struct connection *source, *cluster;
    struct buf clients; /* the source's CLIENT LIST; empty: it does not matter */
    struct buf present; /* the cluster's ACL LIST, with a newline behind each user */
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

/* ---- comparing ------------------------------------------------------------------------------- */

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
    if (has_word(copy->rules, nopass) &&
        !resp_slice_equal(user->name, resp_slice_text("default"))) {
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

/* The address of an application's connection that is logged in as `name`; empty: there is none. */
static struct resp_slice find_client(const struct carrier *carrier, struct resp_slice name) {
    for (struct resp_slice rest = resp_slice_of(&carrier->clients); rest.len > 0;) {
        const struct resp_slice line = take_until(&rest, '\n');
        const struct resp_slice own_name = client_field(line, "name=");
        if (resp_slice_equal(client_field(line, "user="), name) &&
            !resp_slice_begins(client_field(line, "flags="), "S") &&
            !resp_slice_begins(own_name, "sentinel-") &&
            !resp_slice_begins(own_name, SOURCE_USERS_OWN_NAME)) {
            return client_field(line, "addr=");
        }
    }
    return (struct resp_slice){0};
}

static void report_user(struct carrier *carrier, const struct listed_user *user, const char *what,
                        const char *advice) {
    const struct resp_slice client = find_client(carrier, user->name);
    if (client.len > 0) {
        transfer_fail(carrier->transfer,
                      "the client %.*s could not log in after the switch: its user \"%s\" %s. %s",
                      (int)client.len, (const char *)client.data, user->shown, what, advice);
    } else if (!carrier->is_quiet) {
        transfer_say(carrier->transfer, "Warning: the user \"%s\" %s. %s.", user->shown, what,
                     advice);
    }
}

/* ---- copying --------------------------------------------------------------------------------- */

/* Redis 6.2 describes a user anew from a bitmap, which has commands that are gone since. */
static bool names_lost_command(struct resp_slice rule) {
    return rule.len > 1 && (rule.data[0] == '+' || rule.data[0] == '-') &&
           has_word(resp_slice_text("host: post stralgo"),
                    (struct resp_slice){rule.data + 1, rule.len - 1});
}

/* Commands that are in other categories from Redis 7.0 on, each with the names that it had. */
#define MOVED_COUNT 5

static const struct {
    const char *rule, *names;
} moved_commands[MOVED_COUNT] = {{"+role", "role @all @fast @dangerous"},
                                 {"+select", "select @all @fast @keyspace"},
                                 {"+wait", "wait @all @slow @keyspace"},
                                 {"+readonly", "readonly @all @fast @keyspace"},
                                 {"+readwrite", "readwrite @all @fast @keyspace"}};

/* True if the last rule that has one of the names allows. */
static bool allows(struct resp_slice rules, const char *names) {
    bool is_allowed = false;
    while (rules.len > 0) {
        const struct resp_slice rule = take_until(&rules, ' ');
        if (rule.len > 1 && (rule.data[0] == '+' || rule.data[0] == '-') &&
            has_word(resp_slice_text(names), (struct resp_slice){rule.data + 1, rule.len - 1})) {
            is_allowed = rule.data[0] == '+';
        }
    }
    return is_allowed;
}

static void create_user(struct carrier *carrier, const struct listed_user *user) {
    struct resp_slice *words = calloc(user->rules.len + 4 + MOVED_COUNT, sizeof *words);
    size_t count = 0;
    if (words == NULL) {
        transfer_fail(carrier->transfer, "%s", rd_err_text(RD_ENOMEM));
        return;
    }
    words[count++] = resp_slice_text("ACL");
    words[count++] = resp_slice_text("SETUSER");
    words[count++] = user->name;
    for (struct resp_slice rest = user->rules; rest.len > 0;) {
        words[count] = take_until(&rest, ' ');
        count += !names_lost_command(words[count]);
    }
    for (size_t i = 0; i < MOVED_COUNT && carrier->is_redis_6; i++) {
        if (allows(user->rules, moved_commands[i].names)) {
            words[count++] = resp_slice_text(moved_commands[i].rule);
        }
    }
    connection_send(carrier->cluster, count, words);
    const struct reply *reply = connection_receive(carrier->cluster);
    free(words);
    if (!transfer_is_connected(carrier->transfer, carrier->cluster) || reply == NULL) {
        return;
    }
    if (reply->type == REPLY_ERROR) {
        transfer_fail(carrier->transfer,
                      "the user \"%s\" cannot be copied: %s. Create it with ACL SETUSER, and "
                      "import again",
                      user->shown, (const char *)reply->text.data);
    } else {
        transfer_say(carrier->transfer, "Copied the user \"%s\".", user->shown);
    }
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

static bool names_databases(struct resp_slice rules) {
    while (rules.len > 0) {
        if (resp_slice_begins(take_until(&rules, ' '), "db=")) {
            return true;
        }
    }
    return false;
}

static void carry_user(struct carrier *carrier, const struct listed_user *user) {
    const struct import_options *options = carrier->options;
    struct listed_user copy = {0};
    const bool is_present = find_in_cluster(carrier, user->name, &copy);
    if (!is_present && options->copies_users && options->to_db != 0 &&
        names_databases(user->rules)) {
        transfer_fail(
            carrier->transfer,
            "the user \"%s\" cannot be copied: its rule db= would name the databases of other "
            "applications. Create it with ACL SETUSER and the new numbers, and import again",
            user->shown);
    } else if (!is_present && options->copies_users) {
        create_user(carrier, user);
    } else if (!is_present) {
        report_user(carrier, user, "does not exist in the cluster", "--users copies it");
    } else if ((options->copies_users || options->switches) && !takes_same_logins(user, &copy)) {
        report_user(carrier, user, "has other passwords in the cluster, or is disabled there",
                    resp_slice_equal(user->name, resp_slice_text("default"))
                        ? "Give the cluster the source's requirepass"
                        : "The import changes no existing user, so use ACL SETUSER or ACL DELUSER");
    }
    if (options->to_db != 0 && !carrier->is_quiet && has_word(user->rules, resp_slice_text("on"))) {
        check_select(carrier, user);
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

/* False: the users cannot be compared. */
static bool read_surroundings(struct carrier *carrier) {
    const struct reply *reply = list_users(carrier, carrier->cluster);
    enum rd_err err = RD_OK;
    if (reply == NULL) {
        return false;
    }
    for (size_t i = 0; i < reply->count && err == RD_OK; i++) {
        err = buf_printf(&carrier->present, "%s\n", (const char *)reply->items[i].text.data);
    }
    reply = connection_call(carrier->source, "INFO", "server", NULL);
    carrier->is_redis_6 =
        reply != NULL &&
        resp_slice_begins(info_text_value((const char *)reply->text.data, "redis_version"), "6.");
    if (carrier->options->sentinel.address != NULL && err == RD_OK) {
        connection_call(carrier->source, "CLIENT", "SETNAME", SOURCE_USERS_OWN_NAME, NULL);
        reply = connection_call(carrier->source, "CLIENT", "LIST", NULL);
        if (transfer_demand(carrier->transfer, carrier->source, reply, REPLY_STRING,
                            "CLIENT LIST")) {
            err = buf_append(&carrier->clients, reply->text.data, reply->text.len);
        }
    }
    if (err != RD_OK) {
        transfer_fail(carrier->transfer, "%s", rd_err_text(err));
    }
    return transfer_goes_on(carrier->transfer);
}

bool source_users_carry(const struct import_options *options, struct sender *cluster,
                        bool is_quiet) {
    struct transfer *transfer = &cluster->transfer;
    struct carrier carrier = {.options = options,
                              .transfer = transfer,
                              .is_quiet = is_quiet,
                              .source = connection_open(&options->from),
                              .cluster = cluster->connection};
    if (transfer_is_connected(transfer, carrier.source) && read_surroundings(&carrier)) {
        const struct reply *users = list_users(&carrier, carrier.source);
        for (size_t i = 0; users != NULL && i < users->count && transfer_goes_on(transfer); i++) {
            const struct listed_user user = read_user(users->items[i].text);
            carry_user(&carrier, &user);
        }
    }
    connection_close(&carrier.source);
    buf_free(&carrier.clients);
    buf_free(&carrier.present);
    return transfer_goes_on(transfer);
}
