"""Parts leases, lease-types and lease-writes: three nodes with read-leases yes, at standalone-port."""
import contextlib
import functools
import json
import signal
import statistics
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import kinds
from measure import Table, alternate, load_command
from servers import Bench, Client, Group, info
from speed import asker, fastest, fill
from standalone import PLACES, in_turn
from whole import merge_stores, strings_and_hashes

# Each load's options of bench/load, and its target.
LOADS: dict[str, tuple[dict[str, int], float]] = {
    "one connection": ({"clients": 1}, 1.0), "50 connections": ({}, 1.25), "pipelines of 16": ({"pipeline": 16}, 1.3)}
HOT_KEYS = 1000
SIZES = {"small": (10, 1000), "large": (1000, 20)}  # elements in a key, keys


def start(bench: Bench, setting: str = "yes") -> tuple[Group, list[Group]]:
    """The nodes, and the same as asked at each one, the owner first."""
    nodes = bench.nodes(3, "everysec", "--read-leases", setting, standalone=True)
    return nodes, nodes.at_standalone_ports()


def compare(bench: Bench, table: Table, sides: tuple[list[Group], list[Group]], title: str, target: float | None,
            **options: Any) -> None:
    """One row for each of PLACES. `sides`: the nodes at these, and the peers. The notes have the servers' processor time."""
    places, peers = sides
    measure = functools.partial(asker, bench, **options)
    theirs = fastest({peer.name: measure(peer) for peer in peers})[1]
    results = in_turn(bench.options.rounds, [*map(measure, places[:len(PLACES)]), theirs])
    costs = [statistics.median(result["server_us"] for result in side) for side in results]
    for place, ours, cost in zip(PLACES, results, costs):
        table.compare(f"{title} {place}", (ours, results[-1]), target, note=f"server us {cost:.2f}, theirs {costs[-1]:.2f}")


def rates(bench: Bench, table: Table) -> None:
    keys = bench.options.type_keys
    table.heading("leases", "read-leases yes, beside a primary with two replicas; requests/s")
    (nodes, places), peers = start(bench), bench.peers("everysec", replicas=2)
    for group in [places[0], *peers]:
        fill(bench, group, keys)
        fill(bench, group, keys, prefix="hash:", command=kinds.filling(kinds.KINDS["hash"]))
    merge_stores(nodes)
    for test in ("get", "hget"):
        for name, (load, target) in LOADS.items():
            compare(bench, table, (places, peers), f"{test.upper()} {name}", target, **load, **strings_and_hashes(keys)[test])
    compare(bench, table, (places, peers), "9 GET : 1 SET, hot keys", 1.1, keys=HOT_KEYS, reads=0.9)
    bench.close()


def shapes(count: int) -> dict[str, tuple[str, str]]:
    """For each read of a key with `count` elements, the command that makes the key, and the read itself."""
    names = [f"element{number:09}" for number in range(count)]
    document = json.dumps(dict.fromkeys(names, "value"), separators=(",", ":"))
    return {
        "HGETALL": ("HSET " + " ".join(f"{name} value" for name in names), "HGETALL"),
        "LRANGE": ("RPUSH " + " ".join(names), "LRANGE 0 -1"),
        "ZRANGE": ("ZADD " + " ".join(f"{score} {name}" for score, name in enumerate(names)), "ZRANGE 0 -1"),
        "SMEMBERS": ("SADD " + " ".join(names), "SMEMBERS"),
        "JSON.GET": (f"JSON.SET $ {document}", "JSON.GET")}


def make_keys(group: Group, prefix: str, keys: int, command: str) -> bool:
    """Names them as bench/load does. False: the server lacks the command."""
    client = Client(group.asked[0].port)
    name, *arguments = command.split()
    replies = [client.ask(name, f"{prefix}{number:012}", *arguments) for number in range(keys)]
    client.close()
    return not str(replies[0]).startswith("-")


def types(bench: Bench, table: Table) -> None:
    table.heading("lease-types", "reads of whole keys, 50 connections; requests/s")
    (_, places), peers = start(bench), bench.peers("everysec", replicas=2)
    for group in [places[0], *peers]:
        fill(bench, group, HOT_KEYS)
    for count in (10, 100):
        others = " ".join(f"key:{number:012}" for number in range(1, count))
        compare(bench, table, (places, peers), f"MGET of {count}", None, keys=HOT_KEYS, command=f"MGET {others}")
    for size, (count, keys) in SIZES.items():
        for name, (makes, reads) in shapes(count).items():
            prefix = f"{name}:{size}:"
            make_keys(places[0], prefix, keys, makes)
            able = [peer for peer in peers if make_keys(peer, prefix, keys, makes)]
            options: dict[str, Any] = {"keys": keys, "prefix": prefix, "command": reads}
            if able:
                compare(bench, table, (places, able), f"{name} of {count}", None, **options)
                continue
            for place, group in zip(PLACES, places):
                result = asker(bench, group, **options)()
                table.tell(f"{name} of {count} {place}", result["ops_per_s"], f"server us {result['server_us']:.2f}; no peer has it")
    bench.close()


@contextlib.contextmanager
def readers(bench: Bench, groups: list[Group]) -> Iterator[None]:
    """Reads a little at each, which keeps its lease in use."""
    options = {"clients": 1, "reads": 1, "rate": 200, "prefix": "read:", "seconds": 3600}
    processes = [subprocess.Popen(load_command(bench, group.addresses(), options), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                 for group in groups]
    try:
        time.sleep(0.3)
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()
        time.sleep(0.2)  # their leases end


def longest_wait_ms(bench: Bench, setting: str, victim: int, number: signal.Signals) -> dict[str, float]:
    """Of the INCRs at a follower, while all nodes serve reads and the one with index `victim` fails."""
    nodes, places = start(bench, setting)
    server = next(node for node in nodes.servers if node.standalone_port == places[victim].asked[0].port)
    client, waited = Client(places[1].asked[0].port), 0.0
    with readers(bench, places):
        client.ask("INCR", "id")
        server.process.send_signal(number)
        began = last = time.monotonic()
        while last < began + 0.3:
            if isinstance(client.ask("INCR", "id"), int):
                waited, last = max(waited, time.monotonic() - last), time.monotonic()
    client.close()
    server.kill()
    bench.drop(nodes)
    return {"ms": 1000 * waited}


def writes(bench: Bench, table: Table) -> None:
    table.heading("lease-writes", "writes with read-leases yes beside no: a single client's median in us, then the longest wait in ms")
    sides = [start(bench, setting)[1] for setting in ("yes", "no")]

    def latency(places: list[Group], place: int, reading: list[int]) -> Any:
        with readers(bench, [places[at] for at in reading]):
            return asker(bench, places[place], clients=1, keys=HOT_KEYS, reads=0)()

    for place, name in enumerate(PLACES):
        for who, reading, target in (("the owner reads", [0], None), ("all read", [0, 1, 2], 1.25)):
            results = alternate(bench.options.rounds, *(functools.partial(latency, side, place, reading) for side in sides))
            table.compare(f"SET {name}, {who}", results, target, "p50_us", most=True)
    if not all(info(server, "reads_leased") > 0 for server in sides[0][0].servers):
        raise SystemExit("bench/run: a node has held no lease")
    bench.close()
    for who, victim in (("the owner", 0), ("a follower", 2)):
        for fault, number in (("killed", signal.SIGKILL), ("paused", signal.SIGSTOP)):
            waits = (functools.partial(longest_wait_ms, bench, setting, victim, number) for setting in ("yes", "no"))
            table.compare(f"{who} is {fault}", alternate(bench.options.rounds, *waits), None, "ms", most=True)
