/* From a user to rules; see describe.h. */
#include "server/acl/describe.h"

#include "base/text.h"
#include "server/acl/selector.h"
#include "server/acl/words.h"

enum rd_err acl_describe_keys(const struct acl_selector *selector, struct buf *out) {
    static const char *const signs[] = {
        [ACL_READ] = "%R~", [ACL_WRITE] = "%W~", [ACL_READ | ACL_WRITE] = "~"};
    enum rd_err err = selector->all_keys ? buf_printf(out, "~*") : RD_OK;
    const char *item, *blank = "";
    for (size_t at = 0; err == RD_OK && (item = acl_next_pattern(&selector->keys, &at)) != NULL;) {
        err = buf_printf(out, "%s%s%s", blank, signs[(uint8_t)item[0]], item + 1);
        blank = " ";
    }
    return err;
}

enum rd_err acl_describe_channels(const struct acl_selector *selector, struct buf *out) {
    enum rd_err err = selector->all_channels ? buf_printf(out, "&*") : RD_OK;
    const char *item, *blank = "";
    for (size_t at = 0;
         err == RD_OK && (item = acl_next_pattern(&selector->channels, &at)) != NULL;) {
        err = buf_printf(out, "%s&%s", blank, item);
        blank = " ";
    }
    return err;
}

enum rd_err acl_describe_databases(const struct acl_selector *selector, struct buf *out) {
    enum rd_err err = selector->is_confined ? RD_OK : buf_printf(out, "alldbs");
    for (size_t i = 0; i < selector->database_count && err == RD_OK; i++) {
        err = buf_printf(out, "%s%u", i == 0 ? "db=" : ",", (unsigned)selector->databases[i]);
    }
    return err;
}

/* Redis knows no "alldbs", so that is left out. */
static enum rd_err describe_confinement(const struct acl_selector *selector, struct buf *out) {
    if (!selector->is_confined) {
        return RD_OK;
    }
    const enum rd_err err = buf_printf(out, selector->database_count > 0 ? " " : " resetdbs");
    return err != RD_OK ? err : acl_describe_databases(selector, out);
}

static enum rd_err describe_commands(const struct acl_selector *selector, bool for_nodes,
                                     struct buf *out) {
    enum rd_err err = buf_printf(out, "%c@all", selector->all_commands ? '+' : '-');
    for (size_t i = 0; i < selector->rule_count && err == RD_OK; i++) {
        const char *text = selector->rules[i].text;
        err =
            buf_printf(out, " %c%s", text[0], for_nodes ? acl_name_for_nodes(text + 1) : text + 1);
    }
    return err;
}

enum rd_err acl_describe_commands(const struct acl_selector *selector, struct buf *out) {
    return describe_commands(selector, false, out);
}

/* It names the channels in any case, so that it means the same under each acl-pubsub-default. */
static enum rd_err describe_selector(const struct acl_selector *selector, bool for_nodes,
                                     struct buf *out) {
    bool has_keys = selector->all_keys || buf_len(&selector->keys) > 0;
    const char *reset = selector->all_channels             ? ""
                        : buf_len(&selector->channels) > 0 ? "resetchannels "
                                                           : "resetchannels";
    bool fine = acl_describe_keys(selector, out) == RD_OK &&
                buf_printf(out, "%s%s", has_keys ? " " : "", reset) == RD_OK &&
                acl_describe_channels(selector, out) == RD_OK &&
                describe_confinement(selector, out) == RD_OK && buf_append(out, " ", 1) == RD_OK &&
                describe_commands(selector, for_nodes, out) == RD_OK;
    return fine ? RD_OK : RD_ENOMEM;
}

static enum rd_err describe_rights(const struct acl_user *user, bool for_nodes, struct buf *out) {
    bool fine = describe_selector(&user->selectors[0], for_nodes, out) == RD_OK;
    for (size_t i = 1; i < user->selector_count && fine; i++) {
        fine = buf_append(out, " (", 2) == RD_OK &&
               describe_selector(&user->selectors[i], for_nodes, out) == RD_OK &&
               buf_append(out, ")", 1) == RD_OK;
    }
    return fine ? RD_OK : RD_ENOMEM;
}

enum rd_err acl_describe_rights(const struct acl_user *user, struct buf *out) {
    return describe_rights(user, true, out);
}

static enum rd_err describe(const struct acl_user *user, bool for_nodes, struct buf *out) {
    const bool with_passwords = !for_nodes || !user->by_requirepass;
    enum rd_err err = buf_printf(out, "%s %s%ssanitize-payload ", user->enabled ? "on" : "off",
                                 with_passwords && user->nopass ? "nopass " : "",
                                 user->skip_sanitize ? "skip-" : "");
    size_t len = with_passwords ? buf_len(&user->passwords) : 0;
    for (size_t at = 0; at < len && err == RD_OK; at += HASH_SHA256_BYTES) {
        char hex[2 * HASH_SHA256_BYTES + 1];
        text_hex(buf_data(&user->passwords) + at, HASH_SHA256_BYTES, hex);
        err = buf_printf(out, "#%s ", hex);
    }
    return err != RD_OK ? err : describe_rights(user, for_nodes, out);
}

enum rd_err acl_describe(const struct acl_user *user, struct buf *out) {
    return describe(user, false, out);
}

enum rd_err acl_user_pack(const struct acl_user *user, struct buf *out) {
    enum rd_err err = user->by_requirepass ? buf_printf(out, ACL_BY_REQUIREPASS " ") : RD_OK;
    return err != RD_OK ? err : describe(user, true, out);
}

uint64_t acl_packed_passwords(struct resp_slice packed) {
    struct resp_slice word;
    uint64_t sum = 0;
    while (acl_next_word(&packed, &word)) {
        if (resp_slice_begins(word, "#") || acl_is(word, "nopass") ||
            acl_is(word, ACL_BY_REQUIREPASS)) {
            sum += hash_xxh64(word.data, word.len, 0);
        }
    }
    return sum >> 1 | 1;
}

enum rd_err acl_pack_with_passwords(const struct command_table *commands, struct resp_slice user,
                                    struct resp_slice other, struct buf *out) {
    struct acl_user rights = {0};
    struct acl_user passwords = {0};
    enum rd_err err = acl_user_unpack(&rights, commands, user);
    err = err != RD_OK ? err : acl_user_unpack(&passwords, commands, other);
    struct acl_user both = rights; /* borrows all */
    both.passwords = passwords.passwords;
    both.nopass = passwords.nopass;
    both.by_requirepass = passwords.by_requirepass;
    err = err != RD_OK ? err : acl_user_pack(&both, out);
    acl_user_free(&rights);
    acl_user_free(&passwords);
    return err;
}
