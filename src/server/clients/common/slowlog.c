/* The slow log. An entry is one piece of memory: itself, the client's address and name, and the arguments as `cut` writes them: their number,
 * then for each that is shown its length and at most ARGUMENT_BYTES of it. */
#include "server/clients/common/slowlog.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/show.h"
#include "replication/values/ring/database.h"

#define ARGUMENTS 32u
#define ARGUMENT_BYTES 128u

struct slowlog_entry {
    struct slowlog_entry *newer, *older;
    uint64_t id, wall_us, took_us;
    const char *address, *client_name;
    const uint8_t *arguments;
    char bytes[];
};

/* ---- arguments ------------------------------------------------------------------------------------ */

/* The last place is taken by the number of those that are not shown. */
static size_t shown_count(size_t argc) {
    return argc <= ARGUMENTS ? argc : ARGUMENTS - 1;
}

static size_t shown_len(size_t len) {
    return len < ARGUMENT_BYTES ? len : ARGUMENT_BYTES;
}

/* Replaces what is in `out`. Bit i of `hidden`: argument i is a secret. Error: RD_ENOMEM, `out` is empty. */
static enum rd_err cut(struct buf *out, const struct resp_slice *argv, size_t argc,
                       uint32_t hidden) {
    static const struct resp_slice redacted = {(const uint8_t *)"(redacted)", 10};
    size_t shown = shown_count(argc), bytes = sizeof(uint32_t);
    for (size_t i = 0; i < shown; i++) {
        bytes += sizeof(uint32_t) + shown_len(argv[i].len);
    }
    bytes += hidden != 0 ? ARGUMENTS * redacted.len : 0;
    uint8_t *to;
    buf_truncate(out, 0);
    enum rd_err err = buf_reserve(out, bytes, &to);
    if (err != RD_OK) {
        return err;
    }
    const uint8_t *begin = to;
    const uint32_t number = (uint32_t)argc;
    memcpy(to, &number, sizeof(number));
    to += sizeof(number);
    for (size_t i = 0; i < shown; i++) {
        const struct resp_slice arg =
            (hidden >> i & 1) != 0 ? redacted : database_shown(argv[i]); /* it may be a key */
        const uint32_t len = (uint32_t)arg.len;
        memcpy(to, &len, sizeof(len));
        to += sizeof(len);
        if (len > 0) {
            memcpy(to, arg.data, shown_len(len));
            to += shown_len(len);
        }
    }
    buf_commit(out, (size_t)(to - begin));
    return RD_OK;
}

static bool is_word(const struct resp_slice *arg, const char *word) {
    return arg->len == strlen(word) && strncasecmp((const char *)arg->data, word, arg->len) == 0;
}

/* Ours, and those of Redis that somebody may send here. */
static bool is_secret_directive(const struct resp_slice *name) {
    static const char *const secrets[] = {"requirepass",
                                          "cluster-secret",
                                          "masterauth",
                                          "masteruser",
                                          "tls-key-file-pass",
                                          "tls-client-key-file-pass",
                                          "cluster-secret-previous"};
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++) {
        if (is_word(name, secrets[i])) {
            return true;
        }
    }
    return false;
}

/* Which arguments are passwords and the like, for `cut`. */
static uint32_t secrets_of(const char *name, const struct resp_slice *argv, size_t argc) {
    uint32_t hidden = 0;
    size_t shown = shown_count(argc);
    if (strcmp(name, "auth") == 0) {
        return ~1u;
    }
    if (strcmp(name, "acl|setuser") == 0 || strcmp(name, "acl|getuser") == 0 ||
        strcmp(name, "acl|deluser") == 0 || strcmp(name, "acl|dryrun") == 0) {
        return ~3u;
    }
    if (strcmp(name, "config|set") == 0) {
        for (size_t i = 2; i + 1 < shown; i += 2) {
            hidden |= is_secret_directive(&argv[i]) ? 2u << i : 0;
        }
    } else if (strcmp(name, "hello") == 0) {
        for (size_t i = 2; i + 1 < shown; i++) {
            hidden |= is_word(&argv[i], "auth") ? 6u << i : 0;
        }
    }
    return hidden;
}

/* ---- copies --------------------------------------------------------------------------------------- */

#define COPIED_ARGUMENTS 6
#define COPIED_BYTES 256

struct slowlog_copy {
    size_t argc;         /* 0: see `cut` */
    const uint8_t *from; /* where `bytes` lay; the arguments still point there */
    struct resp_slice
        argv[COPIED_ARGUMENTS]; /* of the last one at most ARGUMENT_BYTES were copied */
    struct buf cut;             /* longer commands; empty: nothing */
    uint8_t bytes[COPIED_BYTES];
};

/* Mostly they lie in the input one behind the other, and nothing that is long has others behind it. */
static bool copy_short(struct slowlog_copy *copy, const struct resp_slice *argv, size_t argc) {
    if (argc > COPIED_ARGUMENTS) {
        return false;
    }
    const uintptr_t from = (uintptr_t)argv[0].data;
    const uintptr_t len = (uintptr_t)argv[argc - 1].data + shown_len(argv[argc - 1].len) - from;
    if (len > COPIED_BYTES) {
        return false;
    }
    for (size_t i = 0; i < argc; i++) {
        const uintptr_t at = (uintptr_t)argv[i].data - from;
        if (at > len || shown_len(argv[i].len) > len - at) {
            return false; /* an inline command with quotes */
        }
        copy->argv[i] = argv[i];
    }
    memcpy(copy->bytes, argv[0].data, len);
    copy->from = argv[0].data;
    copy->argc = argc;
    return true;
}

