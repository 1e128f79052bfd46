/* Names by kind, each with a list of subscriptions; and each listener's subscriptions, by name.
 *
 * Invariants: a name is there as long as it has a subscription; a subscription is in both the list
 * of its name and the table of its listener. */
#define HASH_NONFATAL_OOM 1 /* without memory a subscription is refused */
#include "server/clients/common/channels.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>
#include <utlist.h>

#include "base/hash.h"
#include "base/text.h"

/* So many steps may it take to match one pattern with the name of a channel: some milliseconds. */
#define MATCH_STEPS (1u << 20)

struct channel {
    UT_hash_handle hh; /* by name */
    struct subscription *first;
    size_t count;
    size_t len;
    uint8_t name[];
};

struct subscription {
    UT_hash_handle hh; /* by the channel's name */
    struct channel *channel;
    struct listener *listener;
    struct subscription *prev, *next; /* of the same channel */
};

static unsigned hash_of(const struct channels *channels, struct resp_slice name) {
    return (unsigned)hash_xxh64(name.data, name.len, channels->seed);
}

static struct channel *find(const struct channels *channels, enum channel_kind kind,
                            struct resp_slice name) {
    struct channel *channel = NULL;
    HASH_FIND_BYHASHVALUE(hh, channels->names[kind], name.data, name.len, hash_of(channels, name),
                          channel);
    return channel;
}

static struct subscription *find_own(const struct channels *channels,
                                     const struct listener *listener, enum channel_kind kind,
                                     struct resp_slice name) {
    struct subscription *subscription = NULL;
    HASH_FIND_BYHASHVALUE(hh, listener->names[kind], name.data, name.len, hash_of(channels, name),
                          subscription);
    return subscription;
}

/* What a subscription costs. That others may share the name is left out: each has to be able to pay
 * for it. */
static size_t cost(const struct channel *channel) {
    return sizeof(struct subscription) + sizeof(*channel) + channel->len;
}

static struct channel *make(struct channels *channels, enum channel_kind kind,
                            struct resp_slice name) {
    struct channel *channel = calloc(1, sizeof(*channel) + name.len);
    if (channel == NULL) {
        return NULL;
    }
    channel->len = name.len;
    if (name.len > 0) {
        memcpy(channel->name, name.data, name.len);
    }
    HASH_ADD_KEYPTR_BYHASHVALUE(hh, channels->names[kind], channel->name, channel->len,
                                hash_of(channels, name), channel);
    if (channel->hh.tbl == NULL) {
        free(channel);
        return NULL;
    }
    return channel;
}

static void forget_if_unused(struct channels *channels, enum channel_kind kind,
                             struct channel *channel) {
    if (channel->count == 0) {
        HASH_DELETE(hh, channels->names[kind], channel);
        free(channel);
    }
}

size_t channels_of(const struct listener *listener) {
    return listener->counts[CHANNEL_PLAIN] + listener->counts[CHANNEL_PATTERN] +
           listener->counts[CHANNEL_SHARD];
}

static void note_change(const struct channels *channels, const struct listener *listener,
                        enum channel_kind kind, const struct channel *channel) {
    const struct subscriber_count count = {kind, {channel->name, channel->len}, channel->count};
    if (channels->on_change != NULL) {
        channels->on_change(listener->owner, &count);
    }
}

enum rd_err channels_add(struct channels *channels, struct listener *listener,
                         enum channel_kind kind, struct resp_slice name) {
    if (find_own(channels, listener, kind, name) != NULL) {
        return RD_OK;
    }
    struct subscription *subscription = calloc(1, sizeof(*subscription));
    struct channel *channel = subscription == NULL ? NULL : find(channels, kind, name);
    if (channel == NULL && subscription != NULL) {
        channel = make(channels, kind, name);
    }
    if (channel == NULL) {
        free(subscription);
        return RD_ENOMEM;
    }
    subscription->channel = channel;
    subscription->listener = listener;
    HASH_ADD_KEYPTR_BYHASHVALUE(hh, listener->names[kind], channel->name, channel->len,
                                hash_of(channels, name), subscription);
    if (subscription->hh.tbl == NULL) {
        free(subscription);
        forget_if_unused(channels, kind, channel);
        return RD_ENOMEM;
    }
    DL_APPEND(channel->first, subscription);
    channel->count++;
    channels->listeners += channels_of(listener) == 0;
    listener->counts[kind]++;
    listener->bytes += cost(channel);
    note_change(channels, listener, kind, channel);
    return RD_OK;
}

static void end(struct channels *channels, enum channel_kind kind,
                struct subscription *subscription) {
    struct listener *listener = subscription->listener;
    struct channel *channel = subscription->channel;
    HASH_DELETE(hh, listener->names[kind], subscription);
    DL_DELETE(channel->first, subscription);
    free(subscription);
    assert(listener->counts[kind] > 0 && channel->count > 0);
    listener->counts[kind]--;
    listener->bytes -= cost(channel);
    channels->listeners -= channels_of(listener) == 0;
    channel->count--;
    note_change(channels, listener, kind, channel);
    forget_if_unused(channels, kind, channel);
}

