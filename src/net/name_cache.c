/* The last addresses of names. See name_cache.h.
 *
 * 1. A name has one lookup at a time, so a silent name server makes no queue grow.
 * 2. A name that has waiters is being looked up, or its timer is set. */
#include "net/name_cache.h"

#include <event2/event.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <utlist.h>

#include "net/address_list.h"

#define PATIENCE_US 250000
#define MOST_SAVED 2048 /* names; those that were last asked for */

struct waiter {
    struct waiter *next;
    resolver_on_done *on_done;
    void *arg;
    bool may_be_stale;
};

struct name {
    struct name *prev, *next;
    struct name_cache *cache;
    struct address_list known;
    struct waiter *waiters; /* a list, owned */
    struct event *timer;    /* owned */
    bool is_looking_up;
};

struct name_cache {
    struct event_base *base;
    struct resolver *resolver;
    struct name *names;  /* a list, owned; the first was last asked for */
    char path[PATH_MAX]; /* empty: there is no file */
    bool is_unsaved;
};

/* Without a sync, for which the loop would have to wait. False: the file is as it was. */
static bool save_names(const struct name_cache *cache) {
    char fresh[PATH_MAX + 8];
    unsigned count = 0;
    snprintf(fresh, sizeof fresh, "%s.new", cache->path);
    (void)unlink(fresh);
    FILE *file = fopen(fresh, "wxe");
    if (file == NULL) {
        return false;
    }
    for (const struct name *name = cache->names; name != NULL; name = name->next) {
        if (name->known.count > 0 && count++ < MOST_SAVED) {
            address_list_print(&name->known, file);
        }
    }
    const bool is_written = ferror(file) == 0;
    return fclose(file) == 0 && is_written && rename(fresh, cache->path) == 0;
}

/* Answers those for whom the result of a lookup will do, or else the old addresses. */
static void answer_waiters(struct name *name, const struct net_address *addresses, size_t count,
                           const char *error) {
    struct waiter *waiters = name->waiters, *waiter, *next;
    const bool has_ended = !name->is_looking_up;
    name->waiters = NULL; /* a callback may ask again */
    LL_FOREACH_SAFE(waiters, waiter, next) {
        if (count == 0 && waiter->may_be_stale) {
            waiter->on_done(waiter->arg, name->known.addresses, name->known.count, error);
        } else if (has_ended) {
            waiter->on_done(waiter->arg, addresses, count, error);
        } else {
            LL_PREPEND(name->waiters, waiter);
            continue;
        }
        free(waiter);
    }
}

static void on_overdue(evutil_socket_t fd, short what, void *arg) {
    (void)fd, (void)what;
    answer_waiters(arg, NULL, 0, "the name server has not answered yet");
}

static void on_looked_up(void *arg, const struct net_address *addresses, size_t count,
                         const char *error) {
    struct name *name = arg;
    struct name_cache *cache = name->cache;
    name->is_looking_up = false;
    evtimer_del(name->timer);
    cache->is_unsaved |= count > 0 && address_list_set(&name->known, addresses, count);
    if (cache->is_unsaved && cache->path[0] != '\0') {
        cache->is_unsaved = !save_names(cache);
    }
    answer_waiters(name, addresses, count, error);
}

/* NULL: there is no memory. */
static struct name *find_or_add_name(struct name_cache *cache, const char *host, uint16_t port) {
    struct name *name;
    DL_FOREACH(cache->names, name) {
        if (name->known.port == port && strcmp(name->known.host, host) == 0) {
            return name;
        }
    }
    name = calloc(1, sizeof *name);
    if (name == NULL || (name->timer = evtimer_new(cache->base, on_overdue, name)) == NULL) {
        free(name);
        return NULL;
    }
    name->cache = cache;
    name->known.port = port;
    snprintf(name->known.host, sizeof name->known.host, "%s", host);
    DL_APPEND(cache->names, name);
    return name;
}

static void load_names(struct name_cache *cache) {
    char line[ADDRESS_LIST_LINE_BYTES];
    FILE *file = fopen(cache->path, "re");
    if (file == NULL) {
        return;
    }
    for (unsigned i = 0; i < MOST_SAVED && fgets(line, sizeof line, file) != NULL; i++) {
        struct address_list list;
        struct name *name =
            address_list_parse(line, &list) ? find_or_add_name(cache, list.host, list.port) : NULL;
        if (name != NULL) {
            name->known = list;
        }
    }
    (void)fclose(file);
}

enum rd_err name_cache_new(struct event_base *base, const char *dir, struct name_cache **out) {
    struct name_cache *cache = calloc(1, sizeof *cache);
    const enum rd_err err = cache != NULL ? resolver_new(base, &cache->resolver) : RD_ENOMEM;
    if (err != RD_OK) {
        free(cache);
        return err;
    }
    cache->base = base;
    if (dir != NULL) {
        snprintf(cache->path, sizeof cache->path, "%s/" NAME_CACHE_FILE, dir);
        load_names(cache);
    }
    *out = cache;
    return RD_OK;
}

enum rd_err name_cache_ask(struct name_cache *cache, const char *host, uint16_t port,
                           bool may_be_stale, resolver_on_done *on_done, void *arg) {
    static const struct timeval patience = {0, PATIENCE_US};
    struct name *name = find_or_add_name(cache, host, port);
    struct waiter *waiter = name != NULL ? malloc(sizeof *waiter) : NULL;
    if (waiter == NULL) {
        return RD_ENOMEM;
    }
    DL_DELETE(cache->names, name);
    DL_PREPEND(cache->names, name);
    const enum rd_err err =
        name->is_looking_up ? RD_OK : resolver_ask(cache->resolver, host, port, on_looked_up, name);
    name->is_looking_up = err == RD_OK;
    const bool has_timer =
        may_be_stale && name->known.count > 0 &&
        (evtimer_pending(name->timer, NULL) || evtimer_add(name->timer, &patience) == 0);
    if (err != RD_OK && !has_timer) {
        free(waiter);
        return err;
    }
    *waiter = (struct waiter){.on_done = on_done, .arg = arg, .may_be_stale = may_be_stale};
    LL_PREPEND(name->waiters, waiter);
    return RD_OK;
}

void name_cache_free(struct name_cache **cache) {
    struct name *name, *next_name;
    struct waiter *waiter, *next;
    if (*cache == NULL) {
        return;
    }
    resolver_free(&(*cache)->resolver);
    DL_FOREACH_SAFE((*cache)->names, name, next_name) {
        LL_FOREACH_SAFE(name->waiters, waiter, next) {
            free(waiter);
        }
        event_free(name->timer);
        free(name);
    }
    free(*cache);
    *cache = NULL;
}
