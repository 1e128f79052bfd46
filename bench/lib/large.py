"""Part large: one client sets small keys while four others set values of 10 MB, on three nodes and on a Redis primary with two replicas."""
import re
import statistics
import subprocess
import time
from typing import Any

from measure import load, load_command
from servers import settle

LARGE_BYTES = 10 << 20
LARGE_CLIENTS = 4
LARGE_KEYS = 40
AHEAD_S = 0.5  # the large values come so long before anything is measured
TARGET = 5.0

Round = dict[str, float]


class Writers:
    """The clients that set large values, in a process of their own: for so long as it takes to measure the small ones."""

    def __init__(self, bench: Any, group: Any) -> None:
        seconds = AHEAD_S + bench.options.warmup + bench.options.seconds
        options = {"clients": LARGE_CLIENTS, "value_bytes": LARGE_BYTES, "keys": LARGE_KEYS, "prefix": "large:", "warmup": 0,
                   "seconds": seconds}
        self.process = subprocess.Popen(load_command(bench, group.addresses(), options), stdout=subprocess.PIPE, text=True)
        time.sleep(AHEAD_S)

    def result(self) -> tuple[float, float]:
        """Answers per second, and errors."""
        said = dict(re.findall(r"(\S+)=(\S*)", self.process.communicate()[0]))
        return float(said["ops_per_s"]), float(said["errors"])


def small(bench: Any, group: Any, wait: int | None) -> Any:
    return load(bench, group.addresses(), clients=1, value_bytes=10, prefix="small:", seconds=bench.options.seconds,
                warmup=bench.options.warmup, wait=wait)


def one_round(bench: Any, group: Any, wait: int | None = None) -> Round:
    """Small SETs alone, then beside the large ones."""
    settle(group, looks=2, every_s=0.3, busy_s=0.05 * len(group.servers), limit_s=20)
    quiet = small(bench, group, wait)
    writers = Writers(bench, group)
    busy = small(bench, group, wait)
    large_per_s, errors = writers.result()
    return {"quiet": quiet["p99_us"], "busy": busy["p99_us"], "large_per_s": large_per_s,
            "worst": busy["max_us"], "quiet_per_s": quiet["ops_per_s"], "busy_per_s": busy["ops_per_s"],
            "errors": errors + quiet["errors"] + busy["errors"]}


def last_round(bench: Any, group: Any, wait: int | None = None) -> Round:
    """One round, after which the servers are gone."""
    result = one_round(bench, group, wait)
    for server in group.servers:
        server.kill()  # nobody needs what a clean stop would write
    bench.drop(group)
    return result


def ratios(rounds: list[Round], name: str, base: str) -> list[float]:
    """Leaves out rounds without an answer: Redis gives none to WAIT while its replicas catch up."""
    return [one[name] / one[base] for one in rounds if one[base] > 0]


def report(table: Any, what: str, rounds: list[Round], target: float | None = None) -> None:
    busy, quiet, per_s = (statistics.median(one[name] for one in rounds) for name in ("busy", "quiet", "large_per_s"))
    errors = sum(one["errors"] for one in rounds)
    table.add(what, busy, quiet, ratios(rounds, "busy", "quiet"), target,
              f"{per_s:.1f} large ones/s, {errors:.0f} errors", most=True)
    busy, quiet = (statistics.median(one[name] for one in rounds) for name in ("busy_per_s", "quiet_per_s"))
    table.add("  small SETs per second", busy, quiet, ratios(rounds, "busy_per_s", "quiet_per_s"), None)
    table.tell("  the worst wait of all rounds, in us", max(one["worst"] for one in rounds))


def large(bench: Any, table: Any) -> None:
    """Each round has fresh servers: what an earlier one left to do would spoil its quiet figure."""
    for fsync in bench.options.modes:
        table.heading("large", f"p99 in us of one client's small SETs; ours: beside four that SET 10 MB each, theirs: alone; appendfsync {fsync}")
        sides: tuple[list[Round], list[Round], list[Round]] = ([], [], [])
        for _ in range(bench.options.rounds):
            sides[0].append(last_round(bench, bench.nodes(3, fsync)))
            sides[1].append(last_round(bench, bench.redis(fsync, replicas=2)))
            sides[2].append(last_round(bench, bench.redis(fsync, replicas=2), wait=1))
        report(table, f"three nodes, W=2, {fsync}", sides[0], TARGET)
        report(table, f"Redis with two replicas, {fsync}", sides[1])
        report(table, f"Redis, each SET with WAIT 1, {fsync}", sides[2])
