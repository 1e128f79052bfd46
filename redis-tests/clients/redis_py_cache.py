#!/usr/bin/python3
"""redis-py's client-side cache, and its methods for the commands of Redis 8.4, against a running cluster.

usage: redis_py_cache.py FOLDER PORT...

Prints what is wrong and exits 1; 77 where redis-py is older than 7.1.
"""
import sys
import time
from typing import Any

WAIT_SECONDS = 60

try:
    import redis
    from redis.cache import CacheConfig
    from redis.commands.core import DataPersistOptions
except ImportError:
    print("it needs redis-py 7.1 or later, which scripts/test --long peers installs")
    sys.exit(77)


def check(what: str, got: object, wanted: object) -> None:
    if got != wanted:
        sys.exit(f"{what}: {got!r} instead of {wanted!r}")


def reads_at(port: int) -> int:
    stats: Any = redis.Redis(port=port).info("commandstats")
    return int(stats.get("cmdstat_get", {}).get("calls", 0))


def cache_is_invalidated(own_port: int, other_port: int) -> None:
    caching = redis.Redis(port=own_port, protocol=3, cache_config=CacheConfig())
    other = redis.Redis(port=other_port)
    for price in (b"1", b"2", b"3"):
        other.set("price", price)
        deadline = time.monotonic() + WAIT_SECONDS
        while True:  # each replica may invalidate the key once more
            before = reads_at(own_port)
            if all(caching.get("price") == price for _ in range(10)) and reads_at(own_port) == before:
                break
            check(f"{price!r} is read from the cache in time", time.monotonic() < deadline, True)


def commands_of_8_4(port: int) -> None:
    client = redis.Redis(port=port)
    check("msetex", client.msetex({"lock": "anna", "b": "2"}, data_persist_option=DataPersistOptions.NX, ex=100), 1)
    check("set ifeq", client.set("lock", "anna", ifeq="anna", px=200000), True)
    check("delex ifeq", client.delex("lock", ifeq="ben"), 0)
    check("delex ifdeq", client.delex("lock", ifdeq=str(client.digest("lock"), "ascii")), 1)


def main() -> None:
    ports = [int(port) for port in sys.argv[2:]]
    cache_is_invalidated(ports[0], ports[1])
    commands_of_8_4(ports[2])


if __name__ == "__main__":
    main()
