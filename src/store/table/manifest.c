/* Which runs each section has; see manifest.h. */
#include "store/table/manifest.h"

#include "replication/version/bytes.h"

enum { SECTION_FIRST, SECTION_RUNS, SECTION_NUMBERS };
enum { RUN_CHECKSUM, RUN_LEN, RUN_UNIT, RUN_GARBAGE, RUN_LOST, RUN_NUMBERS };

static enum rd_err put(struct buf *out, const uint64_t *numbers, size_t count) {
    uint8_t *to;
    enum rd_err err = buf_reserve(out, 8 * count, &to);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        bytes_put_u64(to + 8 * i, numbers[i]);
        buf_commit(out, 8);
    }
    return err;
}

static enum rd_err put_run(struct buf *out, const struct sorted_run *run, uint64_t garbage_bytes) {
    const uint8_t *notes = buf_data(&run->notes);
    const size_t blocks = run->has_lost ? buf_len(&run->notes) : 0;
    uint64_t numbers[RUN_NUMBERS] = {
        [RUN_CHECKSUM] = run->index.checksum,
        [RUN_LEN] = run->index.bytes,
        [RUN_UNIT] = run->index.unit,
        [RUN_GARBAGE] = garbage_bytes,
    };
    assert(run->index.bytes > 0);
    for (size_t i = 0; i < blocks; i++) {
        numbers[RUN_LOST] += (notes[i] & RUN_NOTE_LOST) != 0;
    }
    enum rd_err err = put(out, numbers, RUN_NUMBERS);
    for (uint64_t i = 0; i < blocks && err == RD_OK; i++) {
        err = (notes[i] & RUN_NOTE_LOST) != 0 ? put(out, &i, 1) : RD_OK;
    }
    return err;
}

enum rd_err manifest_encode(const struct sections *sections, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < sections->count && err == RD_OK; i++) {
        const struct section *section = &sections->all[i];
        const uint64_t numbers[SECTION_NUMBERS] = {sections->firsts[i], section->count};
        err = put(out, numbers, SECTION_NUMBERS);
        for (unsigned n = 0; n < section->count && err == RD_OK; n++) {
            err = put_run(out, section->runs[n], section->garbage_bytes[n]);
        }
    }
    return err;
}

struct decoding {
    const uint8_t *at;
    size_t left;
    const struct manifest_source *source;
    uint64_t least; /* the next section begins at this place or above */
    struct sections *out;
};

static bool take(struct decoding *d, uint64_t *numbers, size_t count) {
    if (d->left < 8 * count) {
        return false;
    }
    for (size_t i = 0; i < count; i++, d->at += 8, d->left -= 8) {
        numbers[i] = bytes_get_u64(d->at);
    }
    return true;
}

/* `run` is NULL if it was left out. */
static enum rd_err take_lost(struct decoding *d, struct sorted_run *run, uint64_t count) {
    for (uint64_t number; count > 0; count--) {
        if (!take(d, &number, 1) || (run != NULL && number >= buf_len(&run->notes))) {
            return RD_ECORRUPT;
        }
        if (run != NULL) {
            run_lose(run, number);
        }
    }
    return RD_OK;
}

static enum rd_err take_run(struct decoding *d) {
    struct section *section = &d->out->all[d->out->count - 1];
    uint64_t numbers[RUN_NUMBERS];
    struct sorted_run *run = NULL;
    if (!take(d, numbers, RUN_NUMBERS) || numbers[RUN_LEN] == 0 ||
        (numbers[RUN_LEN] | numbers[RUN_UNIT]) > UINT32_MAX) {
        return RD_ECORRUPT;
    }
    const struct block_ref index = {.checksum = numbers[RUN_CHECKSUM],
                                    .unit = (uint32_t)numbers[RUN_UNIT],
                                    .bytes = (uint32_t)numbers[RUN_LEN]};
    enum rd_err err = d->source->read(d->source->arg, &index, &run);
    if (err == RD_ECORRUPT && d->source->salvages) {
        while (section->count > 0) {
            run_unref(&section->runs[--section->count]);
        }
        return take_lost(d, NULL, numbers[RUN_LOST]);
    }
    if (err != RD_OK) {
        return err;
    }
    if (numbers[RUN_GARBAGE] > run->bytes ||
        run->map.spans[0].first < d->out->firsts[d->out->count - 1]) {
        run_unref(&run);
        return RD_ECORRUPT;
    }
    run->index = index;
    d->least = run->last < d->least ? d->least : run->last + 1;
    sections_add_run(d->out, run, numbers[RUN_GARBAGE]);
    return take_lost(d, run, numbers[RUN_LOST]);
}

static enum rd_err take_section(struct decoding *d) {
    uint64_t numbers[SECTION_NUMBERS];
    if (!take(d, numbers, SECTION_NUMBERS) || numbers[SECTION_RUNS] > SECTION_RUNS_MOST ||
        numbers[SECTION_FIRST] < d->least || numbers[SECTION_FIRST] > BLOCK_LAST_PLACE) {
        return RD_ECORRUPT;
    }
    d->least = numbers[SECTION_FIRST] + 1;
    enum rd_err err = sections_add(d->out, numbers[SECTION_FIRST], NULL, 0);
    for (uint64_t n = 0; n < numbers[SECTION_RUNS] && err == RD_OK; n++) {
        err = take_run(d);
    }
    return err;
}

enum rd_err manifest_decode(const uint8_t *bytes, size_t len, const struct manifest_source *source,
                            struct sections *out) {
    struct decoding d = {.at = bytes, .left = len, .source = source, .out = out};
    enum rd_err err = RD_OK;
    while (err == RD_OK && d.left > 0) {
        err = take_section(&d);
    }
    if (err != RD_OK) {
        sections_drop(out);
    }
    return err;
}
