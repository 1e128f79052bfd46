/* Spread prefixes in backups. See restore_spread.h. */
#include "tools/restore/restore_spread.h"

#include <string.h>

#include "base/bounds.h"
#include "health/spread_text.h"
#include "replication/values/ring/database_name.h"
#include "store/common/disk.h"

/* ---- the backups ----------------------------------------------------------------------------- */

static bool may_select(const struct key_selection *keys, const struct spread_rule *rule) {
    bool overlaps = keys->count == 0;
    for (size_t i = 0; i < keys->count && !overlaps; i++) {
        const struct key_pattern pattern = keys->patterns[i];
        const size_t len = strlen(pattern.text);
        overlaps = (len >= rule->len || pattern.is_prefix) &&
                   memcmp(pattern.text, rule->prefix, least(len, rule->len)) == 0;
    }
    /* The cluster has not been asked yet which database 0 the user means. */
    return overlaps && (key_selection_has_database(keys, rule->database) ||
                        (keys->database == 0 && rule->database == DATABASE_STANDALONE));
}

/* True if `record` has all keys of that rule under spread names, and none is about to move. */
static bool has_spread(const struct spread_record *record, const struct spread_rule *rule) {
    for (const struct spread_rule *own = record->rules; own < record->rules + record->count;
         own++) {
        if (own->database == rule->database && own->len <= rule->len &&
            memcmp(own->prefix, rule->prefix, own->len) == 0) {
            return own->state == SPREAD_OUT && !own->is_held;
        }
    }
    return false;
}

static bool is_spread_in_all(const struct restore *states, size_t count,
                             const struct spread_rule *rule) {
    for (const struct restore *state = states; state < states + count; state++) {
        for (size_t i = 0; i < state->count; i++) {
            if (!has_spread(&state->backups[i].spread, rule)) {
                return false;
            }
        }
    }
    return true;
}

/* A rule of `record` whose keys may be selected, and have moved; NULL: there is none. */
static const struct spread_rule *find_moved(const struct restore *states, size_t count,
                                            const struct spread_record *record) {
    for (const struct spread_rule *rule = record->rules; rule < record->rules + record->count;
         rule++) {
        if (may_select(&states->keys, rule) && !is_spread_in_all(states, count, rule)) {
            return rule;
        }
    }
    return NULL;
}

enum rd_err restore_spread_check(const struct restore *states, size_t count, const char *advice,
                                 char reason[STORE_REASON_BYTES]) {
    for (const struct restore *state = states; state < states + count; state++) {
        for (size_t i = 0; i < state->count; i++) {
            const struct spread_rule *rule = find_moved(states, count, &state->backups[i].spread);
            char prefix[SPREAD_TEXT_PREFIX_BYTES];
            if (rule != NULL) {
                return disk_say(
                    RD_ECONF, reason,
                    "the keys of \"%.48s\" in database %s were spread or brought back %s",
                    spread_text_prefix(rule, prefix), database_name(rule->database).text, advice);
            }
        }
    }
    return RD_OK;
}

/* ---- the cluster ----------------------------------------------------------------------------- */

enum rd_err restore_spread_check_cluster(const struct restore *restore,
                                         char reason[STORE_REASON_BYTES]) {
    const struct spread_record *saved = &restore->backups->spread;
    if (spread_is_changing(&restore->spread)) {
        return disk_say(RD_ECONF, reason,
                        "the cluster is moving keys for DYNCLUSTER SPREAD or UNSPREAD; repeat this "
                        "when redynamo-tools status no longer says so");
    }
    for (uint32_t i = 0; i < saved->count && !restore->force; i++) {
        const struct spread_rule *rule = &saved->rules[i];
        char prefix[SPREAD_TEXT_PREFIX_BYTES];
        if (!has_spread(&restore->spread, rule)) {
            return disk_say(RD_ECONF, reason,
                            "the backups have spread keys in database %s; first send DYNCLUSTER "
                            "SPREAD \"%.96s\" there, or give --force to keep them together",
                            database_name(rule->database).text, spread_text_prefix(rule, prefix));
        }
    }
    return RD_OK;
}

enum rd_err restore_spread_rename(const struct restore *restore, struct resp_slice key,
                                  struct buf *out) {
    buf_truncate(out, 0);
    const enum rd_err err = buf_append(out, key.data, key.len);
    if (err == RD_OK && spread_is_old_name(&restore->spread, key)) {
        database_swap_head(out->base);
    }
    return err;
}
