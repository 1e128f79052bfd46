"""How fast background work goes: catching up beside clients, and filling a new region."""
import statistics
import time

from .servers import Bench, Client, Group, info
from .sites import Sites, pipeline, wait_for
from .traffic import Traffic

MISSED_KEYS, REGION_KEYS = 100_000, 1000
VALUE = "v" * 100
LONGEST_S = 10


def catch_up_beside(bench: Bench, title: str, clients: int, pause_s: float) -> None:
    group = bench.nodes(3, "everysec", "--request-timeout", "5000")
    first, _, absent = group.servers
    client = Client(first.port)
    client.ask("SET", "founded", "1")
    absent.stop()
    pipeline(client, (["SET", f"missed{i}", VALUE] for i in range(MISSED_KEYS)))
    client.close()
    with Traffic([first] * clients, lambda number: ["SET", "busy", str(number)], 0,
                 pause_s) as traffic:
        absent.start()
        wait_for(lambda: info(first, "hints_delivered") > 0, "the first hint is delivered")
        before, began_s = info(first, "hints_delivered"), time.monotonic()
        traffic.times_s.clear()
        wait_for(lambda: info(first, "hints_delivered") >= MISSED_KEYS or
                 time.monotonic() > began_s + LONGEST_S, "the node catches up")
        keys, seconds = info(first, "hints_delivered") - before, time.monotonic() - began_s
    print(f"catching up {title:22} {keys / seconds:8,.0f} keys a second", end="")
    if len(traffic.times_s) > 1:
        p99_ms = 1000 * statistics.quantiles(traffic.times_s, n=100, method="inclusive")[-1]
        print(f"; {len(traffic.times_s) / seconds:,.0f} commands a second, p99 {p99_ms:.1f} ms",
              end="")
    print(flush=True)
    bench.drop(group)


def catch_up(bench: Bench) -> None:
    catch_up_beside(bench, "without clients", 0, 0)
    catch_up_beside(bench, "beside light traffic", 1, 0.02)
    catch_up_beside(bench, "beside heavy traffic", 16, 0)


def add_region(bench: Bench) -> None:
    with Sites(bench.options.server, bench.folder, 80, "--replication-factor", "6") as sites:
        def processor_s() -> float:
            return float(sum(Group("", sites.all_nodes()).processor_seconds()))

        sites.add({"eu": 3})
        client = Client(sites.all_nodes()[0].port)
        wait_for(lambda: client.ask("SET", "key0", VALUE) == "+OK", "the first write")
        pipeline(client, (["SET", f"key{i}", VALUE] for i in range(REGION_KEYS)))
        began_s, before_s = time.monotonic(), processor_s()
        sites.add({"us": 3})
        print(f"a region is added to {REGION_KEYS:,} keys in {time.monotonic() - began_s:.0f} s, "
              f"with {processor_s() - before_s:.0f} s of processor time")
