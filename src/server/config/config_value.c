/* Values of directives: from words, to text. Each type of the table has one function for each way; none knows any
 * directive by name. What a word must look like, and the sentence that says so, are Redis's. */
#include "server/config/config_table.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "exec/types/event_classes.h"
#include "replication/values/ring/database_name.h"
#include "resp/double_text.h"
#include "resp/words.h"

typedef enum rd_err setter(struct config *config, const struct config_directive *d,
                           const struct resp_slice *words, size_t count,
                           char reason[CONFIG_REASON_BYTES]);

static void *place(const struct config *config, const struct config_directive *d) {
    return (char *)(uintptr_t)config + d->offset;
}

static const char *text_of(const struct resp_slice *word) {
    return (const char *)word->data;
}

/* A wrong word, for its error. One that is a URL, or has a login, may have a password. */
static struct resp_slice shown(struct resp_slice word) {
    if (word.len > 0 && memchr(word.data, '@', word.len) != NULL) {
        return resp_slice_text("(redacted)");
    }
    return (struct resp_slice){word.data, word.len < 100 ? word.len : 100};
}

static enum rd_err refuse(char reason[CONFIG_REASON_BYTES], const char *sentence) {
    snprintf(reason, CONFIG_REASON_BYTES, "%s", sentence);
    return RD_ECONF;
}

static bool word_is(const struct resp_slice *word, const char *text) {
    return word->len == strlen(text) && strncasecmp(text_of(word), text, word->len) == 0;
}

/* A terminated copy; words have no zero bytes inside (checked where they come from). NULL: out of memory. */
static char *word_copy(const struct resp_slice *word) {
    char *copy = malloc(word->len + 1);
    if (copy != NULL) {
        if (word->len > 0) {
            memcpy(copy, word->data, word->len);
        }
        copy[word->len] = '\0';
    }
    return copy;
}

/* ---- from words ----------------------------------------------------------------------------------- */

static enum rd_err set_bool(struct config *config, const struct config_directive *d,
                            const struct resp_slice *words, size_t count,
                            char reason[CONFIG_REASON_BYTES]) {
    int yes;
    (void)count;
    if (text_yes_no(text_of(words), words->len, &yes) != RD_OK) {
        return refuse(reason, "argument must be 'yes' or 'no'");
    }
    *(bool *)place(config, d) = yes != 0;
    return RD_OK;
}

static enum rd_err refuse_range(const struct config_directive *d,
                                char reason[CONFIG_REASON_BYTES]) {
    snprintf(reason, CONFIG_REASON_BYTES,
             "argument must be between %" PRId64 " and %" PRId64 " inclusive", d->min, d->max);
    return RD_ECONF;
}

static enum rd_err set_int(struct config *config, const struct config_directive *d,
                           const struct resp_slice *words, size_t count,
                           char reason[CONFIG_REASON_BYTES]) {
    int64_t value;
    (void)count;
    enum rd_err err = text_i64(text_of(words), words->len, &value);
    if (err == RD_EPROTO) {
        return refuse(reason, "argument couldn't be parsed into an integer");
    }
    if (err != RD_OK || value < d->min || value > d->max) {
        return refuse_range(d, reason);
    }
    *(int64_t *)place(config, d) = value;
    return RD_OK;
}

static enum rd_err set_octal(struct config *config, const struct config_directive *d,
                             const struct resp_slice *words, size_t count,
                             char reason[CONFIG_REASON_BYTES]) {
    int64_t value = 0;
    size_t at = 0;
    (void)count;
    while (at < words->len && words->data[at] >= '0' && words->data[at] <= '7' && value <= d->max) {
        value = 8 * value + (words->data[at++] - '0');
    }
    if (at == 0 || at < words->len || value > d->max) {
        snprintf(reason, CONFIG_REASON_BYTES, "argument must be an octal number up to %" PRIo64,
                 (uint64_t)d->max);
        return RD_ECONF;
    }
    *(int64_t *)place(config, d) = value;
    return RD_OK;
}

