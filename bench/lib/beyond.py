"""Part beyond: requests per second with far more data than cache, uniform keys, beside the peers."""
from typing import NamedTuple

from disk import CACHE_MB, KEY_BYTES, folder_bytes
from kinds import ELEMENTS, KINDS, NUMBER, VALUE, filling
from measure import Table, alternate, load
from servers import Bench, Group, is_kvrocks, settle
from speed import Measure, asker, fastest

Options = dict[str, object]
SHORT_BYTES, LONG_BYTES = 200, 10_000


class Shape(NamedTuple):
    """One kind of data: the bytes of a key, and the options of bench/load that fill, read and write it."""
    key_bytes: int
    fills: Options
    tests: dict[str, Options]


def strings(value_bytes: int) -> Shape:
    size: Options = {"value_bytes": value_bytes}
    return Shape(KEY_BYTES + value_bytes, size, {"GET": {**size, "reads": 1}, "SET": size})


def hashes() -> Shape:
    kind = KINDS["hash"]
    return Shape(KEY_BYTES + ELEMENTS * (len(NUMBER) + len(VALUE)), {"command": filling(kind)},
                 {name.upper(): {"command": kind.commands[name], "elements": ELEMENTS} for name in ("hget", "hset")})


SHAPES = {"short": strings(SHORT_BYTES), "long": strings(LONG_BYTES), "hashes": hashes()}


def peers(bench: Bench) -> list[Group]:
    """Kvrocks gets as much cache as the node. Other peers have all data in memory."""
    cache = ["--rocksdb.block_cache_size", str(CACHE_MB)]
    return [bench.redis("everysec", peer=peer + cache if is_kvrocks(peer) else peer) for peer in bench.options.peers]


def rested(bench: Bench, group: Group, options: Options) -> Measure:
    """Lets the server finish the merges that a round has begun: else it would owe them in its next one."""
    measure = asker(bench, group, **options)

    def once() -> dict[str, float]:
        result: dict[str, float] = measure()
        settle(group, looks=1, every_s=0.1, busy_s=0.03)
        return result

    return once


def fill(bench: Bench, group: Group, keys: int, shape: Shape) -> float:
    """Writes each key once, which waits for merges. Returns the keys per second."""
    said: dict[str, float] = load(bench, group.addresses(), keys=keys, fill=True, requests=0, **shape.fills)
    settle(group, looks=10)
    return said["filled"] / said["fill_seconds"]


def add_costs(table: Table, name: str, groups: list[Group], data_bytes: int) -> None:
    """What filling has cost the disk for each byte of data: ours, the first, beside the best peer."""
    servers = [group.servers[0] for group in groups]
    for what, (own, *others) in (("bytes on disk", [folder_bytes(server.folder)[0] for server in servers]),
                                 ("bytes written", [server.disk_bytes("write_bytes") for server in servers])):
        least = max(min(others), 1)  # a folder in memory has no writes
        table.add(f"{name} {what}", own / data_bytes, least / data_bytes, [own / least], None, most=True)


def beyond(bench: Bench, table: Table) -> None:
    o = bench.options
    for name in o.shapes:
        shape = SHAPES[name]
        keys = o.disk_keys * (KEY_BYTES + SHORT_BYTES) // shape.key_bytes
        table.heading("beyond", f"{name}: {keys} keys of {shape.key_bytes} bytes, {CACHE_MB} MB of cache, everysec")
        ours, others = bench.node("everysec", "--cache-size", f"{CACHE_MB}mb"), peers(bench)
        own, *rates = (fill(bench, group, keys, shape) for group in [ours, *others])
        table.add(f"{name} filling", own, max(rates), [own / max(rates)], None)
        add_costs(table, name, [ours, *others], keys * shape.key_bytes)
        for test, options in shape.tests.items():
            for pipeline in o.pipelines:
                asked = {"keys": keys, "pipeline": pipeline, **options}
                peer, theirs = fastest({group.name: rested(bench, group, asked) for group in others})
                results = alternate(o.rounds, rested(bench, ours, asked), theirs)
                table.compare(f"{name} {test} P{pipeline}", results, note=peer)
        for group in [ours, *others]:
            group.servers[0].kill()  # nobody needs what a clean stop would write
        bench.drop(ours, *others)
