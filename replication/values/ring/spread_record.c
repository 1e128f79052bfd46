/* See spread_record.h.
 *
 * Packed: the number, the author and the stage as varints; then for each rule its database, its
 * state times two plus one if it is held, and its prefix behind its length. */
#include "replication/values/ring/spread_record.h"

#include <assert.h>
#include <string.h>

#include "base/hash.h"
#include "replication/values/ring/database.h"
#include "replication/version/codec.h"

/* ---- names ----------------------------------------------------------------------------------- */

static bool has_prefix(struct resp_slice name, struct resp_slice prefix) {
    return name.len >= prefix.len &&
           (prefix.len == 0 || memcmp(name.data, prefix.data, prefix.len) == 0);
}

const struct spread_rule *spread_rule_of_name(const struct spread_record *record, uint32_t database,
                                              struct resp_slice name) {
    for (uint32_t i = 0; i < record->count && name.len > 0; i++) {
        const struct spread_rule *rule = &record->rules[i];
        if (rule->database == database && has_prefix(name, spread_rule_prefix(rule))) {
            return rule;
        }
    }
    return NULL;
}

const struct spread_rule *spread_rule_of_key(const struct spread_record *record,
                                             struct resp_slice key) {
    const uint32_t database = record->count > 0 ? database_selected(key) : 0;
    return database != 0 ? spread_rule_of_name(record, database, database_shown(key)) : NULL;
}

bool spread_is_old_name(const struct spread_record *record, struct resp_slice key) {
    return spread_rule_is_out(spread_rule_of_key(record, key)) != (database_spread_of(key) != 0);
}

struct spread_summary spread_summarize(const struct spread_record *record, uint32_t database) {
    struct spread_summary summary = {0};
    for (uint32_t i = 0; i < record->count; i++) {
        const struct spread_rule *rule = &record->rules[i];
        if (database == SPREAD_ANY_DATABASE || rule->database == database) {
            summary.has_spread_keys |= rule->state != SPREAD_WHOLE;
            summary.moves_out |= rule->state == SPREAD_MOVES_OUT;
            summary.moves_back |= rule->state == SPREAD_MOVES_BACK;
            summary.is_held |= rule->is_held;
        }
    }
    return summary;
}

/* ---- changes --------------------------------------------------------------------------------- */

uint64_t spread_change_id(const struct spread_record *record) {
    return hash_xxh64("spread", strlen("spread"), record->number + record->author) | 1;
}

int spread_record_compare(const struct spread_record *a, const struct spread_record *b) {
    if (a->number != b->number) {
        return a->number < b->number ? -1 : 1;
    }
    if (a->author != b->author) {
        return a->author < b->author ? -1 : 1;
    }
    return (int)a->stage - (int)b->stage;
}

/* The index of a rule that has keys in common with `prefix`; the count if there is none. */
static uint32_t find_overlap(const struct spread_record *record, uint32_t database,
                             struct resp_slice prefix) {
    for (uint32_t i = 0; i < record->count; i++) {
        const struct resp_slice other = spread_rule_prefix(&record->rules[i]);
        if (record->rules[i].database == database &&
            (has_prefix(prefix, other) || has_prefix(other, prefix))) {
            return i;
        }
    }
    return record->count;
}

static struct spread_rule *add_rule(struct spread_record *record, uint32_t database,
                                    struct resp_slice prefix) {
    assert(record->count < SPREAD_MOST_RULES && prefix.len <= SPREAD_PREFIX_BYTES);
    struct spread_rule *rule = &record->rules[record->count++];
    *rule = (struct spread_rule){.database = database, .len = (uint8_t)prefix.len};
    (void)put_bytes(rule->prefix, prefix);
    return rule;
}

const char *spread_record_hold(struct spread_record *record, uint32_t database,
                               struct resp_slice prefix, bool is_outward) {
    const uint32_t at = find_overlap(record, database, prefix);
    if (at < record->count && record->rules[at].len == prefix.len) {
        record->rules[at].is_held |= spread_rule_is_out(&record->rules[at]) != is_outward;
        return NULL;
    }
    if (at < record->count) {
        return is_outward ? "a prefix overlaps another one that is spread or named"
                          : "a prefix comes back only as it was spread, not in part or with others";
    }
    if (!is_outward) {
        return "a prefix is not spread in this database";
    }
    if (prefix.len > SPREAD_PREFIX_BYTES) {
        return "a prefix has more than 128 bytes";
    }
    if (record->count == SPREAD_MOST_RULES) {
        return "a cluster can spread 64 prefixes at most";
    }
    add_rule(record, database, prefix)->is_held = true;
    return NULL;
}

