/* The consumer groups of a stream. See stream_group.h.
 *
 * The values of the notes; a note that is too short counts as zeros:
 *
 *     cursor     generation, floor, last, entries read; then a run's tag and its mark, for each;
 *                then the number of releases, unless that is 0
 *     consumer   seen, active
 *     pending    when it was delivered, how often; then the consumer's name. Of a released entry
 *                the first number is IS_RELEASED plus its `release`
 *     owned      nothing. Its name ends with the consumer's length (4 bytes) and name, and id. Of a
 *                released entry the length is NO_CONSUMER */
#include "replication/values/stream/stream_group.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/values/elements/name_reader.h"
#include "replication/values/elements_tree.h"
#include "replication/version/bytes.h"

#define CURSOR_BYTES (8 + 2 * STREAM_ID_BYTES + 8)
#define MARK_BYTES (8 + STREAM_ID_BYTES)
#define RELEASES_BYTES 8
#define NO_CONSUMER UINT32_MAX
#define IS_RELEASED GROUP_TIMES_END_MS
#define MOST_STEPS 16    /* over the notes of one group; beyond that a search is quicker */
#define NUMBERS_BYTES 16 /* the two numbers of a consumer, or of a pending entry */

static struct stream_span notes_of(const struct stream_group *group, enum stream_note type) {
    return stream_notes(group->elements, group->name, type);
}

/* The position of a run among the state's; run_count if it is not listed. */
static uint32_t find_run(const struct stream_state *state, uint64_t tag) {
    uint32_t i = 0;
    while (i < state->run_count && state->runs[i].tag != tag) {
        i++;
    }
    return i;
}

/* ---- groups ------------------------------ */

/* Where there is no room, the least mark goes: its run has most likely been trimmed away. */
static void keep_other_mark(struct stream_group *group, struct group_mark mark) {
    struct group_mark *lowest = group->others;
    for (struct group_mark *at = group->others; at < group->others + group->other_count; at++) {
        if (at->tag == mark.tag) {
            at->id = stream_id_max(at->id, mark.id);
            return;
        }
        lowest = stream_id_compare(at->id, lowest->id) < 0 ? at : lowest;
    }
    if (group->other_count < GROUP_OTHER_MARKS) {
        group->others[group->other_count++] = mark;
    } else if (stream_id_compare(mark.id, lowest->id) > 0) {
        *lowest = mark;
    }
}

static void merge_cursor(struct stream_group *group, struct resp_slice value) {
    struct stream_id last = stream_id_get(value.data + 8 + STREAM_ID_BYTES);
    group->floor = stream_id_min(group->floor, stream_id_get(value.data + 8));
    if (stream_id_compare(last, group->last) >= 0) {
        group->last = last;
        group->entries_read = (int64_t)bytes_get_u64(value.data + CURSOR_BYTES - 8);
    }
    for (size_t at = CURSOR_BYTES; value.len - at >= MARK_BYTES; at += MARK_BYTES) {
        uint32_t run = find_run(group->state, bytes_get_u64(value.data + at));
        if (run < group->state->run_count) {
            group->marks[run] =
                stream_id_max(group->marks[run], stream_id_get(value.data + at + 8));
        } else {
            keep_other_mark(group, (struct group_mark){bytes_get_u64(value.data + at),
                                                       stream_id_get(value.data + at + 8)});
        }
    }
}

static uint64_t releases_of(struct resp_slice value) {
    return value.len > CURSOR_BYTES && (value.len - CURSOR_BYTES) % MARK_BYTES == RELEASES_BYTES
               ? bytes_get_u64(value.data + value.len - RELEASES_BYTES)
               : 0;
}

/* That of a cursor; 0 of one that is damaged. */
static uint64_t generation_of(struct resp_slice value) {
    return value.len < CURSOR_BYTES ? 0 : bytes_get_u64(value.data);
}

struct stream_group group_unread(struct elements *elements, struct resp_slice name) {
    return (struct stream_group){.elements = elements, .name = name};
}

