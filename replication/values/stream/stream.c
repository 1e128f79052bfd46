/* Streams as elements. See stream.h.
 *
 * Invariant: the state lists the run of every entry, and a run's `last` is not below the id of any
 * of its entries. Only a DEL or an expiry that is concurrent with a write can break this; an entry
 * of an unlisted run is then judged by its id alone. */
#include "replication/values/stream/stream.h"

#include <string.h>

#include "base/hash.h"
#include "replication/version/codec.h"

#define TAG_BYTES 8
#define STATE_BYTES (2 * STREAM_ID_BYTES + 8 + 1) /* last, deleted, added, flags; then the runs */
#define RUN_BYTES (TAG_BYTES + 8 + STREAM_ID_BYTES)
#define LONG_RUN_BYTES (RUN_BYTES + STREAM_ID_BYTES) /* with `after` */
#define NO_GROUP ((struct resp_slice){0})

enum { STATE_IS_FORKED = 1, STATE_HAS_LONG_RUNS = 2 /* not in states of release 0.2.0 */ };

/* ---- ids ------------------------------ */

int stream_id_compare(struct stream_id a, struct stream_id b) {
    if (a.ms != b.ms) {
        return a.ms < b.ms ? -1 : 1;
    }
    return a.seq < b.seq ? -1 : a.seq > b.seq;
}

struct stream_id stream_id_max(struct stream_id a, struct stream_id b) {
    return stream_id_compare(a, b) > 0 ? a : b;
}

struct stream_id stream_id_min(struct stream_id a, struct stream_id b) {
    return stream_id_compare(a, b) < 0 ? a : b;
}

bool stream_id_next(struct stream_id *id) {
    if (++id->seq == 0) {
        id->ms++;
    }
    return id->ms != 0 || id->seq != 0;
}

bool stream_id_previous(struct stream_id *id) {
    if (id->seq-- == 0) {
        return id->ms-- != 0;
    }
    return true;
}

struct stream_id stream_id_get(const uint8_t *bytes) {
    return (struct stream_id){bytes_get_u64(bytes), bytes_get_u64(bytes + 8)};
}

void stream_id_put(uint8_t *at, struct stream_id id) {
    bytes_put_u64(at, id.ms);
    bytes_put_u64(at + 8, id.seq);
}

bool stream_id_of(struct resp_slice name, struct stream_id *out) {
    if (name.len != STREAM_ID_BYTES) {
        return false;
    }
    *out = stream_id_get(name.data);
    return true;
}

bool stream_id_new(const struct elements *elements, struct stream_id last, uint64_t now_ms,
                   struct stream_id *out) {
    uint64_t some = hash_xxh64(&elements->unique, sizeof elements->unique, last.seq) & UINT32_MAX;
    if (now_ms > last.ms) {
        *out = (struct stream_id){now_ms, some};
        return true;
    }
    *out = last;
    if (last.seq < UINT64_MAX - UINT32_MAX) {
        out->seq += some;
    }
    return stream_id_next(out);
}

/* ---- notes ------------------------------ */

void *stream_room(struct elements *elements, size_t bytes) {
    void *room = arena_calloc(&elements->bytes, 1, bytes);
    elements->effort.bytes += bytes;
    if (room == NULL && elements->err == RD_OK) {
        elements->err = RD_ENOMEM;
    }
    return room;
}

struct resp_slice stream_note_name(struct elements *elements, struct resp_slice group,
                                   enum stream_note type, struct resp_slice rest) {
    size_t len = STREAM_NOTE_HEAD_BYTES + group.len + 1 + rest.len;
    uint8_t *name = stream_room(elements, len);
    if (name == NULL) {
        return (struct resp_slice){0};
    }
    bytes_put_u64(name + STREAM_NOTE_HEAD_BYTES - 8, (uint32_t)group.len);
    uint8_t *at = put_bytes(name + STREAM_NOTE_HEAD_BYTES, group);
    *at++ = (uint8_t)type;
    put_bytes(at, rest);
    return (struct resp_slice){name, len};
}

