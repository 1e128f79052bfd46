"""What the clients of two healthy nodes get done while the third, an owner, is slow."""
import os
import subprocess
from collections.abc import Callable
from functools import partial
from pathlib import Path

from .servers import Bench, Client, Node, info
from .sites import Sites, wait_for
from .traffic import Traffic

SLOW_SYNC = Path(__file__).resolve().parents[2] / "redis-tests/lib/slow_sync.c"
NARROW_BYTES_PER_S = 100_000
PAUSE_S = 0.002  # so the clients leave the processors to the nodes
STRICT = 1


def make_write(number: int) -> list[str]:
    return ["HSET", f"key{number % 100}", "field", f"{number:01000}"]


def show(title: str, nodes: list[Node], database: int,
         set_slow: Callable[[Node, bool], None]) -> None:
    client = Client(nodes[0].port)
    client.ask("SELECT", database)
    wait_for(lambda: isinstance(client.ask(*make_write(0)), int), "the first write")
    client.close()
    owner = max(nodes, key=lambda node: float(info(node, "partitions_led")))
    others = [node for node in nodes if node is not owner]
    with Traffic(others * 2, make_write, database, PAUSE_S) as traffic:
        traffic.measure_rate(3)
        healthy = traffic.measure_rate(4)
        set_slow(owner, True)
        rates = [traffic.measure_rate(2) for _ in range(10)]
        is_named = 1 in info(owner, "slow_disk", "slow_network")
        print(f"{title}: {healthy:.0f} commands a second; then in steps of 2 s",
              *(f"{rate:.0f}" for rate in rates))
        set_slow(owner, False)
        back_s = wait_for(lambda: info(owner, "partitions_led") > 0, "the ownership returns")
        print(f"    from 10 s on {sum(rates[5:]) / 5 / healthy:.0%}; the node is "
              f"{'' if is_named else 'not '}named, and owns {back_s:.0f} s after the fault",
              flush=True)


def set_slow_syncs(node: Node, is_slow: bool) -> None:
    mark = Path(node.folder) / "slow-syncs"
    if is_slow:
        mark.touch()
    else:
        mark.unlink()


def slow_syncs(bench: Bench) -> None:
    library = str(Path(bench.folder) / "slow_sync.so")
    subprocess.run(["cc", "-O2", "-fPIC", "-shared", "-o", library, SLOW_SYNC], check=True)
    for title, fsync, database in (("a strict database", "everysec", STRICT),
                                   ("appendfsync always", "always", 0)):
        os.environ["LD_PRELOAD"] = library
        group = bench.nodes(3, fsync, "--strict-databases", str(STRICT))
        del os.environ["LD_PRELOAD"]
        show(f"slow syncs, {title}", group.servers, database, set_slow_syncs)
        bench.drop(group)


def set_narrow(sites: Sites, node: Node, is_slow: bool) -> None:
    sites.narrow[node] = NARROW_BYTES_PER_S if is_slow else 0


def narrow_link(bench: Bench) -> None:
    with Sites(bench.options.server, bench.folder, 0) as sites:
        sites.add({"eu": 3})
        show("a narrow link", sites.all_nodes(), 0, partial(set_narrow, sites))