/* group_open, where it is known which notes are its cursors. */
static bool read_group(struct elements *elements, const struct stream_state *state,
                       struct resp_slice name, struct stream_span cursors,
                       struct stream_group *out) {
    *out = (struct stream_group){.elements = elements,
                                 .state = state,
                                 .name = name,
                                 .floor = STREAM_LAST,
                                 .marks =
                                     stream_room(elements, state->run_count * sizeof *out->marks)};
    for (uint32_t i = cursors.first; i < cursors.end; i++) {
        const struct resp_slice value = elements_at(elements, i)->value;
        out->generation = most(out->generation, generation_of(value));
        out->releases = most(out->releases, releases_of(value));
    }
    for (uint32_t i = cursors.first; i < cursors.end && out->generation > 0; i++) {
        struct resp_slice value = elements_at(elements, i)->value;
        if (generation_of(value) == out->generation) {
            merge_cursor(out, value);
        }
    }
    return out->generation > 0;
}

bool group_open(struct elements *elements, const struct stream_state *state, struct resp_slice name,
                struct stream_group *out) {
    return read_group(elements, state, name, stream_notes(elements, name, NOTE_CURSOR), out);
}

/* A walk over the groups, in the order of their notes. */
struct group_walk {
    struct elements *elements;
    struct name_reader notes;
    uint32_t at;                /* the next note */
    struct resp_slice name;     /* of the group that it has come to, */
    struct stream_span cursors; /* and where these are */
};

static void begin_groups(struct elements *elements, struct group_walk *out) {
    *out = (struct group_walk){.elements = elements,
                               .notes = {.elements = elements, .end = stream_first(elements)}};
}

/* The type of the next note, and its group; NOTE_TYPES: there is none, or it is damaged. */
static enum stream_note peek_note(struct group_walk *walk, struct resp_slice *group) {
    struct resp_slice rest;
    if (walk->at >= walk->notes.end ||
        !stream_note_parse(name_reader_at(&walk->notes, walk->at), group, &rest)) {
        return NOTE_TYPES;
    }
    return (enum stream_note)least(group->data[group->len], NOTE_TYPES);
}

/* False: there is no other group. */
static bool next_group(struct group_walk *walk) {
    struct resp_slice other;
    enum stream_note type;
    for (uint32_t steps = 1; (type = peek_note(walk, &walk->name)) != NOTE_CURSOR; steps++) {
        if (walk->at++ >= walk->notes.end || elements_error(walk->elements) != RD_OK) {
            return false;
        }
        if (steps % MOST_STEPS == 0 && type > NOTE_CURSOR && type < NOTE_TYPES) {
            const uint32_t behind = stream_notes_first(walk->elements, walk->name, NOTE_TYPES);
            walk->at = (uint32_t)most(walk->at, behind);
        }
    }
    walk->cursors.first = walk->at++;
    while (peek_note(walk, &other) == NOTE_CURSOR && resp_slice_equal(other, walk->name)) {
        walk->at++;
    }
    walk->cursors.end = walk->at;
    return true;
}

uint32_t group_count_all(struct elements *elements) {
    struct group_walk walk;
    uint32_t count = 0;
    for (begin_groups(elements, &walk); next_group(&walk);) {
        count++;
    }
    return count;
}

static int compare_groups(const void *a, const void *b) {
    const struct stream_group *left = a, *right = b;
    return resp_slice_compare(left->name, right->name);
}

struct stream_group *group_list(struct elements *elements, const struct stream_state *state,
                                uint32_t *count) {
    struct group_walk walk;
    const uint32_t room = group_count_all(elements);
    struct stream_group *groups = stream_room(elements, room * sizeof *groups);
    *count = 0;
    if (groups == NULL) {
        return NULL;
    }
    for (begin_groups(elements, &walk); *count < room && next_group(&walk);) {
        *count += read_group(elements, state, walk.name, walk.cursors, &groups[*count]);
    }
    qsort(groups, *count, sizeof *groups, compare_groups);
    return groups;
}

static uint8_t *put_mark(uint8_t *at, uint64_t tag, struct stream_id id) {
    bytes_put_u64(at, tag);
    stream_id_put(at + 8, id);
    return at + MARK_BYTES;
}

void group_save(const struct stream_group *group) {
    const struct stream_state *state = group->state;
    size_t len = CURSOR_BYTES + (state->run_count + group->other_count) * MARK_BYTES +
                 (group->releases > 0 ? RELEASES_BYTES : 0);
    uint8_t *value = stream_room(group->elements, len);
    if (value == NULL || group->marks == NULL) {
        return;
    }
    bytes_put_u64(value, group->generation);
    stream_id_put(value + 8, group->floor);
    stream_id_put(value + 8 + STREAM_ID_BYTES, group->last);
    bytes_put_u64(value + CURSOR_BYTES - 8, (uint64_t)group->entries_read);
    uint8_t *at = value + CURSOR_BYTES;
    for (uint32_t i = 0; i < state->run_count; i++) {
        at = put_mark(at, state->runs[i].tag, group->marks[i]);
    }
    for (uint32_t i = 0; i < group->other_count; i++) {
        at = put_mark(at, group->others[i].tag, group->others[i].id);
    }
    if (group->releases > 0) {
        bytes_put_u64(value + len - RELEASES_BYTES, group->releases);
    }
    stream_replace_notes(group->elements, group->name, NOTE_CURSOR,
                         (struct resp_slice){value, len});
}

