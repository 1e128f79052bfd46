/* How far places are that go from one member to another (transfer.h), and how fast: for operators.
 *
 * Counted are the objects that exchanges bring over, by who sends them and by who gets them. What is written meanwhile follows by itself (mirror.h), and is not.
 */
#ifndef RD_REPLICATION_CORE_PROGRESS_H
#define RD_REPLICATION_CORE_PROGRESS_H

#include <stdint.h>

struct progress_part {
    uint64_t keys, bytes; /* that went over so far */
    uint64_t expected;    /* keys in all, if who gives them has `told` */
    bool told;
};

struct progress_mark {
    uint64_t us, keys, bytes;
};

/* A zeroed struct has counted nothing yet. */
struct progress {
    struct progress_part *parts;   /* owned; by partition; NULL: nothing was ever on its way */
    uint64_t keys, bytes;          /* all that were ever counted */
    struct progress_mark marks[2]; /* what these were some seconds ago, the older mark first */
};

/* Frees all; zeroed again. */
void progress_free(struct progress *progress);

/* A place begins to move while no other does. After a long pause the rate is measured anew; between
 * two batches of one transfer it is kept. */
void progress_start(struct progress *progress, uint64_t now_us);

/* A place of `partition`, of so many partitions, begins to move. Without memory it is not counted. */
void progress_begin(struct progress *progress, uint32_t partitions, uint16_t partition);

/* The giver has so many keys there. */
void progress_expect(struct progress *progress, uint16_t partition, uint64_t keys);

/* An object of so many bytes went over. */
void progress_add(struct progress *progress, uint16_t partition, uint64_t bytes);

/* To be called at least each second while something moves. */
void progress_tick(struct progress *progress, uint64_t now_us);

/* What is known of a partition; zeros if that is nothing. */
struct progress_part progress_of(const struct progress *progress, uint16_t partition);

/* Keys and bytes per second, over the last 5 to 10 s. */
void progress_rate(const struct progress *progress, uint64_t now_us, uint64_t *keys,
                   uint64_t *bytes);

#endif
