/* The rules about a user as a whole: its state, its passwords and its list of selectors. */
#include "server/acl/user.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "replication/cluster/broadcast/derived_password.h"
#include "server/acl/selector.h"
#include "server/acl/words.h"

static enum rd_err add_selector(struct acl_user *user, const struct acl_syntax *syntax) {
    struct acl_selector *selectors =
        realloc(user->selectors, (user->selector_count + 1) * sizeof *selectors);
    if (selectors == NULL) {
        return RD_ENOMEM;
    }
    selectors[user->selector_count++] = (struct acl_selector){.all_channels = syntax->all_channels};
    user->selectors = selectors;
    return RD_OK;
}

static void keep_selectors(struct acl_user *user, size_t count) {
    while (user->selector_count > count) {
        acl_selector_free(&user->selectors[--user->selector_count]);
    }
}

enum rd_err acl_user_init(struct acl_user *user, const struct acl_syntax *syntax) {
    *user = (struct acl_user){0};
    return add_selector(user, syntax);
}

void acl_user_free(struct acl_user *user) {
    keep_selectors(user, 0);
    free(user->selectors);
    buf_free(&user->passwords);
    *user = (struct acl_user){0};
}

bool acl_user_is_confined(const struct acl_user *user) {
    for (size_t i = 0; i < user->selector_count; i++) {
        if (user->selectors[i].is_confined) {
            return true;
        }
    }
    return false;
}

/* ---- passwords ------------------------------------------------------------------------------- */

/* Where the hash is among the user's; behind them if it is not. All are looked at in any case. */
static size_t find_password(const struct acl_user *user, const uint8_t hash[HASH_SHA256_BYTES]) {
    size_t found = buf_len(&user->passwords);
    for (size_t at = 0; at < buf_len(&user->passwords); at += HASH_SHA256_BYTES) {
        found = hash_equal(buf_data(&user->passwords) + at, hash, HASH_SHA256_BYTES) ? at : found;
    }
    return found;
}

/* The hash that ">password", "<password", "#hash" or "!hash" names. False: it is malformed. */
static bool hash_of_rule(struct resp_slice rule, uint8_t hash[HASH_SHA256_BYTES]) {
    if (rule.data[0] == '>' || rule.data[0] == '<') {
        hash_sha256(rule.data + 1, rule.len - 1, hash);
        return true;
    }
    for (size_t i = 1; i < rule.len; i++) {
        if (rule.data[i] >= 'A' && rule.data[i] <= 'F') {
            return false;
        }
    }
    return text_unhex((const char *)rule.data + 1, rule.len - 1, hash, HASH_SHA256_BYTES) == RD_OK;
}

static enum rd_err change_password(struct acl_user *user, struct resp_slice rule,
                                   const char **why) {
    uint8_t hash[HASH_SHA256_BYTES];
    struct buf *all = &user->passwords;
    if (!hash_of_rule(rule, hash)) {
        *why = "The password hash must be exactly 64 characters and contain only lowercase "
               "hexadecimal characters";
        return RD_ECONF;
    }
    size_t at = find_password(user, hash);
    user->by_requirepass = false;
    if (rule.data[0] == '>' || rule.data[0] == '#') {
        user->nopass = false;
        return at < buf_len(all) ? RD_OK : buf_append(all, hash, sizeof hash);
    }
    if (at == buf_len(all)) {
        *why = "The password you are trying to remove from the user does not exist";
        return RD_ECONF;
    }
    uint8_t *gone = all->base + all->head + at;
    memmove(gone, gone + sizeof hash, buf_len(all) - at - sizeof hash);
    buf_truncate(all, buf_len(all) - sizeof hash);
    return RD_OK;
}

static void drop_passwords(struct acl_user *user, bool nopass) {
    buf_free(&user->passwords);
    user->nopass = nopass;
    user->by_requirepass = false;
}

enum rd_err acl_user_fill_in(struct acl_user *user, const char *requirepass) {
    uint8_t hash[HASH_SHA256_BYTES];
    if (!user->by_requirepass) {
        return RD_OK;
    }
    buf_free(&user->passwords);
    user->nopass = requirepass[0] == '\0';
    derived_password_hash(resp_slice_text(requirepass), hash);
    return user->nopass ? RD_OK : buf_append(&user->passwords, hash, sizeof hash);
}

bool acl_user_is_nopass(const struct acl_user *user, const char *requirepass) {
    return user->by_requirepass ? requirepass[0] == '\0' : user->nopass;
}

bool acl_user_admits(const struct acl_user *user, const char *requirepass,
                     struct resp_slice password) {
    uint8_t given[HASH_SHA256_BYTES], wanted[HASH_SHA256_BYTES];
    hash_sha256(password.data, password.len, given);
    derived_password_hash(resp_slice_text(requirepass), wanted);
    bool right = user->by_requirepass ? hash_equal(given, wanted, sizeof given) != 0
                                      : find_password(user, given) < buf_len(&user->passwords);
    return user->enabled && (right || acl_user_is_nopass(user, requirepass));
}

/* ---- rules ----------------------------------------------------------------------------------- */

static bool is_about_password(struct resp_slice rule) {
    return rule.len > 0 && rule.data[0] != '\0' && strchr("><#!", rule.data[0]) != NULL;
}

