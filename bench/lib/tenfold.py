"""Part tenfold: processor time per request with ten times the elements in a key, and ten times the nodes."""
from kinds import ELEMENTS, KINDS, NUMBER, VALUE
from measure import Table, alternate
from servers import Bench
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


def nodes(bench: Bench, table: Table) -> None:
    """A node has as many clients in both clusters, and they ask a home replica."""
    o = bench.options
    counts = (FACTOR * FEW_NODES, FEW_NODES)
    table.heading("tenfold", f"server us per request, of all nodes together; {counts[0]} nodes beside {counts[1]}, N=3 R=2 W=2")
    groups = [bench.nodes(count, "everysec", "--request-timeout", "5000") for count in counts]
    for group in groups:
        fill(bench, group, KEYS)
    for test in o.tests:
        for pipeline in o.pipelines:
            results = alternate(o.rounds, *(asker(bench, group, keys=KEYS, pipeline=pipeline, reads=int(test == "get"), homes=True,
                                                  clients=CLIENTS * len(group.servers) // FEW_NODES) for group in groups))
            table.compare(f"nodes {test.upper()} P{pipeline}", results, TARGET, "server_us", most=True)
    bench.drop(*groups)


def tenfold(bench: Bench, table: Table) -> None:
    elements(bench, table)
    nodes(bench, table)
