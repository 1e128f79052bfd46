"""contrib/haproxy/haproxy.cfg with a real HAProxy."""
import os
import re
import signal
import tempfile
import time
import unittest
from pathlib import Path

import redis
from balancer import run_haproxy
from nodes import HOST, claim_port
from watched import Watched, wait_for


class HAProxyTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="redynamo-haproxy-")))
        self.nodes = self.enterContext(Watched(folder, "failure-timeout 2000", standalone=False))
        self.port = claim_port(self.nodes.claims)
        self.nodes.found_cluster()
        self.haproxy_pid = self.enterContext(
            run_haproxy(folder, self.port, self.nodes.ports, self.nodes.web_ports))
        with self.connect(self.nodes.ports[0]) as first:
            self.master_port = int(first.sentinel_get_master_addr_by_name("mymaster")[1])
        self.master = self.nodes.ports.index(self.master_port)
        self.others = [index for index in range(3) if index != self.master]
        wait_for(lambda: self.writers() == {self.master_port}, "writes at the master")

    def connect(self, port: int) -> redis.Redis:
        return redis.Redis(HOST, port, socket_timeout=20, single_connection_client=True)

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

    def write_at_one_other_node(self) -> bool:
        return self.writers() in [{self.nodes.ports[index]} for index in self.others]

    def wait_until_closed(self, client: redis.Redis) -> None:
        def is_closed() -> bool:
            try:
                client.ping()
            except redis.ConnectionError:
                return True
            return False

        wait_for(is_closed, "HAProxy to disconnect")

    def test_clients_avoid_a_killed_node_until_it_is_back(self) -> None:
        self.nodes.kill(self.master)
        wait_for(self.write_at_one_other_node, "writes at another node")
        with self.connect(self.port) as client:
            self.nodes.start(self.master)
            self.wait_until_closed(client)
        wait_for(lambda: self.writers() == {self.master_port}, "writes at the master again")

    def test_it_gives_up_the_rights_of_root(self) -> None:
        status = Path(f"/proc/{self.haproxy_pid}/status").read_text()
        ids = " ".join(re.findall(r"^[UG]id:(.*)", status, re.MULTILINE)).split()
        self.assertEqual(len(ids), 8)
        self.assertNotIn("0", ids)

    def test_a_removed_node_gets_no_clients(self) -> None:
        with self.connect(self.master_port) as master:
            name = master.info("dynamo")["node_id"]
        self.nodes.kill(self.master)
        with self.connect(self.nodes.ports[self.others[0]]) as other:
            wait_for(lambda: b"master,fail " in other.execute_command("CLUSTER", "NODES"), "the node to be down")
            other.execute_command("DYNCLUSTER", "REMOVE", name, "FORCE")
        self.nodes.start(self.master)
        wait_for(lambda: self.role(self.master) == "removed", "the node to hear that it was removed")
        for _ in range(2):  # for longer than HAProxy takes to trust a node
            time.sleep(1)
            wait_for(self.write_at_one_other_node, "writes at another node")

    def role(self, index: int) -> str:
        try:
            with self.connect(self.nodes.ports[index]) as client:
                return str(client.info("replication")["role"])
        except redis.ConnectionError:
            return "offline"

    def test_a_master_that_is_not_ready_loses_its_clients(self) -> None:
        self.nodes.kill(self.others[0])
        with self.connect(self.port) as client, self.connect(self.master_port) as master:
            master.config_set("write-quorum", "3")
            self.wait_until_closed(client)
            wait_for(self.write_at_one_other_node, "writes at the node that is ready")
            with self.connect(self.port) as moved:
                master.config_set("write-quorum", "2")
                self.wait_until_closed(moved)
        wait_for(lambda: self.writers() == {self.master_port}, "writes at the master again")

    def test_without_a_ready_node_clients_get_the_error_of_a_node(self) -> None:
        with self.connect(self.port) as client:
            for index in self.others:
                self.nodes.kill(index)
            self.wait_until_closed(client)
        wait_for(lambda: self.write() == "NOQUORUM", "the errors of the last node")

    def use_another_haproxy(self, times: dict[str, str]) -> None:
        self.port = claim_port(self.nodes.claims)
        self.haproxy_pid = self.enterContext(
            run_haproxy(self.folder, self.port, self.nodes.ports, self.nodes.web_ports, times))
        wait_for(lambda: self.writers() == {self.master_port}, "writes at the master")

    def test_a_reload_closes_the_connections_of_the_old_process(self) -> None:
        self.use_another_haproxy({"hard-stop-after": "1s"})
        with self.connect(self.port) as client:
            os.kill(self.haproxy_pid, signal.SIGUSR1)  # as its successor would
            self.wait_until_closed(client)

    def test_connections_do_not_wait_in_a_long_outage(self) -> None:
        self.use_another_haproxy({"inspect-delay": "1h"})
        for index in self.others:
            self.nodes.kill(index)
        time.sleep(5)
        wait_for(lambda: self.write() == "NOQUORUM", "the errors of the last node")
        self.nodes.kill(self.master)
        wait_for(lambda: self.write() in ("Error", "Connection"), "a closed connection")

    def test_clients_follow_a_failover(self) -> None:
        with self.connect(self.master_port) as master:
            master.execute_command("SENTINEL", "FAILOVER", "mymaster")
            successor = int(master.sentinel_get_master_addr_by_name("mymaster")[1])
        self.assertNotEqual(successor, self.master_port)
        wait_for(lambda: self.writers() == {successor}, "writes at the successor")