void group_destroy(const struct stream_group *group) {
    stream_remove_span(group->elements, notes_of(group, NOTE_OWNED));
    stream_remove_span(group->elements, notes_of(group, NOTE_PENDING));
    stream_remove_span(group->elements, notes_of(group, NOTE_CONSUMER));
    stream_remove_span(group->elements, notes_of(group, NOTE_CURSOR));
}

/* ---- the cursor ------------------------------ */

void group_rewind(struct stream_group *group, const struct stream_id *after) {
    const struct stream_state *state = group->state;
    group->generation++;
    group->other_count = 0;
    group->floor = after != NULL ? *after : STREAM_NONE;
    group->last = after != NULL ? *after : state->last;
    for (uint32_t i = 0; i < state->run_count && group->marks != NULL; i++) {
        group->marks[i] = stream_id_min(group->last, state->runs[i].last);
    }
}

void group_skip(struct stream_group *group, struct stream_id id) {
    group->floor = stream_id_max(group->floor, id);
    group->last = stream_id_max(group->last, id);
}

/* `entry` is NULL if the stream has none with that id. */
static bool is_due(const struct stream_group *group, struct stream_id id,
                   const struct element *entry) {
    const struct stream_state *state = group->state;
    uint32_t run = entry == NULL ? state->run_count : find_run(state, stream_run_of(entry));
    struct stream_id mark = run < state->run_count ? group->marks[run] : group->last;
    return stream_id_compare(id, stream_id_max(mark, group->floor)) > 0;
}

bool group_is_due(const struct stream_group *group, struct stream_id id) {
    return is_due(group, id, stream_find(group->elements, id));
}

/* An id up to which nothing is due. It is the last delivered one unless a run lags behind that. */
static struct stream_id settled_id(const struct stream_group *group) {
    struct stream_id id = group->last;
    for (uint32_t i = 0; i < group->state->run_count; i++) {
        if (stream_id_compare(group->marks[i], group->state->runs[i].last) < 0) {
            id = stream_id_min(id, stream_id_max(group->marks[i], group->state->runs[i].after));
        }
    }
    return stream_id_max(id, group->floor);
}

bool group_next_due(const struct stream_group *group, struct stream_id after,
                    struct stream_id *out) {
    const struct elements *elements = group->elements;
    uint32_t i = stream_index_after(elements, stream_id_max(after, settled_id(group)));
    for (; i < elements_count(elements) && elements_error(elements) == RD_OK; i++) {
        const struct element *entry = elements_at(elements, i);
        if (stream_id_of(entry->name, out) && is_due(group, *out, entry) &&
            !elements_is_behind_gap(elements, i)) {
            return true;
        }
    }
    return false;
}

/* True if XDEL may have removed entries from `id` on. */
static bool has_deletions(const struct stream_group *group, struct stream_id id) {
    const struct stream_id deleted = group->state->deleted;
    return stream_id_compare(deleted, stream_id_max(id, STREAM_FIRST)) >= 0 &&
           stream_length(group->elements) > 0 &&
           stream_id_compare(deleted, stream_oldest(group->elements)) >= 0;
}

/* How many entries have ever been added up to `id`. Without counting that is known only at the two
 * ends of the stream; elsewhere it is GROUP_UNKNOWN, as in Redis. */
static int64_t added_up_to(const struct stream_group *group, struct stream_id id) {
    const struct stream_state *state = group->state;
    uint32_t length = stream_length(group->elements);
    int to_last = stream_id_compare(id, state->last);
    int to_first = stream_id_compare(id, stream_oldest(group->elements));
    if (state->added == 0 || to_last == 0 || (length == 0 && to_last < 0)) {
        return (int64_t)state->added;
    }
    if (to_last > 0 || to_first > 0 || has_deletions(group, STREAM_NONE)) {
        return GROUP_UNKNOWN;
    }
    return (int64_t)(state->added - length + (to_first == 0));
}

