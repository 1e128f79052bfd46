/* Libraries of functions in memory; see library_set.h. */
#include "server/commands/transactions/library_set.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "exec/table/transactions/function_call.h"
#include "exec/types/value.h"

/* A record is a list for the library (name, code), then one for each function: name, one byte of
 * flags, and the description if there is one. */
static enum rd_err put_list(struct buf *record, const struct resp_slice *items, size_t count) {
    uint64_t bytes = value_args_bytes(items, count);
    uint8_t *at;
    enum rd_err err = buf_reserve(record, bytes, &at);
    if (err == RD_OK) {
        value_put_args(at, items, count);
        buf_commit(record, bytes);
    }
    return err;
}

/* Copies the next list of a record, which has 2 to `most` items, to `items`. */
static enum rd_err take_list(const struct blob *record, size_t *at, struct resp_slice *items,
                             size_t most) {
    struct resp_slice *list;
    size_t count;
    enum rd_err err =
        value_take_args((struct resp_slice){record->bytes, record->len}, at, &list, &count);
    if (err != RD_OK) {
        return err;
    }
    bool right = count >= 2 && count <= most && library_is_name(list[0]);
    if (right) {
        memcpy(items, list, count * sizeof *list);
    }
    free(list);
    return right ? RD_OK : RD_EREFUSED;
}

/* ---- adding ---------------------------------------------------------------------------------- */

static void free_library(struct library *library) {
    blob_unref(library->record);
    free(library->functions);
}

static enum rd_err read_functions(struct library *library, size_t at) {
    struct buf functions = {0};
    enum rd_err err = RD_OK;
    do {
        struct resp_slice items[3] = {{0}};
        err = take_list(library->record, &at, items, 3);
        if (err == RD_OK && items[1].len != 1) {
            err = RD_EREFUSED;
        }
        if (err == RD_OK) {
            const struct library_function function = {items[0], items[2], items[1].data[0]};
            err = buf_append(&functions, &function, sizeof function);
        }
    } while (err == RD_OK && at < library->record->len);
    if (err == RD_OK && (library->functions = malloc(buf_len(&functions))) == NULL) {
        err = RD_ENOMEM;
    }
    if (err == RD_OK) {
        memcpy(library->functions, buf_data(&functions), buf_len(&functions));
        library->function_count = buf_len(&functions) / sizeof *library->functions;
    }
    buf_free(&functions);
    return err;
}

static enum rd_err make_room(struct library_set *set) {
    if (set->count < set->capacity) {
        return RD_OK;
    }
    size_t capacity = 2 * set->capacity + 4;
    struct library *libraries = realloc(set->libraries, capacity * sizeof *libraries);
    if (libraries == NULL) {
        return RD_ENOMEM;
    }
    set->libraries = libraries;
    set->capacity = capacity;
    return RD_OK;
}

enum rd_err library_set_add(struct library_set *set, struct resp_slice record) {
    struct library library = {0};
    struct resp_slice head[2] = {{0}};
    size_t at = 0;
    enum rd_err err = make_room(set);
    err = err != RD_OK ? err : blob_new(record.data, record.len, &library.record);
    err = err != RD_OK ? err : take_list(library.record, &at, head, 2);
    err = err != RD_OK ? err : read_functions(&library, at);
    if (err != RD_OK) {
        free_library(&library);
        return err;
    }
    library.name = head[0];
    library.code = head[1];
    function_call_name_library(library.code, library.sent_name);
    set->libraries[set->count++] = library;
    set->bytes += record.len;
    return RD_OK;
}

/* ---- loading --------------------------------------------------------------------------------- */

struct loading {
    const struct library_loader *loader;
    struct buf record;
    uint64_t other_bytes; /* that the set has already */
    size_t function_count;
};

static enum rd_err note_function(void *arg, const struct library_function *function) {
    struct loading *loading = arg;
    const uint8_t flags = (uint8_t)function->flags;
    const struct resp_slice items[] = {function->name, {&flags, 1}, function->description};
    size_t count = function->description.data != NULL ? 3 : 2;
    if (loading->other_bytes + buf_len(&loading->record) + value_args_bytes(items, count) >
        loading->loader->most_bytes) {
        return RD_ETOOLARGE;
    }
    loading->function_count++;
    return put_list(&loading->record, items, count);
}

static void write_log(void *arg, int level, struct resp_slice text) {
    const struct library_loader *loader = ((const struct loading *)arg)->loader;
    loader->log(loader->log_arg, level, text);
}

