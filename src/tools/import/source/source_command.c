/* A command of the source, made ready for a cluster; see source_command.h. The positions of keys
 * come from the server's own table of commands. */
#include "tools/import/source/source_command.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "exec/commands/exec_rows.h"
#include "replication/values/stream/stream_producers.h"
#include "tools/import/source/aof_reader.h"

#define POSTPONED_BY_MS ((uint64_t)1 << 42)
#define POSTPONED_BELOW_MS ((uint64_t)1 << 46)
#define EXTRA_WORDS 1 /* SETEX becomes longer */
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

uint64_t source_command_postponed(uint64_t expires_ms) {
    bool is_moved = expires_ms != 0 && expires_ms < POSTPONED_BELOW_MS - POSTPONED_BY_MS;
    return is_moved ? expires_ms + POSTPONED_BY_MS : expires_ms;
}

uint64_t source_command_original(uint64_t postponed_ms) {
    bool is_moved = postponed_ms > POSTPONED_BY_MS && postponed_ms < POSTPONED_BELOW_MS;
    return is_moved ? postponed_ms - POSTPONED_BY_MS : postponed_ms;
}

static bool is_named(const struct source_command *command, const char *name) {
    return aof_reader_is(command->argv[0], name);
}

static bool has_prefix(const struct source_command *command, const char *prefix) {
    return command->argv[0].len >= strlen(prefix) &&
           strncasecmp((const char *)command->argv[0].data, prefix, strlen(prefix)) == 0;
}

static bool is_count(struct resp_slice word, uint64_t *out) {
    return text_u64((const char *)word.data, word.len, out) == RD_OK;
}

static void remove_words(struct source_command *command, size_t at, size_t count) {
    command->argc -= count;
    memmove(&command->argv[at], &command->argv[at + count],
            (command->argc - at) * sizeof *command->argv);
}

/* ---- expiries -------------------------------------------------------------------------------- */

/* A way to give a time: as an option, and as the commands for a key and for fields. */
struct time_form {
    const char *option, *of_key, *of_fields;
    int64_t unit_ms;
    bool is_relative;
};

static const struct time_form time_forms[] = {{"ex", "expire", "hexpire", 1000, true},
                                              {"px", "pexpire", "hpexpire", 1, true},
                                              {"exat", "expireat", "hexpireat", 1000, false},
                                              {"pxat", "pexpireat", "hpexpireat", 1, false}};
enum { FORM_EX, FORM_PX, FORM_EXAT, FORM_PXAT };

static const struct time_form *form_of_option(struct resp_slice word) {
    for (size_t i = 0; i < COUNT(time_forms); i++) {
        if (aof_reader_is(word, time_forms[i].option)) {
            return &time_forms[i];
        }
    }
    return NULL;
}

/* Reads the time in argv[at], and replaces it by absolute milliseconds. */
static enum rd_err rewrite_time(const struct source_context *context,
                                struct source_command *command, size_t at,
                                const struct time_form *form) {
    char text[24];
    int64_t ms = 0;
    if (at >= command->argc ||
        text_i64((const char *)command->argv[at].data, command->argv[at].len, &ms) != RD_OK ||
        ckd_mul(&ms, ms, form->unit_ms) ||
        ckd_add(&ms, ms, form->is_relative ? context->now_ms : 0)) {
        return RD_EPROTO;
    }
    command->expires_ms = ms < 1 ? 1 : (uint64_t)ms;
    command->is_relative = form->is_relative;
    size_t len = (size_t)snprintf(text, sizeof text, "%" PRIu64,
                                  context->postpones ? source_command_postponed(command->expires_ms)
                                                     : command->expires_ms);
    command->argv[at] = (struct resp_slice){arena_copy(context->arena, text, len), len};
    return command->argv[at].data == NULL ? RD_ENOMEM : RD_OK;
}

/* ---- commands that are rewritten: each gets at least three words ----------------------------- */

