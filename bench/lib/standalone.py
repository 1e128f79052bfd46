"""Parts standalone, writes, millions and latency: three nodes at standalone-port, beside a Redis
with two replicas."""
import functools
from typing import Any

import kinds
from measure import Table, alternate
from servers import Bench, Group, ask
from speed import Measure, asker, fastest, fill, short
from whole import merge_stores, strings_and_hashes

PLACES = ("at the master", "at a follower")
READS = ("get", "hget")
SET_WITH_TTL = "SET __value__ EX 86400"

Tests = dict[str, dict[str, object]]  # the options of bench/load for each


def start(bench: Bench) -> tuple[list[Group], list[Group]]:
    """The nodes as asked in each of PLACES, and the peers; all are filled."""
    nodes = bench.nodes(3, "everysec", "--read-leases", "no", standalone=True)
    places, peers = nodes.at_standalone_ports()[:len(PLACES)], bench.peers("everysec", replicas=2)
    for group in [places[0], *peers]:
        ask(group.asked[0], "SCRIPT", "LOAD", kinds.SCRIPT)
        fill(bench, group, bench.options.type_keys)
        fill(bench, group, bench.options.type_keys, prefix="hash:",
             command=kinds.filling(kinds.KINDS["hash"]))
    merge_stores(nodes)
    return places, peers


def in_turn(rounds: int, measures: list[Measure]) -> list[list[dict[str, Any]]]:
    """The results of each. Every round begins with another one."""
    results: list[list[dict[str, Any]]] = [[] for _ in measures]
    for number in range(rounds):
        for step in range(len(measures)):
            which = (number + step) % len(measures)
            results[which].append(measures[which]())
    return results


def compare(bench: Bench, table: Table, tests: Tests, field: str,
            loads: dict[str, dict[str, int]]) -> None:
    """Compares `field` for each command under each load, which has options of bench/load."""
    places, peers = start(bench)

    def measure_test(test: str, title: str) -> None:
        waits = {"": 0, " / with WAIT 1": 1} if test == "set" else {"": 0}
        for name, load in loads.items():
            measure = functools.partial(asker, bench, **load, **tests[test])
            theirs = [fastest({peer.name: measure(peer, wait=wait) for peer in peers})[1]
                      for wait in waits.values()]
            results = in_turn(bench.options.rounds, [*map(measure, places), *theirs])
            for place, ours in zip(PLACES, results):
                for side, other in zip(waits, results[len(PLACES):]):
                    table.compare(f"{title}{name} {place}{side}", (ours, other), field=field)

    for test in tests:
        measure_test(test, test.upper())
    if "get" in tests:
        for node in places[0].servers:
            ask(node, "CONFIG", "SET", "read-quorum", 1)
        measure_test("get", "GET R=1")
    bench.close()


def rates(bench: Bench, table: Table, skipped: tuple[str, ...] = ()) -> None:
    keys = bench.options.type_keys
    tests: Tests = strings_and_hashes(keys) | {
        "incr": {"keys": keys, "prefix": "counter:", "command": "INCR"},
        "set ex": {"keys": keys, "prefix": "session:", "command": SET_WITH_TTL}}
    table.heading("standalone", "50 connections at one node; requests/s")
    compare(bench, table, {name: test for name, test in tests.items() if name not in skipped},
            "ops_per_s", {f" P{n}": {"pipeline": n} for n in bench.options.pipelines})


def writes(bench: Bench, table: Table) -> None:
    rates(bench, table, skipped=READS)


def millions(bench: Bench, table: Table) -> None:
    """SET comes last, since it removes TTLs."""
    keys = bench.options.many_keys
    tests: Tests = {"GET": {"reads": 1}, "SET EX": {"command": SET_WITH_TTL},
                    "EXPIRE": {"command": "EXPIRE 86400"}, "SET": {}}
    table.heading("millions", f"{short(keys)} with TTLs, at the master, pipeline 16; requests/s")
    ours = bench.nodes(3, "everysec", "--read-leases", "no", standalone=True)
    sides = ours.at_standalone_ports()[0], bench.redis("everysec", 2, bench.options.peers[0])
    loaded = [fill(bench, side, keys, command=SET_WITH_TTL) for side in sides]
    table.compare("loading", [[{"ops_per_s": keys / one["fill_seconds"]}] for one in loaded])
    for name, test in tests.items():
        measures = (asker(bench, side, keys=keys, pipeline=16, **test) for side in sides)
        table.compare(name, alternate(bench.options.rounds, *measures))
    bench.discard()


def latency(bench: Bench, table: Table) -> None:
    table.heading("latency", "one client sends one command at a time; the median in us")
    compare(bench, table, strings_and_hashes(bench.options.type_keys), "p50_us",
            {"": {"clients": 1}})
