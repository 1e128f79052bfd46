/* The *pause* of a flush: while it lasts, this node starts no command on the flush's databases.
 *
 * A flush that is not one command in one log has all members pause (commands/keys/flush_pauser.h).
 * So no client sees some keys gone and others not, and none writes what the flush would then
 * delete. That needs no owner, and so it also works for the sharded database.
 *
 * 1. A node is *quiet* when the commands that had started have ended, and it moves no spread key.
 *    Blocked clients do not count, nor do those that are yet to read an earlier reply.
 * 2. A command that may reach another database than its connection's waits for any pause: MOVE,
 *    COPY with DB, and a script without keys.
 * 3. Flushes neither wait for a pause nor count against it, so pauses may overlap.
 * 4. The pause of another member *lapses* unless that renews it, and then never begins again. Time
 *    in which this node stands still does not count. */
#ifndef RD_SERVER_CLIENTS_CONNECTIONS_FLUSH_PAUSE_H
#define RD_SERVER_CLIENTS_CONNECTIONS_FLUSH_PAUSE_H

#include "server/clients/client_types.h"

/* What a flush asks of a node. */
struct pause_order {
    uint64_t id;          /* unique at the flush's node */
    uint32_t first, last; /* the databases, both included */
    uint64_t lease_ms;    /* 0: the pause is to end */
};

/* The numbers are sent. */
enum pause_state : uint8_t { PAUSE_QUIET, PAUSE_BUSY, PAUSE_LAPSED };

/* Begins, renews or ends the pause of a flush at `member`, which may be MEMBER_SELF. Without memory
 * it is PAUSE_LAPSED. O(open calls) until it is quiet. */
enum pause_state flush_pause_obey(struct clients *clients, uint16_t member,
                                  const struct pause_order *order);

/* Appends the order, but for its lease, as the pairs of a relayed command. Error: RD_ENOMEM. */
enum rd_err flush_pause_pack(const struct pause_order *order, struct buf *pairs);

/* Answers a NOTICE_CONFIGURE with such an order: the report is one byte, the pause_state. False:
 * the notice has another command. */
bool flush_pause_answer(struct clients *clients, const struct notice *notice);

/* Frees what they own. */
void flush_pauses_free(struct flush_pauses *pauses);

#endif
