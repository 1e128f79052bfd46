/* Marks: how a node finds that its disk went back in time, as when a snapshot is put back.
 *
 * A node keeps a counter for each peer, its *mark*. It raises the marks in rounds (node_marks.c):
 * soon after writes, when it meets a peer, and before it stops.
 *
 *     raised --> committed --> synced --> told to the peer, which stores it as *heard*
 *
 * In each handshake the peer says what it has heard. A node that has less is *behind*.
 *
 * 1. Only synced marks are told, so no crash or power failure makes a node seem behind.
 * 2. A mark rises only while its peer is linked, so an old disk cannot outgrow what the peer knows.
 * 3. Being behind is stored with the corrected mark, so a restart does not hide it.
 *
 * tests/models/disk_marks.py checks these rules. The row STORE_META "marks" has a byte that is 1
 * while the node is behind, and for each peer its id and the two numbers, 8 bytes each. */
#ifndef RD_REPLICATION_CLUSTER_PEERS_MARKS_H
#define RD_REPLICATION_CLUSTER_PEERS_MARKS_H

#include "replication/core/core.h"

struct mark {
    struct node_id peer;
    uint64_t own, heard;
};

enum mark_round { MARKS_IDLE, MARKS_RAISED, MARKS_FLUSHED, MARKS_SYNCING };

/* Zeroed at first. Times are monotonic. */
struct marks {
    struct mark *items; /* owned */
    size_t count;
    uint64_t changes; /* how often this process has fallen behind or caught up: odd while behind */
    enum mark_round round;
    uint64_t ticket;     /* of core_is_synced */
    uint64_t written_us; /* of the first write since the last round began; 0: there was none */
    uint64_t flushed_us; /* when the row was last written */
    bool is_urgent;      /* the next round begins as soon as it can */
    bool was_urgent;     /* the last one has begun so */
    bool has_news;       /* the row lacks something that was heard */
    bool is_dirty;       /* the row is to be in the next batch */
};

/* True if a process with so many `changes` is behind. */
static inline bool marks_mean_behind(uint64_t changes) {
    return changes % 2 == 1;
}

/* True until the peers that were met last have been told a new mark. */
static inline bool marks_are_pending(const struct marks *marks) {
    return marks->is_urgent || (marks->was_urgent && marks->round != MARKS_IDLE);
}

/* Reads the row, which is borrowed. NULL or a damaged row count as an empty one, after which the
 * node is found to be behind. Error: RD_ENOMEM. */
enum rd_err marks_load(struct marks *marks, const struct blob *row);

/* Frees all. */
void marks_free(struct marks *marks);

/* A copy of the entry for `peer`; zeroed if there is none. */
struct mark marks_get(const struct marks *marks, const struct node_id *peer);

/* That entry, which is added if need be. Borrowed until the next call; NULL: no memory. */
struct mark *marks_open(struct marks *marks, const struct node_id *peer);

/* Emits the row as part of a batch. False: no memory. */
bool marks_flush(struct marks *marks, struct core *core);

/* That batch has ended. If it has failed, the row is dirty again. */
void marks_stored(struct marks *marks, const struct core *core, bool is_committed);

#endif
