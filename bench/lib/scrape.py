"""Part scrape: how long /metrics and the status page's figures take on a node with many keys and peers."""
import statistics
import time
from http.client import HTTPConnection

from measure import Table
from servers import Bench, Group, Node, free_port, info, settle
from speed import fill

KEYS, PEERS = 10000000, 100
REQUESTS = 50
TARGET_MS = 20.0
JOIN_S = 30


def add_peer(bench: Bench, node: Node, used_ports: set[int]) -> None:
    """A real node joins, and is killed: it has the same metrics then, and leaves the processors alone."""
    members = info(node, "members")
    peer = Node(bench.folder, bench.options.server, "no", ["--cache-size", "8mb"])
    if peer.port in used_ports:  # it would replace the dead member that had this address
        peer.remove()
        return
    used_ports.add(peer.port)
    group = bench.keep(Group("peer", [peer]))
    peer.seeds = [node]
    peer.start()
    end = time.monotonic() + JOIN_S
    while info(node, "members") <= members:
        if time.monotonic() > end:
            raise SystemExit(f"bench/run: a node has not joined {members:.0f} others within {JOIN_S} s")
        time.sleep(0.02)
    peer.kill()
    bench.drop(group)


def request(node: Node, port: int, path: str) -> tuple[float, float, int]:
    """Milliseconds on the clock, those that the node's event loop has run meanwhile, and bytes."""
    schedstat = node.proc_path("schedstat")
    ran_ns, began = int(schedstat.read_text().split()[0]), time.monotonic()
    connection = HTTPConnection("127.0.0.1", port)
    connection.request("GET", path, headers={"Accept": "application/openmetrics-text"})
    answer = connection.getresponse()
    size = len(answer.read())
    took_ms = (time.monotonic() - began) * 1000
    if answer.status != 200:
        raise SystemExit(f"bench/run: {path} has the status {answer.status}")
    time.sleep(0.01)  # the system brings its count up to date when the loop sleeps
    return took_ms, (int(schedstat.read_text().split()[0]) - ran_ns) / 1e6, size


def scrape(bench: Bench, table: Table) -> None:
    keys, port = KEYS // 100 if bench.options.quick else KEYS, free_port()
    table.heading("scrape", f"{keys} keys, {PEERS} peers; ours: median ms of a request, theirs: the limit")
    group = bench.node("everysec", "--metrics-port", str(port), "--handoff-rate", "64kb")
    node = group.servers[0]
    fill(bench, group, keys)
    used_ports: set[int] = set()
    while info(node, "members") <= PEERS:
        add_peer(bench, node, used_ports)
    settle(group, looks=2, limit_s=10)
    for path in ("/metrics", "/status"):
        took_ms, ran_ms, sizes = zip(*(request(node, port, path) for _ in range(REQUESTS)))
        table.add(path, statistics.median(took_ms), TARGET_MS, [TARGET_MS / ms for ms in took_ms], 1.0,
                  f"{statistics.median(ran_ms):.1f} ms in the event loop, {sizes[-1] // 1024} KB, "
                  f"{info(node, 'members') - 1:.0f} peers")
    node.kill()  # nobody needs what a clean stop would write
    bench.drop(group)
