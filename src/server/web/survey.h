/* What metrics and the status page show beyond the fields of INFO: each member with its hints,
 * transfers and response times, each region, and the times of each command. */
#ifndef RD_SERVER_WEB_SURVEY_H
#define RD_SERVER_WEB_SURVEY_H

#include "replication/core/pacing/latency.h"
#include "replication/node/node.h"

struct server;

enum survey_direction { SURVEY_IN, SURVEY_OUT, SURVEY_DIRECTIONS };

/* All partitions that are still to move one way between this node and one member. */
struct survey_transfers {
    uint64_t partitions;
    uint64_t keys; /* in those partitions whose keys have been counted */
    uint64_t keys_done, bytes_done;
};

struct survey_member {
    struct member_view view;
    bool shown; /* false: it was removed, and this node has no business with it any more */
    char id[NODE_ID_HEX + 1];
    char address[sizeof(struct node_address) + 8]; /* host:port */
    uint64_t hint_age_ms;
    bool clock_known;
    int64_t clock_ahead_ms;
    struct latency_counts times;
    struct survey_transfers transfers[SURVEY_DIRECTIONS];
};

struct survey {
    struct survey_member *members; /* owned; by the indices of node_member */
    size_t count;
    struct region_view *regions; /* owned; this node's first */
    size_t region_count;
    struct transfer_pace pace;
};

/* Looks at all members and partitions, and at no key. Error: RD_ENOMEM. Free with survey_free. */
enum rd_err survey_take(struct server *server, struct survey *out);

/* Frees what it owns. */
void survey_free(struct survey *survey);

/* The times of the command with this ordinal; false: it has not been called. */
bool survey_command(const struct server *server, size_t ordinal, struct latency_counts *out);

#endif
