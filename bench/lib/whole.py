"""Parts database and slot: how fast a whole database is, and what the repair of one key costs in it."""
import statistics
import subprocess
import time

from measure import Table, alternate
from servers import Bench, Client, Group, ask, info, settle

COMMANDS = ["SET s:__rand_int__ " + "x" * 100, "GET s:__rand_int__", "INCR n:__rand_int__",
            "HSET h:__rand_int__ field value"]
SLOT_KEYS = 10_000_000


def rate(group: Group, number: int, flags: str, command: str) -> float:
    """Requests per second of redis-benchmark, in the database with that number."""
    words = ["redis-benchmark", "-p", str(group.servers[0].port), "--dbnum", str(number), "--csv",
             *flags.split(), *command.split()]
    said = subprocess.run(words, check=True, capture_output=True, text=True).stdout
    return float(said.splitlines()[-1].split('","')[1])


def compare(bench: Bench, table: Table, group: Group, command: str, pipeline: int) -> None:
    flags = f"-c 50 -P {pipeline} -r 100000 -n {20000 if pipeline == 1 else 100000}"
    spent = [0.0, 0.0]

    def measure(number: int) -> float:
        before = sum(group.processor_seconds())
        result = rate(group, number, flags, command)
        spent[number] += sum(group.processor_seconds()) - before
        return result

    whole, spread = alternate(bench.options.rounds, lambda: measure(1), lambda: measure(0))
    ratio = statistics.median(one / other for one, other in zip(whole, spread))
    table.tell(f"{command.split()[0]}, pipeline {pipeline}: database 1 / database 0", ratio,
               f"target 0.8; by processor time {spent[0] / spent[1]:.2f}")


def database(bench: Bench, table: Table) -> None:
    group = bench.nodes(3, "everysec")
    table.heading("database", "three nodes: keys in one slot beside the same keys spread")
    for command in COMMANDS:
        for pipeline in bench.options.pipelines:
            compare(bench, table, group, command, pipeline)
    bench.drop(group)


def slot(bench: Bench, table: Table) -> None:
    """One of two nodes misses a write. Nothing but DYNCLUSTER REPAIR can bring it."""
    keys = SLOT_KEYS // 100 if bench.options.quick else SLOT_KEYS
    group = bench.nodes(2, "everysec", "--hinted-handoff", "no", "--anti-entropy", "no",
                        "--request-timeout", "20000")
    first, second = group.servers
    table.heading("slot", "two nodes whose database 1 differs in one key")
    rate(group, 1, f"-c 4 -P 128 -r 2000000000 -n {keys + keys // 100}", "SET __rand_int__ x")
    second.stop()
    client = Client(first.port)
    client.ask("SELECT", 1)
    client.ask("DYNQUORUM", "R", 1, "W", 1)
    client.ask("SET", "missed", "x")
    table.tell("keys in the slot", client.ask("DBSIZE"))
    client.close()
    second.start()
    second.wait()
    for server in group.servers:  # the long one was for filling only
        ask(server, "CONFIG", "SET", "request-timeout", 500)
    settle(group)

    def total(field: str) -> float:
        return float(sum(info(server, field) for server in group.servers))

    before, began = total("antientropy_bytes"), time.monotonic()
    ask(first, "DYNCLUSTER", "REPAIR", "ALL")
    while total("antientropy_keys_repaired") == 0 and time.monotonic() < began + 900:
        time.sleep(0.5)
    table.tell("seconds", time.monotonic() - began)
    settle(group)
    table.tell("keys repaired", total("antientropy_keys_repaired"), "1 is right")
    table.tell("bytes sent for that", total("antientropy_bytes") - before, "target: under 10000")
    bench.drop(group)
