/* See replica_record.h. Packed: the four numbers as varints, then the first region and the texts of
 * the two tables, each behind its length. */
#include "replication/cluster/replica_record.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/values/ring/region.h"
#include "replication/version/codec.h"

uint32_t replica_record_n(const struct replica_record *record) {
    return (uint32_t)most(replica_table_sum(&record->new_table),
                          replica_record_is_open(record) ? record->old_n : 0);
}

static uint64_t count_near(const struct replica_table *table, struct resp_slice region) {
    const uint32_t own = replica_table_get(table, region);
    uint64_t largest = 0;
    for (size_t i = 0; i < table->count; i++) {
        largest = most(largest, table->rows[i].replicas);
    }
    return own != 0 ? own : largest;
}

uint32_t replica_record_most_near(const struct replica_record *record, struct resp_slice region) {
    return (uint32_t)most(count_near(&record->new_table, region),
                          replica_record_is_open(record) ? count_near(&record->old_table, region)
                                                         : 0);
}

uint32_t replica_record_unraised_quorum(const struct replica_record *record, uint32_t quorum,
                                        uint32_t homes) {
    const bool is_raised =
        replica_record_is_open(record) && quorum <= (replica_record_n(record) / 2) + 1;
    return is_raised ? (uint32_t)least(quorum, (homes / 2) + 1) : quorum;
}

static uint64_t rank_of(const struct replica_record *record) {
    return (uint64_t)record->version << 8 | (uint64_t)record->step << 1 |
           (record->first_region[0] != '\0');
}

uint64_t replica_record_hash(const struct replica_record *record) {
    uint64_t hash = rank_of(record) << 16 | record->founded_n << 8 | record->old_n;
    hash = hash_xxh64(record->first_region, strlen(record->first_region), hash);
    hash = hash_xxh64(&record->old_table, sizeof record->old_table, hash);
    return hash_xxh64(&record->new_table, sizeof record->new_table, hash);
}

int replica_record_compare(const struct replica_record *a, const struct replica_record *b) {
    const bool is_tie = rank_of(a) == rank_of(b);
    const uint64_t of_a = is_tie ? replica_record_hash(a) : rank_of(a);
    const uint64_t of_b = is_tie ? replica_record_hash(b) : rank_of(b);
    return (of_a > of_b) - (of_a < of_b);
}

enum rd_err replica_record_pack(const struct replica_record *record, struct buf *out) {
    char tables[2][REPLICA_TABLE_TEXT_BYTES];
    const uint32_t numbers[] = {record->version, record->step, record->founded_n, record->old_n};
    const char *const texts[] = {record->first_region,
                                 replica_table_show(&record->old_table, tables[0]),
                                 replica_table_show(&record->new_table, tables[1])};
    enum rd_err err = RD_OK;
    for (size_t i = 0; err == RD_OK && i < sizeof numbers / sizeof *numbers; i++) {
        err = append_number(out, numbers[i]);
    }
    for (size_t i = 0; err == RD_OK && i < sizeof texts / sizeof *texts; i++) {
        err = append_string(out, resp_slice_text(texts[i]));
    }
    return err;
}

static bool take_positive(struct resp_slice *rest, uint32_t limit, uint32_t *out) {
    uint64_t number = 0;
    const bool is_sound = take_number(rest, &number) && number >= 1 && number <= limit;
    *out = (uint32_t)number;
    return is_sound;
}

static bool take_table(struct resp_slice *rest, struct replica_table *out) {
    struct resp_slice text;
    return take_string(rest, &text) && replica_table_parse(text, out) == NULL;
}

bool replica_record_take(struct resp_slice *rest, struct replica_record *out) {
    struct resp_slice first;
    uint32_t step = 0;
    *out = (struct replica_record){0};
    if (!take_positive(rest, INT32_MAX, &out->version) ||
        !take_positive(rest, REPLICAS_DONE, &step) ||
        !take_positive(rest, PREFLIST_MAX_N, &out->founded_n) ||
        !take_positive(rest, PREFLIST_MAX_N, &out->old_n) || !take_string(rest, &first) ||
        (first.len > 0 && !region_is_name(first)) || !take_table(rest, &out->old_table) ||
        !take_table(rest, &out->new_table)) {
        return false;
    }
    out->step = (enum replicas_step)step;
    memcpy(out->first_region, first.data, first.len);
    return replica_table_sum(&out->old_table) <= out->old_n &&
           replica_table_has_regions(&out->old_table) == replica_table_has_regions(&out->new_table);
}