void group_advance(struct stream_group *group, struct stream_id id) {
    const struct stream_state *state = group->state;
    const struct element *entry =
        group->elements->has_gaps ? stream_find(group->elements, id) : NULL;
    /* A mark stops at the end of its run: whatever continues the run is still to be delivered. With
     * gaps, other runs may have lower entries that have not arrived. */
    for (uint32_t i = 0; i < state->run_count; i++) {
        if (entry == NULL || state->runs[i].tag == stream_run_of(entry)) {
            group->marks[i] =
                stream_id_max(group->marks[i], stream_id_min(id, state->runs[i].last));
        }
    }
    const bool counts = group->entries_read != GROUP_UNKNOWN &&
                        stream_id_compare(group->last, stream_oldest(group->elements)) >= 0 &&
                        !has_deletions(group, group->last);
    group->entries_read =
        counts ? (int64_t)((uint64_t)group->entries_read + 1) : added_up_to(group, id);
    group->last = stream_id_max(group->last, id);
}

static int64_t count_due(const struct stream_group *group) {
    const struct elements *elements = group->elements;
    uint32_t end = stream_index_after(elements, group->last);
    int64_t count = elements_count(elements) - end;
    for (uint32_t i = stream_index_after(elements, settled_id(group));
         i < end && elements_error(elements) == RD_OK; i++) {
        count += is_due(group, stream_id_at(elements, i), elements_at(elements, i));
    }
    return count;
}

bool group_lag(const struct stream_group *group, int64_t *out) {
    const struct stream_state *state = group->state;
    if (state->forked || state->added == 0) { /* the difference of the counters would be wrong */
        *out = count_due(group);
        return true;
    }
    const uint32_t length = stream_length(group->elements);
    if (length == 0 || (stream_id_compare(group->last, stream_oldest(group->elements)) < 0 &&
                        !has_deletions(group, STREAM_NONE))) {
        *out = length; /* what was trimmed before the group has read it does not count */
        return true;
    }
    bool counted = group->entries_read != GROUP_UNKNOWN && !has_deletions(group, group->last);
    int64_t read = counted ? group->entries_read : added_up_to(group, group->last);
    *out = (int64_t)(state->added - (uint64_t)read);
    return read != GROUP_UNKNOWN;
}

/* ---- notes with two numbers ------------------------------ */

struct numbered {
    struct resp_slice key; /* the rest of its name */
    uint64_t first, second;
    struct resp_slice text; /* the rest of its value */
};

static struct numbered read_numbered(const struct element *element) {
    struct numbered note = {0};
    struct resp_slice group, value = element->value;
    (void)stream_note_parse(element->name, &group, &note.key);
    if (value.len >= NUMBERS_BYTES) {
        note.first = bytes_get_u64(value.data);
        note.second = bytes_get_u64(value.data + 8);
        note.text = (struct resp_slice){value.data + NUMBERS_BYTES, value.len - NUMBERS_BYTES};
    }
    return note;
}

static void put_numbered(const struct stream_group *group, enum stream_note type,
                         const struct numbered *note) {
    struct resp_slice name = stream_note_name(group->elements, group->name, type, note->key);
    uint8_t *value = stream_room(group->elements, NUMBERS_BYTES + note->text.len);
    if (value == NULL) {
        return;
    }
    bytes_put_u64(value, note->first);
    bytes_put_u64(value + 8, note->second);
    if (note->text.len > 0) {
        memcpy(value + NUMBERS_BYTES, note->text.data, note->text.len);
    }
    (void)elements_put(group->elements, name,
                       (struct resp_slice){value, NUMBERS_BYTES + note->text.len}, 0);
}

/* ---- pending entries ------------------------------ */

static struct resp_slice pending_name(const struct stream_group *group, struct stream_id id) {
    uint8_t bytes[STREAM_ID_BYTES];
    stream_id_put(bytes, id);
    return stream_note_name(group->elements, group->name, NOTE_PENDING,
                            (struct resp_slice){bytes, sizeof bytes});
}

static struct stream_pending read_pending(const struct element *element) {
    const struct numbered note = read_numbered(element);
    struct stream_pending pending = {
        .consumer = note.text, .delivered_ms = note.first, .deliveries = note.second};
    if (note.first / IS_RELEASED == 1) {
        pending.release = note.first - IS_RELEASED;
        pending.delivered_ms = 0;
    }
    (void)stream_id_of(note.key, &pending.id);
    return pending;
}

