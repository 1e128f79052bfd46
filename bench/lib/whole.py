"""Parts whole, database and slot: how fast a whole database is, and what the repair of one key costs in it."""
import statistics
import subprocess
import time

import kinds
from measure import Table, alternate
from servers import Bench, Client, Group, ask, info, settle
from speed import fill, short

COMMANDS = ["SET s:__rand_int__ " + "x" * 100, "GET s:__rand_int__", "INCR n:__rand_int__",
            "HSET h:__rand_int__ field value"]
SLOT_KEYS = 10_000_000
MERGE_LIMIT_S = 120


def merge_stores(group: Group) -> None:
    """Moves all rows from the memtables to the tables, where a node that has run for long has them."""
    before = [info(server, "store_merges") for server in group.servers]
    end = time.monotonic() + MERGE_LIMIT_S
    for server in group.servers:
        ask(server, "BGREWRITEAOF")
    while any(info(server, "store_merges") == count for server, count in zip(group.servers, before)):
        if time.monotonic() > end:
            raise SystemExit(f"bench/run: a store has not merged in {MERGE_LIMIT_S} s")
        time.sleep(0.1)
    settle(group, looks=2, every_s=0.25, limit_s=10)


def strings_and_hashes(keys: int) -> dict[str, dict[str, object]]:
    """The options of bench/load for each test. Reads come first, since writes fill the memtables again."""
    hashes = kinds.KINDS["hash"]
    on_hashes = {"keys": keys, "prefix": "hash:", "elements": hashes.names}
    return {
        "get": {"keys": keys, "reads": 1}, "hget": {**on_hashes, "command": hashes.commands["hget"]},
        "set": {"keys": keys, "reads": 0}, "hset": {**on_hashes, "command": hashes.commands["hset"]},
        "script": {**on_hashes, "command": kinds.KINDS["script"].commands["script"]}}


def beside_peers(bench: Bench, table: Table) -> None:
    keys, hashes = bench.options.type_keys, kinds.KINDS["hash"]
    for count in bench.options.type_nodes:
        table.heading(f"whole{count}", f"a whole database on {'one node' if count == 1 else 'three nodes'}, "
                      f"merged, {short(keys)} of each type")
        flags = ("everysec", "--partitioner", "database")
        ours = bench.node(*flags) if count == 1 else bench.nodes(3, *flags)
        peers = bench.peers("everysec", replicas=count - 1)
        for group in [ours, *peers]:
            for server in group.asked:
                ask(server, "SCRIPT", "LOAD", kinds.SCRIPT)
            fill(bench, group, keys)
            fill(bench, group, keys, prefix="hash:", command=kinds.filling(hashes))
        merge_stores(ours)
        for test, options in strings_and_hashes(keys).items():
            kinds.compare(bench, table, ours, peers, test, **options)
        bench.drop(ours, *peers)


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
