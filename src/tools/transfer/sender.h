/* A destination (transfer.h) that is a running cluster. Commands are sent a batch at a time. Those
 * that the cluster cannot take at the moment are sent again after a pause, so each must be safe to
 * repeat; if that goes on for 20 seconds, the transfer stops. */
#ifndef RD_TOOLS_TRANSFER_SENDER_H
#define RD_TOOLS_TRANSFER_SENDER_H

#include "base/arena.h"
#include "tools/transfer/transfer.h"

#define SENDER_BATCH_COMMANDS 256
#define SENDER_REASON_BYTES 256

struct sender;
struct sender_command;

/* Is given the last reply to a command. It must not send any. */
typedef void sender_reply_fn(struct sender *sender, const struct sender_command *command,
                             const struct reply *reply);

struct sender_command {
    sender_reply_fn *take; /* NULL: the sender's note_reply gets the reply */
    void *arg;             /* for whichever gets it */
    int kind;              /* for the caller, who sees it again with the reply */
    bool may_be_done;      /* set by the sender: an earlier try got -UNKNOWN */
    size_t count;
    struct resp_slice words[TRANSFER_MOST_WORDS];
    const struct resp_slice *many; /* set by sender_call: sent in place of `words` */
};

/* The first member of its user's own struct. Begins zeroed, but for the first six fields. */
struct sender {
    struct transfer transfer; /* first */
    sender_reply_fn *note_reply;
    /* NULL, or is given a command whenever a try gets -UNKNOWN or no reply. */
    void (*note_unknown)(struct sender *sender, const struct sender_command *command);
    /* NULL; or borrowed, and a connection that the server has closed for being idle is opened
     * again. Then databases must be selected with sender_select. */
    const struct connection_options *reconnect_to;
    /* NULL, or is told how long a batch has taken. It may use the connection, and `pace`. */
    void (*after_batch)(struct sender *sender, uint64_t work_us);
    void *pace;
    size_t batch_commands; /* so many make a batch; 0: SENDER_BATCH_COMMANDS */
    uint64_t reconnects;
    uint64_t used_us;              /* the connection was not idle before this */
    uint32_t database;             /* that sender_select has selected */
    struct connection *connection; /* owned; may be used for other commands after sender_flush */
    const char *address;
    enum transfer_zero zero; /* of that address; set by target_check */
    uint64_t bulk_bytes;     /* the server closes a connection that sends a longer word */
    uint64_t unknowns;       /* so many tries have got -UNKNOWN */
    bool has_given_up;       /* the transfer has stopped because the errors did not pass */
    struct sender_command batch[SENDER_BATCH_COMMANDS];
    size_t count, bytes; /* of the batch */
    struct arena words;  /* of the batch */
};

/* Connects. False: that has failed, and the transfer has stopped. To be closed in either case. */
bool sender_open(struct sender *sender, const struct connection_options *to);

/* False, with the reason: it is of no use to send a word of that length. */
bool sender_fits(const struct sender *sender, uint64_t bytes, char reason[SENDER_REASON_BYTES]);

/* Copies a command, and sends it now or with later ones. */
void sender_add(struct sender *sender, struct sender_command command);

/* Sends a command of any number of words, and flushes. `noted` is what note_reply is given. */
void sender_call(struct sender *sender, struct sender_command noted, size_t count,
                 const struct resp_slice *words);

/* After sender_flush: sends a command that reads `key`, again and again as the others. The reply is
 * borrowed until the next command. NULL: the transfer has stopped. */
const struct reply *sender_ask(struct sender *sender, const char *command, struct resp_slice key);

/* The same for any command that is safe to repeat. */
const struct reply *sender_request(struct sender *sender, size_t count,
                                   const struct resp_slice *words);

/* Selects a database, after all that the sender has been given. False, with the reason: the cluster
 * lacks it, or the transfer has stopped. */
bool sender_select(struct sender *sender, uint32_t database, char reason[SENDER_REASON_BYTES]);

/* Sleeps before another try, after so many earlier pauses. False: these have been too many. */
bool sender_pause(unsigned pauses);

/* True for errors that say nothing against the command itself. */
bool sender_is_passing(struct resp_slice error);

/* True if a write may take effect later: it has got -UNKNOWN, or `reply` is NULL. */
bool sender_is_unknown(const struct reply *reply);

/* Returns when all commands have been answered, or the transfer has stopped. */
void sender_flush(struct sender *sender);

/* True if so many commands make a batch. */
static inline bool sender_batch_is_full(const struct sender *sender, size_t count) {
    return count >= (sender->batch_commands != 0 ? sender->batch_commands : SENDER_BATCH_COMMANDS);
}

/* Ends a batch that has begun at `began_us` (timing_now_us), and has gone past the sender. */
void sender_end_batch(struct sender *sender, uint64_t began_us);

/* Sends what is left, and closes. */
void sender_close(struct sender *sender);

#endif