struct stream_span group_pending_from(const struct stream_group *group, struct stream_id id) {
    uint32_t first = elements_index(group->elements, pending_name(group, id));
    uint32_t end = stream_notes_first(group->elements, group->name, NOTE_OWNED);
    if (elements_error(group->elements) != RD_OK) {
        return (struct stream_span){0};
    }
    return (struct stream_span){first < end ? first : end, end};
}

struct stream_pending group_pending_at(const struct stream_group *group, uint32_t index) {
    return read_pending(elements_at(group->elements, index));
}

bool group_find_pending(const struct stream_group *group, struct stream_id id,
                        struct stream_pending *out) {
    const struct element *element = elements_find(group->elements, pending_name(group, id));
    if (element != NULL) {
        *out = read_pending(element);
    }
    return element != NULL;
}

struct resp_slice group_owned_name(const struct stream_group *group,
                                   const struct stream_pending *pending) {
    const struct resp_slice consumer = pending->consumer;
    const size_t len = GROUP_OWNED_LENGTH_BYTES + consumer.len + STREAM_ID_BYTES;
    uint8_t *rest = stream_room(group->elements, len);
    if (rest == NULL) {
        return (struct resp_slice){0};
    }
    bytes_put_le32(rest, pending->release != 0 ? NO_CONSUMER : (uint32_t)consumer.len);
    if (consumer.len > 0) {
        memcpy(rest + GROUP_OWNED_LENGTH_BYTES, consumer.data, consumer.len);
    }
    stream_id_put(rest + len - STREAM_ID_BYTES, pending->id);
    return stream_note_name(group->elements, group->name, NOTE_OWNED,
                            (struct resp_slice){rest, len});
}

struct stream_pending group_owned_at(const struct stream_group *group, uint32_t index) {
    const struct resp_slice name = elements_at(group->elements, index)->name;
    const struct resp_slice key = stream_note_rest(name, group->name);
    if (key.len < GROUP_OWNED_LENGTH_BYTES + STREAM_ID_BYTES) {
        return (struct stream_pending){0};
    }
    return (struct stream_pending){.id = stream_id_get(key.data + key.len - STREAM_ID_BYTES),
                                   .consumer = group_owner_in(group, name),
                                   .release = bytes_get_le32(key.data) == NO_CONSUMER};
}

static bool have_same_consumer(const struct stream_pending *a, const struct stream_pending *b) {
    return (a->release != 0) == (b->release != 0) && resp_slice_equal(a->consumer, b->consumer);
}

static void put_owned(const struct stream_group *group, const struct stream_pending *pending) {
    (void)elements_put(group->elements, group_owned_name(group, pending), resp_slice_text(""), 0);
}

static void remove_owned(const struct stream_group *group, const struct stream_pending *pending) {
    (void)elements_remove(group->elements, group_owned_name(group, pending));
}

void group_put_pending(const struct stream_group *group, const struct stream_pending *pending) {
    uint8_t id[STREAM_ID_BYTES];
    struct stream_pending old;
    stream_id_put(id, pending->id);
    const uint64_t first =
        pending->release != 0 ? IS_RELEASED + pending->release : pending->delivered_ms;
    const struct numbered note = {{id, sizeof id}, first, pending->deliveries, pending->consumer};
    if (group_find_pending(group, pending->id, &old) && !have_same_consumer(&old, pending)) {
        remove_owned(group, &old);
    }
    put_owned(group, pending);
    put_numbered(group, NOTE_PENDING, &note);
}

void group_release(struct stream_group *group, struct stream_id id, uint64_t deliveries) {
    const struct stream_pending pending = {
        .id = id, .deliveries = deliveries, .release = ++group->releases};
    group_put_pending(group, &pending);
}

static int by_turn_to_be_claimed(const void *a, const void *b) {
    const struct stream_pending *left = a, *right = b;
    const uint64_t one = left->release != 0 ? left->release : IS_RELEASED + left->delivered_ms;
    const uint64_t other = right->release != 0 ? right->release : IS_RELEASED + right->delivered_ms;
    return one != other ? (one < other ? -1 : 1) : stream_id_compare(left->id, right->id);
}