typedef enum rd_err rewrite_fn(const struct source_context *context,
                               struct source_command *command);

/* Leaves SET key value [KEEPTTL | PXAT time]. */
static enum rd_err rewrite_set(const struct source_context *context,
                               struct source_command *command) {
    struct resp_slice *argv = command->argv;
    const size_t argc = command->argc;
    command->effect = SOURCE_REPLACES;
    command->argc = 3;
    for (size_t i = 3; i < argc; i++) {
        const struct time_form *form = form_of_option(argv[i]);
        if (form != NULL && i + 1 < argc) {
            argv[4] = argv[i + 1];
            argv[3] = resp_slice_text("PXAT");
            command->argc = 5;
            return rewrite_time(context, command, 4, form);
        }
        if (aof_reader_is(argv[i], "keepttl")) {
            argv[command->argc++] = argv[i];
            command->effect = SOURCE_KEEPS;
            break;
        }
        i += argv[i].len >= strlen("ifeq"); /* all longer options are conditions with a value */
    }
    return RD_OK;
}

static enum rd_err rewrite_setex(const struct source_context *context,
                                 struct source_command *command) {
    struct resp_slice *argv = command->argv;
    if (command->argc != 4) {
        return RD_EPROTO;
    }
    argv[4] = argv[2];
    argv[2] = argv[3];
    argv[3] = resp_slice_text(is_named(command, "setex") ? "EX" : "PX");
    argv[0] = resp_slice_text("SET");
    command->argc = 5;
    return rewrite_set(context, command);
}

/* MSETEX count key value ... options: a SET for each key. */
static enum rd_err rewrite_msetex(const struct source_context *context,
                                  struct source_command *command) {
    enum { MOST_OPTIONS = 3 };
    struct resp_slice words[3 + MOST_OPTIONS] = {resp_slice_text("SET")};
    struct source_command *first = NULL;
    uint64_t count = 0;
    if (!is_count(command->argv[1], &count) || count == 0 || count > (command->argc - 2) / 2 ||
        command->argc - 2 - 2 * count > MOST_OPTIONS) {
        return RD_EPROTO;
    }
    size_t options = command->argc - 2 - 2 * count;
    memcpy(&words[3], &command->argv[2 + 2 * count], options * sizeof *words);
    for (size_t i = count; i > 0; i--) {
        memcpy(&words[1], &command->argv[2 * i], 2 * sizeof *words);
        struct source_command *set = source_command_parse(context, words, 3 + options);
        if (set == NULL || set->kind != SOURCE_WRITE) {
            return set == NULL ? RD_ENOMEM : RD_EPROTO;
        }
        set->next = first;
        first = set;
    }
    *command = *first;
    return RD_OK;
}

static bool is_condition(struct resp_slice word) {
    return aof_reader_is(word, "fnx") || aof_reader_is(word, "fxx") || aof_reader_is(word, "nx") ||
           aof_reader_is(word, "xx");
}

/* Leaves HSETEX key [KEEPTTL | PXAT time] FIELDS count field value ... Redis takes the options
 * behind the fields too, and passes them on there. */