/* Reads "5%" as -5, where the directive takes a share. */
static bool parse_share(const struct config_directive *d, const struct resp_slice *word,
                        int64_t *out) {
    int64_t share;
    if (d->min >= 0 || word->len == 0 || word->data[word->len - 1] != '%' ||
        text_i64(text_of(word), word->len - 1, &share) != RD_OK || share < 1 || share > -d->min) {
        return false;
    }
    *out = -share;
    return true;
}

static enum rd_err set_bytes(struct config *config, const struct config_directive *d,
                             const struct resp_slice *words, size_t count,
                             char reason[CONFIG_REASON_BYTES]) {
    uint64_t value;
    (void)count;
    if (parse_share(d, words, place(config, d))) {
        return RD_OK;
    }
    enum rd_err err = text_memory(text_of(words), words->len, &value);
    if (err == RD_EPROTO) {
        return refuse(reason, d->min < 0 ? "argument must be a memory value or 1% to 100%"
                                         : "argument must be a memory value");
    }
    uint64_t least = d->min < 0 ? 0 : (uint64_t)d->min;
    if (err != RD_OK || value < least || value > (uint64_t)d->max) {
        return refuse_range(d, reason);
    }
    *(uint64_t *)place(config, d) = value;
    return RD_OK;
}

static enum rd_err set_fraction(struct config *config, const struct config_directive *d,
                                const struct resp_slice *words, size_t count,
                                char reason[CONFIG_REASON_BYTES]) {
    char *end = NULL;
    char *copy = word_copy(words);
    (void)count;
    if (copy == NULL) {
        return RD_ENOMEM;
    }
    const double value = strtod(copy, &end);
    const bool is_fraction = *end == '\0' && value > 0 && value < 1;
    free(copy);
    if (!is_fraction) {
        return refuse(reason, "argument must be a number above 0 and below 1");
    }
    *(double *)place(config, d) = value;
    return RD_OK;
}

static enum rd_err set_text(struct config *config, const struct config_directive *d,
                            const struct resp_slice *words, size_t count,
                            char reason[CONFIG_REASON_BYTES]) {
    (void)count;
    if (words->len > (uint64_t)d->max) {
        snprintf(reason, CONFIG_REASON_BYTES, "argument must have at most %" PRId64 " bytes",
                 d->max);
        return RD_ECONF;
    }
    if (words->len < (uint64_t)d->min) {
        return refuse(reason, "argument must not be empty");
    }
    char *copy = word_copy(words);
    if (copy == NULL) {
        return RD_ENOMEM;
    }
    char **value = place(config, d);
    free(*value);
    *value = copy;
    return RD_OK;
}

static enum rd_err set_choice(struct config *config, const struct config_directive *d,
                              const struct resp_slice *words, size_t count,
                              char reason[CONFIG_REASON_BYTES]) {
    (void)count;
    for (const struct config_choice *choice = d->choices; choice->name != NULL; choice++) {
        if (word_is(words, choice->name)) {
            *(int *)place(config, d) = choice->value;
            return RD_OK;
        }
    }
    int n = snprintf(reason, CONFIG_REASON_BYTES, "argument(s) must be one of the following: ");
    for (const struct config_choice *choice = d->choices;
         choice->name != NULL && n < CONFIG_REASON_BYTES; choice++) {
        n += snprintf(reason + n, (size_t)(CONFIG_REASON_BYTES - n), "%s%s",
                      choice == d->choices ? "" : ", ", choice->name);
    }
    return RD_ECONF;
}

