/* What a log says of a cut; see cut.h. */
#include "tools/history/cut.h"

#include <limits.h>
#include <string.h>

#include "replication/version/codec.h"

#define MOST_PART_BYTES (NODE_ID_BYTES + 3 * 8 + 4 * 10)
#define MOST_FRONT_BYTES (6 * 10)
#define MOST_TIME_MS (UINT64_C(1) << 60)

enum { IS_COMPLETE = 1, IS_STANDALONE = 2 };

size_t cut_counting(const struct cut *cut) {
    size_t count = 0;
    for (size_t i = 0; i < cut_part_count(cut); i++) {
        count += cut_parts(cut)[i].counts;
    }
    return count;
}

bool cut_is_within(const struct cut *cut, unsigned oldest_log) {
    for (size_t i = 0; i < cut_part_count(cut); i++) {
        if (cut_parts(cut)[i].counts && cut_parts(cut)[i].first_log < oldest_log) {
            return false;
        }
    }
    return cut_counting(cut) > 0;
}

size_t cut_find_stream(const struct cut *cut, uint64_t stream) {
    size_t i = 0;
    while (i < cut_part_count(cut) && cut_parts(cut)[i].stream != stream) {
        i++;
    }
    return i;
}

enum rd_err cut_copy(struct cut *to, const struct cut *from) {
    struct buf parts = to->parts;
    buf_truncate(&parts, 0);
    const enum rd_err err = buf_append(&parts, buf_data(&from->parts), buf_len(&from->parts));
    *to = *from;
    to->parts = parts;
    return err;
}

enum rd_err cut_encode(const struct cut *cut, struct buf *out) {
    uint8_t *first = NULL;
    const size_t count = cut_part_count(cut);
    const enum rd_err err = buf_reserve(out, MOST_FRONT_BYTES + count * MOST_PART_BYTES, &first);
    if (err != RD_OK) {
        return err;
    }
    uint8_t *at = put_number(first, cut->began_ms);
    at = put_number(at, cut->time_ms - cut->began_ms);
    at = put_number(at, (cut->is_complete ? IS_COMPLETE : 0) |
                            (cut->is_standalone ? IS_STANDALONE : 0));
    at = put_number(at, cut->members);
    at = put_number(at, cut->write_quorum);
    at = put_number(at, count);
    for (size_t i = 0; i < count; i++) {
        const struct cut_part *part = &cut_parts(cut)[i];
        at = put_bytes(at, (struct resp_slice){part->node.bytes, NODE_ID_BYTES});
        at = put_word(at, part->stream);
        at = put_word(at, part->leaves_sum);
        at = put_word(at, part->backup_id);
        at = put_number(at, part->counts);
        at = put_number(at, part->level);
        at = put_number(at, part->backup);
        at = put_number(at, part->first_log);
    }
    buf_commit(out, (size_t)(at - first));
    return RD_OK;
}

static bool take_small(struct resp_slice *rest, unsigned most, unsigned *out) {
    uint64_t number = 0;
    const bool fits = take_number(rest, &number) && number <= most;
    *out = (unsigned)number;
    return fits;
}

static bool take_part(struct resp_slice *rest, struct cut_part *part) {
    struct resp_slice node;
    unsigned counts = 0;
    if (!take_bytes(rest, NODE_ID_BYTES, &node) || !take_word(rest, &part->stream) ||
        !take_word(rest, &part->leaves_sum) || !take_word(rest, &part->backup_id) ||
        !take_small(rest, 1, &counts) || !take_small(rest, INT_MAX, &part->level) ||
        !take_small(rest, INT_MAX, &part->backup) || !take_small(rest, INT_MAX, &part->first_log)) {
        return false;
    }
    memcpy(part->node.bytes, node.data, NODE_ID_BYTES);
    part->counts = counts != 0;
    return part->first_log != 0 && (part->backup != 0 || !part->counts);
}

enum rd_err cut_decode(struct resp_slice bytes, struct cut *cut) {
    uint64_t took_ms = 0;
    unsigned flags = 0;
    unsigned count = 0;
    buf_truncate(&cut->parts, 0);
    if (!take_number(&bytes, &cut->began_ms) || !take_number(&bytes, &took_ms) ||
        cut->began_ms > MOST_TIME_MS || took_ms > MOST_TIME_MS ||
        !take_small(&bytes, IS_COMPLETE | IS_STANDALONE, &flags) ||
        !take_small(&bytes, INT_MAX, &cut->members) ||
        !take_small(&bytes, INT_MAX, &cut->write_quorum) || !take_small(&bytes, INT_MAX, &count)) {
        return RD_ECORRUPT;
    }
    cut->time_ms = cut->began_ms + took_ms;
    cut->is_complete = (flags & IS_COMPLETE) != 0;
    cut->is_standalone = (flags & IS_STANDALONE) != 0;
    enum rd_err err = RD_OK;
    for (unsigned i = 0; i < count && err == RD_OK; i++) {
        struct cut_part part = {0};
        err = take_part(&bytes, &part) ? buf_append(&cut->parts, &part, sizeof part) : RD_ECORRUPT;
    }
    return err == RD_OK && bytes.len > 0 ? RD_ECORRUPT : err;
}

void cut_free(struct cut *cut) {
    buf_free(&cut->parts);
    *cut = (struct cut){0};
}
