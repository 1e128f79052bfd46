/* Lines of those who wait. See wait_lines.h.
 *
 * Invariants: a line is there as long as somebody stands in it; it is due exactly if it is in the
 * list of one who does, or in lines->left. */
#define HASH_NONFATAL_OOM 1 /* without memory nobody is added */
#include "server/clients/common/wait_lines.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "base/hash.h"

static unsigned hash_of(const struct wait_lines *lines, struct resp_slice key) {
    return (unsigned)hash_xxh64(key.data, key.len, lines->seed);
}

struct wait_line *wait_lines_find(const struct wait_lines *lines, enum kind kind,
                                  struct resp_slice key) {
    struct wait_line *line = NULL, *table = kind == KIND_ZSET ? lines->zsets : lines->lists;
    HASH_FIND_BYHASHVALUE(hh, table, key.data, key.len, hash_of(lines, key), line);
    return line;
}

static struct wait_line *add_line(struct wait_lines *lines, enum kind kind, struct resp_slice key,
                                  uint64_t now_us) {
    struct wait_line *line = calloc(1, sizeof(*line) + key.len);
    if (line == NULL) {
        return NULL;
    }
    uint8_t *bytes = (uint8_t *)(line + 1);
    if (key.len > 0) {
        memcpy(bytes, key.data, key.len);
    }
    line->key = (struct resp_slice){bytes, key.len};
    line->kind = kind;
    line->looked_us = now_us;
    struct wait_line **table = kind == KIND_ZSET ? &lines->zsets : &lines->lists;
    HASH_ADD_KEYPTR_BYHASHVALUE(hh, *table, line->key.data, line->key.len, hash_of(lines, key),
                                line);
    if (line->hh.tbl == NULL) {
        free(line);
        return NULL;
    }
    DL_APPEND(lines->oldest, line);
    lines->line_count++;
    return line;
}

static void remove_line(struct wait_lines *lines, struct wait_line *line) {
    struct wait_line **table = line->kind == KIND_ZSET ? &lines->zsets : &lines->lists;
    HASH_DEL(*table, line);
    DL_DELETE(lines->oldest, line);
    lines->line_count--;
    free(line);
}

/* ---- coming and going ------------------------------ */

static bool stands_in(const struct wait_call *waiter, const struct wait_line *line) {
    return line->first != NULL && line->first->prev->waiter == waiter; /* the last one */
}

struct wait_call *wait_lines_join(struct wait_lines *lines, enum kind kind,
                                  const struct resp_slice *keys, size_t count, void *owner,
                                  uint64_t now_us) {
    struct wait_call *waiter = calloc(1, sizeof(*waiter) + count * sizeof(waiter->places[0]));
    if (waiter == NULL) {
        return NULL;
    }
    waiter->owner = owner;
    waiter->since_us = now_us;
    DL_APPEND(lines->waiters, waiter);
    lines->waiter_count++;
    for (size_t i = 0; i < count; i++) {
        struct wait_line *line = wait_lines_find(lines, kind, keys[i]);
        if (line != NULL && stands_in(waiter, line)) {
            continue;
        }
        if (line == NULL) {
            line = add_line(lines, kind, keys[i], now_us);
        }
        if (line == NULL) {
            wait_lines_leave(lines, waiter, NULL, NULL);
            return NULL;
        }
        struct wait_place *place = &waiter->places[waiter->count++];
        place->line = line;
        place->waiter = waiter;
        DL_APPEND(line->first, place);
    }
    return waiter;
}

size_t wait_lines_bytes(const struct wait_call *waiter) {
    size_t bytes = sizeof(*waiter);
    for (size_t i = 0; i < waiter->count; i++) {
        /* Others may share the line: each has to be able to pay for it. */
        bytes +=
            sizeof(waiter->places[i]) + sizeof(struct wait_line) + waiter->places[i].line->key.len;
    }
    return bytes;
}

/* Nobody is to look after a due line any more. */
static void take_from(struct wait_lines *lines, struct wait_line *line) {
    struct wait_line **list = line->due_of != NULL ? &line->due_of->due : &lines->left;
    assert(line->due);
    DL_DELETE2(*list, line, due_prev, due_next);
    line->due_of = NULL;
}

static void leave_line(struct wait_lines *lines, struct wait_place *place,
                       void (*passed)(void *arg, const struct wait_line *line), void *arg) {
    struct wait_line *line = place->line;
    DL_DELETE(line->first, place);
    bool last = line->first == NULL;
    if (line->due && (last || line->due_of == place->waiter)) {
        take_from(lines, line);
        if (!last) {
            DL_APPEND2(lines->left, line, due_prev, due_next);
        } else if (passed != NULL) {
            passed(arg, line);
        }
    }
    if (last) {
        remove_line(lines, line);
    }
}

void wait_lines_leave(struct wait_lines *lines, struct wait_call *waiter,
                      void (*passed)(void *arg, const struct wait_line *line), void *arg) {
    for (size_t i = 0; i < waiter->count; i++) {
        leave_line(lines, &waiter->places[i], passed, arg);
    }
    assert(waiter->due == NULL);
    DL_DELETE(lines->waiters, waiter);
    lines->waiter_count--;
    free(waiter);
}

/* ---- whose turn it is ------------------------------ */

struct wait_call *wait_line_idle(const struct wait_line *line) {
    struct wait_place *place;
    DL_FOREACH(line->first, place) {
        if (!place->waiter->busy) {
            return place->waiter;
        }
    }
    return NULL;
}

const struct wait_call *wait_line_behind(const struct wait_line *line) {
    const struct wait_place *place = line->first;
    while (place != NULL && place->waiter->busy && place->waiter->line == line) {
        place = place->next;
    }
    return place == NULL ? NULL : place->waiter;
}

void wait_line_make_due(struct wait_lines *lines, struct wait_line *line,
                        struct wait_call *waiter) {
    wait_line_take(lines, line);
    line->due = true;
    line->due_of = waiter;
    DL_APPEND2(waiter->due, line, due_prev, due_next);
}

void wait_line_take(struct wait_lines *lines, struct wait_line *line) {
    if (line->due) {
        take_from(lines, line);
        line->due = false;
    }
}

void wait_line_note_look(struct wait_lines *lines, struct wait_line *line, uint64_t now_us) {
    line->looked_us = now_us;
    DL_DELETE(lines->oldest, line);
    DL_APPEND(lines->oldest, line);
}

void wait_line_hasten_look(struct wait_lines *lines, struct wait_line *line) {
    line->looked_us = 0;
    DL_DELETE(lines->oldest, line);
    DL_PREPEND(lines->oldest, line);
}

void wait_lines_check(const struct wait_lines *lines) {
    size_t waiters = 0, count = 0, places = 0, standing = 0, due = 0, owed = 0;
    const struct wait_call *waiter;
    const struct wait_line *line;
    const struct wait_place *place;
    DL_FOREACH(lines->waiters, waiter) {
        waiters++;
        places += waiter->count;
        DL_FOREACH2(waiter->due, line, due_next) {
            assert(line->due && line->due_of == waiter);
            owed++;
        }
    }
    DL_FOREACH2(lines->left, line, due_next) {
        assert(line->due && line->due_of == NULL);
        owed++;
    }
    DL_FOREACH(lines->oldest, line) {
        assert(line->first != NULL && wait_lines_find(lines, line->kind, line->key) == line);
        count++;
        due += line->due;
        DL_FOREACH(line->first, place) {
            assert(place->line == line);
            standing++;
        }
    }
    assert(waiters == lines->waiter_count && count == lines->line_count);
    assert(places == standing && due == owed);
}
