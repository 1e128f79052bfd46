/* See pair_examples.h. */
#include "tests/cluster/pair_examples.h"

const struct example examples_for_any_type[] = {
    {"DEL K", COMMON | REMOVES, "CLEAR"},
    {"PEXPIREAT K SOON", COMMON | EXPIRES, NULL},
    {"PEXPIREAT K LATER", COMMON | EXPIRES, NULL},
    {"PERSIST K", COMMON | EXPIRES, NULL},
    {0},
};

/* What DUMP replies of a string. */
#define PAYLOAD "\"\\x00\\x01\\x72\\x0b\\x00\\xbd\\x80\\xcb\\x11\\xb6\\x89\\xc1\\xea\""

static const struct example strings[] = {
    {"SET K new@", COMMON | REPLACES, NULL},
    {"SET K new@ PXAT SOON", COMMON | REPLACES | EXPIRES, NULL},
    {"SET K new@ KEEPTTL", COMMON | REWRITES, NULL},
    {"GETDEL K", COMMON | REMOVES, NULL},
    {"GETEX K PXAT LATER", COMMON | EXPIRES, NULL},
    {"GETEX K PERSIST", COMMON | EXPIRES, NULL},
    {"APPEND K @", COMMON | REWRITES, NULL},
    {"SETRANGE K # @", REWRITES, NULL},
    {"SET K new@ XX", REPLACES, "SET K new@"},
    {"SET K new@ IFEQ old", REPLACES, "SET K new@"},
    {"SETNX K new@", REPLACES, "SET K new@"},
    {"SETEX K 100 new@", REPLACES | EXPIRES, NULL},
    {"PSETEX K 100000 new@", REPLACES | EXPIRES, NULL},
    {"GETSET K new@", REPLACES, NULL},
    {"MSET K new@ T 1", REPLACES, NULL},
    {"MSETNX K new@ T 1", REPLACES, "SET K new@"},
    {"MSETEX 1 K new@ PXAT SOON", REPLACES | EXPIRES, NULL},
    {"DELEX K IFEQ old", REMOVES, NULL},
    {"DELIFEQ K old", REMOVES, NULL},
    {"UNLINK K", REMOVES, NULL},
    {"EXPIRE K 100", EXPIRES, NULL},
    {"PEXPIRE K 100000", EXPIRES, NULL},
    {"EXPIREAT K 4102444800", EXPIRES, NULL},
    {"RENAME K T", REMOVES, NULL},
    {"RENAME S K", REPLACES, NULL},
    {"RENAMENX S K", REPLACES, "RENAME S K"},
    {"COPY S K REPLACE", REPLACES, NULL},
    {"RESTORE K 0 " PAYLOAD " REPLACE", REPLACES, NULL},
    {"EVAL \"return redis.call('SET',KEYS[1],ARGV[1])\" 1 K new@", REPLACES, NULL},
    {0},
};

static const struct example counters[] = {
    {"INCRBY K #0", COMMON | CHANGES, NULL},
    {"INCR K; PEXPIREAT K SOON NX", COMMON | CHANGES | EXPIRES, NULL},
    {"SET K #00", COMMON | REPLACES, NULL},
    {"SET K #00 PXAT SOON", COMMON | REPLACES | EXPIRES, NULL},
    {"DECR K", CHANGES, NULL},
    {"DECRBY K #0", CHANGES, NULL},
    {"INCRBYFLOAT K #0", CHANGES, NULL},
    {"INCREX K BYINT #0 PXAT SOON", CHANGES | EXPIRES, NULL},
    {"INCREX K BYINT 10 UBOUND 15", CHANGES, "INCRBY K 10"},
    {0},
};

static const struct example bitmaps[] = {
    {"SETBIT K #0 1", COMMON | REWRITES, NULL},
    {"SETBIT K 100 0", COMMON | REWRITES, NULL},
    {"BITFIELD K SET u8 #6 7", COMMON | REWRITES, NULL},
    {"BITOP NOT K S", REPLACES, NULL},
    {0},
};