void channels_remove(struct channels *channels, struct listener *listener, enum channel_kind kind,
                     struct resp_slice name) {
    struct subscription *subscription = find_own(channels, listener, kind, name);
    if (subscription != NULL) {
        end(channels, kind, subscription);
    }
}

void channels_leave(struct channels *channels, struct listener *listener) {
    for (enum channel_kind kind = 0; kind < CHANNEL_KINDS; kind++) {
        struct subscription *subscription, *next;
        HASH_ITER(hh, listener->names[kind], subscription, next) {
            end(channels, kind, subscription);
        }
    }
}

bool channels_any(const struct listener *listener, enum channel_kind kind, struct resp_slice *out) {
    const struct subscription *any = listener->names[kind];
    if (any == NULL) {
        return false;
    }
    *out = (struct resp_slice){any->channel->name, any->channel->len};
    return true;
}

bool channels_all(const struct listener *listener,
                  bool (*fn)(void *arg, enum channel_kind kind, struct resp_slice name),
                  void *arg) {
    for (enum channel_kind kind = CHANNEL_PLAIN; kind < CHANNEL_KINDS; kind++) {
        for (const struct subscription *at = listener->names[kind]; at != NULL; at = at->hh.next) {
            if (!fn(arg, kind, (struct resp_slice){at->channel->name, at->channel->len})) {
                return false;
            }
        }
    }
    return true;
}

size_t channels_count(const struct channels *channels, enum channel_kind kind) {
    return HASH_COUNT(channels->names[kind]);
}

size_t channels_listeners(const struct channels *channels, enum channel_kind kind,
                          struct resp_slice name) {
    const struct channel *channel = find(channels, kind, name);
    return channel == NULL ? 0 : channel->count;
}

void channels_each(const struct channels *channels, enum channel_kind kind,
                   void (*fn)(void *arg, struct resp_slice name), void *arg) {
    for (const struct channel *at = channels->names[kind]; at != NULL; at = at->hh.next) {
        fn(arg, (struct resp_slice){at->name, at->len});
    }
}

void channels_each_of(const struct listener *listener, enum channel_kind kind,
                      void (*fn)(void *arg, struct resp_slice name), void *arg) {
    for (const struct subscription *at = listener->names[kind]; at != NULL; at = at->hh.next) {
        fn(arg, (struct resp_slice){at->channel->name, at->channel->len});
    }
}

bool channels_has_prefix(struct resp_slice name, struct resp_slice prefix) {
    return prefix.len <= name.len &&
           resp_slice_equal((struct resp_slice){name.data, prefix.len}, prefix);
}

bool channels_prefix_of(const struct listener *listener, struct resp_slice name,
                        struct resp_slice *out) {
    for (const struct subscription *at = listener->names[CHANNEL_PLAIN]; at != NULL;
         at = at->hh.next) {
        const struct resp_slice prefix = {at->channel->name, at->channel->len};
        if (channels_has_prefix(name, prefix)) {
            *out = prefix;
            return true;
        }
    }
    return false;
}

bool channels_oldest(const struct channels *channels, enum channel_kind kind,
                     struct resp_slice *out) {
    const struct channel *oldest = channels->names[kind];
    if (oldest != NULL) {
        *out = (struct resp_slice){oldest->name, oldest->len};
    }
    return oldest != NULL;
}

void *channels_first_owner(const struct channels *channels, enum channel_kind kind,
                           struct resp_slice name) {
    const struct channel *channel = find(channels, kind, name);
    return channel == NULL ? NULL : channel->first->listener->owner;
}

static size_t give_all(const struct channel *channel, const struct message *message,
                       const struct resp_slice *pattern,
                       void (*fn)(void *owner, const struct message *message,
                                  const struct resp_slice *pattern)) {
    for (const struct subscription *at = channel->first; at != NULL && fn != NULL; at = at->next) {
        fn(at->listener->owner, message, pattern);
    }
    return channel->count;
}

bool channels_match(struct resp_slice pattern, struct resp_slice name) {
    size_t steps = MATCH_STEPS;
    return text_glob_within((const char *)pattern.data, pattern.len, (const char *)name.data,
                            name.len, 0, &steps) == 1;
}

size_t channels_give(const struct channels *channels, const struct message *message,
                     void (*fn)(void *owner, const struct message *message,
                                const struct resp_slice *pattern)) {
    const struct channel *named =
        find(channels, message->sharded ? CHANNEL_SHARD : CHANNEL_PLAIN, message->channel);
    size_t count = named == NULL ? 0 : give_all(named, message, NULL, fn);
    const struct channel *at = message->sharded ? NULL : channels->names[CHANNEL_PATTERN];
    for (; at != NULL; at = at->hh.next) {
        const struct resp_slice pattern = {at->name, at->len};
        if (channels_match(pattern, message->channel)) {
            count += give_all(at, message, &pattern, fn);
        }
    }
    return count;
}
