/* A set of database numbers, such as those of the strict databases, and its encoding. */
#ifndef RD_REPLICATION_VALUES_RING_DATABASE_SET_H
#define RD_REPLICATION_VALUES_RING_DATABASE_SET_H

#include "replication/values/ring/database.h"

/* Zeroed: it is empty. It owns nothing. */
struct database_set {
    uint32_t count;
    uint64_t bits[DATABASE_MOST / 64];
};

/* `number` is below DATABASE_MOST. */
static inline bool database_set_has(const struct database_set *set, uint32_t number) {
    return set->count > 0 && (set->bits[number / 64] >> number % 64 & 1) != 0;
}

/* Adds `number`, which is below DATABASE_SCRIPTS. Returns whether it is new. */
bool database_set_add(struct database_set *set, uint32_t number);

/* Takes `number` out, if it is there. */
void database_set_remove(struct database_set *set, uint32_t number);

/* Adds all of `other`. Returns whether any is new. */
bool database_set_join(struct database_set *set, const struct database_set *other);

/* The lowest member from `number` on; DATABASE_MOST: there is none. */
uint32_t database_set_next(const struct database_set *set, uint32_t number);

/* The lowest member that `other` lacks; DATABASE_MOST: there is none. */
uint32_t database_set_first_beyond(const struct database_set *set,
                                   const struct database_set *other);

/* Appends the members in ascending order, two bytes each, big-endian. Error: RD_ENOMEM. */
enum rd_err database_set_pack(const struct database_set *set, struct buf *out);

/* Makes `*out` (overwritten) of such bytes. Error: RD_EPROTO. */
enum rd_err database_set_unpack(struct resp_slice bytes, struct database_set *out);

/* Writes the members, with `separator` between them, and a terminating zero. Those that do not fit
 * into `size` bytes, of which there are at least 8, are shown as "...". */
void database_set_show(const struct database_set *set, char separator, char *out, size_t size);

#endif
