"""Part footprint: resident memory per key, per element and per connection, beside each peer."""
import functools
import time
from collections.abc import Callable

from kinds import ELEMENTS, KINDS, filling
from measure import Table, load
from servers import Bench, Client, Group, settle
from size import read_all, restart
from speed import fill

KEYS = 500000
COLLECTIONS = 50000
CONNECTIONS = 10000
BUFFERS_S = 3  # after so long both we and Redis have shrunk the buffers of a silent connection
READS = {"hash": "HLEN", "set": "SCARD", "zset": "ZCARD", "list": "LLEN"}


def growth(group: Group, work: Callable[[], object], count: int) -> float:
    """By how many bytes `work` makes the server's private memory grow, for each of `count` things."""
    before = group.servers[0].resident_bytes("RssAnon")
    work()
    settle(group, looks=1, every_s=0.2, limit_s=5)
    return float(group.servers[0].resident_bytes("RssAnon") - before) / count


def data(group: Group, count: int, write: Callable[[], object], read: Callable[[], object]) -> float:
    """A peer keeps what is written. A node keeps it in memtables of a fixed size, so its cache is measured, after a restart."""
    if group.name != "redynamo":
        return growth(group, write, count)
    write()
    restart(group)
    return growth(group, read, count)


def strings(bench: Bench, group: Group) -> float:
    keys = KEYS // 5 if bench.options.quick else KEYS
    return data(group, keys, lambda: fill(bench, group, keys), lambda: read_all(bench, group, keys))


def elements(name: str, bench: Bench, group: Group) -> float:
    keys = COLLECTIONS // 5 if bench.options.quick else COLLECTIONS
    return data(group, keys * ELEMENTS, lambda: fill(bench, group, keys, command=filling(KINDS[name])),
                lambda: load(bench, group.addresses(), keys=keys, command=READS[name], fill=True, requests=0))


def connections(bench: Bench, group: Group) -> float:
    count = min(CONNECTIONS, bench.files - 200) - 10
    clients: list[Client] = []

    def connect() -> None:
        for _ in range(count):
            clients.append(Client(group.servers[0].port))
            clients[-1].ask("PING")
        time.sleep(BUFFERS_S)

    each = growth(group, connect, count)
    for client in clients:
        client.close()
    return each


def compare(bench: Bench, table: Table, what: str, measure: Callable[[Bench, Group], float], target: float | None = None) -> None:
    """On fresh servers, so that no memory is left over from something else."""
    groups = [bench.node("everysec")] + bench.peers("everysec")
    ours, *others = (measure(bench, group) for group in groups)
    for peer, theirs in zip(groups[1:], others, strict=True):
        table.add(what, ours, theirs, [ours / theirs], target, note=peer.name, most=True)
    bench.drop(*groups)


def footprint(bench: Bench, table: Table) -> None:
    table.heading("footprint", f"resident bytes; collections have {ELEMENTS} elements of 50 bytes, hashes with names of 12")
    compare(bench, table, "key of 16 bytes with a value of 100", strings)
    for name in READS:
        compare(bench, table, f"element of a {name}", functools.partial(elements, name))
    compare(bench, table, "connection after one PING", connections, 1.0)
