"""Parts strict and failover: a strict database beside an ordinary one and beside etcd, and how long it serves nothing when its owner fails."""
import concurrent.futures
import ctypes
import functools
import os
import signal
import statistics
import subprocess
import time
from collections.abc import Callable

import etcd
from measure import Table, alternate, load
from servers import Bench, Client, Group, Node, ask, info

KEYS = 10_000
WHOLE = ("--partitioner", "database")
STRICT = (*WHOLE, "--strict-databases", "0")
VALUE = etcd.VALUE.decode()
SWAP = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return redis.error_reply('differs') end return redis.call('SET', KEYS[1], ARGV[2])"
WRITES: dict[str, dict[str, object]] = {"SET": {}, "INCR": {"command": "INCR", "prefix": "counter:"},
                                        "HSET": {"command": "HSET __rand_int__ __value__", "prefix": "hash:"}}


def strict(bench: Bench, table: Table) -> None:
    options = bench.options

    def rate(group: Group, how: dict[str, object]) -> dict[str, float]:
        result: dict[str, float] = load(bench, group.addresses(), keys=KEYS, seconds=options.seconds, warmup=options.warmup, **how)
        return result

    ours, ordinary = bench.nodes(3, "everysec", *STRICT), bench.nodes(3, "always", *WHOLE)
    for group in ours, ordinary:
        load(bench, group.addresses(), keys=KEYS, fill=True, requests=0)
    table.heading("strict", "three nodes: a strict database beside a whole one with appendfsync always")
    for name, how in WRITES.items():
        table.compare(name, alternate(options.rounds, functools.partial(rate, ours, how), functools.partial(rate, ordinary, how)), 0.7)
    bench.drop(ordinary)
    if options.etcd is not None:
        theirs = etcd.start(bench)
        etcd.load(theirs, "Put", KEYS, 0)
        load(bench, ours.addresses(), keys=KEYS, fill=True, requests=0, prefix="swap:", command=f"SET {VALUE}")
        swap = f"EVALSHA {ask(ours.servers[0], 'SCRIPT', 'LOAD', SWAP)} 1 __key__ {VALUE} {VALUE}"
        pairs: list[tuple[str, dict[str, object], str]] = [
            ("SET beside a put", {}, "Put"), ("compare-and-swap: a script beside a transaction", {"command": swap, "prefix": "swap:"}, "Txn"),
            ("GET beside a linearizable read", {"reads": 1}, "Range")]
        table.heading("strict", "beside three members of etcd")
        for name, how, method in pairs:
            results = alternate(options.rounds, functools.partial(rate, ours, how), functools.partial(etcd.load, theirs, method, KEYS, options.seconds))
            share = statistics.median(result["cpu_share"] for result in results[1])
            table.compare(name, results, 3, note=f"etcd's load generator has {share:.0%} of its side's processor time")
        bench.drop(theirs)
    bench.drop(ours)


# ---- failover ----

NEAR, FAR = "10.78.0.1", "10.78.0.2"
DATABASES = range(1, 40)
CLONE_NEWNET = 0x40000000
ORDINARY = ("--databases", "40")
FAILOVER = (*ORDINARY, "--strict-databases", *map(str, DATABASES))


def wait_after(group: Group, fault: Callable[[], object]) -> float:
    """The longest wait for an INCR at the first node, in seconds, after a fault of the last, which is the owner."""
    client = Client(group.servers[0].port)
    owner = f":{group.servers[-1].port}"
    for number in DATABASES:
        client.ask("SELECT", number)
        if next(word for word in client.ask("DYNREPLICAS", "id")[0] if ":" in str(word)).endswith(owner):
            break
    else:
        raise SystemExit("bench/run: the last node is the first home replica of no database")
    warm = time.monotonic() + 1
    while not isinstance(client.ask("INCR", "id"), int) or time.monotonic() < warm:
        pass
    fault()
    began = last = time.monotonic()
    waited = 0.0
    while last < began + 0.1:  # a signal takes a moment, in which the owner may still answer
        if isinstance(client.ask("INCR", "id"), int):
            now = time.monotonic()
            waited, last = max(waited, now - last), now
    client.close()
    return waited


