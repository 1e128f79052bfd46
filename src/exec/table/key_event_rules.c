/* The table of keyspace events. Names and order are those of Redis:
 * redis-tests/commands/check_events.c compares them. */
#include "exec/table/key_event_rules.h"

#include <string.h>

#include "exec/table/event_classes.h"

#define TIMES "ex px exat pxat"

static const struct key_event_rule rules[] = {
    /* Keys of any type. */
    {"copy", "new", EVENTS_NEW, IF_POSITIVE, 1, NULL, 0},
    {"copy", "copy_to", EVENTS_GENERIC, IF_POSITIVE, 1, NULL, 0},
    {"dyndel", "del", EVENTS_GENERIC, IF_ANSWERED, 0, NULL, 0},
    {"expire", "expire", EVENTS_GENERIC, IF_REMAINS, 0, NULL, 0},
    {"expireat", "expire", EVENTS_GENERIC, IF_REMAINS, 0, NULL, 0},
    {"pexpire", "expire", EVENTS_GENERIC, IF_REMAINS, 0, NULL, 0},
    {"pexpireat", "expire", EVENTS_GENERIC, IF_REMAINS, 0, NULL, 0},
    {"persist", "persist", EVENTS_GENERIC, IF_POSITIVE, 0, NULL, 0},
    {"rename", "new", EVENTS_NEW, IF_POSITIVE, 1, NULL, 0},
    {"rename", "rename_from", EVENTS_GENERIC, IF_GONE, 0, NULL, 0},
    {"rename", "rename_to", EVENTS_GENERIC, IF_POSITIVE, 1, NULL, 0},
    {"renamenx", "new", EVENTS_NEW, IF_POSITIVE, 1, NULL, 0},
    {"renamenx", "rename_from", EVENTS_GENERIC, IF_GONE, 0, NULL, 0},
    {"renamenx", "rename_to", EVENTS_GENERIC, IF_POSITIVE, 1, NULL, 0},
    {"restore", "new", EVENTS_NEW, IF_REMAINS, 0, NULL, 0},
    {"restore", "restore", EVENTS_GENERIC, IF_REMAINS, 0, NULL, 0},
    {"sort", "sortstore", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},

    /* Strings. */
    {"append", "append", EVENTS_STRING, IF_ANSWERED, 0, NULL, 0},
    {"incrbyfloat", "incrbyfloat", EVENTS_STRING, IF_ANSWERED, 0, NULL, 0},
    {"bitfield", "setbit", EVENTS_STRING, IF_DIFFERS, 0, NULL, 0},
    {"setbit", "setbit", EVENTS_STRING, IF_DIFFERS, 0, NULL, 0},
    {"bitop", "set", EVENTS_STRING, IF_POSITIVE, 0, NULL, 0},
    {"decr", "incrby", EVENTS_STRING, IF_ANSWERED, 0, NULL, 0},
    {"decrby", "incrby", EVENTS_STRING, IF_ANSWERED, 0, NULL, 0},
    {"incr", "incrby", EVENTS_STRING, IF_ANSWERED, 0, NULL, 0},
    {"incrby", "incrby", EVENTS_STRING, IF_ANSWERED, 0, NULL, 0},
    {"dynset", "set", EVENTS_STRING, IF_ANSWERED, 0, NULL, 0},
    {"dynset", "expire", EVENTS_GENERIC, IF_ANSWERED, 0, TIMES, -3},
    {"getex", "expire", EVENTS_GENERIC, IF_REMAINS, 0, TIMES, 2},
    {"getex", "persist", EVENTS_GENERIC, IF_PERSISTS, 0, NULL, 0},
    {"getset", "set", EVENTS_STRING, IF_REPLACED, 0, NULL, 0},
    {"mset", "set", EVENTS_STRING, IF_POSITIVE, EACH_KEY, NULL, 0},
    {"msetnx", "set", EVENTS_STRING, IF_POSITIVE, EACH_KEY, NULL, 0},
    {"setnx", "set", EVENTS_STRING, IF_POSITIVE, EACH_KEY, NULL, 0},
    {"pfadd", "pfadd", EVENTS_STRING, IF_POSITIVE, 0, NULL, 0},
    {"pfmerge", "pfadd", EVENTS_STRING, IF_POSITIVE, 0, NULL, 0},
    {"psetex", "set", EVENTS_STRING, IF_POSITIVE, 0, NULL, 0},
    {"psetex", "expire", EVENTS_GENERIC, IF_POSITIVE, 0, NULL, 0},
    {"setex", "set", EVENTS_STRING, IF_POSITIVE, 0, NULL, 0},
    {"setex", "expire", EVENTS_GENERIC, IF_POSITIVE, 0, NULL, 0},
    {"set", "set", EVENTS_STRING, IF_REPLACED, 0, NULL, 0},
    {"set", "expire", EVENTS_GENERIC, IF_REPLACED, 0, TIMES, -3},
    {"setrange", "setrange", EVENTS_STRING, IF_REPLACED, 0, NULL, 0},

    /* Hashes. */
    {"hdel", "hdel", EVENTS_HASH, IF_SHRANK, 0, NULL, 0},
    {"hgetdel", "hdel", EVENTS_HASH, IF_SHRANK, 0, NULL, 0},
    {"hexpire", "hexpire", EVENTS_HASH, IF_TOUCHED, 0, NULL, 0},
    {"hexpire", "hdel", EVENTS_HASH, IF_SHRANK, 0, NULL, 0},
    {"hexpireat", "hexpire", EVENTS_HASH, IF_TOUCHED, 0, NULL, 0},
    {"hexpireat", "hdel", EVENTS_HASH, IF_SHRANK, 0, NULL, 0},
    {"hpexpire", "hexpire", EVENTS_HASH, IF_TOUCHED, 0, NULL, 0},
    {"hpexpire", "hdel", EVENTS_HASH, IF_SHRANK, 0, NULL, 0},
    {"hpexpireat", "hexpire", EVENTS_HASH, IF_TOUCHED, 0, NULL, 0},
    {"hpexpireat", "hdel", EVENTS_HASH, IF_SHRANK, 0, NULL, 0},
    {"hgetex", "hexpire", EVENTS_HASH, IF_TOUCHED, 0, TIMES, 2},
    {"hgetex", "hpersist", EVENTS_HASH, IF_TOUCHED, 0, "persist", 2},
    {"hgetex", "hdel", EVENTS_HASH, IF_SHRANK, 0, NULL, 0},
    {"hincrby", "hincrby", EVENTS_HASH, IF_ANSWERED, 0, NULL, 0},
    {"hincrbyfloat", "hincrbyfloat", EVENTS_HASH, IF_ANSWERED, 0, NULL, 0},
    {"hmset", "hset", EVENTS_HASH, IF_ANSWERED, 0, NULL, 0},
    {"hset", "hset", EVENTS_HASH, IF_ANSWERED, 0, NULL, 0},
    {"hpersist", "hpersist", EVENTS_HASH, IF_TOUCHED, 0, NULL, 0},
    {"hsetex", "hset", EVENTS_HASH, IF_POSITIVE, 0, NULL, 0},
    {"hsetex", "hexpire", EVENTS_HASH, IF_REMAINS, 0, TIMES, 2},
    {"hsetex", "hexpire", EVENTS_HASH, IF_REMAINS, 0, TIMES, 3}, /* behind FNX or FXX */
    {"hsetnx", "hset", EVENTS_HASH, IF_POSITIVE, 0, NULL, 0},

    /* Lists. */
    {"blmove", "lpush", EVENTS_LIST, IF_ANSWERED, 1, "left", 4},
    {"blmove", "rpush", EVENTS_LIST, IF_ANSWERED, 1, "right", 4},
    {"blmove", "lpop", EVENTS_LIST, IF_ANSWERED, 0, "left", 3},
    {"blmove", "rpop", EVENTS_LIST, IF_ANSWERED, 0, "right", 3},
    {"lmove", "lpush", EVENTS_LIST, IF_ANSWERED, 1, "left", 4},
    {"lmove", "rpush", EVENTS_LIST, IF_ANSWERED, 1, "right", 4},
    {"lmove", "lpop", EVENTS_LIST, IF_ANSWERED, 0, "left", 3},
    {"lmove", "rpop", EVENTS_LIST, IF_ANSWERED, 0, "right", 3},
    {"blmpop", "lpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, "left", 0},
    {"blmpop", "rpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, "right", 0},
    {"lmpop", "lpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, "left", 0},
    {"lmpop", "rpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, "right", 0},
    {"blpop", "lpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, NULL, 0},
    {"lpop", "lpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, NULL, 0},
    {"brpop", "rpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, NULL, 0},
    {"rpop", "rpop", EVENTS_LIST, IF_SHRANK, EACH_KEY, NULL, 0},
    {"brpoplpush", "lpush", EVENTS_LIST, IF_ANSWERED, 1, NULL, 0},
    {"brpoplpush", "rpop", EVENTS_LIST, IF_ANSWERED, 0, NULL, 0},
    {"rpoplpush", "lpush", EVENTS_LIST, IF_ANSWERED, 1, NULL, 0},
    {"rpoplpush", "rpop", EVENTS_LIST, IF_ANSWERED, 0, NULL, 0},
    {"linsert", "linsert", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},
    {"lrem", "lrem", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},
    {"lset", "lset", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},
    {"lpush", "lpush", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},
    {"lpushx", "lpush", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},
    {"ltrim", "ltrim", EVENTS_LIST, IF_EXISTED, 0, NULL, 0},
    {"rpush", "rpush", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},
    {"rpushx", "rpush", EVENTS_LIST, IF_POSITIVE, 0, NULL, 0},

    /* Sets. */
    {"sadd", "sadd", EVENTS_SET, IF_POSITIVE, 0, NULL, 0},
    {"sdiffstore", "sdiffstore", EVENTS_SET, IF_POSITIVE, 0, NULL, 0},
    {"sinterstore", "sinterstore", EVENTS_SET, IF_POSITIVE, 0, NULL, 0},
    {"srem", "srem", EVENTS_SET, IF_POSITIVE, 0, NULL, 0},
    {"sunionstore", "sunionstore", EVENTS_SET, IF_POSITIVE, 0, NULL, 0},
    {"smove", "srem", EVENTS_SET, IF_SHRANK, 0, NULL, 0},
    {"smove", "del", EVENTS_GENERIC, IF_GONE, 0, NULL, 0},
    {"smove", "sadd", EVENTS_SET, IF_GREW, 1, NULL, 0},
    {"spop", "spop", EVENTS_SET, IF_SHRANK, 0, NULL, 0},

    /* Sorted sets. */
    {"bzmpop", "zpopmin", EVENTS_ZSET, IF_SHRANK, EACH_KEY, "min", 0},
    {"bzmpop", "zpopmax", EVENTS_ZSET, IF_SHRANK, EACH_KEY, "max", 0},
    {"zmpop", "zpopmin", EVENTS_ZSET, IF_SHRANK, EACH_KEY, "min", 0},
    {"zmpop", "zpopmax", EVENTS_ZSET, IF_SHRANK, EACH_KEY, "max", 0},
    {"bzpopmax", "zpopmax", EVENTS_ZSET, IF_SHRANK, EACH_KEY, NULL, 0},
    {"zpopmax", "zpopmax", EVENTS_ZSET, IF_SHRANK, EACH_KEY, NULL, 0},
    {"bzpopmin", "zpopmin", EVENTS_ZSET, IF_SHRANK, EACH_KEY, NULL, 0},
    {"zpopmin", "zpopmin", EVENTS_ZSET, IF_SHRANK, EACH_KEY, NULL, 0},
    {"geoadd", "zadd", EVENTS_ZSET, IF_TOUCHED, 0, NULL, 0},
    {"georadius", "georadiusstore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"georadiusbymember", "georadiusstore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zadd", "zadd", EVENTS_ZSET, IF_TOUCHED, 0, "!incr", -2},
    {"zadd", "zincr", EVENTS_ZSET, IF_TOUCHED, 0, "incr", -2},
    {"zincrby", "zincr", EVENTS_ZSET, IF_TOUCHED, 0, NULL, 0},
    {"geosearchstore", "geosearchstore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zdiffstore", "zdiffstore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zinterstore", "zinterstore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zrangestore", "zrangestore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zrem", "zrem", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zremrangebylex", "zremrangebylex", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zremrangebyrank", "zremrangebyrank", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zremrangebyscore", "zremrangebyscore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},
    {"zunionstore", "zunionstore", EVENTS_ZSET, IF_POSITIVE, 0, NULL, 0},

    /* Streams. */
    {"xadd", "xadd", EVENTS_STREAM, IF_ANSWERED, 0, NULL, 0},
    {"xadd", "xtrim", EVENTS_STREAM, IF_TRIMMED, 0, NULL, 0},
    {"xackdel", "xdel", EVENTS_STREAM, IF_SHRANK, 0, NULL, 0},
    {"xautoclaim", "xgroup-createconsumer", EVENTS_STREAM, IF_JOINED, 0, NULL, 0},
    {"xclaim", "xgroup-createconsumer", EVENTS_STREAM, IF_JOINED, 0, NULL, 0},
    {"xreadgroup", "xgroup-createconsumer", EVENTS_STREAM, IF_JOINED, EACH_KEY, NULL, 0},
    {"xdelex", "xdel", EVENTS_STREAM, IF_SHRANK, 0, NULL, 0},
    {"xdel", "xdel", EVENTS_STREAM, IF_POSITIVE, 0, NULL, 0},
    {"xsetid", "xsetid", EVENTS_STREAM, IF_POSITIVE, 0, NULL, 0},
    {"xtrim", "xtrim", EVENTS_STREAM, IF_POSITIVE, 0, NULL, 0},
    {"xgroup|create", "xgroup-create", EVENTS_STREAM, IF_POSITIVE, 0, NULL, 0},
    {"xgroup|createconsumer", "xgroup-createconsumer", EVENTS_STREAM, IF_POSITIVE, 0, NULL, 0},
    {"xgroup|delconsumer", "xgroup-delconsumer", EVENTS_STREAM, IF_LEFT, 0, NULL, 0},
    {"xgroup|destroy", "xgroup-destroy", EVENTS_STREAM, IF_POSITIVE, 0, NULL, 0},
    {"xgroup|setid", "xgroup-setid", EVENTS_STREAM, IF_POSITIVE, 0, NULL, 0},
};

const struct key_event_rule *key_event_rules(const char *command, size_t *count) {
    const size_t total = sizeof rules / sizeof *rules;
    size_t first = 0;
    while (first < total &&
           (rules[first].command[0] != command[0] || strcmp(rules[first].command, command) != 0)) {
        first++;
    }
    size_t end = first;
    while (end < total && strcmp(rules[end].command, command) == 0) {
        end++;
    }
    *count = end - first;
    return rules + first;
}
