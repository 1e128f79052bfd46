"""etcd as a peer: a cluster of three members, and a load generator that speaks its gRPC.

The generator sends prepared HTTP/2 frames and decodes no headers, so that it takes little processor time from etcd.
"""
import random
import selectors
import socket
import struct
import time
import urllib.request
from collections.abc import Callable

from servers import Bench, Group, Server

DATA, HEADERS, RESET, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM = ACK = 1
END_HEADERS = 4
HEAD_BYTES = 9
VALUE = b"x" * 100


class Member(Server):
    """`members` is filled before the start of the first one."""

    def __init__(self, parent: str, binary: str) -> None:
        super().__init__("etcd", parent)
        self.binary = binary
        self.members: list[Member] = []

    def peer_url(self) -> str:
        return f"http://127.0.0.1:{self.port + 10000}"

    def command(self) -> list[str]:
        url = f"http://{self.address()}"
        return [self.binary, "--name", str(self.port), "--data-dir", f"{self.folder}/data", "--listen-client-urls", url,
                "--advertise-client-urls", url, "--listen-peer-urls", self.peer_url(), "--initial-advertise-peer-urls", self.peer_url(),
                "--initial-cluster", ",".join(f"{member.port}={member.peer_url()}" for member in self.members)]

    def is_open(self) -> bool:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.address()}/health", timeout=5) as answer:
            return b'"true"' in answer.read()


def start(bench: Bench) -> Group:
    members = [Member(bench.folder, bench.options.etcd) for _ in range(3)]
    group: Group = bench.keep(Group("etcd", members))
    for member in members:
        member.members = members
        member.start()
    for member in members:
        member.wait()
    return group


def field(number: int, data: bytes) -> bytes:
    """A protobuf field of fewer than 16,384 bytes."""
    size = bytes([len(data)] if len(data) < 128 else [len(data) & 127 | 128, len(data) >> 7])
    return bytes([number << 3 | 2]) + size + data


def put(key: bytes) -> bytes:
    return field(1, key) + field(2, VALUE)


def swap(key: bytes) -> bytes:
    """A transaction that puts the key if it has VALUE."""
    compares_value = b"\x10\x03"
    return field(1, compares_value + field(3, key) + field(7, VALUE)) + field(2, field(2, put(key)))


def get(key: bytes) -> bytes:
    """Linearizable, as that is the default."""
    return field(1, key)


# For each method: how a request is made of a key, and what the reply of a success has.
METHODS: dict[str, tuple[Callable[[bytes], bytes], bytes]] = {"Put": (put, b"\x0a"), "Txn": (swap, b"\x10\x01\x1a"), "Range": (get, VALUE)}


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


class Connection:
    """Has one call of `method` under way."""

    def __init__(self, port: int, method: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"") + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)))
        headers = {":method": "POST", ":scheme": "http", ":path": "/etcdserverpb.KV/" + method, ":authority": "etcd",
                   "content-type": "application/grpc", "te": "trailers"}
        # The first call enters them into the HPACK table, whose newest entry has the index 62.
        self.headers = b"".join(bytes([0x40, len(name), *name.encode(), len(value), *value.encode()]) for name, value in headers.items())
        self.indexed = bytes(0x80 | 61 + age for age in range(len(headers), 0, -1))
        self.success = METHODS[method][1]
        self.stream = -1
        self.received = self.reply = self.owed = b""

    def call(self, message: bytes) -> None:
        self.stream += 2
        self.socket.sendall(self.owed + frame(HEADERS, END_HEADERS, self.stream, self.headers) +
                            frame(DATA, END_STREAM, self.stream, struct.pack(">BI", 0, len(message)) + message))
        self.headers, self.reply, self.owed = self.indexed, b"", b""

    def receive(self) -> bool:
        """True if the call has ended."""
        more = self.socket.recv(65536)
        data, at, has_ended = self.received + more, 0, False
        while len(data) - at >= HEAD_BYTES:
            end = at + HEAD_BYTES + int.from_bytes(data[at:at + 3], "big")
            if end > len(data):
                break
            kind, flags, payload = data[at + 3], data[at + 4], data[at + HEAD_BYTES:end]
            if kind == DATA:
                self.reply += payload
            elif kind in (SETTINGS, PING) and not flags & ACK:
                self.owed += frame(kind, ACK, 0, payload if kind == PING else b"")
            has_ended |= kind == GOAWAY or (kind == HEADERS and bool(flags & END_STREAM))
            at = end
        self.received = data[at:]
        if not more or (has_ended and self.success not in self.reply):
            raise SystemExit(f"bench/run: a call to etcd has failed: {data!r}")
        return has_ended


def load(group: Group, method: str, keys: int, seconds: float, clients: int = 50) -> dict[str, float]:
    """Calls `method` for random keys; with 0 seconds for each key once. `cpu_share`: of this process in all processor time."""
    messages = [METHODS[method][0](b"key:%012d" % number) for number in range(keys)]
    connections = [Connection(group.servers[number % 3].port, method) for number in range(clients)]
    servers_began, own_began, began = sum(group.processor_seconds()), time.process_time(), time.monotonic()
    done, under_way = 0, clients
    with selectors.DefaultSelector() as selector:
        for connection in connections:
            selector.register(connection.socket, selectors.EVENT_READ, connection)
            connection.call(random.choice(messages))
        while under_way > 0:
            for ready, _ in selector.select():
                if not ready.data.receive():
                    continue
                done += 1
                if time.monotonic() - began < seconds:
                    ready.data.call(random.choice(messages))
                elif seconds == 0 and messages:
                    ready.data.call(messages.pop())
                else:
                    under_way -= 1
    elapsed, own = time.monotonic() - began, time.process_time() - own_began
    for connection in connections:
        connection.socket.close()
    return {"ops_per_s": done / elapsed, "cpu_share": own / (own + sum(group.processor_seconds()) - servers_began)}