static enum rd_err set_events(struct config *config, const struct config_directive *d,
                              const struct resp_slice *words, size_t count,
                              char reason[CONFIG_REASON_BYTES]) {
    (void)count;
    return event_classes_parse(*words, place(config, d))
               ? RD_OK
               : refuse(reason, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
}

static void words_free(struct config_words *words) {
    for (size_t i = 0; i < words->count; i++) {
        free(words->items[i]);
    }
    free(words->items);
    words->items = NULL;
    words->count = 0;
}

/* What a listener takes (net/listener.h). */
static bool is_local_address(const char *word) {
    word += word[0] == '-';
    return strcmp(word, "*") == 0 || strcmp(word, "::*") == 0 || config_is_host(word);
}

static enum rd_err set_addresses(struct config *config, const struct config_directive *d,
                                 const struct resp_slice *words, size_t count,
                                 char reason[CONFIG_REASON_BYTES]) {
    if (count > (size_t)d->max) {
        return refuse(reason, "too many arguments");
    }
    struct config_words fresh = {calloc(count + 1, sizeof *fresh.items), 0};
    if (fresh.items == NULL) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < count; i++) {
        char *copy = word_copy(&words[i]);
        if (copy == NULL) {
            words_free(&fresh);
            return RD_ENOMEM;
        }
        fresh.items[fresh.count++] = copy;
        if (!is_local_address(copy)) {
            snprintf(reason, CONFIG_REASON_BYTES, "'%.*s' is no address and no name of a host",
                     (int)shown(words[i]).len, (const char *)shown(words[i]).data);
            words_free(&fresh);
            return RD_ECONF;
        }
    }
    struct config_words *value = place(config, d);
    words_free(value);
    *value = fresh;
    return RD_OK;
}

/* Seeds add up. */
static enum rd_err set_seeds(struct config *config, const struct config_directive *d,
                             const struct resp_slice *words, size_t count,
                             char reason[CONFIG_REASON_BYTES]) {
    if (config->seed_count + count > (size_t)d->max) {
        return refuse(reason, "too many seeds");
    }
    struct node_address *grown =
        realloc(config->seeds, (config->seed_count + count + 1) * sizeof *grown);
    if (grown == NULL) {
        return RD_ENOMEM;
    }
    config->seeds = grown;
    for (size_t i = 0; i < count; i++) {
        if (!config_parse_seed(&words[i], &grown[config->seed_count + i])) {
            snprintf(reason, CONFIG_REASON_BYTES, "argument must be HOST:CLUSTER-PORT, not '%.*s'",
                     (int)shown(words[i]).len, (const char *)shown(words[i]).data);
            return RD_ECONF;
        }
    }
    config->seed_count += count;
    return RD_OK;
}

static enum rd_err set_databases(struct config *config, const struct config_directive *d,
                                 const struct resp_slice *words, size_t count,
                                 char reason[CONFIG_REASON_BYTES]) {
    struct database_set fresh = {0};
    for (size_t i = 0; i < count; i++) {
        uint64_t number = DATABASE_STANDALONE;
        if (!resp_slice_equal(words[i], resp_slice_text(DATABASE_STANDALONE_WORD)) &&
            (text_u64(text_of(&words[i]), words[i].len, &number) != RD_OK ||
             number >= DATABASE_SCRIPTS)) {
            snprintf(reason, CONFIG_REASON_BYTES,
                     "arguments must be standalone or numbers of databases, 0 to %d, not '%.*s'",
                     DATABASE_SCRIPTS - 1, (int)(words[i].len < 100 ? words[i].len : 100),
                     text_of(&words[i]));
            return RD_ECONF;
        }
        (void)database_set_add(&fresh, (uint32_t)number);
    }
    *(struct database_set *)place(config, d) = fresh;
    return RD_OK;
}

static bool parse_limit(const struct resp_slice *word, uint64_t *out) {
    return text_memory(text_of(word), word->len, out) == RD_OK && *out <= INT64_MAX;
}

/* Groups of four words; classes that are not named keep what they have. */
bool config_read_client_class(struct resp_slice word, enum config_client_class *out) {
    if (word_is(&word, "normal")) {
        *out = CLIENT_CLASS_NORMAL;
    } else if (word_is(&word, "replica") || word_is(&word, "slave")) {
        *out = CLIENT_CLASS_REPLICA;
    } else if (word_is(&word, "pubsub")) {
        *out = CLIENT_CLASS_PUBSUB;
    } else {
        return false;
    }
    return true;
}

