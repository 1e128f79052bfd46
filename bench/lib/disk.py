"""Part disk: the size of the data folder and the bytes written to fill it, beside each peer."""
import time
from pathlib import Path
from typing import NamedTuple

from measure import Table, load
from servers import Bench, Group, settle
from shapes import SHAPES, Shape, key_count, strings

CACHE_MB = 32
IDLE_S = 35  # a node returns spare room after 30 s without writes
TARGET = 1.5  # bytes on disk for each byte of keys and values


class Usage(NamedTuple):
    """Bytes for each byte of keys and values."""
    loaded: float  # on disk when the last write was answered
    idle: float  # on disk after IDLE_S
    length: float  # of the files then, holes included
    written: float  # to the disk, from the start until then


def folder_bytes(folder: str) -> tuple[int, int]:
    """What the files take on disk, as du counts, and their length, as ls does."""
    taken = length = 0
    for path in Path(folder).rglob("*"):
        try:
            status = path.stat()
        except FileNotFoundError:  # a peer has just removed it
            continue
        taken, length = taken + status.st_blocks * 512, length + status.st_size
    return taken, length


def usage(bench: Bench, groups: list[Group], keys: int, shape: Shape) -> list[Usage]:
    """Writes each key once to each server, then leaves them all idle."""
    data = keys * shape.key_bytes
    loaded = []
    for group in groups:
        load(bench, group.addresses(), keys=keys, fill=True, requests=0, **shape.fills)
        loaded.append(folder_bytes(group.servers[0].folder)[0])
    time.sleep(IDLE_S)
    results = []
    for group, first in zip(groups, loaded, strict=True):
        settle(group, looks=10)  # a merge may wait some seconds for the disk
        server = group.servers[0]
        counts = (first, *folder_bytes(server.folder), server.disk_bytes("write_bytes"))
        results.append(Usage(*(count / data for count in counts)))
    return results


def compare(bench: Bench, table: Table, name: str, keys: int, shape: Shape) -> None:
    table.heading("disk", f"{name}: {keys} keys of {shape.key_bytes} bytes; bytes for each byte of keys and values")
    groups = [bench.node("everysec", "--cache-size", f"{CACHE_MB}mb")] + bench.peers("everysec")
    ours, *others = usage(bench, groups, keys, shape)
    table.add(f"{name} on disk, idle, and its limit", ours.idle, TARGET, [ours.idle / TARGET], 1.0, most=True)
    for peer, theirs in zip(groups[1:], others, strict=True):
        for what, a, b, target in zip(("on disk after the last write", "on disk, idle", "length of the files, idle", "written"),
                                      ours, theirs, (None, None, None, 1.0), strict=True):
            table.add(f"{name} {what}", a, b, [a / b], target, note=peer.name, most=True)
    for group in groups:
        group.servers[0].kill()  # nobody needs what a clean stop would write
    bench.drop(*groups)


def disk(bench: Bench, table: Table) -> None:
    o = bench.options
    for name in o.shapes:
        compare(bench, table, name, key_count(SHAPES[name], o.disk_keys), SHAPES[name])
    if not o.shapes:
        compare(bench, table, "strings", o.disk_keys, strings(o.disk_value_bytes, "random"))
