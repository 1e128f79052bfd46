"""A cluster with regions on loopback. Each node's peer port lies behind a relay, which delays what
passes between two regions, and loses it during a cut. It can also narrow the links of a node."""
import asyncio
import contextlib
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any, Self

from .servers import Client, Node, ask, free_port, info

PEER_PORT_OFFSET = 10000
CHUNK_BYTES = 1 << 20
PACKET_BYTES = 4096
PIPELINE = 200


def wait_for(holds: Callable[[], bool], what: str, limit_s: float = 120) -> float:
    """Returns how many seconds it took; raises TimeoutError."""
    begin = time.monotonic()
    while not holds():
        if time.monotonic() - begin > limit_s:
            raise TimeoutError(f"not within {limit_s} s: {what}")
        time.sleep(0.05)
    return time.monotonic() - begin


def pipeline(client: Client, commands: Iterable[Sequence[str]]) -> list[Any]:
    """The replies to commands whose words have no spaces."""
    lines = [" ".join(command).encode() + b"\r\n" for command in commands]
    replies = []
    for first in range(0, len(lines), PIPELINE):
        some = lines[first:first + PIPELINE]
        client.socket.sendall(b"".join(some))
        replies += [client.reply() for _ in some]
    return replies


def list_in_info(node: Node, section: str, prefix: str) -> list[dict[str, str]]:
    """The lines `prefix`0:a=1,b=2 and so on."""
    lines = (line.split(":", 1) for line in ask(node, "INFO", section).splitlines() if ":" in line)
    return [dict(pair.split("=") for pair in value.split(",")) for name, value in lines
            if name.startswith(prefix) and name[len(prefix):].isdigit()]


def regions_of(node: Node) -> dict[str, dict[str, str]]:
    """The regions as `node` sees them, by name."""
    return {region["name"]: region for region in list_in_info(node, "dynamo", "region")}


def keys_of(node: Node) -> int:
    """Of how many keys it has a replica."""
    return sum(int(database["keys"]) for database in list_in_info(node, "keyspace", "db"))


class Sites:
    """The nodes of all regions, and the network between them. Use it in a `with` statement."""

    def __init__(self, binary: str, folder: str, round_trip_ms: float, *directives: str) -> None:
        self.binary, self.folder, self.directives = binary, folder, directives
        self.delay_s = round_trip_ms / 2000
        self.nodes: dict[str, list[Node]] = {}
        self.cut_off: set[str] = set()  # regions that reach no other
        self.far_bytes = 0  # that have passed between regions, in both directions
        self.relay_ports: dict[Node, int] = {}
        self.metrics_ports: dict[Node, int] = {}
        self.narrow: dict[Node, int] = {}  # bytes a second, in each direction of its connections
        self.known_ids: dict[bytes, tuple[Node, str]] = {}  # with the region
        self.loop = asyncio.new_event_loop()

    def __enter__(self) -> Self:
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        for region in list(self.nodes):
            self.destroy(region)

    def all_nodes(self) -> list[Node]:
        return [node for nodes in self.nodes.values() for node in nodes]

    def add(self, counts: dict[str, int]) -> None:
        """Starts so many nodes in each new region, each in a zone of its own, and waits until all
        are members and have their data."""
        for region, count in counts.items():
            self.nodes[region] = [self.make_node(region, 1 + zone) for zone in range(count)]
        for region in counts:
            for node in self.nodes[region]:
                for seed in self.all_nodes():
                    node.directives += ["--seed", f"127.0.0.1:{self.relay_ports[seed]}"]
                node.start()
                wait_for(partial(self.learn_id, node, region), "a node starts")
        wait_for(self.is_settled, "all nodes are members", 600)

    def destroy(self, region: str) -> None:
        for node in self.nodes.pop(region):
            node.kill()
            node.remove()

    def is_settled(self) -> bool:
        nodes = self.all_nodes()
        fields = "cluster_open", "members", "members_up", "members_joining", "transfers_pending"
        return all(info(node, *fields) == [1, len(nodes), len(nodes), 0, 0] for node in nodes)

    def make_node(self, region: str, zone: int) -> Node:
        node = Node(self.folder, self.binary, "everysec", copies=3)
        listening = asyncio.start_server(partial(self.link, node, region), "127.0.0.1", free_port())
        relay = asyncio.run_coroutine_threadsafe(listening, self.loop).result()
        self.relay_ports[node] = relay.sockets[0].getsockname()[1]
        self.metrics_ports[node] = free_port()
        node.directives = ["--regions", "yes", "--zone", f"{region}/{zone}", *self.directives,
                           "--metrics-port", str(self.metrics_ports[node]),
                           "--cluster-announce-bus-port", str(self.relay_ports[node])]
        return node

    def learn_id(self, node: Node, region: str) -> bool:
        with contextlib.suppress(OSError):
            self.known_ids[bytes.fromhex(ask(node, "CLUSTER", "MYID"))] = node, region
            return True
        return False

    # ---- the relay ----

    def is_cut(self, ends: set[str]) -> bool:
        return len(ends) > 1 and not ends.isdisjoint(self.cut_off)

    def find_dialler(self, greeting: bytes) -> tuple[Node, str] | None:
        """The node with the first id in it, and its region."""
        found = [node_id for node_id in list(self.known_ids) if node_id in greeting]
        return self.known_ids[min(found, key=greeting.index)] if found else None

    async def link(self, node: Node, region: str, reader: asyncio.StreamReader,
                   writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            greeting = await reader.read(CHUNK_BYTES)
            dialler = self.find_dialler(greeting)
            if dialler is not None and not self.is_cut(ends := {dialler[1], region}):
                nodes = dialler[0], node
                answers, requests = await asyncio.open_connection(
                    "127.0.0.1", node.port + PEER_PORT_OFFSET)
                await asyncio.gather(self.pass_on(reader, requests, ends, nodes, greeting),
                                     self.pass_on(answers, writer, ends, nodes, b""))
        writer.close()

    async def pass_on(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter,
                      ends: set[str], nodes: Sequence[Node], data: bytes) -> None:
        """A connection that has lost bytes is silent, and ends when the cut does."""
        def write(data: bytes) -> None:
            if not writer.is_closing():
                writer.write(data)

        delay_s = self.delay_s if len(ends) > 1 else 0
        with contextlib.suppress(OSError):
            while (data := data or await reader.read(CHUNK_BYTES)) and not self.is_cut(ends):
                rest = b""
                if rate := max(self.narrow.get(node, 0) for node in nodes):
                    data, rest = data[:PACKET_BYTES], data[PACKET_BYTES:]
                    await asyncio.sleep(len(data) / rate)
                if len(ends) > 1:
                    self.far_bytes += len(data)
                    self.loop.call_later(delay_s, write, data)
                else:
                    write(data)
                data = rest
        await asyncio.sleep(2 * delay_s)
        while self.is_cut(ends):
            await asyncio.sleep(0.05)
        writer.close()
