/* How long and how much a stream remembers of XADD ... IDMP (stream_producers.h). */
#ifndef RD_REPLICATION_VALUES_STREAM_IDMP_SETTINGS_H
#define RD_REPLICATION_VALUES_STREAM_IDMP_SETTINGS_H

#include <stdint.h>

/* The defaults and limits of Redis. */
#define IDMP_DEFAULT_DURATION_S 100
#define IDMP_DEFAULT_MAXSIZE 100
#define IDMP_MOST_DURATION_S 86400
#define IDMP_MOST_MAXSIZE 10000

struct idmp_settings {
    uint32_t duration_s; /* counted from the time in the entry's id */
    uint32_t maxsize;    /* records of one producer */
};

#endif
