"""Random commands for run.py, and the reads that show all of a key."""
import random

Words = list[str]

# "a|b" is a choice. K and L are keys of one slot, T is a deadline, N a number, I an index, M a
# member, V a value, and MANY so many names that the collection becomes a tree.
WRITES = {
    "string": ["SET K V", "SET K V PXAT T", "SET K V NX|XX|GET|KEEPTTL", "GETDEL K", "GETSET K V",
               "GETEX K PXAT T", "GETEX K PERSIST", "APPEND K V", "SETRANGE K 3 V",
               "SETBIT K 9|77 0|1", "MSET K V L V", "BITOP OR|XOR K K L", "GET K"],
    "counter": ["INCR K", "INCRBY K N", "DECR K", "INCRBYFLOAT K 0.5|2", "SET K N",
                "SET K N KEEPTTL|NX", "SET K N PXAT T", "APPEND K 0", "GETEX K PXAT T", "GET K"],
    "hash": ["HSET K M N M V", "HSET K MANY", "HSETNX K M V", "HDEL K M M", "HINCRBY K M N",
             "HGET K M", "HLEN K"],
    "fields": ["HSET K M N M N", "HSET K MANY", "HPEXPIREAT K T FIELDS 1 M",
               "HPEXPIREAT K T NX|XX|GT|LT FIELDS 1 M", "HPERSIST K FIELDS 1 M",
               "HSETEX K PXAT T FIELDS 1 M N", "HGETEX K PXAT T FIELDS 1 M", "HINCRBY K M N",
               "HDEL K M", "HPEXPIRETIME K FIELDS 1 M"],
    "set": ["SADD K M V", "SADD|SREM K MANY", "SREM K M M", "SMOVE K L M", "SCARD K",
            "SUNIONSTORE|SINTERSTORE|SDIFFSTORE K|L K L"],
    "zset": ["ZADD K N M N M", "ZADD K MANY", "ZADD K NX|XX|GT|LT CH N M", "ZINCRBY K N M",
             "ZREM K M", "ZPOPMIN|ZPOPMAX K 1|150", "ZREMRANGEBYRANK K I I", "ZRANK K M"],
    "list": ["LPUSH|RPUSH K M V", "RPUSH K MANY", "LPOP|RPOP K 1|150", "LSET K I V", "LTRIM K I I",
             "LINSERT K BEFORE|AFTER M V", "LREM K 0|1|-1 M", "LMOVE K K|L LEFT|RIGHT LEFT|RIGHT"],
    "stream": ["XADD K 1-* f V", "XADD K MAXLEN 3 1-* f V", "XDEL K 1-0|1-1|1-2", "XLEN K",
               "XGROUP CREATE K g 0 MKSTREAM", "XREADGROUP GROUP g ann COUNT 2 STREAMS K >",
               "XACK K g 1-0|1-1|1-2"],
}
ANY_TYPE = ["PEXPIREAT K T", "PEXPIREAT K T", "PEXPIREAT K T NX|XX|GT|LT", "PERSIST K", "DEL K",
            "RENAME|RENAMENX K L", "COPY K L REPLACE", "PEXPIRETIME K"]
READS = {"string": "GET K", "hash": "HGETALL K", "set": "SMEMBERS K", "list": "LRANGE K 0 -1",
         "zset": "ZRANGE K 0 -1 WITHSCORES", "stream": "XRANGE K - +", "none": "EXISTS K"}


def draw_templates(rng: random.Random, types: list[str]) -> list[str]:
    """Each pair of keys gets only some commands, so that these meet more often."""
    chosen = rng.sample(types, rng.choice((1, 1, 2)))
    return [it for name in chosen for it in WRITES[name]] + rng.sample(ANY_TYPE, 5)


def draw_command(rng: random.Random, template: str, keys: Words, deadline_ms: int) -> Words:
    first, second = keys if rng.random() < 0.85 else keys[::-1]
    choices: dict[str, list[object]] = {
        "K": [first], "L": [second], "T": [deadline_ms], "N": [*range(-3, 40)],
        "I": [0, 0, 1, 2, 120, -1, -1, -2], "M": [0, 0, 2, 4, 150],
        "V": ["a", "bb", "ccc", 7, "w" * 300, "z" * 5000]}
    words: Words = []
    for word in (rng.choice(it.split("|")) for it in template.split()):
        if word == "MANY":
            words += map(str, range(rng.choice((60, 600))))
        else:
            words.append(str(rng.choice(choices.get(word, [word]))))
    return words
