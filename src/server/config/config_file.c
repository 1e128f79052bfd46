/* Where directives come from: files, with what they include, and the command line.
 *
 * A line is split as inline commands are (resp/words.h): both have the same quoting rules. */
#include "server/config/config_file.h"

#include <assert.h>
#include <errno.h>
#include <glob.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "resp/words.h"
#include "server/config/config_replace.h"
#include "server/config/config_table.h"
#include "server/config/config_text.h"
#include "server/config/config_users.h"

#define MAX_DEPTH 16

#define MAX_ARGS 1024

static void place_of(const struct config_source *source, char out[CONFIG_REASON_BYTES]) {
    if (source->line > 0) {
        snprintf(out, CONFIG_REASON_BYTES, "%.200s, line %zu", source->name, source->line);
    } else {
        snprintf(out, CONFIG_REASON_BYTES, "%.200s", source->name);
    }
}

static enum rd_err fail(char reason[CONFIG_REASON_BYTES], const struct config_source *source,
                        const char *format, ...) __attribute__((format(printf, 3, 4)));

/* One line that names the place and the cause. */
static enum rd_err fail(char reason[CONFIG_REASON_BYTES], const struct config_source *source,
                        const char *format, ...) {
    char why[CONFIG_REASON_BYTES], place[CONFIG_REASON_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    place_of(source, place);
    snprintf(reason, CONFIG_REASON_BYTES, "%.220s: %.280s", place, why);
    return RD_ECONF;
}

/* Keeps the reason of a directive that has failed, so that reading can go on: returns RD_OK, or
 * RD_ETOOBIG once there are enough. Any other `err` is returned as it is. */
static enum rd_err note_mistake(struct config *config, enum rd_err err, const char *reason) {
    if (err != RD_ECONF && err != RD_EIO) {
        return err;
    }
    err = buf_append(&config->mistakes, reason, strlen(reason) + 1);
    return err == RD_OK && ++config->mistake_count >= CONFIG_MOST_MISTAKES ? RD_ETOOBIG : err;
}

enum rd_err config_first_mistake(const struct config *config, enum rd_err err,
                                 char reason[CONFIG_REASON_BYTES]) {
    if (err == RD_ENOMEM || config->mistake_count == 0) {
        return err;
    }
    snprintf(reason, CONFIG_REASON_BYTES, "%s", (const char *)buf_data(&config->mistakes));
    return RD_ECONF;
}

/* ---- strangers ------------------------------------------------------------------------------------ */

static enum rd_err warn_ignored(struct config *config, const struct config_source *source,
                                struct resp_slice name) {
    char place[CONFIG_REASON_BYTES];
    place_of(source, place);
    return buf_printf(&config->warnings, "%s: '%.*s' has no meaning here and is ignored\n", place,
                      (int)name.len, (const char *)name.data);
}

static enum rd_err meet_stranger(struct config *config, const struct config_source *source,
                                 const struct config_stranger *stranger,
                                 const struct resp_slice *words, size_t count,
                                 char reason[CONFIG_REASON_BYTES]) {
    if (stranger->kind == STRANGER_REFUSED ||
        (stranger->kind == STRANGER_ONLY &&
         (count != 2 || !config_word_is(words[1], stranger->value)))) {
        return fail(reason, source, "'%.*s' is refused: %s", (int)words[0].len,
                    (const char *)words[0].data, stranger->why);
    }
    return warn_ignored(config, source, words[0]);
}

/* ---- one directive -------------------------------------------------------------------------------- */

static enum rd_err include(struct config *config, const struct config_source *source,
                           const struct resp_slice *words, size_t count,
                           char reason[CONFIG_REASON_BYTES]);

/* Its rules are read when the commands that they name are known. */
static enum rd_err add_user(struct config *config, const struct config_source *source,
                            const struct resp_slice *words, size_t count,
                            char reason[CONFIG_REASON_BYTES]) {
    char place[CONFIG_REASON_BYTES];
    bool has_password = false;
    if (count < 2) {
        return fail(reason, source, "'user': wrong number of arguments");
    }
    for (size_t i = 2; i < count; i++) {
        has_password = has_password || resp_slice_begins(words[i], ">");
    }
    place_of(source, place);
    enum rd_err err = config_users_add(config, place, words + 1, count - 1);
    if (err == RD_OK && has_password && source->open_to_all) {
        err = buf_printf(&config->warnings,
                         "%s: every user of this machine can read the password in 'user' there: "
                         "keep it in a file with chmod 600\n",
                         place);
    }
    return err;
}

/* The names are checked when the commands are known. */
static enum rd_err add_rename(struct config *config, const struct config_source *source,
                              const struct resp_slice *words, size_t count,
                              char reason[CONFIG_REASON_BYTES]) {
    char place[CONFIG_REASON_BYTES];
    if (count != 3) {
        return fail(reason, source, "'rename-command': wrong number of arguments");
    }
    for (size_t i = 1; i < count; i++) {
        if (words[i].len > 0 && memchr(words[i].data, '\0', words[i].len) != NULL) {
            return fail(reason, source, "'rename-command': argument must not contain a zero byte");
        }
    }
    place_of(source, place);
    enum rd_err err = buf_append(&config->renames, place, strlen(place) + 1);
    for (size_t i = 1; i < count && err == RD_OK; i++) {
        err = buf_append(&config->renames, words[i].data, words[i].len);
        err = err != RD_OK ? err : buf_append(&config->renames, "", 1);
    }
    return err;
}

/* RedisBloom takes names and values behind its path. Those of cuckoo filters mean nothing here. */
static enum rd_err set_bloom_arguments(struct config *config, const struct config_source *source,
                                       const struct resp_slice *words, size_t count,
                                       char reason[CONFIG_REASON_BYTES]) {
    static const char *const older_names[][2] = {{"error_rate", "bf-error-rate"},
                                                 {"initial_size", "bf-initial-size"},
                                                 {"cf_max_expansions", "cf-max-expansions"}};
    enum rd_err err = RD_OK;
    for (size_t at = 0; at < count && err == RD_OK; at += 2) {
        struct resp_slice pair[2] = {words[at]};
        for (size_t i = 0; i < sizeof older_names / sizeof *older_names; i++) {
            if (config_word_is(words[at], older_names[i][0])) {
                pair[0] = resp_slice_text(older_names[i][1]);
            }
        }
        if (at + 1 == count ||
            !(resp_slice_begins(pair[0], "bf-") || resp_slice_begins(pair[0], "cf-"))) {
            return fail(reason, source, "'loadmodule': '%.*s' is no setting with a value",
                        (int)words[at].len, (const char *)words[at].data);
        }
        pair[1] = words[at + 1];
        err = config_apply(config, source, pair, 2, reason);
    }
    return err;
}

/* The configuration that comes with Redis 8 loads its four modules, used or not. RD_ENOTFOUND:
 * `words`, which begin with the path, name another one. */
static enum rd_err load_module(struct config *config, const struct config_source *source,
                               const struct resp_slice *words, size_t count,
                               char reason[CONFIG_REASON_BYTES]) {
    char place[CONFIG_REASON_BYTES];
    size_t folder_len = words[0].len;
    while (folder_len > 0 && words[0].data[folder_len - 1] != '/') {
        folder_len--;
    }
    const struct resp_slice file = {words[0].data + folder_len, words[0].len - folder_len};
    const bool is_search = config_word_is(file, "redisearch.so");
    if (config_word_is(file, "redisbloom.so")) {
        return set_bloom_arguments(config, source, words + 1, count - 1, reason);
    }
    if (config_word_is(file, "rejson.so") || config_word_is(file, "librejson.so")) {
        return RD_OK;
    }
    if (!is_search && !config_word_is(file, "redistimeseries.so")) {
        return RD_ENOTFOUND;
    }
    place_of(source, place);
    return buf_printf(&config->warnings, "%s: '%.*s' is not loaded: there are no commands %s.*\n",
                      place, (int)file.len, (const char *)file.data, is_search ? "FT" : "TS");
}

/* True if the first `len` bytes of the word are a name that a file may have. */
static bool is_known_name(struct resp_slice word, int len) {
    const struct resp_slice name = {word.data, (size_t)len};
    return config_find((const char *)name.data, name.len) != NULL ||
           config_find_stranger((const char *)name.data, name.len) != NULL ||
           config_word_is(name, "user") || config_word_is(name, "include");
}

/* A password may stand on a line of its own, begin the rest of a `user` line that was wrapped, or
 * cling to its directive. So a word is shown only as far as it is sure to be meant as a name. */
static enum rd_err refuse_unknown(const struct config_source *source, struct resp_slice word,
                                  size_t count, char reason[CONFIG_REASON_BYTES]) {
    const int len = config_name_len(word);
    if (is_known_name(word, len)) {
        return fail(reason, source, "'%.*s' must be followed by a space and its value", len,
                    (const char *)word.data);
    }
    if (count == 1 || (size_t)len < word.len) {
        return fail(reason, source, "unknown directive (not shown: it may be a password)");
    }
    return fail(reason, source, "'%.*s': unknown directive", len, (const char *)word.data);
}

enum rd_err config_apply(struct config *config, const struct config_source *source,
                         const struct resp_slice *words, size_t count,
                         char reason[CONFIG_REASON_BYTES]) {
    assert(count > 0);
    const char *name = (const char *)words[0].data;
    if (words[0].len == 7 && strncasecmp(name, "include", 7) == 0) {
        return include(config, source, words, count, reason);
    }
    if (words[0].len == 4 && strncasecmp(name, "user", 4) == 0) {
        return add_user(config, source, words, count, reason);
    }
    if (config_word_is(words[0], "rename-command")) {
        return add_rename(config, source, words, count, reason);
    }
    if (count > 1 && config_word_is(words[0], "loadmodule")) {
        const enum rd_err err = load_module(config, source, words + 1, count - 1, reason);
        if (err != RD_ENOTFOUND) {
            return err;
        }
    }
    const struct config_directive *directive = config_find(name, words[0].len);
    if (directive == NULL) {
        const struct config_stranger *stranger = config_find_stranger(name, words[0].len);
        if (stranger == NULL) {
            return refuse_unknown(source, words[0], count, reason);
        }
        if (stranger->kind != STRANGER_ALIAS) {
            return meet_stranger(config, source, stranger, words, count, reason);
        }
        directive = config_find_aliased(stranger);
    }
    if (directive->type == CONFIG_SEEDS && config->seeds_from != (unsigned)source->origin) {
        config_value_free(config, directive); /* the command line's list replaces the file's */
        config->seeds_from = source->origin;
    }
    char why[CONFIG_REASON_BYTES];
    enum rd_err err = config_value_set(config, directive, words + 1, count - 1, why);
    if (directive->doc == NULL && err != RD_ENOMEM) { /* it has no effect, so no value is wrong */
        return warn_ignored(config, source, words[0]);
    }
    if (err != RD_OK) {
        return err == RD_ECONF ? fail(reason, source, "'%s': %s", directive->name, why) : err;
    }
    char place[CONFIG_REASON_BYTES];
    place_of(source, place);
    err = buf_printf(&config->places, "%s\t%s\n", directive->name, place);
    if (err == RD_OK && source->open_to_all && config_is_secret(directive) && words[1].len > 0) {
        err = source->origin == CONFIG_FROM_COMMAND_LINE
                  ? buf_printf(&config->warnings,
                               "%s: every user of this machine can see '%s', as ps shows it: write "
                               "it into a configuration file\n",
                               place, directive->name)
                  : buf_printf(&config->warnings,
                               "%s: every user of this machine can read '%s' there: chmod 600 %s\n",
                               place, directive->name, source->name);
    }
    return err;
}

/* ---- files ---------------------------------------------------------------------------------------- */

/* The first character that nobody has typed, in words that stand as they are in the line. */
static const char *odd_character(const struct resp_words *words, const struct resp_slice *said) {
    const char *odd = NULL;
    for (size_t i = 0; i < words->count && odd == NULL; i++) {
        const struct resp_slice *word = &words->items[i];
        if (word->data >= said->data && word->data < said->data + said->len) {
            odd = config_odd_character(word);
        }
    }
    return odd;
}

static enum rd_err apply_line(struct config *config, const struct config_source *source,
                              struct resp_words *words, const struct resp_slice *said,
                              char reason[CONFIG_REASON_BYTES]) {
    enum rd_err err = resp_words_split(words, said->data, said->len, MAX_ARGS);
    if (err == RD_ENOMEM) {
        return err;
    }
    if (err != RD_OK) {
        return fail(reason, source, err == RD_ETOOBIG ? "too many arguments" : "unbalanced quotes");
    }
    if (words->count == 0) {
        return RD_OK;
    }
    const char *odd = odd_character(words, said);
    err = config_apply(config, source, words->items, words->count, reason);
    if (err == RD_ECONF && odd != NULL) {
        size_t len = strlen(reason);
        snprintf(reason + len, CONFIG_REASON_BYTES - len, " (the line has %s in it)", odd);
    } else if (err == RD_OK && odd != NULL) {
        char place[CONFIG_REASON_BYTES];
        place_of(source, place);
        err = buf_printf(&config->warnings,
                         "%s: %s is taken as part of the value of '%.*s': if it is to be, put the "
                         "value between straight quotes\n",
                         place, odd, (int)(words->items[0].len < 100 ? words->items[0].len : 100),
                         (const char *)words->items[0].data);
    }
    return err;
}

static enum rd_err parse(struct config *config, struct config_source *source, const char *text,
                         size_t len, char reason[CONFIG_REASON_BYTES]) {
    struct resp_words words = {0};
    struct resp_slice rest = {(const uint8_t *)text, len}, line, said;
    const char *wrong = config_text_wrong(text, len);
    enum rd_err err = wrong == NULL ? RD_OK : fail(reason, source, "%s", wrong);
    while (err == RD_OK && config_next_line(&rest, &line, &said)) {
        source->line++;
        if (said.len > 0) {
            err = note_mistake(config, apply_line(config, source, &words, &said, reason), reason);
        }
    }
    resp_words_free(&words);
    return err;
}

static enum rd_err parse_file(struct config *config, const struct config_source *from,
                              const char *path, unsigned depth, char reason[CONFIG_REASON_BYTES]) {
    struct config_source source = {.name = path, .origin = CONFIG_FROM_FILE, .depth = depth};
    struct buf text = {0};
    bool is_stdin = strcmp(path, "-") == 0 && depth == 0;
    FILE *file = is_stdin ? stdin : fopen(path, "re");
    struct stat status = {0};
    source.open_to_all = file != NULL && !is_stdin && fstat(fileno(file), &status) == 0 &&
                         config_is_open_to_all(path, &status);
    config->has_read_pipe |= file != NULL && !S_ISREG(status.st_mode);
    enum rd_err err = file == NULL ? RD_EIO : config_read_text(file, &text);
    if (err == RD_EIO) {
        int saved = errno;
        fail(reason, from, "cannot read '%s': %s", path, strerror(saved));
    } else if (err == RD_ETOOBIG) {
        err = fail(reason, from, "'%s' is larger than %u bytes", path, CONFIG_TEXT_MAX_BYTES);
    } else if (err == RD_OK && buf_len(&text) == 0 && file != stdin && S_ISREG(status.st_mode)) {
        err = buf_printf(&config->warnings,
                         "%s: the file is empty, as a full disk may leave it: it sets nothing\n",
                         path);
    } else if (err == RD_OK) {
        err = parse(config, &source, (const char *)buf_data(&text), buf_len(&text), reason);
    }
    if (file != NULL && !is_stdin) {
        fclose(file);
    }
    buf_free(&text);
    return err;
}

/* A pattern finds nothing in a folder that cannot be read, and there may be a password in there. So each folder on its way must be readable:
 * `pattern` up to its character `end`, which is a '/'. What follows may be a plain name, which needs no look at the others. */
static enum rd_err look_into(const struct config_source *source, const char *pattern, size_t end,
                             char reason[CONFIG_REASON_BYTES]) {
    const char *next = pattern + end + 1;
    size_t next_len = strcspn(next, "/");
    char *folders = strndup(pattern, end == 0 ? 1 : end);
    char *part = strndup(next, next_len);
    glob_t found = {0};
    enum rd_err err = folders == NULL || part == NULL ? RD_ENOMEM : RD_OK;
    int rc = err != RD_OK ? GLOB_NOMATCH : glob(folders, 0, NULL, &found);
    int wanted = part != NULL && strpbrk(part, "*?[") != NULL ? R_OK | X_OK : X_OK;
    for (size_t i = 0; rc == 0 && i < found.gl_pathc && err == RD_OK; i++) {
        if (euidaccess(found.gl_pathv[i], wanted) != 0 && errno != ENOENT && errno != ENOTDIR) {
            int saved = errno;
            err = fail(reason, source, "'include': cannot look into the folder '%s': %s",
                       found.gl_pathv[i], strerror(saved));
        }
    }
    globfree(&found);
    free(folders);
    free(part);
    return rc == GLOB_NOSPACE ? RD_ENOMEM : err;
}

static enum rd_err include_pattern(struct config *config, const struct config_source *source,
                                   const char *pattern, char reason[CONFIG_REASON_BYTES]) {
    glob_t found = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; pattern[i] != '\0' && err == RD_OK; i++) {
        if (pattern[i] == '/') {
            err = look_into(source, pattern, i, reason);
        }
    }
    if (err != RD_OK) {
        return err;
    }
    int rc = glob(pattern, 0, NULL, &found);
    if (rc == GLOB_NOMATCH) {
        char place[CONFIG_REASON_BYTES];
        place_of(source, place);
        err = buf_printf(&config->warnings, "%s: no file is called '%s': nothing is included\n",
                         place, pattern);
    } else if (rc != 0) {
        err = rc == GLOB_NOSPACE ? RD_ENOMEM
                                 : fail(reason, source, "'include': cannot read '%s'", pattern);
    }
    for (size_t i = 0; rc == 0 && i < found.gl_pathc && err == RD_OK; i++) {
        err = parse_file(config, source, found.gl_pathv[i], source->depth + 1, reason);
    }
    globfree(&found);
    return err;
}

