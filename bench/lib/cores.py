"""Part cores: what it costs to use the cores of a machine with several nodes instead of one."""
import functools
import statistics
import time
from typing import NamedTuple

from measure import Table, alternate
from servers import Bench, Server, ask, settle
from speed import CLIENTS, asker, fill

MACHINES = 3  # zones; all nodes run on this machine
LARGE = 20 * 32  # members of the cluster for which the figures are extrapolated
KEYS = 50000
IDLE_S = 5


class Cost(NamedTuple):
    """Of one node of an idle cluster."""
    sockets: float
    private_kb: float
    busy_percent: float


def sockets(server: Server) -> int:
    return sum(fd.is_socket() for fd in server.proc_path("fd").iterdir())


def loop_seconds(server: Server) -> float:
    """How long the event loop has run; much finer than the ticks of processor_seconds."""
    return int(server.proc_path("schedstat").read_text(encoding="ascii").split()[0]) / 1e9


def idle_cost(bench: Bench, members: int) -> Cost:
    """The median node of a founded cluster that nobody asks."""
    group = bench.nodes(members, "no", "--partitions", "16384", zones=MACHINES)
    ask(group.servers[0], "SET", "first", "write")
    time.sleep(IDLE_S)
    before = [loop_seconds(server) for server in group.servers]
    time.sleep(IDLE_S)
    costs = [Cost(sockets(server), server.resident_bytes("RssAnon") / 1024, 100 * (loop_seconds(server) - began) / IDLE_S)
             for server, began in zip(group.servers, before, strict=True)]
    bench.drop(group)
    return Cost._make(statistics.median(values) for values in zip(*costs, strict=True))


def members(bench: Bench, table: Table) -> None:
    sizes = bench.options.members
    table.heading("cores", "one node of an idle cluster with 16384 partitions")
    costs = [idle_cost(bench, size) for size in sizes]
    names = ("sockets", "KB of private memory", "percent of a core")
    for name, values in zip(names, zip(*costs, strict=True), strict=True):
        for size, value in zip(sizes, values, strict=True):
            table.tell(f"{name}, {size} members", value)
        if len(sizes) > 1:
            slope, base = statistics.linear_regression(sizes, values)
            table.tell(f"{name}, {LARGE} members", base + slope * LARGE, f"extrapolated: {slope:.3g} for each member")


def requests(bench: Bench, table: Table, machines: int, each: int, grouped: bool = False) -> None:
    """`each` nodes on each machine beside one. A node has as many clients in both, and they ask a home replica."""
    o = bench.options
    what = f"{machines} x {each} nodes" + (" in groups" if grouped else "")
    table.heading("cores", f"N={machines}; us of processor time per request in all nodes; "
                  f"ours: {what}, theirs: {machines} x 1")
    pair = [bench.nodes(machines * count, "everysec", copies=machines, zones=machines, grouped=grouped) for count in (each, 1)]
    for group in pair:
        fill(bench, group, KEYS)
        settle(group, looks=1, limit_s=5)
    for test in o.tests:
        for pipeline in o.pipelines:
            measure = functools.partial(asker, bench, keys=KEYS, homes=True, reads=int(test == "get"), pipeline=pipeline)
            results = alternate(o.rounds, measure(pair[0], clients=each * CLIENTS), measure(pair[1]))
            table.compare(f"{test.upper()} P{pipeline}, {what}", results, None, "server_us", most=True)
    bench.drop(*pair)


def cores(bench: Bench, table: Table) -> None:
    requests(bench, table, 1, 2)
    requests(bench, table, MACHINES, 4)
    requests(bench, table, MACHINES, 4, grouped=True)
    members(bench, table)
