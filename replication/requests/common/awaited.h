/* Keys that clients wait for (BLPOP and its kin), at the node that computes what becomes of them.
 *
 * A client waits at its own node, which tries again when there may be something. So that it need
 * not ask all the time, a read-modify-write can say since when its client has been waiting: if it
 * changes nothing, the node that computed it notes the node that had asked. When a list or sorted
 * set has elements after a change, the node whose client has waited longest is told (FILLED), and
 * struck off:
 *
 *     nothing there --> noted --a change leaves elements--> FILLED --> it tries again: noted anew,
 *                         ^                                   |        or takes something, which is
 *                         |                                   |        a change
 *                         +---- the next one <---- PASS ------+ nobody waits there any more
 *
 * So each element wakes one client, however many wait, and while elements are left and somebody
 * waits one of them is on its way. Until its node has answered, the owner holds back commands that
 * would remove the element (owner/batches/blocked_clients.h).
 *
 * All this may be lost: with the node, with a link, or since another home computes now. So who
 * waits also looks from time to time, unasked (server/commands/keys/blocking.h), and is noted
 * again. What nobody renews is forgotten.
 */
#ifndef RD_REPLICATION_REQUESTS_COMMON_AWAITED_H
#define RD_REPLICATION_REQUESTS_COMMON_AWAITED_H

#include <stddef.h>
#include <stdint.h>

#include "replication/values/stream/stream.h"
#include "resp/slice.h"

struct awaited_key; /* opaque, both */
struct awaiter;
struct core;
struct peers;

#define AWAITED_KEEP_US UINT64_C(150000000)
#define AWAITED_MOST_BYTES (32u << 20) /* beyond that nobody is noted */

/* All readers of a stream are told, so their ages mean nothing. This `behind_us` says that their
 * node sends a further request if this one finds entries. */
#define AWAITED_ASKS_ON 2

struct awaited {
    struct core *core;        /* borrowed */
    struct peers *peers;      /* borrowed */
    struct awaited_key *keys; /* hash, owned */
    struct awaiter *renewed;  /* list of all: who was renewed longest ago comes first */
    size_t bytes;
};

/* Sets up an empty table; borrows `core` and `peers`. */
void awaited_init(struct awaited *awaited, struct core *core, struct peers *peers);

/* Frees what it owns. */
void awaited_free(struct awaited *awaited);

/* Clients of `member` (MEMBER_SELF: of this node) wait for a key, the oldest for `waited_us`
 * already. That replaces what the member has said before: the oldest of then may have gone. Without
 * memory for it nothing is noted. */
void awaited_add(struct awaited *awaited, struct resp_slice name, uint16_t member,
                 uint64_t waited_us);

/* The key has elements, or the node that was told so does not want them: tells the next one. */
void awaited_wake(struct awaited *awaited, struct resp_slice name);

/* A stream has a new entry, which any number of clients may read: tells all. */
void awaited_wake_all(struct awaited *awaited, struct resp_slice name);

/* `member` has said that a key for which clients of this node wait has elements; EFF_FILLED says so
 * to them. And the answer to another member, if none waits any more: it tells the next one. */
void awaited_heard(struct awaited *awaited, uint16_t member, struct resp_slice key);
void awaited_pass(struct awaited *awaited, uint16_t member, struct resp_slice key);

/* `member` has answered being woken for the key, with a pop, a read or a PASS. */
void awaited_note_answer(struct awaited *awaited, struct resp_slice name, uint16_t member);

/* Notes whether `member`, which has just been noted for a stream, is about to ask for its entries
 * again. Until then it counts as owing an answer. */
void awaited_note_sequel(struct awaited *awaited, struct resp_slice name, uint16_t member,
                         bool asks_on);

/* The last command that has added elements to an awaited key. */
struct awaited_push {
    uint64_t sender, id;    /* as in struct owner_command; 0: there was none */
    struct stream_id entry; /* of a stream: the one that it has added */
    uint64_t at_us;         /* monotonic */
    uint16_t woken;         /* the last member that was woken and owes an answer; or MEMBER_NONE */
};

/* Notes such a command, if the key is awaited. The last two fields of `push` are not used. */
void awaited_note_push(struct awaited *awaited, struct resp_slice name,
                       const struct awaited_push *push);

/* Fills `*out`. False: nobody waits for the key, or owes an answer. */
bool awaited_find_push(const struct awaited *awaited, struct resp_slice name,
                       struct awaited_push *out);

/* True if anybody waits for anything, or owes an answer. */
static inline bool awaited_any(const struct awaited *awaited) {
    return awaited->keys != NULL;
}

/* Forgets who was not renewed for AWAITED_KEEP_US. To be called about each PEERS_TICK_US. */
void awaited_tick(struct awaited *awaited);

/* Asserts the invariants. */
void awaited_check(const struct awaited *awaited);

#endif