static enum rd_err set_output_limits(struct config *config, const struct config_directive *d,
                                     const struct resp_slice *words, size_t count,
                                     char reason[CONFIG_REASON_BYTES]) {
    struct config_output_limit fresh[CLIENT_CLASSES];
    memcpy(fresh, place(config, d), sizeof fresh);
    if (count % 4 != 0) {
        return refuse(reason, "Wrong number of arguments in buffer limit configuration.");
    }
    for (size_t i = 0; i < count; i += 4) {
        enum config_client_class class = CLIENT_CLASS_NORMAL;
        if (!config_read_client_class(words[i], &class)) {
            return refuse(reason, "Invalid client class specified in buffer limit configuration.");
        }
        if (!parse_limit(&words[i + 1], &fresh[class].hard_bytes) ||
            !parse_limit(&words[i + 2], &fresh[class].soft_bytes) ||
            text_i64(text_of(&words[i + 3]), words[i + 3].len, &fresh[class].soft_seconds) !=
                RD_OK ||
            fresh[class].soft_seconds < 0) {
            return refuse(
                reason,
                "Error in hard, soft or soft_seconds setting in buffer limit configuration.");
        }
    }
    memcpy(place(config, d), fresh, sizeof fresh);
    return RD_OK;
}

static enum rd_err set_size_limits(struct config *config, const struct config_directive *d,
                                   const struct resp_slice *words, size_t count,
                                   char reason[CONFIG_REASON_BYTES]) {
    return config_limits_read(place(config, d), 0, words, count, reason);
}

static bool takes_many(enum config_type type) {
    return type == CONFIG_ADDRESSES || type == CONFIG_SEEDS || type == CONFIG_DATABASES ||
           type == CONFIG_SIZE_LIMITS || type == CONFIG_OUTPUT_LIMITS;
}

static bool divides(uint8_t c) {
    return c == ' ' || c == '\t' || c == ',';
}

/* "a b c" in one word (quoted in a file, or from CONFIG SET), and "a,b,c", are three words for a
 * list. */
enum rd_err config_value_split(const struct resp_slice *word, struct resp_words *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < word->len && err == RD_OK;) {
        size_t start = i;
        while (i < word->len && !divides(word->data[i])) {
            i++;
        }
        if (i > start) {
            err = resp_words_push(out, (struct resp_slice){word->data + start, i - start});
        }
        i++;
    }
    return err;
}

enum rd_err config_value_set(struct config *config, const struct config_directive *d,
                             const struct resp_slice *words, size_t count,
                             char reason[CONFIG_REASON_BYTES]) {
    static setter *const setters[] = {
        [CONFIG_BOOL] = set_bool,
        [CONFIG_INT] = set_int,
        [CONFIG_BYTES] = set_bytes,
        [CONFIG_TEXT] = set_text,
        [CONFIG_CHOICE] = set_choice,
        [CONFIG_ADDRESSES] = set_addresses,
        [CONFIG_SEEDS] = set_seeds,
        [CONFIG_OUTPUT_LIMITS] = set_output_limits,
        [CONFIG_EVENTS] = set_events,
        [CONFIG_DATABASES] = set_databases,
        [CONFIG_FRACTION] = set_fraction,
        [CONFIG_OCTAL] = set_octal,
        [CONFIG_SIZE_LIMITS] = set_size_limits,
    };
    if (takes_many(d->type) ? count == 0 : count != 1) {
        return refuse(reason, "wrong number of arguments");
    }
    for (size_t i = 0; i < count; i++) {
        if (words[i].len > 0 && memchr(words[i].data, '\0', words[i].len) != NULL) {
            return refuse(reason, "argument must not contain a zero byte");
        }
    }
    if (!takes_many(d->type)) {
        return setters[d->type](config, d, words, count, reason);
    }
    struct resp_words split = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = config_value_split(&words[i], &split);
    }
    if (err == RD_OK) {
        err = setters[d->type](config, d, split.items, split.count, reason);
    }
    resp_words_free(&split);
    return err;
}

/* ---- to text -------------------------------------------------------------------------------------- */

