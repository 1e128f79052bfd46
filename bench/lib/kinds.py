"""Part types: counters, hashes, sets, sorted sets, lists and a script beside the peers, with one node and with three."""
import functools
import hashlib
from typing import NamedTuple

from measure import Table, alternate
from servers import Bench, Group, ask
from speed import asker, cost, fastest, fill, short

ELEMENTS = 20
VALUE = "v" * 50
NUMBER = "__rand_int__"  # bench/load puts 12 digits here
MEMBER = VALUE[len(NUMBER):] + NUMBER
SCRIPT = """local old = redis.call('HGET', KEYS[1], ARGV[1])
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
return redis.call('HLEN', KEYS[1]) + #old"""
SCRIPT_SHA = hashlib.sha1(SCRIPT.encode()).hexdigest()


class Kind(NamedTuple):
    """Keys of one type. Commands lack their key, as bench/load takes them."""
    fills: str  # the command that makes a key,
    element: str  # and its arguments for each element
    commands: dict[str, str]
    names: int = ELEMENTS  # its commands draw from so many elements


KINDS = {
    "counter": Kind("INCR", "", {"incr": "INCR"}),
    "hash": Kind("HSET", f"{NUMBER} {VALUE}", {"hset": f"HSET {NUMBER} {VALUE}", "hget": f"HGET {NUMBER}"}),
    "sums": Kind("HSET", f"{NUMBER} 1", {"hincrby": f"HINCRBY {NUMBER} 1"}),
    "set": Kind("SADD", MEMBER, {"sadd": f"SADD {MEMBER}"}),
    "growing": Kind("SADD", MEMBER, {"sadd_new": f"SADD {MEMBER}"}, names=10**9),
    "zset": Kind("ZADD", f"{NUMBER} {MEMBER}", {"zadd": f"ZADD {NUMBER} {MEMBER}", "zrange": "ZRANGE 0 9"}),
    "list": Kind("LPUSH", VALUE, {"lpush": f"LPUSH {VALUE}", "rpop": "RPOP"}),
    "script": Kind("HSET", f"{NUMBER} {VALUE}", {"script": f"EVALSHA {SCRIPT_SHA} 1 __key__ {NUMBER} {VALUE}"}),
}
TESTS = [test for kind in KINDS.values() for test in kind.commands]
READS = ("get", "hget", "zrange")


def filling(kind: Kind) -> str:
    return " ".join([kind.fills] + [kind.element.replace(NUMBER, f"{number:012}") for number in range(ELEMENTS)])


def compare(bench: Bench, table: Table, ours: Group, peers: list[Group], test: str, **options: object) -> None:
    """One command, with each pipeline."""
    alone = len(ours.servers) == 1
    waits = not alone and test not in READS
    for pipeline in bench.options.pipelines:
        measure = functools.partial(asker, bench, pipeline=pipeline, **options)
        deep = pipeline >= 16
        name, theirs = fastest({peer.name: measure(peer, wait=int(waits)) for peer in peers})
        results = alternate(bench.options.rounds, measure(ours), theirs)
        what = f"{test.upper()} P{pipeline}" + (" / with WAIT 1" if waits else "")
        table.compare(what, results, (0.8 if deep else 1.0) if alone else (1.5 if deep else 1.2) if waits else None, note=name)
        cost(table, what, results)
        if test == "incr":
            plain = measure(ours, command=None, prefix="string:", value_bytes=len(VALUE))
            table.compare(f"INCR P{pipeline} / our own SET", alternate(bench.options.rounds, measure(ours), plain), 0.8)


def types(bench: Bench, table: Table) -> None:
    """Each type has fresh servers, so that none pays for the data of another."""
    o = bench.options
    for count in o.type_nodes:
        table.heading(f"types{count}", f"{'one node' if count == 1 else 'three nodes, R=W=2'}, appendfsync everysec, "
                      f"{short(o.type_keys)} of {ELEMENTS} elements")
        for name, kind in KINDS.items():
            tests = [test for test in kind.commands if test in o.types]
            if not tests:
                continue
            ours = bench.node("everysec") if count == 1 else bench.nodes(3, "everysec")
            peers = bench.peers("everysec", replicas=count - 1)
            keys = {"keys": o.type_keys, "prefix": name + ":"}
            for group in [ours] + peers:
                if name == "script":
                    for server in group.asked:
                        ask(server, "SCRIPT", "LOAD", SCRIPT)
                fill(bench, group, command=filling(kind), **keys)
            for test in tests:
                compare(bench, table, ours, peers, test, command=kind.commands[test], elements=kind.names, **keys)
            bench.drop(ours, *peers)