static enum spread_state state_in(const struct spread_rule *rule, enum spread_stage stage) {
    if (stage == SPREAD_MOVING && rule->is_held) {
        return spread_rule_is_out(rule) ? SPREAD_MOVES_BACK : SPREAD_MOVES_OUT;
    }
    if (stage == SPREAD_DONE) {
        return spread_rule_is_out(rule) ? SPREAD_OUT : SPREAD_WHOLE;
    }
    return rule->state;
}

void spread_record_advance(struct spread_record *record, enum spread_stage stage) {
    assert(stage > record->stage && (record->stage == SPREAD_HELD) == (stage != SPREAD_DONE));
    uint32_t kept = 0;
    for (uint32_t i = 0; i < record->count; i++) {
        struct spread_rule rule = record->rules[i];
        rule.state = (uint8_t)state_in(&rule, stage);
        rule.is_held = false;
        if (rule.state != SPREAD_WHOLE) {
            record->rules[kept++] = rule;
        }
    }
    record->count = kept;
    record->stage = stage;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

static enum rd_err pack(const struct spread_record *record, enum spread_stage stage,
                        uint32_t database, struct buf *out) {
    enum rd_err err = append_number(out, record->number);
    err = err != RD_OK ? err : append_number(out, record->author);
    err = err != RD_OK ? err : append_number(out, stage);
    for (uint32_t i = 0; i < record->count && err == RD_OK; i++) {
        const struct spread_rule *rule = &record->rules[i];
        if (database == SPREAD_ANY_DATABASE || database == rule->database) {
            err = append_number(out, rule->database);
            err = err != RD_OK ? err : append_number(out, 2U * rule->state + rule->is_held);
            err = err != RD_OK ? err : append_string(out, spread_rule_prefix(rule));
        }
    }
    return err;
}

enum rd_err spread_record_pack(const struct spread_record *record, struct buf *out) {
    return record->stage == SPREAD_UNUSED ? RD_OK
                                          : pack(record, record->stage, SPREAD_ANY_DATABASE, out);
}

/* A held record must have a held rule. Without one, the rules are as after a cancelled change. */
enum rd_err spread_record_pack_one(const struct spread_record *record, uint32_t database,
                                   struct buf *out) {
    const struct spread_summary own = spread_summarize(record, database);
    const bool lacks_hold = record->stage == SPREAD_HELD && !own.is_held;
    return own.has_spread_keys || own.is_held
               ? pack(record, lacks_hold ? SPREAD_CANCELLED : record->stage, database, out)
               : RD_OK;
}

/* Adds the rule at the front of `rest`. False: it is malformed, or does not fit the record. */
static bool take_rule(struct resp_slice *rest, struct spread_record *record) {
    uint64_t database = 0;
    uint64_t flags = 0;
    struct resp_slice prefix = {0};
    if (!take_number(rest, &database) || !take_number(rest, &flags) ||
        !take_string(rest, &prefix) || database == 0 || database >= DATABASE_SCRIPTS ||
        flags == 0 || flags / 2 > SPREAD_MOVES_BACK || prefix.len > SPREAD_PREFIX_BYTES ||
        record->count == SPREAD_MOST_RULES ||
        find_overlap(record, (uint32_t)database, prefix) < record->count) {
        return false;
    }
    struct spread_rule *rule = add_rule(record, (uint32_t)database, prefix);
    rule->state = (uint8_t)(flags / 2);
    rule->is_held = flags % 2 != 0;
    return record->stage != SPREAD_DONE || rule->state == SPREAD_OUT;
}

enum rd_err spread_record_unpack(struct resp_slice bytes, struct spread_record *out) {
    uint64_t stage = 0;
    out->number = out->author = 0;
    out->stage = SPREAD_UNUSED;
    out->count = 0;
    if (bytes.len == 0) {
        return RD_OK;
    }
    if (!take_number(&bytes, &out->number) || !take_number(&bytes, &out->author) ||
        !take_number(&bytes, &stage) || out->number == 0 || stage == SPREAD_UNUSED ||
        stage > SPREAD_DONE) {
        return RD_EPROTO;
    }
    out->stage = (enum spread_stage)stage;
    while (bytes.len > 0) {
        if (!take_rule(&bytes, out)) {
            return RD_EPROTO;
        }
    }
    const bool is_held = spread_summarize(out, SPREAD_ANY_DATABASE).is_held;
    return is_held == (stage == SPREAD_HELD) ? RD_OK : RD_EPROTO;
}
