/* Splits values into parts, and joins them again. See config_parts.h.
 *
 * A *part list* is a map (lww_map.h) with the names that the parts have in the cluster's map: that
 * of the setting, a space, and a number of five digits. So it has the order of CONFIG GET. */
#include "server/config/config_parts.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/bounds.h"
#include "base/text.h"
#include "replication/cluster/broadcast/shared_settings.h"
#include "replication/core/effects.h"
#include "replication/values/lww_map.h"
#include "replication/values/ring/database_name.h"
#include "server/config/config_table.h"

#define NAME_BYTES 48

static bool read_class(struct resp_slice word, uint32_t zero, uint32_t *out) {
    enum config_client_class class = CLIENT_CLASS_NORMAL;
    const bool is_class = config_read_client_class(word, &class);
    (void)zero;
    *out = class;
    return is_class;
}

static const struct list_setting {
    const char *name;
    /* Reads the first word of a part as its number. False: no part begins so. */
    bool (*read_number)(struct resp_slice word, uint32_t zero, uint32_t *out);
    size_t least_words; /* of a part; it has more if no part begins with the next one */
} settings[] = {
    {"client-output-buffer-limit", read_class, 4},
    {CONFIG_LIMITS_NAME, config_limits_read_database, 2},
};

#define SETTINGS (sizeof settings / sizeof settings[0])

static bool is_part_of(const struct list_setting *setting, const struct lww_map_entry *entry) {
    return resp_slice_begins(entry->name, setting->name) && shared_settings_is_part(entry->name);
}

/* Puts the parts of `value` into the part list `out`. */
static enum rd_err split(const struct list_setting *setting, struct resp_slice value, uint32_t zero,
                         struct buf *out) {
    struct resp_words words = {0};
    struct buf text = {0};
    uint32_t number = 0;
    enum rd_err err = config_value_split(&value, &words);
    for (size_t at = 0; err == RD_OK && at < words.count &&
                        setting->read_number(words.items[at], zero, &number);) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof name, "%s %05" PRIu32, setting->name, number);
        size_t end = least(at + setting->least_words, words.count);
        end += end < words.count && !setting->read_number(words.items[end], zero, &number);
        buf_truncate(&text, 0);
        for (; at < end && err == RD_OK; at++) {
            err = buf_printf(&text, "%.*s%s", (int)words.items[at].len,
                             (const char *)words.items[at].data, at + 1 < end ? " " : "");
        }
        const struct lww_map_entry part = {resp_slice_text(name), resp_slice_of(&text), 0};
        err = err != RD_OK ? err : lww_map_put(out, &part);
    }
    resp_words_free(&words);
    buf_free(&text);
    return err;
}

/* ---- sharing --------------------------------------------------------------------------------- */

/* Empty if there is no such entry. */
static struct resp_slice text_of(struct resp_slice map, struct resp_slice name) {
    struct lww_map_entry entry = {.text = resp_slice_text("")};
    (void)lww_map_find(map, name, &entry);
    return entry.text;
}

/* Puts the setting's parts in `map` into the part list `out`, where they differ from `now`. */
static enum rd_err find_differing(const struct list_setting *setting, struct resp_slice map,
                                  struct resp_slice now, struct buf *out) {
    struct lww_map_entry part;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && lww_map_next(map, &at, &part);) {
        if (is_part_of(setting, &part) && !resp_slice_equal(part.text, text_of(now, part.name))) {
            err = lww_map_put(out, &part);
        }
    }
    return err;
}

/* Makes the part list `out` of what is to be shared. Only its names count. */
static enum rd_err find_changed(const struct list_setting *setting, struct resp_slice map,
                                const struct parts_change *change, struct resp_slice now,
                                struct buf *out) {
    struct buf before = {0};
    enum rd_err err = split(setting, text_of(map, resp_slice_text(setting->name)), 0, &before);
    err = err != RD_OK ? err : split(setting, change->given, change->zero, out);
    err = err != RD_OK ? err : find_differing(setting, resp_slice_of(&before), now, out);
    err = err != RD_OK ? err : find_differing(setting, map, now, out);
    buf_free(&before);
    return err;
}

static enum rd_err add_changed(const struct list_setting *setting, struct resp_slice value,
                               struct resp_slice map, const struct parts_change *change,
                               struct buf *pairs) {
    struct buf now = {0};
    struct buf changed = {0};
    struct lww_map_entry part;
    enum rd_err err = split(setting, value, 0, &now);
    err = err != RD_OK ? err : find_changed(setting, map, change, resp_slice_of(&now), &changed);
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(&changed), &at, &part);) {
        err = client_reply_add_key(pairs, part.name);
        err = err != RD_OK ? err
                           : client_reply_add_key(pairs, text_of(resp_slice_of(&now), part.name));
    }
    buf_free(&now);
    buf_free(&changed);
    return err;
}

enum rd_err config_parts_add(const struct config *config, struct resp_slice map,
                             const struct parts_change *change, struct buf *pairs) {
    const struct list_setting *setting = settings;
    while (setting < settings + SETTINGS && !config_word_is(change->name, setting->name)) {
        setting++;
    }
    if (setting == settings + SETTINGS) {
        return RD_OK;
    }
    struct buf value = {0};
    enum rd_err err = config_value_show(
        config, config_find((const char *)change->name.data, change->name.len), &value);
    err = err != RD_OK ? err : add_changed(setting, resp_slice_of(&value), map, change, pairs);
    buf_free(&value);
    return err;
}

/* ---- joining --------------------------------------------------------------------------------- */

/* Appends the value that `whole` has with the setting's parts in `map`. A part from before a node
 * has joined its cluster must not change the value of that. */
static enum rd_err join_value(const struct list_setting *setting, struct resp_slice map,
                              const struct lww_map_entry *whole, struct buf *out) {
    struct buf parts = {0};
    struct lww_map_entry part;
    enum rd_err err = split(setting, whole->text, 0, &parts);
    for (size_t at = 0; err == RD_OK && lww_map_next(map, &at, &part);) {
        if (is_part_of(setting, &part) && shared_settings_is_of_cluster(part.stamp) ==
                                              shared_settings_is_of_cluster(whole->stamp)) {
            err = lww_map_put(&parts, &part);
        }
    }
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(&parts), &at, &part);) {
        if (part.text.len > 0) {
            err = buf_printf(out, "%s%.*s", buf_len(out) > 0 ? " " : "", (int)part.text.len,
                             (const char *)part.text.data);
        }
    }
    buf_free(&parts);
    return err;
}

static bool has_current_parts(const struct list_setting *setting, struct resp_slice map,
                              const struct lww_map_entry *whole) {
    struct lww_map_entry part;
    for (size_t at = 0; lww_map_next(map, &at, &part);) {
        if (is_part_of(setting, &part) && part.stamp >= whole->stamp) {
            return true;
        }
    }
    return false;
}

enum rd_err config_parts_join(struct resp_slice map, struct buf *out) {
    enum rd_err err = buf_append(out, map.data, map.len);
    for (size_t i = 0; i < SETTINGS && err == RD_OK; i++) {
        struct lww_map_entry whole;
        struct buf value = {0};
        if (lww_map_find(map, resp_slice_text(settings[i].name), &whole) &&
            has_current_parts(&settings[i], map, &whole)) {
            err = join_value(&settings[i], map, &whole, &value);
            whole.text = resp_slice_of(&value);
            err = err != RD_OK ? err : lww_map_put(out, &whole);
        }
        buf_free(&value);
    }
    return err;
}