enum rd_err library_set_load(struct library_set *set, struct library_loader *loader,
                             struct resp_slice code, struct buf *error) {
    struct library_header header;
    char wrong[SCRIPT_WRONG_BYTES];
    if (!library_read_header(code, &header, wrong)) {
        return buf_printf(error, "-%s\r\n", wrong);
    }
    if (loader->used_cpu_us >= loader->most_cpu_us) {
        return buf_printf(error, "-ERR FUNCTION LOAD timeout\r\n");
    }
    struct loading loading = {.loader = loader, .other_bytes = set->bytes};
    const struct script_order order = {
        .body = code, .proto = 2, .most_cpu = loader->most_cpu_us, .used_cpu = loader->used_cpu_us};
    const struct script_host host = {.arg = &loading, .log = write_log};
    const struct resp_slice head[] = {header.name, code};
    uint64_t begun_us = script_cpu_us(loader->engine);
    enum rd_err err = put_list(&loading.record, head, 2);
    err = err != RD_OK ? err : library_load(loader->engine, &order, &host, note_function, error);
    loader->used_cpu_us += script_cpu_us(loader->engine) - begun_us;
    if (err == RD_OK && buf_len(error) == 0) {
        err = loading.function_count == 0 ? buf_printf(error, "-ERR No functions registered\r\n")
                                          : library_set_add(set, resp_slice_of(&loading.record));
    }
    buf_free(&loading.record);
    return err;
}

/* ---- looking up ------------------------------------------------------------------------------ */

static int compare_libraries(const void *a, const void *b) {
    return resp_slice_compare(((const struct library *)a)->name, ((const struct library *)b)->name);
}

/* Orders names whatever their case. One of them is a function's, so it has no zero byte. */
static int compare_names(struct resp_slice a, struct resp_slice b) {
    if (a.len != b.len) {
        return a.len < b.len ? -1 : 1;
    }
    return strncasecmp((const char *)a.data, (const char *)b.data, a.len);
}

static int compare_entries(const void *a, const void *b) {
    const struct library_entry *left = a, *right = b;
    int order = compare_names(left->function->name, right->function->name);
    return order != 0 ? order : compare_libraries(left->library, right->library);
}

enum rd_err library_set_index(struct library_set *set) {
    size_t count = 0;
    for (size_t i = 0; i < set->count; i++) {
        count += set->libraries[i].function_count;
    }
    struct library_entry *entries = malloc((count + 1) * sizeof *entries);
    if (entries == NULL) {
        return RD_ENOMEM;
    }
    if (set->count > 0) {
        qsort(set->libraries, set->count, sizeof *set->libraries, compare_libraries);
    }
    free(set->entries);
    set->entries = entries;
    set->entry_count = count;
    for (size_t i = 0; i < set->count; i++) {
        const struct library *library = &set->libraries[i];
        for (size_t j = 0; j < library->function_count; j++) {
            *entries++ = (struct library_entry){library, &library->functions[j]};
        }
    }
    qsort(set->entries, count, sizeof *set->entries, compare_entries);
    return RD_OK;
}

const struct library *library_set_find(const struct library_set *set, struct resp_slice name) {
    const struct library wanted = {.name = name};
    return set->count == 0
               ? NULL
               : bsearch(&wanted, set->libraries, set->count, sizeof wanted, compare_libraries);
}

const struct library_entry *library_set_function(const struct library_set *set,
                                                 struct resp_slice name) {
    size_t low = 0, high = set->entry_count;
    while (low < high) { /* not bsearch, which finds any of several */
        size_t middle = (low + high) / 2;
        if (compare_names(set->entries[middle].function->name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    bool found =
        low < set->entry_count && compare_names(set->entries[low].function->name, name) == 0;
    return found ? &set->entries[low] : NULL;
}

const struct library_entry *library_set_duplicate(const struct library_set *set) {
    for (size_t i = 1; i < set->entry_count; i++) {
        if (compare_names(set->entries[i - 1].function->name, set->entries[i].function->name) ==
            0) {
            return &set->entries[i];
        }
    }
    return NULL;
}

void library_set_clear(struct library_set *set) {
    for (size_t i = 0; i < set->count; i++) {
        free_library(&set->libraries[i]);
    }
    free(set->libraries);
    free(set->entries);
    *set = (struct library_set){0};
}