bool stream_note_parse(struct resp_slice name, struct resp_slice *group, struct resp_slice *rest) {
    if (name.len <= STREAM_NOTE_HEAD_BYTES) {
        return false;
    }
    uint64_t len = bytes_get_u64(name.data + STREAM_NOTE_HEAD_BYTES - 8);
    if (len >= name.len - STREAM_NOTE_HEAD_BYTES) {
        return false;
    }
    *group = (struct resp_slice){name.data + STREAM_NOTE_HEAD_BYTES, len};
    *rest = (struct resp_slice){group->data + len + 1, name.len - STREAM_NOTE_HEAD_BYTES - len - 1};
    return true;
}

uint32_t stream_notes_first(struct elements *elements, struct resp_slice group,
                            enum stream_note type) {
    if (group.len == 0 && type == NOTE_STATE) { /* no name is lower */
        return 0;
    }
    const struct resp_slice none = {0};
    return elements_index(elements, stream_note_name(elements, group, type, none));
}

struct stream_span stream_notes(struct elements *elements, struct resp_slice group,
                                enum stream_note type) {
    struct stream_span span = {.first = stream_notes_first(elements, group, type)};
    span.end = stream_notes_first(elements, group, (enum stream_note)(type + 1));
    return elements_error(elements) == RD_OK ? span : (struct stream_span){0};
}

void stream_remove_span(struct elements *elements, struct stream_span span) {
    elements_remove_range(elements, span.first, span.end - span.first);
}

void stream_replace_notes(struct elements *elements, struct resp_slice group, enum stream_note type,
                          struct resp_slice value) {
    uint8_t unique[8];
    bytes_put_u64(unique, elements->unique);
    const struct resp_slice name =
        stream_note_name(elements, group, type, (struct resp_slice){unique, sizeof unique});
    const struct stream_span old = stream_notes(elements, group, type);
    /* The commands of one write all use this name, and a put replaces it in place. */
    if (old.end - old.first != 1 || !resp_slice_equal(elements_at(elements, old.first)->name, name))
        stream_remove_span(elements, old);
    (void)elements_put(elements, name, value, 0);
}

/* ---- entries ------------------------------ */

uint32_t stream_index(const struct elements *elements, struct stream_id id) {
    uint8_t name[STREAM_ID_BYTES];
    stream_id_put(name, stream_id_max(id, STREAM_FIRST));
    return elements_index(elements, (struct resp_slice){name, sizeof name});
}

uint32_t stream_index_after(const struct elements *elements, struct stream_id id) {
    return stream_id_next(&id) ? stream_index(elements, id) : elements_count(elements);
}

uint32_t stream_first(const struct elements *elements) {
    return stream_index(elements, STREAM_FIRST);
}

uint32_t stream_length(const struct elements *elements) {
    return elements_count(elements) - stream_first(elements);
}

struct stream_id stream_id_at(const struct elements *elements, uint32_t index) {
    struct stream_id id = STREAM_NONE;
    (void)stream_id_of(elements_at(elements, index)->name, &id);
    return id;
}

struct stream_id stream_oldest(const struct elements *elements) {
    uint32_t first = stream_first(elements);
    return first < elements_count(elements) ? stream_id_at(elements, first) : STREAM_NONE;
}

const struct element *stream_find(const struct elements *elements, struct stream_id id) {
    uint8_t name[STREAM_ID_BYTES];
    stream_id_put(name, id);
    return elements_find(elements, (struct resp_slice){name, sizeof name});
}

uint64_t stream_run_of(const struct element *entry) {
    const struct resp_slice value = entry->value;
    return value.len < TAG_BYTES ? 0 : bytes_get_u64(value.data + value.len - TAG_BYTES);
}

