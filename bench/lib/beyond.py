"""Part beyond: requests per second with far more data than cache, uniform keys, beside the peers."""
import os
from pathlib import Path
from typing import NamedTuple

from disk import CACHE_MB, folder_bytes
from measure import Table, alternate, load
from servers import Bench, Group, is_kvrocks, settle
from shapes import SHAPES, Options, Shape, key_count
from speed import Measure, asker, fastest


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


class Filling(NamedTuple):
    keys_per_s: float
    taken: int  # bytes on disk
    charged: int  # to the process: all of a large page of the system's cache, however little of it changed
    written: int  # by the device, for anybody


def device_bytes(folder: str) -> int:
    """What the device of a folder has written since it started; 0 if there is none, as with tmpfs."""
    os.sync()
    device = os.stat(folder).st_dev
    counts = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return int(counts.read_text(encoding="ascii").split()[6]) * 512 if counts.exists() else 0


def fill(bench: Bench, group: Group, keys: int, shape: Shape) -> Filling:
    """Writes each key once, which waits for merges."""
    server = group.servers[0]
    before = device_bytes(server.folder)
    said: dict[str, float] = load(bench, group.addresses(), keys=keys, fill=True, requests=0, **shape.fills)
    settle(group, looks=10)
    return Filling(said["filled"] / said["fill_seconds"], folder_bytes(server.folder)[0],
                   server.disk_bytes("write_bytes"), device_bytes(server.folder) - before)


def add_fillings(table: Table, name: str, fillings: list[Filling], data_bytes: int) -> None:
    """Their speed, and what they cost the disk for each byte of data: ours, the first, beside the best peer."""
    (rate, *rates), *costs = zip(*fillings, strict=True)
    table.add(f"{name} filling", rate, max(rates), [rate / max(rates)], None)
    for what, (own, *others) in zip(("on disk", "written", "written by the device"), costs, strict=True):
        least = max(min(others), 1)  # a folder in memory has no writes
        table.add(f"{name} bytes {what}", own / data_bytes, least / data_bytes, [own / least], None, most=True)


def beyond(bench: Bench, table: Table) -> None:
    o = bench.options
    for name in o.shapes or SHAPES:
        shape = SHAPES[name]
        keys = key_count(shape, o.disk_keys)
        table.heading("beyond", f"{name}: {keys} keys of {shape.key_bytes} bytes, {CACHE_MB} MB of cache, everysec")
        ours, others = bench.node("everysec", "--cache-size", f"{CACHE_MB}mb"), peers(bench)
        add_fillings(table, name, [fill(bench, group, keys, shape) for group in [ours, *others]], keys * shape.key_bytes)
        for test, options in shape.tests.items():
            for pipeline in o.pipelines:
                asked = {"keys": keys, "pipeline": pipeline, **options}
                peer, theirs = fastest({group.name: rested(bench, group, asked) for group in others})
                results = alternate(o.rounds, rested(bench, ours, asked), theirs)
                table.compare(f"{name} {test} P{pipeline}", results, note=peer)
        for group in [ours, *others]:
            group.servers[0].kill()  # nobody needs what a clean stop would write
        bench.drop(ours, *others)