static const struct example hyperloglogs[] = {
    {"PFADD K new@", COMMON | CHANGES, "PFADD K old new@"},
    {"PFMERGE K S", CHANGES, "PFADD K old source@"},
    {"PFDEBUG TODENSE K", CHANGES, "PFADD K old"},
    {0},
};

static const struct example hashes[] = {
    {"HSET K f #00", COMMON | CHANGES, NULL},
    {"HSET K new@ 1", COMMON | CHANGES, NULL},
    {"HDEL K f", COMMON | CHANGES, NULL},
    {"HINCRBY K f #0", COMMON | CHANGES, NULL},
    {"HSET K new@ 1; PEXPIREAT K SOON NX", COMMON | CHANGES | EXPIRES, NULL},
    {"HPEXPIREAT K SOON FIELDS 1 f", COMMON | EXPIRES_FIELD, NULL},
    {"HPERSIST K FIELDS 1 f", COMMON | EXPIRES_FIELD, NULL},
    {"HSETEX K PXAT SOON FIELDS 1 f #00", COMMON | CHANGES | EXPIRES_FIELD, NULL},
    {"HMSET K f #00 new@ 1", CHANGES, NULL},
    {"HSETNX K f #00", CHANGES, "HSET K f #00"},
    {"HINCRBYFLOAT K f #0", CHANGES, NULL},
    {"HGETDEL K FIELDS 2 f g", REMOVES, NULL},
    {"HGETEX K PXAT LATER FIELDS 1 f", EXPIRES_FIELD, NULL},
    {"HEXPIRE K 100 FIELDS 1 f", EXPIRES_FIELD, NULL},
    {"HPEXPIRE K 100000 FIELDS 1 f", EXPIRES_FIELD, NULL},
    {"HEXPIREAT K 4102444800 FIELDS 1 f", EXPIRES_FIELD, NULL},
    {0},
};

static const struct example sets[] = {
    {"SADD K new@", COMMON | CHANGES, NULL},
    {"SADD K m", COMMON | CHANGES, NULL},
    {"SREM K m", COMMON | CHANGES, NULL},
    {"SADD K new@; PEXPIREAT K SOON NX", COMMON | CHANGES | EXPIRES, NULL},
    {"SPOP K 2", REMOVES, "CLEAR"},
    {"SMOVE K T m", CHANGES, NULL},
    {"SMOVE S K source@", CHANGES, NULL},
    {"SUNIONSTORE K S", REPLACES, "CLEAR; SADD K source@"},
    {"SINTERSTORE K S S", REPLACES, "CLEAR; SADD K source@"},
    {"SDIFFSTORE K S T", REPLACES, "CLEAR; SADD K source@"},
    {"RENAME K T", REMOVES, NULL},
    {"RENAME S K", REPLACES, "CLEAR; SADD K source@"},
    {"COPY S K REPLACE", REPLACES, "CLEAR; SADD K source@"},
    {0},
};

/* The score of a member at longitude 0 and latitude 0. */
#define ORIGIN "3377699720527872"
#define STORES_SOURCE "CLEAR; ZADD K " ORIGIN " source@"

static const struct example sorted_sets[] = {
    {"ZADD K #00 m", COMMON | CHANGES, NULL},
    {"ZADD K #00 new@", COMMON | CHANGES, NULL},
    {"ZINCRBY K #0 m", COMMON | CHANGES, NULL},
    {"ZREM K m", COMMON | CHANGES, NULL},
    {"ZADD K GT 9% m", COMMON | CHANGES, "ZADD K 9% m"},
    {"ZADD K XX #00 m", CHANGES, "ZADD K #00 m"},
    {"ZPOPMIN K", CHANGES, "ZREM K m"},
    {"ZPOPMAX K", CHANGES, "ZREM K n"},
    {"ZMPOP 1 K MIN", CHANGES, "ZREM K m"},
    {"BZPOPMIN K 1", CHANGES, "ZREM K m"},
    {"BZPOPMAX K 1", CHANGES, "ZREM K n"},
    {"BZMPOP 1 1 K MAX", CHANGES, "ZREM K n"},
    {"ZREMRANGEBYRANK K 0 0", CHANGES, "ZREM K m"},
    {"ZREMRANGEBYSCORE K 0 5", CHANGES, NULL},
    {"ZREMRANGEBYLEX K - +", REMOVES, "CLEAR"},
    {"ZUNIONSTORE K 1 S", REPLACES, STORES_SOURCE},
    {"ZINTERSTORE K 1 S", REPLACES, STORES_SOURCE},
    {"ZDIFFSTORE K 1 S", REPLACES, STORES_SOURCE},
    {"ZRANGESTORE K S 0 -1", REPLACES, STORES_SOURCE},
    {"GEOADD K # # new@", CHANGES, NULL},
    {"GEOSEARCHSTORE K S FROMLONLAT 0 0 BYRADIUS 1 km", REPLACES, STORES_SOURCE},
    {"GEORADIUS S 0 0 1 km STORE K", REPLACES, STORES_SOURCE},
    {"GEORADIUSBYMEMBER S source@ 1 km STORE K", REPLACES, STORES_SOURCE},
    {0},
};

