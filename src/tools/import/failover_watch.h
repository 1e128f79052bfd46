/* Judges whether a source that takes no writes proves that the application makes none. It does not
 * if they may go to another server: to the primary of a source that is a replica, or to a replica
 * that has been promoted, or is about to be.
 *
 * It does no I/O. The follower gives it the commands of the stream, and the result of each round.
 * All times are monotonic. */
#ifndef RD_TOOLS_IMPORT_FAILOVER_WATCH_H
#define RD_TOOLS_IMPORT_FAILOVER_WATCH_H

#include "resp/slice.h"

/* A source that takes writes for so long after a change of roles is the application's server. */
#define FAILOVER_SETTLED_MS 30000
#define FAILOVER_SENTINEL_SILENCE_MS 6000 /* each Sentinel publishes every 2 s */
#define FAILOVER_PRIMARY_SILENCE_MS 60000 /* a primary pings every 10 s */

enum failover_risk {
    FAILOVER_NONE,
    FAILOVER_UNPROVEN,         /* the next message of the primary, or of a Sentinel, will tell */
    FAILOVER_NO_PRIMARY,       /* the source is a replica, and has lost its primary */
    FAILOVER_PROMOTED,         /* it has stopped being a replica; its primary may go on */
    FAILOVER_REPLICA_LEFT,     /* a replica has left it, and may have been promoted */
    FAILOVER_SENTINELS_BLOCKED /* their messages do not pass, so they will fail over */
};

/* Zeroed: nothing is known yet. */
struct failover_watch {
    bool is_replica, has_sentinels;
    struct buf replicas; /* of a primary: "HOST:PORT" and a zero for each */
    struct buf departed; /* the same for those that have left */
    /* The rest is private. */
    bool is_link_up, is_promoted;
    bool has_command, has_hello;     /* since the last round */
    bool lists_sentinels;            /* they can be recognized in CLIENT LIST */
    unsigned absences;               /* so many lists in a row have shown none */
    uint64_t writing_ms;             /* the first write since a promotion or departure; or 0 */
    uint64_t command_ms, hello_ms;   /* the last one passed the source after this time */
    uint64_t sentinel_ms, listed_ms; /* the last sign of a Sentinel; the last CLIENT LIST */
};

/* A complete round: all that the source had at `to_ms` has been replayed. */
struct failover_round {
    const char *info; /* its INFO replication at that time */
    uint64_t from_ms; /* the `to_ms` of the round before */
    uint64_t to_ms;
    bool has_writes;
};

/* Notes a command of the replication stream, of at least one word. */
void failover_watch_command(struct failover_watch *watch, const struct resp_slice *argv,
                            size_t argc);

/* Notes a round. Error: RD_ENOMEM. */
enum rd_err failover_watch_round(struct failover_watch *watch, struct failover_round round);

/* True if it wants the source's CLIENT LIST TYPE pubsub, to see whether Sentinels are there. */
bool failover_watch_wants_clients(const struct failover_watch *watch, uint64_t now_ms);

/* Notes that list; an empty text if the source has refused. */
void failover_watch_clients(struct failover_watch *watch, const char *list, uint64_t now_ms);

/* The risk after a round that ended at `now_ms`. Only messages from after `since_ms` are proof. */
enum failover_risk failover_watch_risk(const struct failover_watch *watch, uint64_t since_ms,
                                       uint64_t now_ms);

/* Frees what it owns. */
void failover_watch_free(struct failover_watch *watch);

#endif