void slowlog_copy(struct slowlog_copy **copy, const struct resp_slice *argv, size_t argc) {
    if (*copy == NULL) {
        *copy = calloc(1, sizeof(**copy));
        if (*copy == NULL) {
            return;
        }
    }
    if (!copy_short(*copy, argv, argc)) {
        (*copy)->argc = 0;
        (void)cut(&(*copy)->cut, argv, argc, 0); /* else it is empty */
    } else if ((*copy)->cut.cap > 0) {
        buf_free(&(*copy)->cut);
    }
}

void slowlog_copy_nothing(struct slowlog_copy *copy) {
    if (copy != NULL) {
        copy->argc = 0;
        buf_free(&copy->cut);
    }
}

void slowlog_copy_free(struct slowlog_copy **copy) {
    slowlog_copy_nothing(*copy);
    free(*copy);
    *copy = NULL;
}

/* Cuts what was copied, if that has not been done. */
static void cut_copy(struct slowlog_copy *copy) {
    for (size_t i = 0; i < copy->argc; i++) {
        copy->argv[i].data = copy->bytes + (copy->argv[i].data - copy->from);
    }
    if (copy->argc > 0) {
        (void)cut(&copy->cut, copy->argv, copy->argc, 0);
        copy->argc = 0;
    }
}

/* ---- entries -------------------------------------------------------------------------------------- */

static void write_arguments(const uint8_t *at, struct resp_writer *w) {
    char text[ARGUMENT_BYTES * SHOW_MOST_PER_BYTE + 64];
    uint32_t argc, len;
    memcpy(&argc, at, sizeof(argc));
    at += sizeof(argc);
    size_t shown = shown_count(argc);
    resp_write_array(w, shown + (shown < argc));
    for (size_t i = 0; i < shown; i++) {
        memcpy(&len, at, sizeof(len));
        at += sizeof(len);
        size_t there = shown_len(len);
        size_t shown_bytes = show_plainly(text, sizeof(text), at, there);
        at += there;
        int more = len == there ? 0
                                : snprintf(text + shown_bytes, sizeof(text) - shown_bytes,
                                           "... (%zu more bytes)", len - there);
        resp_write_bulk(w, text, shown_bytes + (size_t)more);
    }
    if (shown < argc) {
        snprintf(text, sizeof(text), "... (%zu more arguments)", argc - shown);
        resp_write_text(w, text);
    }
}

static void drop_oldest(struct slowlog *log) {
    struct slowlog_entry *entry = log->oldest;
    log->oldest = entry->newer;
    if (log->oldest == NULL) {
        log->newest = NULL;
    } else {
        log->oldest->older = NULL;
    }
    log->count--;
    free(entry);
}

static struct slowlog_entry *make_entry(const struct slowlog_fact *fact,
                                        const struct buf *arguments) {
    size_t address = strlen(fact->address) + 1, name = strlen(fact->client_name) + 1;
    size_t len = buf_len(arguments);
    struct slowlog_entry *entry = len == 0 ? NULL : malloc(sizeof(*entry) + address + name + len);
    if (entry == NULL) {
        return NULL;
    }
    *entry = (struct slowlog_entry){
        .wall_us = fact->wall_us,
        .took_us = fact->took_us,
        .address = entry->bytes,
        .client_name = entry->bytes + address,
        .arguments = (const uint8_t *)entry->bytes + address + name,
    };
    memcpy(entry->bytes, fact->address, address);
    memcpy(entry->bytes + address, fact->client_name, name);
    memcpy(entry->bytes + address + name, buf_data(arguments), len);
    return entry;
}

static void push(struct slowlog *log, struct slowlog_entry *entry) {
    entry->id = log->next_id++;
    entry->older = log->newest;
    if (log->newest == NULL) {
        log->oldest = entry;
    } else {
        log->newest->newer = entry;
    }
    log->newest = entry;
    log->count++;
}

void slowlog_add(struct slowlog *log, const struct slowlog_fact *fact, size_t most) {
    struct buf arguments = {0};
    struct slowlog_entry *entry;
    if (most == 0) {
        return;
    }
    if (fact->copy != NULL) {
        cut_copy(fact->copy);
        entry = make_entry(fact, &fact->copy->cut);
    } else {
        uint32_t hidden = secrets_of(fact->command, fact->argv, fact->argc);
        (void)cut(&arguments, fact->argv, fact->argc, hidden); /* else it is empty */
        entry = make_entry(fact, &arguments);
        buf_free(&arguments);
    }
    if (entry != NULL) {
        push(log, entry);
    }
    while (log->count > most) {
        drop_oldest(log);
    }
}

void slowlog_write(const struct slowlog *log, size_t most, struct resp_writer *w) {
    size_t count = most < log->count ? most : log->count;
    const struct slowlog_entry *entry = log->newest;
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++, entry = entry->older) {
        resp_write_array(w, 6);
        resp_write_int(w, (int64_t)entry->id);
        resp_write_int(w, (int64_t)(entry->wall_us / 1000000));
        resp_write_int(w, (int64_t)entry->took_us);
        write_arguments(entry->arguments, w);
        resp_write_text(w, entry->address);
        resp_write_text(w, entry->client_name);
    }
}

void slowlog_clear(struct slowlog *log) {
    while (log->count > 0) {
        drop_oldest(log);
    }
}
