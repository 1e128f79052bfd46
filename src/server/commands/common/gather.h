/* Commands on many keys: one request per key, a window of them on their way at a time, one reply when all have been answered.
 *
 * There is no atomicity: keys are read and written each on its own. The first error becomes the reply; requests that
 * were not yet sent then stay unsent. If other keys were written, or may have been, the reply is -UNKNOWN, whatever the error was,
 * and says how many.
 *
 * Values are kept until all are there, so they may have GATHER_MOST_BYTES together, or what the hard client-output-buffer-limit says if that is less:
 * beyond it the command fails, with -TOOLARGE.
 */
#ifndef RD_SERVER_COMMANDS_COMMON_GATHER_H
#define RD_SERVER_COMMANDS_COMMON_GATHER_H

#include "server/clients/calls/call.h"

#define GATHER_WINDOW 256
#define GATHER_MOST_BYTES                                                                          \
    ((size_t)512 << 20) /* of values that are gathered: as much as the longest value */

/* What differs from command to command. `index` counts keys from 0. */
struct gather_plan {
    /* Fills in op and what goes with it; key is set already. A blob put into request->value is released by the
     * gatherer. Error: RD_ENOMEM. */
    enum rd_err (*request)(struct call *call, size_t index, struct client_request *request);
    /* Notes a good answer in `*number`, or in `values` (one per key, references owned by the gatherer). */
    void (*answer)(struct call *call, size_t index, struct client_reply *reply, int64_t *number,
                   struct blob **values);
    /* Writes the reply of the whole. It may release values, and put NULL in their place. */
    void (*finish)(struct call *call, int64_t number, struct blob **values, size_t count);
    enum {
        GATHER_ALL,
        GATHER_FIRST_OF_EACH,
        GATHER_LAST_OF_EACH
    } repeated; /* what of a key that is given twice */
    /* True if `answer` does nothing with a collection but add 1 to `*number`. Then a home
     * replica is asked for the type of a long one, which is fetched only if that fails. */
    bool only_counts_collections;
    /* True if its reads are monotonic, and `answer` can do with the digest of a long collection. */
    bool by_digest;
    /* True if `answer` looks at no byte of a string, so that an excerpt will do (op_read.h). */
    bool by_excerpt;
};

/* So many bytes may the values of one reply have. */
size_t gather_most_bytes(const struct call *call);

/* Starts; returns what a command's function returns. `plan` is static. */
enum call_progress gather(struct call *call, const struct gather_plan *plan);

typedef enum call_progress gather_otherwise(struct call *call, const struct gather_plan *plan);

/* As gather, for reads that are to show one moment. `digests` (taken; one per key, from malloc): of
 * this node's copies, all at that moment. If a quorum shows anything else, or the call has become
 * `is_outdated`, it goes on with `otherwise`: in its turn, its hits and misses counted. */
enum call_progress gather_unchanged(struct call *call, const struct gather_plan *plan,
                                    uint64_t *digests, gather_otherwise *otherwise);

/* For plans that read: asks for the value of a key; and keeps it in `values`, NULL where there is none, counting in `*number` those that are there. */
enum rd_err gather_request_read(struct call *call, size_t index, struct client_request *request);
void gather_note_value(struct call *call, size_t index, struct client_reply *reply, int64_t *number,
                       struct blob **values);

#endif
