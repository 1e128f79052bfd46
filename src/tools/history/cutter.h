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

/* A cut, and the stored form of its rows. Begins zeroed; free it with cutter_free_record. */
struct cut_record {
    struct cut cut;
    struct buf rows;
};

/* Follows those of `members` that it does not follow yet. Error: RD_ENOMEM. */
enum rd_err cutter_follow(struct cutter *cutter, const struct cluster_members *members);

/* True if a node is being followed. */
bool cutter_has_stream(struct cutter *cutter);

/* True if it has a follower for the node whose subfolder has that name. For any thread. */
bool cutter_knows(struct cutter *cutter, const char *name);

/* Makes a cut, which takes as long as the nodes do. `*late` gets the answers to earlier cuts that
 * have come since, of which none counts; it is to be written before `*now`. Either may have no
 * parts. Errors, after which no further cut is of use: RD_ENOMEM, RD_ECORRUPT (a node has sent
 * something that is no row). */
enum rd_err cutter_cut(struct cutter *cutter, struct cut_record *late, struct cut_record *now);

/* Frees what it owns. */
void cutter_free_record(struct cut_record *record);

/* Makes `*cut`, which is zeroed, of `count` answers, except for its times. Error: RD_ENOMEM. */
enum rd_err cutter_judge(const struct follower_answer *answers, size_t count, struct cut *cut);

#endif
