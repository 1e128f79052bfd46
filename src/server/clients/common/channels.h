/* Who listens to what on this node: channels, patterns and shard channels, and the connections that
 * are subscribed to them.
 *
 * Not here: what a message looks like to a client (listening.c), and how it comes from other nodes
 * (replication/cluster/broadcast/messages.h).
 */
#ifndef RD_SERVER_CLIENTS_COMMON_CHANNELS_H
#define RD_SERVER_CLIENTS_COMMON_CHANNELS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "replication/core/message.h"
#include "resp/slice.h"

struct subscription;

/* What one connection is subscribed to. Zeroed: nothing. */
struct listener {
    void *owner; /* the caller's */
    struct subscription *names[CHANNEL_KINDS];
    size_t counts[CHANNEL_KINDS];
    size_t bytes; /* in memory, for all of them */
};

struct channel;

/* Zeroed but for the seed and on_change: nobody listens to anything. */
struct channels {
    struct channel *names[CHANNEL_KINDS];
    uint64_t seed;    /* random: so nobody can choose names that are hard to find in memory */
    size_t listeners; /* that are subscribed to anything */
    /* Called with the listener's owner when a subscription has begun or ended; NULL: nothing is. */
    void (*on_change)(void *owner, const struct subscriber_count *count);
};

/* Subscribes. Nothing changes if that was done before. Error: RD_ENOMEM. */
enum rd_err channels_add(struct channels *channels, struct listener *listener,
                         enum channel_kind kind, struct resp_slice name);

/* Ends a subscription, if there is one. */
void channels_remove(struct channels *channels, struct listener *listener, enum channel_kind kind,
                     struct resp_slice name);

/* Ends all of a listener's. */
void channels_leave(struct channels *channels, struct listener *listener);

/* The name of any subscription of that kind; false: there is none. Borrowed until it ends. */
bool channels_any(const struct listener *listener, enum channel_kind kind, struct resp_slice *out);

/* True if `fn` is true of each subscription of the listener. */
bool channels_all(const struct listener *listener,
                  bool (*fn)(void *arg, enum channel_kind kind, struct resp_slice name), void *arg);

/* How many subscriptions a listener has, of all kinds. */
size_t channels_of(const struct listener *listener);

/* True if the name matches the pattern. One that would take milliseconds to match does not. */
bool channels_match(struct resp_slice pattern, struct resp_slice name);

/* Of how many names there are listeners. */
size_t channels_count(const struct channels *channels, enum channel_kind kind);

/* How many listeners this name has. */
size_t channels_listeners(const struct channels *channels, enum channel_kind kind,
                          struct resp_slice name);

/* Calls `fn` for each name that has listeners, in no order. */
void channels_each(const struct channels *channels, enum channel_kind kind,
                   void (*fn)(void *arg, struct resp_slice name), void *arg);

/* The same for the names that one listener is subscribed to, oldest first. */
void channels_each_of(const struct listener *listener, enum channel_kind kind,
                      void (*fn)(void *arg, struct resp_slice name), void *arg);

/* True if `name` begins with `prefix`. */
bool channels_has_prefix(struct resp_slice name, struct resp_slice prefix);

/* Finds a plain name of the listener's with which `name` begins; false: there is none. Borrowed. */
bool channels_prefix_of(const struct listener *listener, struct resp_slice name,
                        struct resp_slice *out);

/* The name that has had listeners longest; false: there is none. Borrowed while it has any. */
bool channels_oldest(const struct channels *channels, enum channel_kind kind,
                     struct resp_slice *out);

/* The owner of the first listener to this name; NULL: it has none. */
void *channels_first_owner(const struct channels *channels, enum channel_kind kind,
                           struct resp_slice name);

/* Calls `fn` (NULL: nothing) for each subscription that the message is for: first those to its
 * channel, then the patterns that match. `pattern` is NULL for the former. Returns how many there
 * are. `fn` must not change subscriptions. */
size_t channels_give(const struct channels *channels, const struct message *message,
                     void (*fn)(void *owner, const struct message *message,
                                const struct resp_slice *pattern));

#endif