/* As in Redis, the name may be a pattern; one that matches nothing is no error, a plain name that does not exist is. */
static enum rd_err include(struct config *config, const struct config_source *source,
                           const struct resp_slice *words, size_t count,
                           char reason[CONFIG_REASON_BYTES]) {
    if (count != 2) {
        return fail(reason, source, "'include': wrong number of arguments");
    }
    if (source->depth + 1 > MAX_DEPTH) {
        return fail(reason, source, "'include': more than %d files deep", MAX_DEPTH);
    }
    int len = (int)words[1].len;
    const char *name = (const char *)words[1].data;
    bool elsewhere = config->started_in[0] != '\0' && (len == 0 || name[0] != '/');
    char *path;
    if (asprintf(&path, "%s%s%.*s", elsewhere ? config->started_in : "", elsewhere ? "/" : "", len,
                 name) < 0) {
        return RD_ENOMEM;
    }
    enum rd_err err = strpbrk(path, "*?[") == NULL
                          ? parse_file(config, source, path, source->depth + 1, reason)
                          : include_pattern(config, source, path, reason);
    free(path);
    return err;
}

enum rd_err config_parse(struct config *config, const char *name, const char *text, size_t len,
                         char reason[CONFIG_REASON_BYTES]) {
    struct config_source source = {.name = name, .origin = CONFIG_FROM_FILE};
    return config_first_mistake(config, parse(config, &source, text, len, reason), reason);
}

