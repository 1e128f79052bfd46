/* The keyspace events of a command, derived from its row, its reply, and what its keys held before
 * and afterwards. No function on values knows of events: the rules are in its row.
 *
 * A read-modify-write is computed at a home replica, maybe several times, and may fail afterwards.
 * So that node publishes nothing. If the order has KEY_EVENTS_WANTED it appends the events to the
 * reply, and the client's node publishes them when the write has succeeded
 * (clients/pubsub/keyspace.h). */
#ifndef RD_EXEC_TABLE_KEY_EVENTS_H
#define RD_EXEC_TABLE_KEY_EVENTS_H

#include "exec/table/command_table.h"

/* A bit in the first byte of any order. */
#define KEY_EVENTS_WANTED 0x80

/* Further events of one order are dropped. */
#define KEY_EVENTS_MOST_BYTES (32u << 20)

struct key_event {
    uint32_t event_class;        /* enum event_class; 0: no event, but `field_expires_ms` */
    struct resp_slice name, key; /* borrowed; the key as it is stored */
    uint64_t field_expires_ms;   /* a field of the hash that was read expires then, in wall ms */
};

/* A command, and what its keys held before it. */
struct key_watch {
    const struct command_table *commands; /* these four are the caller's to set; borrowed */
    const struct command *row;
    const struct resp_slice *argv;
    size_t argc;
    /* What a key holds right now; NULL: nothing. The function is NULL if that cannot be known, as
     * of a plain SET: then the reply alone decides, and there is no `new`, `del` or `keymiss`. */
    const struct rmw_key *(*find)(void *arg, const struct resp_slice *key);
    void *arg;

    struct command_keys keys; /* the rest is private */
    struct key_state *states;
};

/* To be called before the command runs; key_watch_end must follow. Without memory for it the
 * command has no events. */
void key_watch_begin(struct key_watch *watch);

/* To be called behind it: appends its events to `events`, and frees what the watch owns. An empty
 * `reply` stands for a command that has failed. */
void key_watch_end(struct key_watch *watch, struct resp_slice reply, struct buf *events);

/* When the first field expires that this command, which only reads, may have seen of `elements`; in
 * wall ms. 0: none does, or it is no command on a hash. */
uint64_t key_events_field_expiry(const struct command *row, const struct resp_slice *argv,
                                 size_t argc, const struct elements *elements);

/* Puts `events` behind a reply. Error: RD_ENOMEM. */
enum rd_err key_events_attach(struct buf *reply, const struct buf *events);

/* Finds them there; *reply_len: how long the reply itself is. False: they are malformed. */
bool key_events_find(struct resp_slice bytes, size_t *reply_len, struct resp_slice *events);

/* Takes the event at *at (0 at first), and moves *at behind it. False: there is none left, or it is
 * malformed. */
bool key_events_next(struct resp_slice events, size_t *at, struct key_event *out);

#endif