static enum rd_err rewrite_hsetex(const struct source_context *context,
                                  struct source_command *command) {
    struct resp_slice *argv = command->argv;
    struct resp_slice expiry[2];
    const struct time_form *form = NULL;
    size_t expiry_words = 0;
    size_t fields_at = 0;
    uint64_t count = 0;
    for (size_t i = 2; i < command->argc; i++) {
        const size_t left = command->argc - i - 1;
        if (aof_reader_is(argv[i], "fields")) {
            if (left == 0 || !is_count(argv[i + 1], &count) || count > (left - 1) / 2) {
                return RD_EPROTO;
            }
            fields_at = i;
            i += 1 + 2 * count;
        } else if (form_of_option(argv[i]) != NULL && left > 0) {
            form = form_of_option(argv[i]);
            expiry[0] = resp_slice_text("PXAT");
            expiry[1] = argv[++i];
            expiry_words = 2;
        } else if (aof_reader_is(argv[i], "keepttl") && form == NULL) {
            expiry[0] = argv[i];
            expiry_words = 1;
        } else if (!is_condition(argv[i])) {
            return RD_EPROTO;
        }
    }
    if (fields_at == 0) {
        return RD_EPROTO;
    }
    memmove(&argv[2 + expiry_words], &argv[fields_at], (2 + 2 * count) * sizeof *argv);
    memcpy(&argv[2], expiry, expiry_words * sizeof *argv);
    command->argc = 4 + expiry_words + 2 * count;
    command->effect = form == NULL ? SOURCE_KEEPS : SOURCE_EXPIRES_FIELD;
    return form == NULL ? RD_OK : rewrite_time(context, command, 3, form);
}

static enum rd_err rewrite_restore(const struct source_context *context,
                                   struct source_command *command) {
    bool is_absolute = false;
    if (command->argc < 4 || command->argv[3].len == 0) {
        return RD_EPROTO;
    }
    for (size_t i = 4; i < command->argc; i++) {
        is_absolute |= aof_reader_is(command->argv[i], "absttl");
    }
    command->kind = SOURCE_RESTORE;
    return aof_reader_is(command->argv[2], "0")
               ? RD_OK
               : rewrite_time(context, command, 2, &time_forms[is_absolute ? FORM_PXAT : FORM_PX]);
}

/* The cluster refuses a record of IDMP if its entry has been trimmed, or if it still has an older
 * one that the source has forgotten. Neither is a reason to stop. */
#define RECORD_SCRIPT "redis.pcall('XIDMPRECORD', KEYS[1], unpack(ARGV))"

/* XIDMPRECORD key producer iid id */
static enum rd_err rewrite_record(const struct source_context *context,
                                  struct source_command *command) {
    const struct resp_slice head[] = {resp_slice_text("EVAL"), resp_slice_text(RECORD_SCRIPT),
                                      resp_slice_text("1")};
    const size_t argc = COUNT(head) + command->argc - 1;
    struct resp_slice *argv = arena_calloc(context->arena, argc, sizeof *argv);
    if (argv == NULL) {
        return RD_ENOMEM;
    }
    memcpy(argv, head, sizeof head);
    memcpy(argv + COUNT(head), command->argv + 1, (command->argc - 1) * sizeof *argv);
    command->argv = argv;
    command->argc = argc;
    return RD_OK;
}

/* XADD takes no IDMP beside an id, so a command behind it adds the record. `iid` is empty for
 * IDMPAUTO. `id_at`: the index of the id, behind which the fields are. */
static enum rd_err add_record(const struct source_context *context, struct source_command *xadd,
                              struct resp_slice producer, struct resp_slice iid, size_t id_at) {
    uint8_t made[PRODUCERS_AUTO_IID_BYTES];
    if (iid.len == 0) {
        producers_auto_iid(&xadd->argv[id_at + 1], xadd->argc - id_at - 1, made);
        iid = (struct resp_slice){made, sizeof made};
    }
    const struct resp_slice words[] = {resp_slice_text("XIDMPRECORD"), xadd->argv[1], producer, iid,
                                       xadd->argv[id_at]};
    xadd->next = source_command_parse(context, words, COUNT(words));
    return xadd->next == NULL ? RD_ENOMEM : RD_OK;
}

/* Of XADD and XTRIM. Redis turns "~" into the exact result, and leaves a LIMIT that its replicas
 * ignore. An XADD that still has "*" for its id is a repetition with IDMP, and has changed
 * nothing. */