enum rd_err config_read_file(struct config *config, const char *path,
                             char reason[CONFIG_REASON_BYTES]) {
    struct config_source source = {.name = "configuration file"};
    return parse_file(config, &source, path, 0, reason);
}

/* ---- the command line ----------------------------------------------------------------------------- */

enum rd_err config_read_arguments(struct config *config, int argc, char *const *argv,
                                  char reason[CONFIG_REASON_BYTES]) {
    struct config_source source = {
        .name = "command line", .origin = CONFIG_FROM_COMMAND_LINE, .open_to_all = true};
    struct resp_slice words[MAX_ARGS];
    int i = 0;
    while (i < argc) {
        if (strncmp(argv[i], "--", 2) != 0 || argv[i][2] == '\0') {
            return note_mistake(config, fail(reason, &source, "a directive must begin with \"--\""),
                                reason);
        }
        size_t count = 0;
        words[count++] = (struct resp_slice){(const uint8_t *)argv[i] + 2, strlen(argv[i]) - 2};
        for (i++; i < argc && strncmp(argv[i], "--", 2) != 0; i++) {
            if (count == MAX_ARGS) {
                return note_mistake(config, fail(reason, &source, "too many arguments"), reason);
            }
            words[count++] = (struct resp_slice){(const uint8_t *)argv[i], strlen(argv[i])};
        }
        enum rd_err err =
            note_mistake(config, config_apply(config, &source, words, count, reason), reason);
        if (err != RD_OK) {
            return err;
        }
    }
    return RD_OK;
}
