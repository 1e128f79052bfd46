/* Which settings are shared, and how they are packed. See config_shared.h. */
#include "server/config/config_shared.h"

#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/cluster/broadcast/derived_password.h"
#include "replication/core/effects.h"
#include "replication/values/lww_map.h"
#include "server/config/config_change.h"
#include "server/config/config_table.h"

#define SHOWN_BYTES 64
#define MOST_PAIRS 64 /* more than there are shared settings */

static const struct config_directive *find(struct resp_slice name) {
    const char *text = (const char *)name.data;
    const struct config_directive *directive = config_find(text, name.len);
    return directive != NULL ? directive
                             : config_find_aliased(config_find_stranger(text, name.len));
}

/* NULL if `name` is not that of a shared setting. */
static const struct config_directive *find_shared(struct resp_slice name) {
    const struct config_directive *directive = find(name);
    return directive != NULL && directive->change == CONFIG_SHARED ? directive : NULL;
}

bool config_shared_has(struct resp_slice name) {
    return find_shared(name) != NULL;
}

static bool is_password(struct resp_slice name) {
    return resp_slice_equal(name, resp_slice_text(DERIVED_PASSWORD_SETTING));
}

bool config_shared_is_same(struct resp_slice name, struct resp_slice a, struct resp_slice b) {
    return is_password(name) ? derived_password_is_same(a, b) : resp_slice_equal(a, b);
}

/* ---- between nodes --------------------------------------------------------------------------- */

enum rd_err config_shared_add(const struct config *config, struct resp_slice name,
                              struct buf *pairs) {
    const struct config_directive *directive = find_shared(name);
    const size_t before = buf_len(pairs);
    struct buf value = {0};
    if (directive == NULL)
        return RD_OK;
    enum rd_err err = config_value_show(config, directive, &value);
    err = err != RD_OK ? err : client_reply_add_key(pairs, resp_slice_text(directive->name));
    err = err != RD_OK ? err : client_reply_add_key(pairs, resp_slice_of(&value));
    if (err != RD_OK)
        buf_truncate(pairs, before);
    buf_free(&value);
    return err;
}

static void blame(struct resp_slice name, const char *why, char reason[CONFIG_REASON_BYTES]) {
    (void)snprintf(reason, CONFIG_REASON_BYTES, "%.*s: %.*s", (int)least(name.len, SHOWN_BYTES),
                   (const char *)name.data, CONFIG_REASON_BYTES - 2 * SHOWN_BYTES, why);
}

enum rd_err config_shared_take(struct config *config, const struct buf *pairs,
                               char reason[CONFIG_REASON_BYTES]) {
    struct resp_slice names[MOST_PAIRS];
    struct resp_slice values[MOST_PAIRS];
    size_t count = 0;
    for (size_t at = 0; count == 0 || at < buf_len(pairs); count++) {
        if (count == MOST_PAIRS || client_reply_take_key(pairs, &at, &names[count]) != RD_OK ||
            client_reply_take_key(pairs, &at, &values[count]) != RD_OK) {
            (void)snprintf(reason, CONFIG_REASON_BYTES, "the settings cannot be read");
            return RD_EPROTO;
        }
        if (find_shared(names[count]) == NULL) {
            blame(names[count], "it can be set only at this node", reason);
            return RD_EREFUSED;
        }
        if (is_password(names[count]))
            values[count] = derived_password_unmarked(values[count]);
    }
    char why[CONFIG_REASON_BYTES];
    size_t failed = 0;
    const enum rd_err err = config_set(config, names, values, count, &failed, why);
    if (err != RD_OK)
        blame(names[failed], why, reason);
    return err;
}

/* ---- in files -------------------------------------------------------------------------------- */

/* maxclients counts as it was configured, also where the system allows fewer. */
static enum rd_err show_wanted(const struct config *config,
                               const struct config_directive *directive, struct buf *out) {
    if (directive->offset == offsetof(struct config, maxclients) && config->maxclients_wanted != 0)
        return buf_printf(out, "%lld", (long long)config->maxclients_wanted);
    return config_value_show(config, directive, out);
}

bool config_shared_is_in_force(const struct config *config, struct resp_slice name,
                               struct resp_slice value) {
    const struct config_directive *directive = find(name);
    struct buf shown = {0};
    const bool is_equal = directive != NULL && show_wanted(config, directive, &shown) == RD_OK &&
                          config_shared_is_same(name, resp_slice_of(&shown), value);
    buf_free(&shown);
    return is_equal;
}

static bool is_given(const struct config *config, const char *name) {
    const size_t len = strlen(name);
    for (struct resp_slice rest = resp_slice_of(&config->places); rest.len > len;) {
        if (resp_slice_begins(rest, name) && rest.data[len] == '\t')
            return true;
        const uint8_t *next = (const uint8_t *)memchr(rest.data, '\n', rest.len) + 1;
        rest = (struct resp_slice){next, rest.len - (size_t)(next - rest.data)};
    }
    return false;
}

enum rd_err config_shared_lines(const struct config *config, struct buf *out) {
    size_t count = 0;
    const struct config_directive *directives = config_directives(&count);
    struct buf text = {0};
    enum rd_err err = RD_OK;
    for (const struct config_directive *at = directives; at < directives + count && err == RD_OK;
         at++) {
        if (at->change != CONFIG_SHARED && strcmp(at->name, CONFIG_EVENTS_NAME) != 0)
            continue;
        const uint8_t given = is_given(config, at->name);
        buf_truncate(&text, 0);
        err = buf_append(&text, &given, 1);
        err = err != RD_OK ? err : show_wanted(config, at, &text);
        const struct lww_map_entry line = {resp_slice_text(at->name), resp_slice_of(&text), 0};
        err = err != RD_OK ? err : lww_map_put(out, &line);
    }
    buf_free(&text);
    return err;
}
