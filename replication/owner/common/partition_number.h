/* The numbers of the partitions that have an owner and a log.
 *
 * The partitions of the ring come first. Behind them each strict database has one of its own, with
 * the home replicas of its slot. So it shares no log with keys that must stay writable. */
#ifndef RD_REPLICATION_OWNER_COMMON_PARTITION_NUMBER_H
#define RD_REPLICATION_OWNER_COMMON_PARTITION_NUMBER_H

#include "replication/core/core.h"

/* All numbers are below this one. */
static inline uint32_t partition_count(const struct node_conf *conf) {
    return conf->partitions + DATABASE_SCRIPTS;
}

/* True if it is that of a strict database. */
static inline bool partition_is_strict(const struct node_conf *conf, uint16_t number) {
    return number >= conf->partitions;
}

/* From a strict database to its partition, and back. */
static inline uint16_t partition_of_database(const struct node_conf *conf, uint32_t database) {
    return (uint16_t)(conf->partitions + database);
}
static inline uint32_t partition_database(const struct node_conf *conf, uint16_t number) {
    return number - conf->partitions;
}

/* The partition of a key of `slot`. */
static inline uint16_t partition_of_key(const struct core *core, struct resp_slice key,
                                        uint16_t slot) {
    return strictness_has_key(&core->strictness, key)
               ? partition_of_database(&core->conf, database_of(key))
               : slot_partition(slot, core->conf.partitions);
}

/* The same if the slot is not at hand. */
static inline uint16_t partition_of_name(const struct core *core, struct resp_slice key) {
    return partition_of_key(core, key, slot_of_key(core->conf.partitioner, key.data, key.len));
}

/* The partition of the ring whose home replicas it has. */
static inline uint16_t partition_in_ring(const struct node_conf *conf, uint16_t number) {
    return partition_is_strict(conf, number)
               ? slot_partition(strictness_slot(partition_database(conf, number)), conf->partitions)
               : number;
}

#endif
