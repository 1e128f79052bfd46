"""contrib/haproxy/haproxy.cfg with a real HAProxy."""
import grp
import os
import pwd
import re
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import redis
from nodes import HOST, claim_port
from watched import ROOT, Watched, wait_for

HAPROXY = ROOT / "build/page/usr/sbin/haproxy"


class HAProxyTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="redynamo-haproxy-")))
        self.nodes = self.enterContext(Watched(self.folder, "failure-timeout 2000"))
        self.port = claim_port(self.nodes.claims)
        self.start_haproxy()
        wait_for(lambda: self.writers() == set(self.nodes.ports), "writes at all nodes")

    def start_haproxy(self) -> None:
        """Runs the shipped file, with only its addresses and its user changed."""
        text = (ROOT / "contrib/haproxy/haproxy.cfg").read_text()
        user = pwd.getpwnam("nobody") if os.geteuid() == 0 else pwd.getpwuid(os.geteuid())
        text = text.replace("user haproxy", f"user {user.pw_name}")
        text = text.replace("group haproxy", f"group {grp.getgrgid(user.pw_gid).gr_name}")
        text, binds = re.subn(r"bind :6379", f"bind {HOST}:{self.port}", text)
        for index, (port, web_port) in enumerate(zip(self.nodes.ports, self.nodes.web_ports)):
            text = text.replace(f"10.0.0.{index + 1}:7101 port 9121", f"{HOST}:{port} port {web_port}")
        self.assertEqual(binds, 1)
        self.assertEqual(set(re.findall(r"server node\d+ ([^:]*):", text)), {HOST})
        conf = self.folder / "haproxy.cfg"
        conf.write_text(text)
        checked = subprocess.run([HAPROXY, "-c", "-dW", "-f", conf], capture_output=True, check=False)
        self.assertEqual(checked.returncode, 0, checked.stderr)  # -dW: a warning is an error
        process = self.enterContext(subprocess.Popen([HAPROXY, "-q", "-db", "-n", "100", "-f", conf]))
        self.addCleanup(process.kill)
        self.haproxy_pid = process.pid

    def connect(self, port: int) -> redis.Redis:
        return redis.Redis(HOST, port, socket_timeout=5, single_connection_client=True)

    def write(self) -> int | str:
        """Writes over a new connection. Returns the port of the node, or the error's first word."""
        try:
            with self.connect(self.port) as client:
                client.set("key", "value")
                return int(client.info("server")["tcp_port"])
        except redis.RedisError as error:
            return str(error).split()[0]

    def writers(self) -> set[int | str]:
        return {self.write() for _ in range(30)}

    def test_clients_avoid_a_killed_node_until_it_is_back(self) -> None:
        self.nodes.kill(2)
        wait_for(lambda: self.writers() == set(self.nodes.ports[:2]), "writes at the other two")
        self.nodes.start(2)
        wait_for(lambda: self.writers() == set(self.nodes.ports), "writes at all nodes again")

    def test_it_gives_up_the_rights_of_root(self) -> None:
        status = Path(f"/proc/{self.haproxy_pid}/status").read_text()
        ids = " ".join(re.findall(r"^[UG]id:(.*)", status, re.MULTILINE)).split()
        self.assertEqual(len(ids), 8)
        self.assertNotIn("0", ids)

    def test_a_removed_node_gets_no_clients(self) -> None:
        with self.connect(self.nodes.ports[2]) as third:
            name = third.info("dynamo")["node_id"]
        self.nodes.kill(2)
        with self.connect(self.nodes.ports[0]) as first:
            wait_for(lambda: b"master,fail " in first.execute_command("CLUSTER", "NODES"), "the node to be down")
            first.execute_command("DYNCLUSTER", "REMOVE", name, "FORCE")
        self.nodes.start(2)
        wait_for(lambda: self.role(2) == "removed", "the node to hear that it was removed")
        for _ in range(2):  # for longer than HAProxy takes to trust a node
            time.sleep(1)
            wait_for(lambda: self.writers() == set(self.nodes.ports[:2]), "writes at the other two")

    def role(self, index: int) -> str:
        try:
            with self.connect(self.nodes.ports[index]) as client:
                return str(client.info("replication")["role"])
        except redis.ConnectionError:
            return "offline"

    def test_a_node_that_is_not_ready_loses_its_clients(self) -> None:
        self.nodes.kill(2)
        wait_for(lambda: self.writers() == set(self.nodes.ports[:2]), "writes at the other two")
        clients = [self.enterContext(self.connect(self.port)) for _ in range(4)]
        self.assertEqual({each.info("server")["tcp_port"] for each in clients}, set(self.nodes.ports[:2]))
        with self.connect(self.nodes.ports[1]) as second:
            second.config_set("write-quorum", "3")
            wait_for(lambda: second.info("clients")["connected_clients"] == 1, "HAProxy to disconnect")
        wait_for(lambda: self.writers() == {self.nodes.ports[0]}, "writes at the first alone")

    def test_without_a_ready_node_clients_get_the_error_of_a_node(self) -> None:
        self.nodes.kill(1)
        self.nodes.kill(2)
        with self.connect(self.nodes.ports[0]) as first, self.connect(self.port) as client:
            client.ping()
            wait_for(lambda: first.info("clients")["connected_clients"] == 1, "HAProxy to disconnect")
        wait_for(lambda: self.writers() == {"NOQUORUM"}, "the errors of the last node")
