/* Austin Appleby's MurmurHash64A, on which the HyperLogLogs of Redis and the filters of RedisBloom
 * are built. */
#ifndef RD_EXEC_TYPES_MURMUR_H
#define RD_EXEC_TYPES_MURMUR_H

#include <stdint.h>

#include "resp/slice.h"

/* The same on machines of either byte order. */
uint64_t murmur_64a(struct resp_slice bytes, uint64_t seed);

#endif
