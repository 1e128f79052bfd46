/* Spread prefixes as text. See spread_text.h. */
#include "health/spread_text.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "replication/values/ring/database_name.h"
#include "resp/info_text.h"

#define ESCAPE_BYTES 4

static const char *const states[] = {[SPREAD_WHOLE] = "whole",
                                     [SPREAD_MOVES_OUT] = "spreading",
                                     [SPREAD_OUT] = "spread",
                                     [SPREAD_MOVES_BACK] = "unspreading"};

const char *spread_text_prefix(const struct spread_rule *rule, char out[SPREAD_TEXT_PREFIX_BYTES]) {
    return spread_text_name(spread_rule_prefix(rule), out);
}

const char *spread_text_name(struct resp_slice name, char out[SPREAD_TEXT_PREFIX_BYTES]) {
    char *at = out;
    for (size_t i = 0; i < name.len && i < SPREAD_PREFIX_BYTES; i++) {
        const uint8_t byte = name.data[i];
        if (byte >= ' ' && byte <= '~' && strchr(",=\\\"", byte) == NULL) {
            *at++ = (char)byte;
        } else {
            at += snprintf(at, ESCAPE_BYTES + 1, "\\x%02x", byte);
        }
    }
    *at = '\0';
    return out;
}

const char *spread_text_state(const struct spread_rule *rule) {
    return states[rule->state];
}

enum rd_err spread_text_write(const struct spread_record *record, struct buf *out) {
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < record->count && err == RD_OK; i++) {
        const struct spread_rule *rule = &record->rules[i];
        char prefix[SPREAD_TEXT_PREFIX_BYTES];
        err = buf_printf(out, "spread_%u:db=%s,prefix=%s,state=%s,held=%d\r\n", (unsigned)i,
                         database_word(rule->database, false).text,
                         spread_text_prefix(rule, prefix), spread_text_state(rule), rule->is_held);
    }
    return err;
}

/* ---- reading --------------------------------------------------------------------------------- */

struct resp_slice spread_text_field(struct resp_slice line, const char *name) {
    const size_t name_len = strlen(name);
    for (size_t at = 0, end = 0; at < line.len; at = ++end) {
        while (end < line.len && line.data[end] != ',') {
            end++;
        }
        if (end - at > name_len && memcmp(line.data + at, name, name_len) == 0 &&
            line.data[at + name_len] == '=') {
            return (struct resp_slice){line.data + at + name_len + 1, end - at - name_len - 1};
        }
    }
    return (struct resp_slice){0};
}

static bool field_is(struct resp_slice line, const char *name, const char *value) {
    const struct resp_slice field = spread_text_field(line, name);
    return field.len > 0 && resp_slice_equal(field, resp_slice_text(value));
}

bool spread_text_database(struct resp_slice line, uint32_t *out) {
    const struct resp_slice word = spread_text_field(line, "db");
    uint64_t number = DATABASE_STANDALONE;
    if (!field_is(line, "db", DATABASE_STANDALONE_WORD) &&
        (word.len == 0 || text_u64((const char *)word.data, word.len, &number) != RD_OK ||
         number >= DATABASE_SCRIPTS)) {
        return false;
    }
    *out = (uint32_t)number;
    return true;
}

static bool read_prefix(struct resp_slice text, struct spread_rule *rule) {
    size_t at = 0;
    while (at < text.len && rule->len < SPREAD_PREFIX_BYTES) {
        uint8_t *byte = &rule->prefix[rule->len++];
        if (text.data[at] != '\\') {
            *byte = text.data[at++];
        } else if (text.len - at >= ESCAPE_BYTES &&
                   text_unhex((const char *)text.data + at + 2, 2, byte, 1) == RD_OK) {
            at += ESCAPE_BYTES;
        } else {
            return false;
        }
    }
    return text.data != NULL && at == text.len;
}

static bool read_rule(struct resp_slice line, struct spread_rule *out) {
    *out = (struct spread_rule){.is_held = field_is(line, "held", "1")};
    while (out->state < SPREAD_MOVES_BACK && !field_is(line, "state", states[out->state])) {
        out->state++;
    }
    return field_is(line, "state", states[out->state]) &&
           spread_text_database(line, &out->database) && out->database != 0 &&
           read_prefix(spread_text_field(line, "prefix"), out);
}

void spread_text_read(const char *info, struct spread_record *out) {
    *out = (struct spread_record){0};
    for (; out->count < SPREAD_MOST_RULES; out->count++) {
        char name[sizeof "spread_4294967295"];
        (void)snprintf(name, sizeof name, "spread_%u", (unsigned)out->count);
        if (!read_rule(info_text_value(info, name), &out->rules[out->count])) {
            return;
        }
    }
}
