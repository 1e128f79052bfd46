"""Part backup: the requests per second of one node while it is backed up, and while it is not."""
import os
import statistics
import subprocess
import time
from typing import Any

from measure import Table, load
from servers import Bench, Group, settle
from speed import CLIENTS, VALUE_BYTES

LARGE_BYTES = 100000
SMALL_TESTS = (("GET", 16), ("SET", 1), ("SET", 16))  # command, pipeline
CASES = (("blocks", 1000000, VALUE_BYTES, SMALL_TESTS), ("sqlite", 200000, VALUE_BYTES, SMALL_TESTS),
         ("blocks", 5000, LARGE_BYTES, (("SET", 1),)), ("sqlite", 5000, LARGE_BYTES, (("SET", 1),)))
WINDOW_S = 0.5  # of one measurement
CALM_WINDOWS = 16  # before the backup, and as many after it: enough to meet merges, as the backup does
MOST_WINDOWS = 120  # while it runs: enough to see its end, when most writes are sent again
TARGET = 0.75  # of the requests per second without a backup


def measure(bench: Bench, group: Group, folder: str, **options: Any) -> tuple[float, list[float], str]:
    """The rate without a backup, the rates while a full one runs, and how that has gone."""
    tools = os.path.join(os.path.dirname(bench.options.server), "redynamo-tools")

    def rate() -> float:
        return float(load(bench, group.addresses(), clients=CLIENTS,
                          seconds=WINDOW_S, warmup=0.05, **options)["ops_per_s"])

    windows = 1 if bench.options.quick else CALM_WINDOWS
    calm = [rate() for _ in range(windows)]
    began = time.monotonic()
    command = [tools, "backup", folder, "--from", group.servers[0].address(), "--full"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as tool:
        during = [rate()]
        while tool.poll() is None and len(during) < MOST_WINDOWS:
            during.append(rate())
    note = f"backup in {time.monotonic() - began:.1f} s" if tool.returncode == 0 else "THE BACKUP FAILED"
    calm += [rate() for _ in range(windows)]
    return statistics.median(calm), during, note


def backup(bench: Bench, table: Table) -> None:
    """Least and most are of windows of half a second."""
    for engine, all_keys, value_bytes, tests in CASES:
        if value_bytes not in bench.options.backup_bytes:
            continue
        keys = all_keys // 10 if bench.options.quick else all_keys
        table.heading("backup", f"N=R=W=1, {engine}, {keys} keys of {value_bytes} bytes; "
                                "ours: during a full backup, theirs: without")
        group = bench.node("everysec", "--storage-engine", engine)
        load(bench, group.addresses(), clients=CLIENTS, value_bytes=value_bytes, keys=keys, fill=True, requests=0)
        settle(group, looks=2, every_s=0.25, limit_s=10)
        for test, pipeline in tests:
            calm, during, note = measure(bench, group, os.path.join(bench.folder, f"backup-{engine}"),
                                         keys=keys, value_bytes=value_bytes, reads=int(test == "GET"),
                                         pipeline=pipeline)
            table.add(f"{test} P{pipeline} {engine} {value_bytes} B", statistics.median(during), calm,
                      [rate / calm for rate in during], TARGET, note)
        group.servers[0].kill()  # nobody needs what a clean stop would write
        bench.drop(group)