bool stream_has_grown(const struct elements *elements) {
    const struct element *last = elements_last_put(elements);
    return last != NULL && last->name.len == STREAM_ID_BYTES;
}

bool stream_remove(struct elements *elements, struct stream_id id) {
    const struct element *entry = stream_find(elements, id);
    return entry != NULL && elements_remove(elements, entry->name);
}

bool stream_strings_next(struct stream_strings *strings, struct resp_slice *out) {
    if (strings->left == 0 || !take_string(&strings->rest, out)) {
        return false;
    }
    strings->left--;
    return true;
}

bool stream_strings_open(struct resp_slice value, struct stream_strings *out) {
    struct resp_slice string;
    *out = (struct stream_strings){.value = value, .rest = value};
    if (!take_number(&out->rest, &out->left)) {
        return false;
    }
    struct stream_strings trial = *out;
    while (stream_strings_next(&trial, &string)) {
    }
    return trial.left == 0;
}

/* ---- runs ------------------------------ */

static bool has_entries(const struct elements *elements, const struct stream_run *run) {
    uint32_t first = stream_index_after(elements, run->after);
    for (uint32_t i = stream_index_after(elements, run->last);
         i > first && elements_error(elements) == RD_OK; i--) {
        if (stream_run_of(elements_at(elements, i - 1)) == run->tag) {
            return true;
        }
    }
    return false;
}

/* The run that this writer continues, or a new one. Runs without entries are forgotten whenever a
 * new one begins, so the state never has more runs than the stream has had entries at one time.
 * Not while there are gaps, in which their entries may be. */
static struct stream_run *choose_run(const struct elements *elements, struct stream_state *state) {
    /* A write that continues no earlier one still has one run for all the entries that it adds. */
    const uint64_t writer = elements->writer != 0 ? elements->writer : elements->unique;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < state->run_count && writer != 0; i++) {
        if (state->runs[i].writer == writer) {
            return &state->runs[i];
        }
    }
    for (uint32_t i = 0; i < state->run_count; i++) {
        if (elements->has_gaps || has_entries(elements, &state->runs[i])) {
            state->runs[kept++] = state->runs[i];
        }
    }
    state->run_count = kept + 1;
    state->runs[kept] = (struct stream_run){
        .tag = hash_xxh64(&elements->unique, sizeof elements->unique, state->added),
        .writer = writer,
        .after = state->last};
    return &state->runs[kept];
}

void stream_add(struct elements *elements, struct stream_state *state, struct stream_id id,
                const struct resp_slice *strings, size_t count) {
    size_t most = STREAM_ID_BYTES + VARINT_MAX_BYTES + TAG_BYTES;
    for (size_t i = 0; i < count; i++) {
        most += VARINT_MAX_BYTES + strings[i].len;
    }
    uint8_t *name = stream_room(elements, most);
    if (name == NULL || state->runs == NULL) {
        return;
    }
    /* `runs` has room for one more only: further entries of the same call continue that one. */
    if (state->adding == NULL) {
        state->adding = choose_run(elements, state);
    }
    state->adding->last = state->last = id;
    state->added++;
    stream_id_put(name, id);
    uint8_t *value = name + STREAM_ID_BYTES, *at = put_number(value, count);
    for (size_t i = 0; i < count; i++) {
        at = put_string(at, strings[i]);
    }
    bytes_put_u64(at, state->adding->tag);
    (void)elements_put(elements, (struct resp_slice){name, STREAM_ID_BYTES},
                       (struct resp_slice){value, (size_t)(at - value) + TAG_BYTES}, 0);
}

/* ---- the state ------------------------------ */

