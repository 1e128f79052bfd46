/* A manifest and the indexes of its runs, as if their checksums were right: what is accepted is in
 * order, can be searched, and can be written and read again. So are the blocks of due lists.
 *
 * The input is the manifest's length, whether to salvage, the manifest, and then the file of
 * blocks, in which a unit is one byte. */
#include "store/table/manifest.h"

#include <assert.h>
#include <string.h>

#include "resp/slice.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct resp_slice file;

static enum rd_err read_run(void *arg, const struct block_ref *index, struct sorted_run **out) {
    (void)arg;
    return (size_t)index->unit + index->bytes > file.len
               ? RD_ECORRUPT
               : run_decode(file.data + index->unit, index->bytes, out);
}

static void read_due_block(const struct block_ref *ref) {
    if ((size_t)ref->unit + ref->bytes > file.len) {
        return;
    }
    struct due_reader reader = {.rest = {file.data + ref->unit, ref->bytes}};
    struct due_point last = {0};
    while (due_reader_next(&reader) == RD_OK) {
        uint8_t tail[DUE_TAIL_MOST];
        const size_t len = (size_t)(due_entry_put_tail(&reader.entry, tail) - tail);
        assert(memcmp(tail, reader.rest.data - len, len) == 0);
        assert(!due_point_before(reader.entry.point, last) && reader.count <= DUE_BLOCK_ENTRIES);
        last = reader.entry.point;
    }
}

static void must_have_whole_parts(const struct due_list *list) {
    size_t end = 0;
    while (end < list->count) {
        end += list->blocks[end].left;
    }
    assert(end == list->count);
    for (size_t i = 0; i < list->count; i++) {
        read_due_block(&list->blocks[i].ref);
    }
}

static void must_be_sound(struct sections *sections, size_t i, const struct sorted_run *run) {
    const struct bloom_probe probe = bloom_probe(run->last);
    struct block_sources sources;
    struct buf index = {0};
    block_map_check(&run->map);
    must_have_whole_parts(&run->due);
    assert(sections_find(sections, run->map.spans[0].first) == i);
    assert(sections_find(sections, run->last) == i);
    section_sources(&sections->all[i], sections->all[i].count, &probe, &sources);
    section_count_garbage(&sections->all[i], &probe);
    enum rd_err err = run_encode(run, &index);
    assert(err == RD_OK && buf_len(&index) == run->index.bytes);
    assert(memcmp(file.data + run->index.unit, buf_data(&index), buf_len(&index)) == 0);
    buf_free(&index);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct sections sections = {0}, again = {0};
    struct buf manifest = {0};
    if (size < 2 || size - 2 < data[0]) {
        return 0;
    }
    const struct manifest_source source = {read_run, NULL, data[1] % 2 == 1};
    file = (struct resp_slice){data + 2 + data[0], size - 2 - data[0]};
    enum rd_err err = manifest_decode(data + 2, data[0], &source, &sections);
    assert(err == RD_OK || (err == RD_ECORRUPT && sections.count == 0));
    for (size_t i = 0; i < sections.count; i++) {
        for (unsigned n = 0; n < sections.all[i].count; n++) {
            must_be_sound(&sections, i, sections.all[i].runs[n]);
        }
    }
    err = manifest_encode(&sections, &manifest);
    assert(err == RD_OK);
    err = manifest_decode(buf_data(&manifest), buf_len(&manifest), &source, &again);
    assert(err == RD_OK && again.count == sections.count);
    assert(sections_bytes(&again) == sections_bytes(&sections));
    sections_drop(&again);
    sections_drop(&sections);
    buf_free(&manifest);
    return 0;
}
