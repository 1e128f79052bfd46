"""A cluster whose nodes have a metrics-port, for the tests beside this file."""
import os
import re
import tempfile
import time
import unittest
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import redis
from nodes import HOST, Nodes, claim_port

ROOT = Path(__file__).resolve().parent.parent.parent
WAIT_SECONDS = 40
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
T = TypeVar("T")


def wait_for(look: Callable[[], T], what: str) -> T:
    """Returns the first result of `look` that is true."""
    deadline = time.monotonic() + WAIT_SECONDS
    while not (found := look()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited in vain for {what}")
        time.sleep(0.2)
    return found


class Watched(Nodes):
    """Three nodes, and those that join. Each has its metrics-port in `web_ports`."""

    def __init__(self, folder: Path, directives: str, standalone: bool, relayed: bool = False) -> None:
        super().__init__(Path(os.environ["RD_SERVER"]), folder, directives, relayed, standalone)
        self.standalone = standalone
        self.web_ports = [claim_port(self.claims) for _ in self.folders]
        for own, port in zip(self.folders, self.web_ports):
            with (own / "redynamo.conf").open("a") as conf:
                conf.write(f"metrics-port {port}\n")

    def join(self) -> None:
        """Starts one more node, with the configuration of the first."""
        own = self.folders[0].with_name(f"node{len(self.folders)}")
        own.mkdir()
        self.folders.append(own)
        self.ports.append(claim_port(self.claims))
        self.web_ports.append(claim_port(self.claims))
        peer_port = claim_port(self.claims)
        ports = f"port {claim_port(self.claims)}\nstandalone-port" if self.standalone else "port"
        (own / "redynamo.conf").write_text(
            f'{(self.folders[0] / "redynamo.conf").read_text()}{ports} {self.ports[-1]}\n'
            f"cluster-port {peer_port}\ncluster-announce-bus-port {peer_port}\n"
            f"metrics-port {self.web_ports[-1]}\n"
            f'dir "{own}"\nlogfile "{own}/log"\n')
        self.start(len(self.folders) - 1)

    def ordinary_port(self, index: int) -> int:
        return int(re.findall(r"^port (\d+)", (self.folders[index] / "redynamo.conf").read_text(), re.MULTILINE)[-1])

    def url(self, index: int = 0) -> str:
        return f"http://{HOST}:{self.web_ports[index]}/"


class ClusterTest(unittest.TestCase):
    def start_cluster(self, directives: str = "", standalone: bool = False, relayed: bool = False) -> None:
        """Gives the test a folder, three nodes with some keys, and a client of the first."""
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="redynamo-page-")))
        self.nodes = self.enterContext(Watched(self.folder, f"failure-timeout 2000\n{directives}", standalone, relayed))
        self.client = self.enterContext(redis.Redis(HOST, self.nodes.ports[0]))
        self.write("key", 300)

    def write(self, prefix: str, count: int, size: int = 20) -> None:
        pipeline = self.client.pipeline(transaction=False)
        for number in range(count):
            pipeline.set(f"{prefix}:{number}", "x" * size).get(f"{prefix}:{number}")
        pipeline.execute()
