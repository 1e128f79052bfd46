"""Part engines: one node with storage-engine sqlite beside one with blocks."""
import statistics
import time

from measure import Table, alternate
from servers import Bench, Group, ask, settle
from speed import asker, fill, short

SECONDS = 0.5  # of a measurement, at most: there are 16 questions, two sides and several rounds
ROUNDS = 3  # at most
TARGET = 0.5  # of the other engine's requests per second, with few keys
ENGINES = ("sqlite", "blocks")


def make_nodes(bench: Bench, table: Table, keys: int) -> list[Group]:
    """Both engines with the default cache-size, filled one after the other."""
    pair = [bench.node("everysec", "--storage-engine", engine) for engine in ENGINES]
    rates = []
    for group in pair:
        began = time.monotonic()
        fill(bench, group, keys)
        rates.append(keys / (time.monotonic() - began))
        settle(group, looks=2, every_s=0.25, limit_s=10)
    table.add(f"new keys/s, {short(keys)}", rates[0], rates[1], [rates[0] / rates[1]], None)
    return pair


def engines(bench: Bench, table: Table) -> None:
    o = bench.options
    for keys in o.engine_keys:
        table.heading("engines", f"N=R=W=1, {short(keys)}; ours: sqlite, theirs: blocks; requests/s")
        pair = make_nodes(bench, table, keys)
        for fsync in o.modes:
            for group in pair:
                ask(group.servers[0], "CONFIG", "SET", "appendfsync", fsync)
            for test in o.tests:
                for pipeline in o.pipelines:
                    options = {"keys": keys, "reads": int(test == "get"), "pipeline": pipeline,
                               "seconds": min(o.seconds, SECONDS), "warmup": min(o.warmup, 0.1)}
                    results = alternate(min(o.rounds, ROUNDS), *(asker(bench, group, **options) for group in pair))
                    spent = [statistics.median(result["server_us"] for result in side) for side in results]
                    table.compare(f"{test.upper()} P{pipeline} {fsync} {short(keys)}", results,
                                  TARGET if keys <= 100000 else None, note=f"server us {spent[0]:.1f}, theirs {spent[1]:.1f}")
        for group in pair:
            group.servers[0].kill()  # nobody needs what a clean stop would write
        bench.drop(*pair)