def after_signal(bench: Bench, number: signal.Signals, directives: tuple[str, ...]) -> float:
    group = bench.nodes(3, "everysec", *directives)
    try:
        return wait_after(group, lambda: group.servers[-1].process.send_signal(number))
    finally:
        group.servers[-1].kill()
        bench.drop(group)


class LinkedNode(Node):
    """A node on one end of a veth pair. `enter` is the command that runs another one in its network namespace."""

    def __init__(self, bench: Bench, host: str, enter: list[str]) -> None:
        super().__init__(bench.folder, bench.options.server, "everysec", FAILOVER, 3)
        self.host, self.enter = host, enter
        self.peers: list[LinkedNode] = []

    def command(self) -> list[str]:
        seeds = [f"{peer.host}:{peer.port + 10000}" for peer in self.peers]
        return [*self.enter, *super().command(), "--bind", "127.0.0.1", self.host, "--cluster-announce-ip", self.host,
                "--cluster-secret", "bench", "--seed", *seeds]

    def is_open(self) -> bool:
        return bool(ask(self, "PING") == "+PONG" and info(self, "cluster_open", "members_up") == [1, 3])


def after_partition(bench: Bench) -> float:
    """Takes the calling thread into a network namespace of its own, and puts the owner into another."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        raise PermissionError
    with subprocess.Popen(["unshare", "-n", "sh", "-c", "echo; read -r end"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        enter = ["nsenter", "-t", str(holder.pid), "-n"]
        subprocess.run(["ip", "link", "add", "near", "type", "veth", "peer", "name", "far", "netns", str(holder.pid)], check=True)
        ends: list[tuple[list[str], str, str]] = [([], "near", NEAR), (enter, "far", FAR)]
        for prefix, link, host in ends:
            subprocess.run([*prefix, "sh", "-ec", f"ip link set lo up; ip addr add {host}/24 dev {link}; ip link set {link} up"], check=True)
        nodes = [LinkedNode(bench, NEAR, []), LinkedNode(bench, NEAR, []), LinkedNode(bench, FAR, enter)]
        group = bench.keep(Group("redynamo", nodes))
        try:
            for node in nodes:
                node.peers = nodes
                node.start()
            nodes[0].wait()
            # With another hardware address the far end drops all that comes, and nobody is told.
            return wait_after(group, lambda: subprocess.run([*enter, "ip", "link", "set", "far", "address", "02:00:00:00:00:01", "arp", "off"], check=True))
        finally:
            nodes[-1].kill()
            bench.drop(group)


def in_new_thread(function: Callable[[], float]) -> float:
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(function).result()


def failover(bench: Bench, table: Table) -> None:
    faults: list[tuple[str, float, Callable[[], float]]] = [
        (f"{kind}, after {fault}", limit_s, functools.partial(after_signal, bench, number, directives))
        for kind, directives in (("ordinary", ORDINARY), ("strict", FAILOVER))
        for fault, limit_s, number in (("kill -9", 0.2, signal.SIGKILL), ("a pause", 1, signal.SIGSTOP))]
    if os.geteuid() == 0:
        faults.append(("strict, after a partition", 1, lambda: in_new_thread(lambda: after_partition(bench))))
    table.heading("failover", "ms that a client of another node waits when the owner of a database fails; a partition needs root")
    for name, limit_s, measure in faults:
        waits = [measure() for _ in range(bench.options.rounds)]
        table.add(name, 1000 * statistics.median(waits), 1000 * limit_s, [wait / limit_s for wait in waits], 1,
                  f"longest: {1000 * max(waits):.0f} ms", most=True)
