/* Sends the commands of a restore, many at a time. Each is about one key and may be repeated, so
 * those that the cluster cannot take just now are sent again. */
#ifndef RD_TOOLS_RESTORE_SENDER_H
#define RD_TOOLS_RESTORE_SENDER_H

#include "base/arena.h"
#include "tools/connection.h"

#define SENDER_WINDOW 128
#define SENDER_MOST_WORDS 6

struct sender_command {
    struct resp_slice key; /* as people know it */
    bool counts;           /* for `written` and `kept` */
    size_t count;
    struct resp_slice words[SENDER_MOST_WORDS];
};

/* Begins zeroed but for the first two fields. */
struct sender {
    struct connection *connection; /* borrowed */
    uint64_t longest_word;         /* the server's proto-max-bulk-len */
    uint64_t written, kept;        /* keys; kept: the cluster has it, and it stays as it is */
    uint64_t failed;               /* commands; each is named on stderr */
    bool gave_up;                  /* the connection has failed, or the cluster takes nothing */

    /* The rest is private. */
    struct sender_command window[SENDER_WINDOW];
    size_t count;
    struct arena arena;
};

/* Copies a command and sends it, now or with later ones. */
void sender_add(struct sender *sender, const struct sender_command *command);

/* Waits until all commands have been answered, and frees the sender's memory. */
void sender_flush(struct sender *sender);

/* Counts a key as failed, and says why on stderr. */
void sender_fail(struct sender *sender, struct resp_slice key, const char *why);

#endif
