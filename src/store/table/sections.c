/* The sections of a large table; see sections.h. */
#include "store/table/sections.h"

#include <stdlib.h>

#include "base/prefetch.h"

#define GUESSED_ROWS 8 /* of a short block that nobody has read */

void sections_drop(struct sections *sections) {
    for (size_t i = 0; i < sections->count; i++) {
        for (unsigned n = 0; n < sections->all[i].count; n++) {
            run_unref(&sections->all[i].runs[n]);
        }
    }
    free(sections->all);
    free(sections->firsts);
    *sections = (struct sections){0};
}

static enum rd_err grow(struct sections *sections) {
    const size_t cap = sections->cap == 0 ? 16 : 2 * sections->cap;
    struct section *all = realloc(sections->all, cap * sizeof *all);
    if (all == NULL) {
        return RD_ENOMEM;
    }
    sections->all = all;
    uint64_t *firsts = realloc(sections->firsts, cap * sizeof *firsts);
    if (firsts == NULL) {
        return RD_ENOMEM;
    }
    sections->firsts = firsts;
    sections->cap = cap;
    return RD_OK;
}

enum rd_err sections_add(struct sections *sections, uint64_t first, const struct section *like,
                         unsigned kept) {
    const size_t i = sections->count;
    assert(i == 0 || sections->firsts[i - 1] < first);
    if (i == sections->cap && grow(sections) != RD_OK) {
        return RD_ENOMEM;
    }
    sections->firsts[i] = i == 0 ? 0 : first;
    sections->all[i].count = 0;
    sections->count++;
    for (unsigned n = 0; n < kept; n++) {
        like->runs[n]->refs++;
        sections_add_run(sections, like->runs[n], like->garbage_bytes[n]);
    }
    return RD_OK;
}

void sections_add_run(struct sections *sections, struct sorted_run *run, uint64_t garbage_bytes) {
    struct section *section = &sections->all[sections->count - 1];
    assert(section->count < SECTION_RUNS_MOST && garbage_bytes <= run->bytes);
    section->filters[section->count] = run->filter;
    section->garbage_bytes[section->count] = garbage_bytes;
    section->runs[section->count++] = run;
}

enum rd_err sections_copy(struct sections *to, const struct sections *from) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < from->count && err == RD_OK; i++) {
        err = sections_add(to, from->firsts[i], &from->all[i], from->all[i].count);
    }
    return err;
}

enum rd_err sections_cut(struct sections *to, const struct block_map *flat, uint64_t bytes) {
    enum rd_err err = RD_OK;
    struct block_position at = {0, 0};
    const struct block_ref *ref = block_map_at(flat, at);
    assert(bytes > 0);
    while (err == RD_OK && ref != NULL) {
        struct sorted_run *run;
        if (sections_add(to, ref->first, NULL, 0) != RD_OK || run_new(&run) != RD_OK) {
            return RD_ENOMEM;
        }
        while (err == RD_OK && ref != NULL && run->bytes < bytes) {
            err = run_add(run, ref, RUN_NOTE_DUE | (ref->bytes > BLOCK_BYTES ? 1 : GUESSED_ROWS));
            at = block_map_next(flat, at);
            ref = block_map_at(flat, at);
        }
        run->last = ref == NULL ? BLOCK_LAST_PLACE : ref->first - 1;
        sections_add_run(to, run, 0);
    }
    return err;
}

size_t sections_find(const struct sections *sections, uint64_t place) {
    size_t found = 0;
    for (size_t left = sections->count; left > 1; left -= left / 2) {
        found += sections->firsts[found + left / 2] <= place ? left / 2 : 0;
    }
    return found;
}

uint64_t sections_last_place(const struct sections *sections, size_t i) {
    return i + 1 < sections->count ? sections->firsts[i + 1] - 1 : BLOCK_LAST_PLACE;
}