static bool ends_bracket(struct resp_slice rule) {
    return rule.len > 0 && rule.data[rule.len - 1] == ')';
}

/* `rules`: what stands between the brackets. One that ends with a bracket itself would end the
 * selector when the user is read again from its description. */
static enum rd_err apply_selector(struct acl_user *user, const struct acl_syntax *syntax,
                                  struct resp_slice rules, const char **why) {
    struct resp_slice rule;
    enum rd_err err = add_selector(user, syntax);
    while (err == RD_OK && acl_next_word(&rules, &rule)) {
        *why = ACL_SYNTAX_ERROR;
        err = ends_bracket(rule) ? RD_ECONF
                                 : acl_selector_apply(&user->selectors[user->selector_count - 1],
                                                      syntax, rule, why);
    }
    return err;
}

static void reset(struct acl_user *user, const struct acl_syntax *syntax) {
    drop_passwords(user, false);
    keep_selectors(user, 1);
    acl_selector_free(&user->selectors[0]);
    user->selectors[0].all_channels = syntax->all_channels;
    user->enabled = user->skip_sanitize = false;
}

static enum rd_err apply(struct acl_user *user, const struct acl_syntax *syntax,
                         struct resp_slice rule, const char **why) {
    if (acl_is(rule, "on") || acl_is(rule, "off")) {
        user->enabled = acl_is(rule, "on");
    } else if (acl_is(rule, "skip-sanitize-payload") || acl_is(rule, "sanitize-payload")) {
        user->skip_sanitize = acl_is(rule, "skip-sanitize-payload");
    } else if (acl_is(rule, "nopass") || acl_is(rule, "resetpass")) {
        drop_passwords(user, acl_is(rule, "nopass"));
    } else if (acl_is(rule, "clearselectors")) {
        keep_selectors(user, 1);
    } else if (acl_is(rule, "reset")) {
        reset(user, syntax);
    } else if (is_about_password(rule)) {
        return change_password(user, rule, why);
    } else if (resp_slice_begins(rule, "(")) {
        return apply_selector(user, syntax, (struct resp_slice){rule.data + 1, rule.len - 2}, why);
    } else if (rule.len > 0) {
        return acl_selector_apply(&user->selectors[0], syntax, rule, why);
    }
    return RD_OK;
}

/* Copies the rule as far as no password may have begun. */
static void note_rule(struct resp_slice rule, struct acl_mistake *mistake) {
    size_t len = 0;
    bool secret = false;
    for (; len < rule.len && len < 128 && !secret; len++) {
        bool begins_word = len == 0 || rule.data[len - 1] <= ' ' || rule.data[len - 1] == '(' ||
                           rule.data[len - 1] > '~'; /* such as a no-break space */
        secret = begins_word && is_about_password((struct resp_slice){rule.data + len, 1});
    }
    snprintf(mistake->rule, sizeof mistake->rule, "%.*s%s", (int)len, (const char *)rule.data,
             secret ? "(redacted)" : "");
}

/* Joins the rules from *at on, up to the one that closes the bracket; *at is that one then. Errors:
 * RD_ENOMEM; RD_ECONF: none does. */
static enum rd_err join_selector(const struct resp_slice *rules, size_t count, size_t *at,
                                 struct buf *out) {
    buf_truncate(out, 0);
    for (size_t i = *at; i < count; i++) {
        if (buf_append(out, " ", i > *at) != RD_OK ||
            buf_append(out, rules[i].data, rules[i].len) != RD_OK) {
            return RD_ENOMEM;
        }
        if (ends_bracket(rules[i])) {
            *at = i;
            return RD_OK;
        }
    }
    return RD_ECONF;
}

enum rd_err acl_user_apply(struct acl_user *user, const struct acl_syntax *syntax,
                           const struct resp_slice *rules, size_t count,
                           struct acl_mistake *mistake) {
    struct buf joined = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        struct resp_slice rule = rules[i];
        mistake->why = NULL;
        mistake->index = i;
        if (resp_slice_begins(rule, "(")) {
            err = join_selector(rules, count, &i, &joined);
            rule = err == RD_OK ? resp_slice_of(&joined) : rule;
        }
        if (err == RD_OK) {
            err = apply(user, syntax, rule, &mistake->why);
        }
        if (err == RD_ECONF) {
            note_rule(rule, mistake);
        }
    }
    buf_free(&joined);
    return err;
}

enum rd_err acl_user_unpack(struct acl_user *user, const struct command_table *commands,
                            struct resp_slice text) {
    const struct acl_syntax syntax = {.commands = commands, .packed = true};
    struct acl_mistake mistake;
    struct resp_slice *rules = NULL;
    size_t count = 0;
    enum rd_err err = acl_user_init(user, &syntax);
    if (err == RD_OK) {
        err = acl_split(text, &rules, &count);
    }
    if (err == RD_OK) {
        size_t marks = count > 0 && acl_is(rules[0], ACL_BY_REQUIREPASS);
        err = acl_user_apply(user, &syntax, rules + marks, count - marks, &mistake);
        user->by_requirepass = marks > 0;
    }
    free(rules);
    return err;
}
