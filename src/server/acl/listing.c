/* From lines "user NAME RULE..." to a map; see listing.h. */
#include "server/acl/listing.h"

#include <stdio.h>
#include <stdlib.h>

#include "replication/values/lww_map.h"
#include "server/acl/accounts.h"
#include "server/acl/describe.h"
#include "server/acl/selector.h"
#include "server/acl/words.h"
#include "server/config/config_text.h"

struct acl_listed {
    struct buf name, packed;
};

void acl_listing_free(struct acl_listing *listing) {
    for (size_t i = 0; i < listing->count; i++) {
        buf_free(&listing->items[i].name);
        buf_free(&listing->items[i].packed);
    }
    free(listing->items);
    *listing = (struct acl_listing){0};
}

/* Where the name belongs. From the end: files that ACL SAVE has written are in order. */
static size_t place_of(const struct acl_listing *listing, struct resp_slice name, bool *taken) {
    size_t at = listing->count;
    int order = -1;
    while (at > 0 &&
           (order = resp_slice_compare(resp_slice_of(&listing->items[at - 1].name), name)) > 0) {
        at--;
    }
    *taken = order == 0;
    return at;
}

static enum rd_err insert(struct acl_listing *listing, size_t at, struct resp_slice name,
                          const struct acl_user *user) {
    struct acl_listed *items = realloc(listing->items, (listing->count + 1) * sizeof *items);
    if (items == NULL) {
        return RD_ENOMEM;
    }
    listing->items = items;
    memmove(&items[at + 1], &items[at], (listing->count++ - at) * sizeof *items);
    items[at] = (struct acl_listed){0};
    enum rd_err err = buf_append(&items[at].name, name.data, name.len);
    return err != RD_OK ? err : acl_user_pack(user, &items[at].packed);
}

/* The errors of files go to the log. A word that is no rule may be a password without its '>', or
 * the rest of one that has a space. */
static void hide_password(struct acl_mistake *mistake) {
    char *rule = mistake->rule;
    char *password = strchr(rule, '>');
    if (rule[0] == '\0' || strchr("+-~%&(><#!", rule[0]) == NULL) {
        snprintf(rule, sizeof mistake->rule, "(rule %zu, redacted)", mistake->index + 1);
    } else if (password != NULL) {
        snprintf(password, sizeof mistake->rule - (size_t)(password - rule), ">(redacted)");
    }
}

enum rd_err acl_listing_add(struct acl_listing *listing, const struct acl_syntax *syntax,
                            const struct resp_slice *words, size_t count, const char *place,
                            char reason[ACL_REASON_BYTES]) {
    struct acl_user user;
    struct acl_mistake mistake = {0};
    bool taken = false;
    if (count == 0 || words[0].len == 0 || !acl_is_word(words[0])) {
        snprintf(reason, ACL_REASON_BYTES, "%.200s: a user needs a name without spaces", place);
        return RD_ECONF;
    }
    size_t at = place_of(listing, words[0], &taken);
    if (taken) {
        snprintf(reason, ACL_REASON_BYTES, "%.200s: Duplicate user '%.*s' found", place,
                 (int)(words[0].len < 128 ? words[0].len : 128), (const char *)words[0].data);
        return RD_ECONF;
    }
    enum rd_err err = acl_user_init(&user, syntax);
    if (err == RD_OK) {
        err = acl_user_apply(&user, syntax, words + 1, count - 1, &mistake);
    }
    if (err == RD_OK) {
        err = insert(listing, at, words[0], &user);
    } else if (err == RD_ECONF) {
        hide_password(&mistake);
        snprintf(reason, ACL_REASON_BYTES, "%.150s: Error in applying operation '%.140s': %.180s",
                 place, mistake.rule,
                 mistake.why != NULL ? mistake.why : "Unmatched parenthesis in acl selector");
    }
    acl_user_free(&user);
    return err;
}

static enum rd_err read_line(struct acl_listing *listing, const struct acl_syntax *syntax,
                             struct resp_slice line, const char *place,
                             char reason[ACL_REASON_BYTES]) {
    struct resp_slice *words;
    size_t count;
    enum rd_err err = acl_split(line, &words, &count);
    if (err != RD_OK) {
        return err;
    }
    if (count > 1 && acl_is(words[0], "user")) {
        err = acl_listing_add(listing, syntax, words + 1, count - 1, place, reason);
    } else if (count > 0) {
        snprintf(reason, ACL_REASON_BYTES,
                 "%.200s should start with user keyword followed by the username", place);
        err = RD_ECONF;
    }
    free(words);
    return err;
}

/* Appends what is wrong with a line to the `reason` so far, if there is room for all of it. */
static void add_mistake(char reason[ACL_REASON_BYTES], const char *why, struct resp_slice line) {
    const char *odd = config_odd_character(&line);
    char note[64] = "";
    size_t len = strlen(reason);
    if (odd != NULL) {
        snprintf(note, sizeof note, " (the line has %s in it)", odd);
    }
    int added =
        snprintf(reason + len, ACL_REASON_BYTES - len, "%s%s%s", len > 0 ? ". " : "", why, note);
    if ((size_t)added >= ACL_REASON_BYTES - len) {
        reason[len > 0 ? len : ACL_REASON_BYTES - 1] = '\0'; /* the first one stays, cut off */
    }
}

enum rd_err acl_listing_read(struct acl_listing *listing, const struct acl_syntax *syntax,
                             struct resp_slice text, const char *name,
                             char reason[ACL_REASON_BYTES]) {
    char mistakes[ACL_REASON_BYTES] = "";
    struct resp_slice line;
    struct resp_slice said;
    const char *wrong = config_text_wrong(text.data, text.len);
    if (wrong != NULL) {
        snprintf(reason, ACL_REASON_BYTES, "%.128s: %s", name, wrong);
        return RD_ECONF;
    }
    for (size_t number = 1; config_next_line(&text, &line, &said); number++) {
        char place[160];
        char why[ACL_REASON_BYTES];
        snprintf(place, sizeof place, "%.128s:%zu", name, number);
        enum rd_err err = read_line(listing, syntax, said, place, why);
        if (err == RD_ECONF) {
            add_mistake(mistakes, why, said);
        } else if (err != RD_OK) {
            return err;
        }
    }
    if (mistakes[0] == '\0') {
        return RD_OK;
    }
    memcpy(reason, mistakes, sizeof mistakes);
    return RD_ECONF;
}

enum rd_err acl_listing_map(const struct acl_listing *listing, struct buf *out) {
    const struct lww_map_entry first = {.name = resp_slice_text(ACL_DEFAULT_USER),
                                        .text = resp_slice_text(ACL_FIRST_DEFAULT)};
    bool listed;
    size_t default_at = place_of(listing, first.name, &listed);
    enum rd_err err = RD_OK;
    for (size_t i = 0; i <= listing->count && err == RD_OK; i++) {
        if (i == default_at && !listed) {
            err = lww_map_add(out, &first);
        }
        if (i < listing->count && err == RD_OK) {
            const struct lww_map_entry entry = {.name = resp_slice_of(&listing->items[i].name),
                                                .text = resp_slice_of(&listing->items[i].packed)};
            err = lww_map_add(out, &entry);
        }
    }
    return err;
}