size_t sections_runs(const struct sections *sections) {
    size_t count = 0;
    for (size_t i = 0; i < sections->count; i++) {
        count += sections->all[i].count;
    }
    return count;
}

uint64_t section_run_bytes(const struct section *section, unsigned oldest) {
    uint64_t bytes = 0;
    for (unsigned n = oldest; n < section->count; n++) {
        bytes += section->runs[n]->bytes;
    }
    return bytes;
}

uint64_t sections_bytes(const struct sections *sections) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < sections->count; i++) {
        bytes += section_run_bytes(&sections->all[i], 0);
    }
    return bytes;
}

uint64_t sections_stored_bytes(const struct sections *sections) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < sections->count; i++) {
        for (unsigned n = 0; n < sections->all[i].count; n++) {
            bytes += sections->all[i].runs[n]->stored_bytes;
        }
    }
    return bytes;
}

bool section_lacks_due_list(const struct section *section, unsigned count) {
    bool lacks = false;
    for (unsigned n = 0; n < count; n++) {
        lacks |= run_lacks_due_list(section->runs[n]);
    }
    return lacks;
}

bool sections_list_all_due(const struct sections *sections) {
    for (size_t i = 0; i < sections->count; i++) {
        if (section_lacks_due_list(&sections->all[i], sections->all[i].count)) {
            return false;
        }
    }
    return sections->count > 0;
}

bool sections_have_due_list(const struct sections *sections) {
    for (size_t i = 0; i < sections->count; i++) {
        for (unsigned n = 0; n < sections->all[i].count; n++) {
            if (sections->all[i].runs[n]->due.count > 0) {
                return true;
            }
        }
    }
    return false;
}

void section_prefetch(const struct section *section, const struct bloom_probe *probe) {
    for (unsigned n = 0; n < section->count; n++) {
        if (section->filters[n].count > 0) {
            prefetch_to_read(bloom_bucket(&section->filters[n], probe));
        }
    }
}

int section_filter(const struct section *section, unsigned count, const struct bloom_probe *probe) {
    int n = (int)count - 1;
    while (n >= 0 && !(bloom_may_have(&section->filters[n], probe) &&
                       probe->place <= section->runs[n]->last)) {
        n--;
    }
    return n;
}

/* The newest block of the `*count` oldest runs that may have the place; NULL: none. Afterwards
 * `*count` is the number of its run. */
static const struct block_ref *next_source(const struct section *section, unsigned *count,
                                           const struct bloom_probe *probe, uint8_t *note) {
    for (int n; (n = section_filter(section, *count, probe)) >= 0;) {
        const struct sorted_run *run = section->runs[n];
        const struct block_position at = block_map_seek(&run->map, probe->place);
        const struct block_ref *ref = block_map_at(&run->map, at);
        *count = (unsigned)n;
        if (block_may_have(ref, probe->place)) {
            *note = run_note(run, at);
            return (*note & RUN_NOTE_LOST) != 0 ? NULL : ref; /* invariant 3 */
        }
    }
    return NULL;
}

void section_sources(const struct section *section, unsigned count, const struct bloom_probe *probe,
                     struct block_sources *out) {
    const struct block_ref *ref;
    uint8_t note;
    out->count = 0;
    out->has_due = false;
    while ((ref = next_source(section, &count, probe, &note)) != NULL) {
        out->refs[out->count++] = *ref;
        out->has_due |= (note & RUN_NOTE_DUE) != 0;
    }
}

void section_count_garbage(struct section *section, const struct bloom_probe *probe) {
    unsigned n = section->count;
    uint8_t note;
    const struct block_ref *ref = next_source(section, &n, probe, &note);
    if (ref != NULL) {
        const uint64_t bytes = section->garbage_bytes[n] + ref->bytes / (note & RUN_NOTE_ROWS);
        const uint64_t most = section->runs[n]->bytes;
        section->garbage_bytes[n] = bytes < most ? bytes : most;
    }
}