static enum rd_err rewrite_stream(const struct source_context *context,
                                  struct source_command *command) {
    static const struct {
        const char *name;
        size_t words;
        bool is_dropped;
    } options[] = {{"nomkstream", 1, false}, {"keepref", 1, false}, {"delref", 1, false},
                   {"acked", 1, false},      {"maxlen", 2, false},  {"minid", 2, false},
                   {"limit", 2, true},       {"idmpauto", 2, true}, {"idmp", 3, true}};
    struct resp_slice idmp[2] = {0}; /* the producer, and the iid if it is given */
    size_t at = 2;
    while (at + 1 < command->argc) {
        size_t i = 0;
        while (i < COUNT(options) && !aof_reader_is(command->argv[at], options[i].name)) {
            i++;
        }
        if (i == COUNT(options) || at + options[i].words > command->argc) {
            break;
        }
        if (strncmp(options[i].name, "idmp", strlen("idmp")) == 0) {
            memcpy(idmp, &command->argv[at + 1], (options[i].words - 1) * sizeof *idmp);
        }
        if (options[i].is_dropped) {
            remove_words(command, at, options[i].words);
        } else {
            at += options[i].words + aof_reader_is(command->argv[at + 1], "=");
        }
    }
    if (idmp[0].len == 0 || at >= command->argc) {
        return RD_OK;
    }
    if (aof_reader_is(command->argv[at], "*")) {
        command->kind = SOURCE_IGNORED;
        return RD_OK;
    }
    return add_record(context, command, idmp[0], idmp[1], at);
}

