"""Part tenfold: processor time per request with ten times the elements in a key, and ten times the nodes."""
import functools

from kinds import ELEMENTS, KINDS, NUMBER, VALUE
from measure import Table, alternate
from servers import Bench, Group
from speed import CLIENTS, asker, fill

FACTOR = 10
TARGET = 1.3
KEYS = 10_000
FEW_NODES = 3


def elements(bench: Bench, table: Table) -> None:
    o = bench.options
    sizes = (FACTOR * ELEMENTS, ELEMENTS)
    table.heading("tenfold", f"server us per request; one node, {KEYS} hashes of {sizes[0]} fields beside those of {sizes[1]}")
    groups = {size: bench.node("everysec") for size in sizes}
    for size, group in groups.items():
        for first in range(0, size, ELEMENTS):
            fields = [f"{number:0{len(NUMBER)}} {VALUE}" for number in range(first, first + ELEMENTS)]
            fill(bench, group, KEYS, command=" ".join(["HSET", *fields]))
    for test, command in KINDS["hash"].commands.items():
        for pipeline in o.pipelines:
            results = alternate(o.rounds, *(asker(bench, group, keys=KEYS, pipeline=pipeline, command=command, elements=size)
                                            for size, group in groups.items()))
            table.compare(f"elements {test.upper()} P{pipeline}", results, TARGET, "server_us", most=True)
    bench.drop(*groups.values())


def nodes(bench: Bench, table: Table, grouped: bool) -> None:
    """A node has as many clients and keys in each cluster, and they ask a home replica.

    Separate small clusters with as many nodes in all show what it costs that these share the processors."""
    o = bench.options
    many = FACTOR * FEW_NODES
    what = f"{many} nodes" + (" in groups" if grouped else "")
    table.heading("tenfold", f"server us per request, of all nodes together; {what}, N=3 R=2 W=2")
    large, *small = (bench.nodes(count, "everysec", "--request-timeout", "5000", grouped=grouped)
                     for count in [many] + FACTOR * [FEW_NODES])
    separate = Group("redynamo", [server for group in small for server in group.servers])
    fill(bench, large, FACTOR * KEYS)
    for group in small:
        fill(bench, group, KEYS)
    for test in o.tests:
        for pipeline in o.pipelines:
            measure = functools.partial(asker, bench, pipeline=pipeline, reads=int(test == "get"))
            ours = measure(large, keys=FACTOR * KEYS, clients=FACTOR * CLIENTS, homes=True)
            beside_one = alternate(o.rounds, ours, measure(small[0], keys=KEYS))
            beside_all = alternate(o.rounds, ours, measure(separate, keys=KEYS, clients=FACTOR * CLIENTS))
            name = f"{test.upper()} P{pipeline}, {what}"
            table.compare(f"{name} / {FEW_NODES}", beside_one, TARGET, "server_us", most=True)
            table.compare(f"{name} / {FACTOR} x {FEW_NODES}", beside_all, None, "server_us", most=True)
    bench.drop(large, *small)


def tenfold(bench: Bench, table: Table) -> None:
    elements(bench, table)
    nodes(bench, table, grouped=True)
    nodes(bench, table, grouped=False)