struct stream_pending *group_claimable(const struct stream_group *group, uint64_t before_ms,
                                       uint32_t *count) {
    const struct stream_span all = notes_of(group, NOTE_PENDING);
    struct buf found = {0};
    const bool is_there = elements_have_range(group->elements, all.first, all.end - all.first);
    for (uint32_t i = all.first; is_there && i < all.end; i++) {
        const struct stream_pending pending = group_pending_at(group, i);
        if (pending.release != 0 || pending.delivered_ms < before_ms) {
            elements_note(group->elements, buf_append(&found, &pending, sizeof pending));
        }
    }
    struct stream_pending *sorted = stream_room(group->elements, buf_len(&found));
    *count = sorted != NULL ? (uint32_t)(buf_len(&found) / sizeof *sorted) : 0;
    if (*count > 0) {
        memcpy(sorted, buf_data(&found), buf_len(&found));
        qsort(sorted, *count, sizeof *sorted, by_turn_to_be_claimed);
    }
    buf_free(&found);
    return sorted;
}

bool group_acknowledge(const struct stream_group *group, struct stream_id id) {
    const struct element *note = elements_find(group->elements, pending_name(group, id));
    if (note == NULL) {
        return false;
    }
    const struct resp_slice name = note->name;
    const struct stream_pending pending = read_pending(note);
    remove_owned(group, &pending);
    return elements_remove(group->elements, name);
}

/* The entry of a surplus note is written anew: a hidden claim could else show again without one. */
static void remove_surplus_owned(const struct stream_group *group, struct stream_span owned) {
    struct elements *elements = group->elements;
    struct buf claimed = {0};
    struct stream_pending pending;
    for (uint32_t i = owned.end; i > owned.first && elements_error(elements) == RD_OK; i--) {
        const struct stream_pending note = group_owned_at(group, i - 1);
        const bool is_pending = group_find_pending(group, note.id, &pending);
        if (!is_pending || !have_same_consumer(&pending, &note)) {
            elements_remove_range(elements, i - 1, 1);
            elements_note(elements,
                          buf_append(&claimed, &pending, is_pending ? sizeof pending : 0));
        }
    }
    for (size_t at = 0; at < buf_len(&claimed); at += sizeof pending) {
        memcpy(&pending, buf_data(&claimed) + at, sizeof pending);
        group_put_pending(group, &pending);
    }
    buf_free(&claimed);
}

/* With gaps the missing notes may be on their way. */
static void mend_owned(const struct stream_group *group) {
    struct elements *elements = group->elements;
    if (elements->has_gaps) {
        return;
    }
    const struct stream_span all = notes_of(group, NOTE_PENDING);
    const struct stream_span owned = {all.end,
                                      stream_notes_first(elements, group->name, NOTE_OWNED + 1)};
    if (all.end - all.first == owned.end - owned.first ||
        !elements_have_range(elements, all.first, owned.end - all.first)) {
        return;
    }
    remove_surplus_owned(group, owned);
    for (uint32_t i = all.first; i < all.end && elements_error(elements) == RD_OK; i++) {
        const struct stream_pending pending = group_pending_at(group, i);
        if (elements_find(elements, group_owned_name(group, &pending)) == NULL) {
            put_owned(group, &pending);
        }
    }
}

/* ---- consumers ------------------------------ */

static struct resp_slice consumer_name(const struct stream_group *group, struct resp_slice name) {
    return stream_note_name(group->elements, group->name, NOTE_CONSUMER, name);
}

static struct stream_consumer read_consumer(const struct element *element) {
    const struct numbered note = read_numbered(element);
    return (struct stream_consumer){
        .name = note.key, .seen_ms = note.first, .active_ms = (int64_t)note.second};
}

bool group_find_consumer(const struct stream_group *group, struct resp_slice name,
                         struct stream_consumer *out) {
    const struct element *element = elements_find(group->elements, consumer_name(group, name));
    *out = element != NULL ? read_consumer(element)
                           : (struct stream_consumer){.name = name, .active_ms = GROUP_UNKNOWN};
    return element != NULL;
}

void group_put_consumer(const struct stream_group *group, const struct stream_consumer *consumer) {
    const struct numbered note = {
        .key = consumer->name, .first = consumer->seen_ms, .second = (uint64_t)consumer->active_ms};
    put_numbered(group, NOTE_CONSUMER, &note);
    mend_owned(group);
    group_save(group);
}

struct stream_consumer group_consumer_at(const struct stream_group *group, uint32_t index) {
    return read_consumer(elements_at(group->elements, index));
}

void group_forget_consumer(const struct stream_group *group, struct resp_slice name) {
    (void)elements_remove(group->elements, consumer_name(group, name));
}