const char *config_choice_name(const char *directive, int value) {
    const struct config_choice *choice = config_find(directive, strlen(directive))->choices;
    while (choice->name != NULL && choice->value != value) {
        choice++;
    }
    assert(choice->name != NULL);
    return choice->name;
}

static enum rd_err show_words(const struct config_words *words, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < words->count && err == RD_OK; i++) {
        err = buf_printf(out, "%s%s", i == 0 ? "" : " ", words->items[i]);
    }
    return err;
}

static enum rd_err show_seeds(const struct config *config, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < config->seed_count && err == RD_OK; i++) {
        const struct node_address *seed = &config->seeds[i];
        bool v6 = strchr(seed->host, ':') != NULL;
        err = buf_printf(out, "%s%s%s%s:%u", i == 0 ? "" : " ", v6 ? "[" : "", seed->host,
                         v6 ? "]" : "", (unsigned)seed->port);
    }
    return err;
}

static enum rd_err show_databases(const struct database_set *set, struct buf *out) {
    const uint32_t first = database_set_next(set, 0);
    enum rd_err err = RD_OK;
    for (uint32_t at = first; at < DATABASE_MOST && err == RD_OK;
         at = database_set_next(set, at + 1)) {
        err = buf_printf(out, "%s%" PRIu32, at == first ? "" : " ", at);
    }
    return err;
}

static enum rd_err show_output_limits(const struct config_output_limit *limits, struct buf *out) {
    static const char *const names[CLIENT_CLASSES] = {"normal", "slave",
                                                      "pubsub"}; /* as Redis shows them */
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < CLIENT_CLASSES && err == RD_OK; i++) {
        err = buf_printf(out, "%s%s %" PRIu64 " %" PRIu64 " %" PRId64, i == 0 ? "" : " ", names[i],
                         limits[i].hard_bytes, limits[i].soft_bytes, limits[i].soft_seconds);
    }
    return err;
}

enum rd_err config_value_show(const struct config *config, const struct config_directive *d,
                              struct buf *out) {
    const void *value = place(config, d);
    char digits[DOUBLE_TEXT_BYTES];
    switch (d->type) {
    case CONFIG_BOOL:
        return buf_printf(out, "%s", *(const bool *)value ? "yes" : "no");
    case CONFIG_INT:
        return buf_printf(out, "%" PRId64, *(const int64_t *)value);
    case CONFIG_OCTAL:
        return buf_printf(out, "%" PRIo64, *(const uint64_t *)value);
    case CONFIG_BYTES:
        return *(const int64_t *)value < 0
                   ? buf_printf(out, "%" PRId64 "%%", -*(const int64_t *)value)
                   : buf_printf(out, "%" PRIu64, *(const uint64_t *)value);
    case CONFIG_FRACTION:
        return buf_append(out, digits, double_text(*(const double *)value, digits));
    case CONFIG_TEXT:
        return buf_printf(out, "%s", *(char *const *)value);
    case CONFIG_CHOICE:
        return buf_printf(out, "%s", config_choice_name(d->name, *(const int *)value));
    case CONFIG_EVENTS:
        return event_classes_show(*(const int64_t *)value, out);
    case CONFIG_ADDRESSES:
        return show_words(value, out);
    case CONFIG_SEEDS:
        return show_seeds(config, out);
    case CONFIG_DATABASES:
        return show_databases(value, out);
    case CONFIG_SIZE_LIMITS:
        return config_limits_show(config, &((const struct config_limits *)value)->all, out);
    case CONFIG_OUTPUT_LIMITS:
        return show_output_limits(value, out);
    }
    assert(!"a type without a text");
    return RD_ECONF;
}

void config_value_free(struct config *config, const struct config_directive *d) {
    if (d->type == CONFIG_TEXT) {
        char **value = place(config, d);
        free(*value);
        *value = NULL;
    } else if (d->type == CONFIG_ADDRESSES) {
        words_free(place(config, d));
    } else if (d->type == CONFIG_SEEDS) {
        free(config->seeds);
        config->seeds = NULL;
        config->seed_count = 0;
    }
}
