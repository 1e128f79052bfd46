/* A history is a folder with ordinary backups of each node, in subfolders, and logs of *cuts*
 * (cut_log.h). Once a second the tool asks all nodes which rows have changed; their answers are the
 * *parts* of a cut.
 *
 * 1. A node's state at a cut is one of its backups, and on top of that the parts of one unbroken
 *    change stream, which was opened before that backup began.
 * 2. A part *counts* if that backup had ended before the cut began, and the node answered within
 *    CUT_LATE_MS. The rows of the other parts are needed all the same, for later cuts.
 * 3. A cut is *complete* if the parts that count are enough (cluster_members_suffice). Then they
 *    have each write that was acknowledged before it began, and none that began after its time.
 * 4. Only the tool's clock is used. The times of cuts go backwards only where it was set back by
 *    more than CUT_GAP_MS. So the order of cuts is that of the logs, and a time can occur twice.
 * 5. A cut with many rows has several records with the same times. Only in the last one do its
 *    parts count.
 *
 * This is what a log says of a cut beside its rows. Encoding, as varints unless said otherwise:
 *
 *     began_ms, time_ms - began_ms, flags (1: complete, 2: standalone), members, W,
 *     number of parts
 *     each part: node (20 bytes); stream, sum of leaves, id of the backup (8 bytes each);
 *                whether it counts, level, number of the backup, first log */
#ifndef RD_TOOLS_HISTORY_CUT_H
#define RD_TOOLS_HISTORY_CUT_H

#include "base/buf.h"
#include "replication/values/ring/node_id.h"
#include "resp/slice.h"

/* Rows that move between nodes stay at their source for longer than this. So nodes that are cut
 * within this time do not both miss them. */
#define CUT_LATE_MS 250

/* Complete cuts that are further apart have a gap between them. */
#define CUT_GAP_MS 5000

struct cut_part {
    struct node_id node;
    uint64_t stream; /* random: names one unbroken connection */
    uint64_t leaves_sum;
    uint64_t backup_id;
    bool counts;
    unsigned level;
    unsigned backup;    /* its number in the node's folder; 0: there is none yet */
    unsigned first_log; /* has the oldest part that this backup may lack */
};

/* A zeroed one has no parts. */
struct cut {
    uint64_t began_ms, time_ms;
    bool is_complete;
    bool is_standalone; /* the tool was given a standalone-port */
    unsigned members, write_quorum;
    struct buf parts; /* owned: struct cut_part, at most one of each node */
};

/* Its parts, borrowed, and how many they are. */
static inline const struct cut_part *cut_parts(const struct cut *cut) {
    return (const struct cut_part *)buf_data(&cut->parts);
}
static inline size_t cut_part_count(const struct cut *cut) {
    return buf_len(&cut->parts) / sizeof(struct cut_part);
}

/* How many parts count. */
size_t cut_counting(const struct cut *cut);

/* True if a part counts, and none that does needs a log before the one with that number. */
bool cut_is_within(const struct cut *cut, unsigned oldest_log);

/* The index of the part of that stream; cut_part_count if there is none. */
size_t cut_find_stream(const struct cut *cut, uint64_t stream);

/* Makes `*to`, which is a cut, equal to `from`. Error: RD_ENOMEM. */
enum rd_err cut_copy(struct cut *to, const struct cut *from);

/* Appends its encoding. Error: RD_ENOMEM. */
enum rd_err cut_encode(const struct cut *cut, struct buf *out);

/* Reads one into `*cut`, which is a cut. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err cut_decode(struct resp_slice bytes, struct cut *cut);

/* Frees its parts; it is zeroed again. */
void cut_free(struct cut *cut);

#endif
