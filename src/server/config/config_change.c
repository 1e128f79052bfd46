/* CONFIG GET and CONFIG SET.
 *
 * CONFIG SET is all or nothing: old values are moved aside, new ones set, the owner asked, and if anyone
 * objects the old ones are moved back, which cannot fail, and the owner is told once more. */
#include "server/config/config_change.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "server/config/config_table.h"

/* ---- CONFIG GET ----------------------------------------------------------------------------------- */

static bool matches(const char *name, const struct resp_slice *patterns, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (text_glob((const char *)patterns[i].data, patterns[i].len, name, strlen(name), 1)) {
            return true;
        }
    }
    return false;
}

/* Replaces what is in `out` by the value and a zero. */
static enum rd_err show(const struct config *config, const struct config_directive *directive,
                        struct buf *out) {
    buf_truncate(out, 0);
    enum rd_err err = config_value_show(config, directive, out);
    return err != RD_OK ? err : buf_append(out, "", 1);
}

enum rd_err config_get(const struct config *config, const struct resp_slice *patterns, size_t count,
                       void (*emit)(void *arg, const char *name, const char *value), void *arg) {
    size_t directive_count, stranger_count;
    const struct config_directive *directives = config_directives(&directive_count);
    const struct config_stranger *strangers = config_strangers(&stranger_count);
    struct buf value = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < directive_count && err == RD_OK; i++) {
        if (matches(directives[i].name, patterns, count) &&
            (err = show(config, &directives[i], &value)) == RD_OK) {
            emit(arg, directives[i].name, (const char *)buf_data(&value));
        }
    }
    for (size_t i = 0; i < stranger_count && err == RD_OK; i++) {
        const struct config_stranger *stranger = &strangers[i];
        if (!matches(stranger->name, patterns, count)) {
            continue;
        }
        if (stranger->shown != NULL) {
            emit(arg, stranger->name, stranger->shown);
        } else if (stranger->alias != NULL &&
                   (err = show(config, config_find_aliased(stranger), &value)) == RD_OK) {
            emit(arg, stranger->name, (const char *)buf_data(&value));
        }
    }
    buf_free(&value);
    return err;
}

/* ---- CONFIG SET ----------------------------------------------------------------------------------- */

/* A value moved aside. Only types that own at most one pointer are mutable. */
struct saved {
    const struct config_directive *directive;
    size_t pair; /* its index among the names and values of the command */
    union {
        bool yes;
        int choice;
        int64_t number;
        uint64_t bytes;
        char *text;
        struct config_output_limit limits[CLIENT_CLASSES];
        struct config_limits sizes;
    } value;
};

static size_t value_size(enum config_type type) {
    switch (type) {
    case CONFIG_BOOL:
        return sizeof(bool);
    case CONFIG_INT:
    case CONFIG_OCTAL:
    case CONFIG_EVENTS:
        return sizeof(int64_t);
    case CONFIG_BYTES:
        return sizeof(uint64_t);
    case CONFIG_FRACTION:
        return sizeof(double);
    case CONFIG_TEXT:
        return sizeof(char *);
    case CONFIG_CHOICE:
        return sizeof(int);
    case CONFIG_OUTPUT_LIMITS:
        return sizeof(struct config_output_limit) * CLIENT_CLASSES;
    case CONFIG_SIZE_LIMITS:
        return sizeof(struct config_limits);
    case CONFIG_ADDRESSES:
    case CONFIG_SEEDS:
    case CONFIG_DATABASES:
        break;
    }
    assert(!"a list that can be changed");
    return 0;
}

static void move_aside(struct config *config, const struct config_directive *directive,
                       struct saved *saved) {
    void *place = (char *)config + directive->offset;
    saved->directive = directive;
    memcpy(&saved->value, place, value_size(directive->type));
    if (directive->type == CONFIG_TEXT || directive->type == CONFIG_SIZE_LIMITS) {
        memset(place, 0, value_size(directive->type)); /* the whole value is replaced */
    }
}

static void move_back(struct config *config, const struct saved *saved, size_t count) {
    while (count-- > 0) {
        const struct config_directive *directive = saved[count].directive;
        config_value_free(config, directive);
        memcpy((char *)config + directive->offset, &saved[count].value,
               value_size(directive->type));
    }
}

static void forget(const struct saved *saved, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (saved[i].directive->type == CONFIG_TEXT) {
            free(saved[i].value.text);
        }
    }
}

/* RD_OK if `value`, in whatever spelling, is the one in force. */
static enum rd_err check_immutable(const struct config *config,
                                   const struct config_directive *directive,
                                   struct resp_slice value, char reason[CONFIG_REASON_BYTES]) {
    struct config other = {0};
    struct buf in_force = {0};
    struct buf wanted = {0};
    char why[CONFIG_REASON_BYTES];
    enum rd_err err = config_value_set(&other, directive, &value, 1, why);
    err = err == RD_OK ? show(&other, directive, &wanted) : err;
    err = err == RD_OK ? show(config, directive, &in_force) : err;
    if (err == RD_OK && resp_slice_compare(resp_slice_of(&wanted), resp_slice_of(&in_force)) != 0) {
        err = RD_ECONF;
    }
    if (err == RD_ECONF) {
        snprintf(reason, CONFIG_REASON_BYTES, "can't set immutable config");
    }
    config_value_free(&other, directive);
    buf_free(&in_force);
    buf_free(&wanted);
    return err;
}

