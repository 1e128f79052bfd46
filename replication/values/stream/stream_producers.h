/* What a stream remembers so that XADD ... IDMP can be repeated safely.
 *
 * A producer gives each message an id of its own, the *idempotent id* (iid). The stream keeps a
 * *record* of it with the id of the entry. Records are notes (stream.h) and are written together
 * with their entry, so a replica that takes over has both or neither.
 *
 * Each record is two notes: one is found by producer and iid, the other sorts a producer's records
 * by age. A record that has expired counts as absent, and later writes remove it.
 *
 * Two sides of a partition can both add the same message. Afterwards one of the two records holds.
 *
 * These notes need LEVEL_VOTERS. Memory and errors: as in stream.h. */
#ifndef RD_REPLICATION_VALUES_STREAM_STREAM_PRODUCERS_H
#define RD_REPLICATION_VALUES_STREAM_STREAM_PRODUCERS_H

#include "replication/values/stream/idmp_settings.h"
#include "replication/values/stream/stream.h"

#define PRODUCERS_AUTO_IID_BYTES 16

/* The producers of a stream while a command works on them. producers_save stores the fields. */
struct stream_producers {
    struct elements *elements; /* borrowed */
    uint64_t generation;       /* counts changes of the settings */
    struct idmp_settings settings;
    uint64_t added, duplicates; /* records ever made, and repetitions ever recognised */
};

struct idmp_record {
    struct resp_slice producer, iid; /* neither is empty */
    struct stream_id id;
};

/* Reads them. False: the stream has never had a record or a setting, and `*out` has `defaults`.
 * Where that is NULL or zeroed it has those of Redis. */
bool producers_open(struct elements *elements, const struct idmp_settings *defaults,
                    struct stream_producers *out);

/* Stores the settings and counters. Whoever adds a record calls it. */
void producers_save(const struct stream_producers *producers);

/* Takes other settings, and forgets all records if they differ. */
void producers_configure(struct stream_producers *producers, struct idmp_settings settings);

/* Removes all records, settings and counters. */
void producers_remove(struct elements *elements);

/* Looks for the record of that producer and iid, and fills in its id. False: there is none. */
bool producers_find(const struct stream_producers *producers, uint64_t now_ms,
                    struct idmp_record *record);

/* Adds a record, whose bytes are copied. It replaces the producer's oldest if that has as many as
 * the settings allow. Also removes some that have expired. */
void producers_add(struct stream_producers *producers, uint64_t now_ms,
                   const struct idmp_record *record);

/* Where all records are, expired ones too: by producer, and then by id. */
struct stream_span producers_records(const struct stream_producers *producers);

/* The record with such an index. */
struct idmp_record producers_record_at(const struct stream_producers *producers, uint32_t index);

/* Where the records of one producer are. */
struct stream_span producers_records_of(const struct stream_producers *producers,
                                        struct resp_slice producer);

/* Counts the records that have not expired, and the producers that have some. */
uint64_t producers_count(const struct stream_producers *producers, uint64_t now_ms,
                         uint64_t *producer_count);

/* The iid that IDMPAUTO gives to `count` strings, fields and values by turns. The order of the
 * pairs does not matter. It is the one that Redis makes, so records can move between the two. */
void producers_auto_iid(const struct resp_slice *strings, size_t count,
                        uint8_t out[PRODUCERS_AUTO_IID_BYTES]);

#endif