static const struct example lists[] = {
    {"RPUSH K new@", COMMON | CHANGES, "LPUSH K new@"},
    {"LPUSH K new@", COMMON | CHANGES, "RPUSH K new@"},
    {"LREM K 1 y", COMMON | CHANGES, NULL},
    {"LINSERT K AFTER x new@", COMMON | CHANGES, NULL},
    {"LPUSHX K new@", CHANGES, NULL},
    {"RPUSHX K new@", CHANGES, NULL},
    {"LSET K 1 new@", CHANGES, "LINSERT K AFTER y new@; LREM K 1 y"},
    {"LTRIM K 1 -1", CHANGES, "LREM K 1 x"},
    {"LPOP K", CHANGES, "LREM K 1 x"},
    {"RPOP K", CHANGES, "LREM K 1 z"},
    {"LMPOP 1 K LEFT", CHANGES, "LREM K 1 x"},
    {"BLPOP K 1", CHANGES, "LREM K 1 x"},
    {"BRPOP K 1", CHANGES, "LREM K 1 z"},
    {"BLMPOP 1 1 K RIGHT", CHANGES, "LREM K 1 z"},
    {"LMOVE K T LEFT LEFT", CHANGES, "LREM K 1 x"},
    {"BLMOVE S K LEFT RIGHT 1", CHANGES, NULL},
    {"RPOPLPUSH K T", CHANGES, "LREM K 1 z"},
    {"BRPOPLPUSH S K 1", CHANGES, NULL},
    {"SORT S ALPHA STORE K", REPLACES, "CLEAR; LPUSH K source@"},
    {0},
};

static const struct example streams[] = {
    {"XADD K 3-# f new@", COMMON | CHANGES, NULL},
    {"XDEL K 1-1", COMMON | CHANGES | KEEPS_STREAM, NULL},
    {"XDELEX K IDS 1 1-1", CHANGES | KEEPS_STREAM, NULL},
    {"XTRIM K MAXLEN 1", CHANGES, "XDEL K 1-1"},
    {"XSETID K 2-5", CHANGES | KEEPS_STREAM, NULL},
    {"XCFGSET K IDMP-MAXSIZE #0", CHANGES | KEEPS_STREAM, NULL},
    {"XIDMPRECORD K producer @ 1-1", CHANGES | KEEPS_STREAM, NULL},
    {"XGROUP CREATE K new@ 0", CHANGES | KEEPS_STREAM, NULL},
    {"XGROUP SETID K g 0", CHANGES | KEEPS_STREAM, NULL},
    {"XGROUP DESTROY K g", CHANGES, NULL},
    {"XGROUP CREATECONSUMER K g new@", CHANGES | KEEPS_STREAM, NULL},
    {"XGROUP DELCONSUMER K g c", CHANGES, NULL},
    {"XREADGROUP GROUP g new@ COUNT 1 STREAMS K >", CHANGES | KEEPS_STREAM, NULL},
    {"XACK K g 1-1", CHANGES, NULL},
    {"XACKDEL K g IDS 1 1-1", CHANGES | KEEPS_STREAM, NULL},
    {"XNACK K g FAIL IDS 1 1-1", CHANGES | KEEPS_STREAM, NULL},
    {"XCLAIM K g new@ 0 1-1", CHANGES | KEEPS_STREAM, NULL},
    {"XAUTOCLAIM K g new@ 0 0", CHANGES | KEEPS_STREAM, NULL},
    {0},
};

