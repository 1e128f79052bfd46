/* Makes the cuts of a history (cut.h): it has a follower for each member, and asks them all at
 * once. */
#ifndef RD_TOOLS_HISTORY_CUTTER_H
#define RD_TOOLS_HISTORY_CUTTER_H

#include "tools/history/follower.h"

/* Begins zeroed but for its group. The followers live as long as the process. */
struct cutter {
    struct follower_group group;
    bool is_standalone;
    uint64_t last_ms;     /* the time of the last cut, also of an earlier process */
    struct buf followers; /* private: pointers; guarded by the group's lock */
};

/* Writes a record: a cut, and the stored form of its rows. Errors, with a sentence in `reason`:
 * any. */
typedef enum rd_err cutter_write_fn(void *arg, const struct cut *cut, struct resp_slice rows,
                                    char reason[STORE_REASON_BYTES]);

/* Follows those of `members` that it does not follow yet. Error: RD_ENOMEM. */
enum rd_err cutter_follow(struct cutter *cutter, const struct cluster_members *members);

/* True if a node is being followed. */
bool cutter_has_stream(struct cutter *cutter);

/* True if it has a follower for the node whose subfolder has that name. For any thread. */
bool cutter_knows(struct cutter *cutter, const char *name);

/* Makes a cut, which takes as long as the nodes do, and has its records written. Before them come
 * those with the answers to earlier cuts that have arrived since, of which none counts. `*out`,
 * which is zeroed, gets the cut; free it in any case. If no node has answered, it has no parts and
 * no record. Errors, with a sentence in `reason`, after which no further cut is of use: RD_ENOMEM,
 * RD_EIO, RD_ECORRUPT (a node has sent something that is no row), and those of `write`. */
enum rd_err cutter_cut(struct cutter *cutter, cutter_write_fn *write, void *arg, struct cut *out,
                       char reason[STORE_REASON_BYTES]);

/* Makes `*cut`, which is zeroed, of `count` answers, except for its times. Error: RD_ENOMEM. */
enum rd_err cutter_judge(const struct follower_answer *answers, size_t count, struct cut *cut);

#endif