/* `earlier`: so many runs came from other notes, and may be the same run. */
static void merge_run(struct stream_state *state, uint32_t earlier, const uint8_t *bytes,
                      bool is_long) {
    const struct stream_run run = {bytes_get_u64(bytes), bytes_get_u64(bytes + TAG_BYTES),
                                   stream_id_get(bytes + TAG_BYTES + 8),
                                   is_long ? stream_id_get(bytes + RUN_BYTES) : STREAM_NONE};
    for (uint32_t i = 0; i < earlier; i++) {
        struct stream_run *same = &state->runs[i];
        if (same->tag == run.tag) {
            same->last = stream_id_max(same->last, run.last);
            same->after = stream_id_min(same->after, run.after);
            same->writer = same->writer == run.writer ? run.writer : 0;
            return;
        }
    }
    state->runs[state->run_count++] = run;
}

static void merge_state(struct stream_state *state, struct resp_slice value) {
    uint64_t added = bytes_get_u64(value.data + 2 * STREAM_ID_BYTES);
    uint32_t earlier = state->run_count;
    state->last = stream_id_max(state->last, stream_id_get(value.data));
    state->deleted = stream_id_max(state->deleted, stream_id_get(value.data + STREAM_ID_BYTES));
    state->added = added > state->added ? added : state->added;
    const bool is_long = (value.data[STATE_BYTES - 1] & STATE_HAS_LONG_RUNS) != 0;
    const size_t run_bytes = is_long ? LONG_RUN_BYTES : RUN_BYTES;
    state->forked |= (value.data[STATE_BYTES - 1] & STATE_IS_FORKED) != 0;
    for (size_t at = STATE_BYTES; value.len - at >= run_bytes; at += run_bytes) {
        merge_run(state, earlier, value.data + at, is_long);
    }
}

struct stream_state stream_state(struct elements *elements) {
    const struct stream_span notes = stream_notes(elements, NO_GROUP, NOTE_STATE);
    struct stream_state state = {.forked = notes.end - notes.first > 1};
    size_t most = 1;
    for (uint32_t i = notes.first; i < notes.end; i++) {
        most += elements_at(elements, i)->value.len / RUN_BYTES;
    }
    state.runs = stream_room(elements, most * sizeof *state.runs);
    for (uint32_t i = notes.first; i < notes.end && elements_error(elements) == RD_OK; i++) {
        struct resp_slice value = elements_at(elements, i)->value;
        if (value.len >= STATE_BYTES) {
            merge_state(&state, value);
        }
    }
    /* What one side has written may have outlived its state. */
    const uint32_t others = elements_count(elements) - notes.end;
    if (others > 0) {
        state.last = stream_id_max(state.last, stream_id_at(elements, notes.end + others - 1));
    }
    if (others > state.added) {
        const uint32_t length = stream_length(elements);
        state.added = state.added > length ? state.added : length;
    }
    return state;
}

void stream_set_state(struct elements *elements, const struct stream_state *state) {
    size_t len = STATE_BYTES + state->run_count * LONG_RUN_BYTES;
    uint8_t *value = stream_room(elements, len);
    if (value == NULL) {
        return;
    }
    stream_id_put(value, state->last);
    stream_id_put(value + STREAM_ID_BYTES, state->deleted);
    bytes_put_u64(value + 2 * STREAM_ID_BYTES, state->added);
    value[STATE_BYTES - 1] = (uint8_t)((state->forked ? STATE_IS_FORKED : 0) | STATE_HAS_LONG_RUNS);
    for (uint32_t i = 0; i < state->run_count; i++) {
        uint8_t *at = value + STATE_BYTES + i * LONG_RUN_BYTES;
        bytes_put_u64(at, state->runs[i].tag);
        bytes_put_u64(at + TAG_BYTES, state->runs[i].writer);
        stream_id_put(at + TAG_BYTES + 8, state->runs[i].last);
        stream_id_put(at + RUN_BYTES, state->runs[i].after);
    }
    stream_replace_notes(elements, NO_GROUP, NOTE_STATE, (struct resp_slice){value, len});
}

void stream_end_runs(struct stream_state *state) {
    for (uint32_t i = 0; i < state->run_count; i++) {
        state->runs[i].writer = 0;
    }
}