static const struct example documents[] = {
    {"JSON.SET K $ '{\"by\":\"@\"}'", COMMON | CHANGES, NULL},
    {"JSON.SET K $.map.@ 1", COMMON | CHANGES, NULL},
    {"JSON.NUMINCRBY K $.n #0", COMMON | CHANGES, NULL},
    {"JSON.ARRAPPEND K $.list #", COMMON | CHANGES, NULL},
    {"JSON.DEL K $.map", COMMON | CHANGES, NULL},
    {"JSON.CLEAR K $.list", COMMON | CHANGES, NULL},
    {"JSON.FORGET K", REMOVES, NULL},
    {"JSON.MSET K $.n #00", CHANGES, NULL},
    {"JSON.MERGE K $.map '{\"@\":1,\"k\":null}'", CHANGES, NULL},
    {"JSON.ARRINSERT K $.list 0 #", CHANGES, NULL},
    {"JSON.ARRPOP K $.list", CHANGES, "JSON.DEL K $.list[1]"},
    {"JSON.ARRTRIM K $.list 0 0", CHANGES, NULL},
    {"JSON.NUMMULTBY K $.n #0", CHANGES, "JSON.SET K $.n #00"},
    {"JSON.NUMPOWBY K $.n 2", CHANGES, "JSON.SET K $.n 100"},
    {"JSON.STRAPPEND K $.text '\"@\"'", CHANGES, "JSON.SET K $.text '\"old@\"'"},
    {"JSON.TOGGLE K $.flag", CHANGES, "JSON.SET K $.flag false"},
    {0},
};

static const struct example filters[] = {
    {"BF.ADD K new@", COMMON | CHANGES, "BF.MADD K old new@"},
    {"BF.MADD K new@", CHANGES, "BF.MADD K old new@"},
    {"BF.INSERT K ITEMS new@", CHANGES, "BF.MADD K old new@"},
    {"BF.RESERVE K 0.001 #00", CHANGES, NULL},
    {0},
};

const struct example_type example_types[] = {
    {"string", "SET K old", "SET S source@", NULL, "GET K", strings},
    {"counter", "INCRBY K 5", NULL, NULL, "GET K", counters},
    {"bitmap", "SETBIT K 100 1", "SET S @", NULL, "GET K", bitmaps},
    {"hyperloglog", "PFADD K old", "PFADD S source@", NULL, "PFCOUNT K", hyperloglogs},
    {"hash", "HSET K f 5 g 6", NULL, "HDEL K f g", "HGETALL K; HPEXPIRETIME K FIELDS 1 f", hashes},
    {"set", "SADD K m n", "SADD S source@", "SREM K m n", "SMEMBERS K", sets},
    {"zset", "ZADD K 5 m 6 n", "GEOADD S 0 0 source@", "ZREM K m n", "ZRANGE K 0 -1 WITHSCORES",
     sorted_sets},
    {"list", "RPUSH K x y z", "RPUSH S source@", "LREM K 1 x; LREM K 1 y; LREM K 1 z",
     "LRANGE K 0 -1", lists},
    {"stream",
     "XADD K 1-1 f old; XADD K 2-1 f old; XGROUP CREATE K g 0; "
     "XREADGROUP GROUP g c COUNT 1 STREAMS K >",
     NULL, NULL, "XRANGE K - +; XPENDING K g", streams},
    {"json",
     "JSON.SET K $ '{\"n\":10,\"text\":\"old\",\"flag\":true,\"list\":[7,8],\"map\":{\"k\":1}}'",
     NULL, NULL, "JSON.GET K", documents},
    {"bloom", "BF.ADD K old", NULL, NULL, "BF.MEXISTS K old newa newb", filters},
    {0},
};
