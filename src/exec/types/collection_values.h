/* The functions (value.h) on hashes, sets, sorted sets, lists and streams, one per command or group
 * of commands; what each does is said by its row in hash_rows.c and the like. */
#ifndef RD_EXEC_TYPES_COLLECTION_VALUES_H
#define RD_EXEC_TYPES_COLLECTION_VALUES_H

#include <stdbool.h>

#include "exec/types/value.h"
#include "replication/values/elements/elements.h"

/* Hashes. */
value_fn value_hdel;
value_fn value_hexists;
value_fn value_hexpire; /* and all that set the expiry of fields */
value_fn value_hget;
value_fn value_hgetall; /* HKEYS and HVALS, too */
value_fn value_hgetdel;
value_fn value_hgetex;
value_fn value_hincrby;
value_fn value_hincrbyfloat;
value_fn value_hlen;
value_fn value_hmget;
value_fn value_hpersist;
value_fn value_hrandfield;
value_fn value_hscan;
value_fn value_hset; /* and HMSET */
value_fn value_hsetex;
value_fn value_hsetnx;
value_fn value_hstrlen;
value_fn value_httl; /* and all that show it */

/* Sets. */
value_fn value_sadd;
value_fn value_scard;
value_fn value_set_join; /* SINTER, SUNION, SDIFF, and what stores them */
value_fn value_sintercard;
value_fn value_sismember; /* and SMISMEMBER */
value_fn value_smembers;
value_fn value_smove;
value_fn value_spop;
value_fn value_srandmember;
value_fn value_srem;
value_fn value_sscan;

/* Sorted sets. */
value_fn value_zadd; /* and ZINCRBY */
value_fn value_zcard;
value_fn value_zcount; /* and ZLEXCOUNT */
value_fn value_zmpop;
value_fn value_zpop; /* ZPOPMIN, ZPOPMAX */
value_fn value_zrandmember;
value_fn value_zrange; /* all that show a range */
value_fn value_zrangestore;
value_fn value_zrank; /* and ZREVRANK */
value_fn value_zrem;
value_fn value_zremrange; /* by rank, score or name */
value_fn value_zscan;
value_fn value_zscore;    /* and ZMSCORE */
value_fn value_zset_join; /* ZUNION, ZINTER, ZDIFF, what stores them, and ZINTERCARD */

/* Places on a map: sorted sets. */
value_fn value_geoadd;
value_fn value_geodist;
value_fn value_geohash;
value_fn value_geopos;
value_fn value_geosearch; /* and all others that look for places near one */

/* Any of them. */
value_fn value_sort; /* and SORT_RO */

/* Lists. */
value_fn value_lindex;
value_fn value_linsert;
value_fn value_llen;
value_fn value_lmove; /* and RPOPLPUSH */
value_fn value_lmpop;
value_fn value_lpos;
value_fn value_lrange;
value_fn value_lrem;
value_fn value_lset;
value_fn value_ltrim;
value_fn value_pop;  /* LPOP, RPOP */
value_fn value_push; /* LPUSH, RPUSH, LPUSHX, RPUSHX */

/* Streams. */
value_fn value_xack;
value_fn value_xadd;
value_fn value_xautoclaim;
value_fn value_xclaim;
value_fn value_xdel;
value_fn value_xdelex; /* and XACKDEL */
value_fn value_xgroup_create;
value_fn value_xgroup_createconsumer;
value_fn value_xgroup_delconsumer;
value_fn value_xgroup_destroy;
value_fn value_xgroup_setid;
value_fn value_xinfo_consumers;
value_fn value_xinfo_groups;
value_fn value_xinfo_stream;
value_fn value_xlen;
value_fn value_xpending;
value_fn value_xrange; /* and XREVRANGE */
value_fn value_xread;
value_fn value_xreadgroup;
value_fn value_xsetid;
value_fn value_xtrim;

/* The commands that wait, where they need not or may not. */
value_fn value_blmove; /* and BRPOPLPUSH */
value_fn value_blmpop;
value_fn value_bpop; /* BLPOP, BRPOP */
value_fn value_bzmpop;
value_fn value_bzpop; /* BZPOPMIN, BZPOPMAX */

/* Parses their timeout, in seconds, into milliseconds, rounded up; 0: for ever. Returns Redis's
 * error, or NULL. */
const char *value_timeout(struct resp_slice text, uint64_t now_ms, int64_t *out_ms);

/* ---- a list as elements: how one is added at an end, and taken from there -------------------- */

/* Adds `value`, borrowed like that of elements_put. Errors: RD_ENOMEM; RD_ECORRUPT: the elements
 * there have names that are no positions. */
enum rd_err list_push(struct elements *elements, bool left, struct resp_slice value);

/* Removes the element at an end and returns it; it lives until elements_free. Asserts that there
 * is one. */
struct resp_slice list_pop(struct elements *elements, bool left);

/* elements_have_range for `count` elements at an end, before they are popped one by one. */
bool list_have_end(const struct elements *elements, bool left, uint32_t count);

#endif
