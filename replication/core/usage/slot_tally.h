/* Counts of scattered keys, by database and slot. A key is *scattered* if it is spread, or of the
 * sharded database. Each database that has had such a key takes 64 KB. */
#ifndef RD_REPLICATION_CORE_USAGE_SLOT_TALLY_H
#define RD_REPLICATION_CORE_USAGE_SLOT_TALLY_H

#include <stdint.h>

/* Zeroed: all counts are 0. */
struct slot_tally {
    struct tally_row *rows; /* owned list: one for each database */
};

/* Adds one key, or takes one away; no count falls below 0. False: there is no memory, and nothing
 * has changed. */
bool slot_tally_change(struct slot_tally *tally, uint32_t database, uint16_t slot, bool adds);

/* The keys of `database` in the slots first..last. O(1) for all slots. */
uint64_t slot_tally_sum(const struct slot_tally *tally, uint32_t database, uint16_t first_slot,
                        uint16_t last_slot);

/* The keys of all databases. */
uint64_t slot_tally_total(const struct slot_tally *tally);

/* Sets the counts of one database to 0. */
void slot_tally_drop(struct slot_tally *tally, uint32_t database);

/* Sets all to 0, and frees what it owns. */
void slot_tally_clear(struct slot_tally *tally);

#endif
