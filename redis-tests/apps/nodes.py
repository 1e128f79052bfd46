"""Three real nodes on loopback, for run.py."""
import random
import socket
import subprocess
import time
from pathlib import Path
from typing import Self

import redis
from relays import Relays

HOST = "127.0.0.1"
PORTS = range(10240, 30240)  # as in redis-tests/lib/proc.c: below those that connections get


def claim_port(claims: list[socket.socket]) -> int:
    """Returns a free port. Other test programs leave it alone while `claims` are open."""
    for port in random.sample(PORTS, 1000):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0redynamo-test-port-{port}")
            socket.create_server((HOST, port)).close()
        except OSError:
            claim.close()
            continue
        claims.append(claim)
        return port
    raise OSError("there is no free port")


class Nodes:
    """A cluster with the default settings and `directives`. It runs inside a `with` block.

    `ports` are those for applications: with `standalone`, each node's standalone-port.
    """

    def __init__(self, server: Path, folder: Path, directives: str, relayed: bool = False,
                 standalone: bool = False) -> None:
        self.server = server
        self.claims: list[socket.socket] = []
        self.ports = [claim_port(self.claims) for _ in range(3)]
        self.folders = [folder / f"node{index}" for index in range(3)]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        peer_ports = [claim_port(self.claims) for _ in range(3)]
        dialled = [claim_port(self.claims) for _ in range(3)] if relayed else peer_ports
        self.relays = Relays(HOST, lambda: {i: p.pid for i, p in self.processes.copy().items()})
        for index in range(3 if relayed else 0):
            self.relays.open(index, dialled[index], peer_ports[index])
        seeds = "".join(f"seed {HOST}:{port}\n" for port in dialled)
        for own, port, peer_port, shown in zip(self.folders, self.ports, peer_ports, dialled):
            own.mkdir(parents=True)
            ports = f"port {claim_port(self.claims)}\nstandalone-port {port}" if standalone else f"port {port}"
            (own / "redynamo.conf").write_text(
                f'bind {HOST}\n{ports}\ncluster-port {peer_port}\ndir "{own}"\n'
                f'logfile "{own}/log"\ncluster-announce-bus-port {shown}\n{seeds}{directives}\n')

    def __enter__(self) -> Self:
        try:
            for index in range(3):
                self.start(index)
            self.wait_until_all_serve()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for index in list(self.processes):
            self.kill(index)
        self.relays.close()
        for claim in self.claims:
            claim.close()

    def start(self, index: int) -> None:
        self.processes[index] = subprocess.Popen([self.server, self.folders[index] / "redynamo.conf"])

    def stop(self, index: int) -> None:
        process = self.processes.pop(index)
        process.terminate()
        process.wait()

    def kill(self, index: int) -> None:
        process = self.processes.pop(index)
        process.kill()
        process.wait()

    def serves(self, index: int) -> bool:
        try:
            with redis.Redis(HOST, self.ports[index], socket_timeout=5) as client:
                info = client.info("dynamo")
        except redis.RedisError:
            return False
        return bool(info["cluster_open"] == 1 and info["members_up"] == 3)

    def wait_until_all_serve(self) -> None:
        deadline = time.monotonic() + 30
        while not all(self.serves(index) for index in range(3)):
            if time.monotonic() > deadline:
                raise TimeoutError("the three nodes did not all serve within 30 s:\n" + self.logs())
            time.sleep(0.1)

    def found_cluster(self) -> None:
        """The first write founds a cluster, and needs all its members."""
        with redis.Redis(HOST, self.ports[0], socket_timeout=30) as client:
            client.set("first-write", 1)
            client.delete("first-write")

    def logs(self) -> str:
        """The last lines of each node's log."""
        files = [own / "log" for own in self.folders if (own / "log").exists()]
        return "\n".join(line for file in files
                         for line in [f"---- {file}", *file.read_text().splitlines()[-10:]])
