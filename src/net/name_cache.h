/* A resolver that outlasts its name server.
 *
 * Every question is looked up anew. If that fails, or takes more than a moment, the answer is the
 * last one that the name had, however old. A lookup that ends later serves the next question. The
 * answers are kept in a file for the next start; losing it does no other harm.
 *
 * Somebody else may have an old address by now: the caller must check who is there. */
#ifndef RD_NET_NAME_CACHE_H
#define RD_NET_NAME_CACHE_H

#include "net/resolver.h"

#define NAME_CACHE_FILE "peer-addresses"

struct name_cache; /* opaque */

/* Makes a cache, and reads its file in `dir` (copied; NULL: there is none). Errors: RD_ENOMEM,
 * RD_EIO. Free with name_cache_free. */
enum rd_err name_cache_new(struct event_base *base, const char *dir, struct name_cache **out);

/* As resolver_ask. With `may_be_stale`, `on_done` can get old addresses, together with the `error`
 * of the lookup. */
enum rd_err name_cache_ask(struct name_cache *cache, const char *host, uint16_t port,
                           bool may_be_stale, resolver_on_done *on_done, void *arg);

/* Forgets all questions, frees and nulls. */
void name_cache_free(struct name_cache **cache);

#endif