static enum rd_err rewrite(const struct source_context *context, struct source_command *command) {
    static const struct {
        const char *name;
        rewrite_fn *run;
    } rules[] = {
        {"set", rewrite_set},       {"setex", rewrite_setex},   {"psetex", rewrite_setex},
        {"msetex", rewrite_msetex}, {"hsetex", rewrite_hsetex}, {"restore", rewrite_restore},
        {"xadd", rewrite_stream},   {"xtrim", rewrite_stream},  {"xidmprecord", rewrite_record}};
    if (command->argc >= 2 && (is_named(command, "delex") || is_named(command, "delifeq"))) {
        command->argv[0] = resp_slice_text("DEL");
        command->argc = 2;
        command->effect = SOURCE_DELETES;
    }
    if (command->argc < 3) {
        return RD_OK;
    }
    for (size_t i = 0; i < COUNT(rules); i++) {
        if (is_named(command, rules[i].name)) {
            return rules[i].run(context, command);
        }
    }
    for (size_t i = 0; i < COUNT(time_forms); i++) {
        bool of_key = is_named(command, time_forms[i].of_key);
        /* The condition for fields stays: Redis may list those too that did not meet it. */
        if (of_key || is_named(command, time_forms[i].of_fields)) {
            command->argv[0] = resp_slice_text(of_key ? "PEXPIREAT" : "HPEXPIREAT");
            command->argc = of_key ? 3 : command->argc;
            command->effect = of_key ? SOURCE_EXPIRES : SOURCE_EXPIRES_FIELD;
            return rewrite_time(context, command, 2, &time_forms[i]);
        }
    }
    return RD_OK;
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* Reads the database in `word`, and replaces that by the cluster's number. */
static enum rd_err rewrite_database(const struct source_context *context, struct resp_slice *word,
                                    uint64_t *db) {
    char text[24];
    if (!is_count(*word, db)) {
        return RD_EPROTO;
    }
    const size_t len = (size_t)snprintf(text, sizeof text, "%" PRIu64, *db + context->to_db);
    *word = (struct resp_slice){arena_copy(context->arena, text, len), len};
    return word->data == NULL ? RD_ENOMEM : RD_OK;
}

static enum rd_err find_moved_keys(const struct source_context *context,
                                   struct source_command *command) {
    uint64_t db = 0;
    const enum rd_err err =
        command->argc == 3 ? rewrite_database(context, &command->argv[2], &db) : RD_EPROTO;
    if (err != RD_OK) {
        return err;
    }
    command->keys = arena_calloc(context->arena, 2, sizeof *command->keys);
    if (command->keys == NULL) {
        return RD_ENOMEM;
    }
    command->keys[0] = (struct source_key){context->db, command->argv[1]};
    command->keys[1] = (struct source_key){db, command->argv[1]};
    command->key_count = 2;
    return RD_OK;
}

static enum rd_err find_keys(const struct source_context *context, struct source_command *command) {
    const struct command *parent = NULL;
    if (is_named(command, "move")) {
        return find_moved_keys(context, command);
    }
    const struct command *row = command_resolve(&exec_rows, command->argv, command->argc, &parent);
    if (row == NULL || !command_arity_ok(row, command->argc)) {
        return RD_EPROTO;
    }
    const struct command_keys keys = command_keys(row, command->argv, command->argc);
    command->keys = arena_calloc(context->arena, keys.count, sizeof *command->keys);
    if (command->keys == NULL || keys.count == 0) {
        return keys.count == 0 ? RD_EPROTO : RD_ENOMEM;
    }
    for (size_t i = 0; i < keys.count; i++) {
        command->keys[i] = (struct source_key){context->db, command->argv[command_key(&keys, i)]};
    }
    command->key_count = keys.count;
    enum rd_err err = RD_OK;
    for (size_t i = 3; is_named(command, "copy") && i + 1 < command->argc && err == RD_OK; i++) {
        if (aof_reader_is(command->argv[i], "db")) {
            err = rewrite_database(context, &command->argv[i + 1], &command->keys[1].db);
        }
    }
    command->reads_others = is_named(command, "sort");
    return err;
}

/* ---- modules --------------------------------------------------------------------------------- */

static bool is_root(struct resp_slice path) {
    return aof_reader_is(path, "$") || aof_reader_is(path, ".");
}

static bool is_ambiguous(const struct source_command *command) {
    if (is_named(command, "json.del") || is_named(command, "json.forget")) {
        return command->argc != 2 && (command->argc != 3 || !is_root(command->argv[2]));
    }
    if (is_named(command, "json.set") || is_named(command, "json.mset")) {
        bool is_whole =
            command->argc % 3 == 1 && (command->argc == 4 || has_prefix(command, "json.m"));
        for (size_t i = 2; is_whole && i < command->argc; i += 3) {
            is_whole = is_root(command->argv[i]);
        }
        return !is_whole;
    }
    return has_prefix(command, "json.") || has_prefix(command, "bf.");
}

/* Of a command that the cluster does not have. FT.ADD and FT.DEL write hashes. */
static enum source_kind kind_of_missing(const struct source_command *command) {
    static const char *const names[] = {"vadd",  "vrem",   "vsetattr", "arset",      "armset",
                                        "ardel", "arring", "arinsert", "ardelrange", "arseek"};
    static const struct {
        const char *prefix;
        enum source_kind kind;
    } families[] = {{"cf.", SOURCE_UNSUPPORTED},   {"cms.", SOURCE_UNSUPPORTED},
                    {"topk.", SOURCE_UNSUPPORTED}, {"tdigest.", SOURCE_UNSUPPORTED},
                    {"ts.", SOURCE_UNSUPPORTED},   {"ft.sug", SOURCE_UNSUPPORTED},
                    {"ft.add", SOURCE_UNKNOWN},    {"ft.safeadd", SOURCE_UNKNOWN},
                    {"ft.del", SOURCE_UNKNOWN},    {"ft.", SOURCE_INDEX},
                    {"_ft.", SOURCE_INDEX}};
    for (size_t i = 0; i < COUNT(names) && command->argc > 1; i++) {
        if (is_named(command, names[i])) {
            return SOURCE_UNSUPPORTED;
        }
    }
    for (size_t i = 0; i < COUNT(families) && command->argc > 1; i++) {
        if (has_prefix(command, families[i].prefix)) {
            return families[i].kind;
        }
    }
    return SOURCE_UNKNOWN;
}

/* Only the first argument of such a command can be a new key. */
static enum rd_err classify_missing(const struct source_context *context,
                                    struct source_command *command) {
    command->kind = kind_of_missing(command);
    if (command->kind != SOURCE_UNSUPPORTED) {
        return RD_OK;
    }
    command->keys = arena_calloc(context->arena, 1, sizeof *command->keys);
    if (command->keys == NULL) {
        return RD_ENOMEM;
    }
    command->keys[0] = (struct source_key){context->db, command->argv[1]};
    command->key_count = 1;
    return RD_OK;
}

/* ---- the command ----------------------------------------------------------------------------- */

static void classify(struct source_command *command) {
    static const struct {
        const char *name;
        enum source_kind kind;
        enum source_effect effect;
    } names[] = {{"select", SOURCE_SELECT, 0},
                 {"multi", SOURCE_MULTI, 0},
                 {"exec", SOURCE_EXEC, 0},
                 {"del", SOURCE_WRITE, SOURCE_DELETES},
                 {"unlink", SOURCE_WRITE, SOURCE_DELETES},
                 {"mset", SOURCE_WRITE, SOURCE_REPLACES},
                 {"persist", SOURCE_WRITE, SOURCE_EXPIRES},
                 {"rename", SOURCE_WRITE, SOURCE_COPIES},
                 {"renamenx", SOURCE_WRITE, SOURCE_COPIES},
                 {"copy", SOURCE_WRITE, SOURCE_COPIES},
                 {"move", SOURCE_WRITE, SOURCE_COPIES},
                 {"flushdb", SOURCE_FLUSHDB, 0},
                 {"flushall", SOURCE_FLUSHALL, 0},
                 {"swapdb", SOURCE_SWAPDB, 0},
                 {"function", SOURCE_FUNCTION, 0},
                 {"eval", SOURCE_SCRIPT, 0},
                 {"evalsha", SOURCE_SCRIPT, 0},
                 {"ping", SOURCE_IGNORED, 0},
                 {"replconf", SOURCE_IGNORED, 0},
                 {"publish", SOURCE_IGNORED, 0},
                 {"spublish", SOURCE_IGNORED, 0},
                 {"script", SOURCE_IGNORED, 0},
                 {"pfcount", SOURCE_IGNORED, 0}};
    command->kind = SOURCE_WRITE;
    for (size_t i = 0; i < COUNT(names); i++) {
        if (is_named(command, names[i].name)) {
            command->kind = names[i].kind;
            command->effect = names[i].effect;
            return;
        }
    }
}

struct source_command *source_command_parse(const struct source_context *context,
                                            const struct resp_slice *argv, size_t argc) {
    struct source_command *command = arena_calloc(context->arena, 1, sizeof *command);
    struct resp_slice *words = arena_calloc(context->arena, argc + EXTRA_WORDS, sizeof *words);
    enum rd_err err = command == NULL || words == NULL ? RD_ENOMEM : RD_OK;
    for (size_t i = 0; err == RD_OK && i < argc; i++) {
        words[i] =
            (struct resp_slice){arena_copy(context->arena, argv[i].data, argv[i].len), argv[i].len};
        err = words[i].data == NULL ? RD_ENOMEM : RD_OK;
    }
    if (err != RD_OK) {
        return NULL;
    }
    *command = (struct source_command){.db = context->db, .argv = words, .argc = argc};
    classify(command);
    if (command->kind == SOURCE_SELECT && (argc != 2 || !is_count(argv[1], &command->db))) {
        err = RD_EPROTO;
    } else if (command->kind == SOURCE_WRITE) {
        err = rewrite(context, command);
        err = err == RD_OK && command->kind != SOURCE_IGNORED ? find_keys(context, command) : err;
    }
    command->is_ambiguous = is_ambiguous(command);
    err = err == RD_OK || err == RD_ENOMEM ? err : classify_missing(context, command);
    return err == RD_ENOMEM ? NULL : command;
}