/* RD_OK if a file may have this line, and CONFIG GET will not contradict it. */
static enum rd_err check_stranger(const struct config_stranger *stranger, struct resp_slice value,
                                  char reason[CONFIG_REASON_BYTES]) {
    if (stranger->shown != NULL && !config_word_is(value, stranger->shown)) {
        snprintf(reason, CONFIG_REASON_BYTES, "it is always '%s': %s", stranger->shown,
                 stranger->why);
        return RD_ECONF;
    }
    if (stranger->kind == STRANGER_REFUSED ||
        (stranger->kind == STRANGER_ONLY && !config_word_is(value, stranger->value))) {
        snprintf(reason, CONFIG_REASON_BYTES, "%s", stranger->why);
        return RD_ECONF;
    }
    return RD_OK;
}

/* Looks one name up, and refuses what cannot be changed. *out: the directive that is to be set;
 * untouched if the pair is accepted and changes nothing. */
static enum rd_err find_one(const struct config *config, struct resp_slice name,
                            struct resp_slice value, const struct config_directive **out,
                            char reason[CONFIG_REASON_BYTES]) {
    const struct config_stranger *stranger =
        config_find_stranger((const char *)name.data, name.len);
    const struct config_directive *directive = config_find((const char *)name.data, name.len);
    directive = directive != NULL ? directive : config_find_aliased(stranger);
    if (directive == NULL && stranger == NULL) {
        snprintf(reason, CONFIG_REASON_BYTES, "unknown directive");
        return RD_ENOTFOUND;
    }
    if (directive == NULL) {
        return check_stranger(stranger, value, reason);
    }
    if (directive->change != CONFIG_MUTABLE && directive->change != CONFIG_SHARED) {
        return check_immutable(config, directive, value, reason);
    }
    *out = directive;
    return RD_OK;
}

/* Checks all pairs before anything is changed. `saved` gets the *changes that are to be made. */
static enum rd_err find_all(const struct config *config, const struct resp_slice *names,
                            const struct resp_slice *values, size_t count, struct saved *saved,
                            size_t *changes, size_t *failed, char reason[CONFIG_REASON_BYTES]) {
    for (size_t i = 0; i < count; i++) {
        const struct config_directive *directive = NULL;
        *failed = i;
        enum rd_err err = find_one(config, names[i], values[i], &directive, reason);
        if (err != RD_OK) {
            return err;
        }
        for (size_t j = 0; j < *changes; j++) {
            if (saved[j].directive == directive) {
                snprintf(reason, CONFIG_REASON_BYTES, "duplicate parameter");
                return RD_EEXIST;
            }
        }
        if (directive != NULL) {
            saved[(*changes)++] = (struct saved){.directive = directive, .pair = i};
        }
    }
    return RD_OK;
}

/* Asks the owner, who is told once more if it refuses, when all is as before. */
static enum rd_err approve(struct config *config, const struct saved *saved, size_t count,
                           char reason[CONFIG_REASON_BYTES]) {
    const char **names = malloc((count + 1) * sizeof *names);
    if (names == NULL) {
        move_back(config, saved, count);
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < count; i++) {
        names[i] = saved[i].directive->name;
    }
    bool agreed =
        config->on_change == NULL || config->on_change(config->on_change_arg, names, count, reason);
    if (!agreed) {
        move_back(config, saved, count);
        if (config->on_undo != NULL) {
            config->on_undo(config->on_change_arg, names, count);
        }
    }
    free(names);
    return agreed ? RD_OK : RD_ECONF;
}

enum rd_err config_set(struct config *config, const struct resp_slice *names,
                       const struct resp_slice *values, size_t count, size_t *failed,
                       char reason[CONFIG_REASON_BYTES]) {
    size_t at = 0;
    struct saved *saved = calloc(count + 1, sizeof *saved);
    snprintf(reason, CONFIG_REASON_BYTES, "%s", rd_err_text(RD_ENOMEM));
    if (saved == NULL) {
        *failed = 0;
        return RD_ENOMEM;
    }
    size_t changes = 0;
    enum rd_err err = find_all(config, names, values, count, saved, &changes, &at, reason);
    if (err == RD_OK && changes > 0) {
        size_t done = 0;
        for (; done < changes && err == RD_OK; done++) {
            at = saved[done].pair;
            move_aside(config, saved[done].directive, &saved[done]);
            err = config_value_set(config, saved[done].directive, &values[at], 1, reason);
        }
        if (err != RD_OK) {
            move_back(config, saved, done);
        } else if ((err = approve(config, saved, changes, reason)) == RD_OK) {
            forget(saved, changes);
        }
    }
    if (err != RD_OK) {
        *failed = at;
    }
    free(saved);
    return err;
}
