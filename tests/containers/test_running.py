"""Runs the containers that the compose file and the StatefulSet describe, through what happens to containers."""
import json
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Callable
from pathlib import Path

import descriptions
import redis
from engine import PASSWORD, Container, Network, connect, wait_for

KEYS = 500


class Writer(threading.Thread):
    """Writes new keys, each through the next of `containers`, and notes what it is answered."""

    def __init__(self, containers: list[Container]) -> None:
        super().__init__(daemon=True)
        self.containers = containers
        self.acknowledged: list[str] = []
        self.errors: list[str] = []
        self.stopping = threading.Event()
        self.start()

    def run(self) -> None:
        number = 0
        while not self.stopping.wait(0.005):
            number += 1
            containers = self.containers
            try:
                containers[number % len(containers)].ask("SET", f"later:{number}", f"later:{number}")
                self.acknowledged.append(f"later:{number}")
            except redis.RedisError as error:
                self.errors.append(repr(error))

    def use(self, containers: list[Container]) -> None:
        """Returns when it has written some keys through these containers alone."""
        self.containers = containers
        enough = len(self.acknowledged) + 30
        wait_for("writes", lambda: len(self.acknowledged) >= enough)

    def finish(self) -> list[str]:
        self.stopping.set()
        self.join()
        assert self.errors == []
        return self.acknowledged


class Cases:
    """What must hold for both descriptions."""

    specs: Callable[[], list[descriptions.Spec]]

    def setUp(self) -> None:
        self.network = Network(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(self.network.close)
        self.containers = [Container(self.network, spec) for spec in self.specs()]
        self.addCleanup(self.end_all)
        for container in self.containers:
            container.start()
        self.wait_until_well()
        self.keys = [f"key:{number}" for number in range(KEYS)]
        with connect(self.containers[0].address) as client:
            for key in self.keys:
                client.set(key, key)

    def end_all(self) -> None:
        for container in self.containers:
            if container.process is not None:
                container.crash()

    def others(self, container: Container) -> list[Container]:
        return [other for other in self.containers if other is not container]

    def status(self) -> dict:
        """By the command of the manual, in the first container."""
        command = ["env", f"REDISCLI_AUTH={PASSWORD}", "redynamo-tools", "status", "--from", "127.0.0.1:6379", "--json"]
        output = subprocess.run(self.containers[0].inside(command), capture_output=True, check=False).stdout
        return json.loads(output) if output else {"ok": False}

    def wait_until_well(self) -> set[str]:
        """Returns the ids of the members, which are known by the names of the containers."""
        try:
            wait_for("all to be ready", lambda: all(container.is_ready() for container in self.containers))
            expected = sorted(f"{container.spec.name}:6379" for container in self.containers)
            members = []

            def is_well() -> bool:
                status = self.status()
                members[:] = [member for member in status.get("members", []) if member["status"] != "removed"]
                return status["ok"] and sorted(member["address"] for member in members) == expected

            wait_for("all to be well", is_well)
        except AssertionError as error:
            error.add_note("\n".join(container.log.read_text() for container in self.containers))
            raise
        return {member["id"] for member in members}

    def expect_keys(self, container: Container, keys: list[str]) -> None:
        with connect(container.address) as client:
            self.assertEqual([key for key in keys if client.get(key) != key], [])

    def test_a_rolling_restart_fails_no_write(self) -> None:
        ids = self.wait_until_well()
        writer = Writer(self.containers)
        for container in reversed(self.containers):
            writer.use(self.others(container))
            container.stop()
            writer.use(self.others(container))
            container.start()
            wait_for("the new container to be ready", container.is_ready)
        writer.use(self.containers)
        self.keys += writer.finish()
        self.assertEqual(self.wait_until_well(), ids)
        self.expect_keys(self.containers[0], self.keys)

    def test_all_come_back_at_each_others_addresses(self) -> None:
        ids = self.wait_until_well()
        addresses = [container.address for container in self.containers]
        for container in self.containers:
            container.crash()
        for container, address in zip(self.containers, addresses[1:] + addresses[:1], strict=True):
            container.start(address)
        time.sleep(2)  # DNS still has the old addresses
        for container in self.containers:
            self.network.publish(container.spec.name, container.address)
        self.assertEqual(self.wait_until_well(), ids)
        self.expect_keys(self.containers[1], self.keys)

    def test_lost_volumes_are_rebuilt(self) -> None:
        """One after the other, so that in the end every key comes from a rebuilt volume."""
        ids = self.wait_until_well()
        for container in self.containers:
            container.crash()
            writer = Writer(self.others(container))
            container.new_volume()
            container.start()
            wait_for("the new container to be ready", container.is_ready)
            writer.use(self.containers)
            self.keys += writer.finish()
            now = self.wait_until_well()
            self.assertEqual(len(now - ids), 1)
            ids = now
        self.expect_keys(self.containers[2], self.keys)

    def test_a_node_without_a_quorum_is_not_ready(self) -> None:
        last = self.containers[0]
        for container in self.others(last):
            container.crash()
        wait_for("the probe to fail", lambda: not last.is_ready())
        self.assertTrue(last.spec.liveness is None or last.passes(last.spec.liveness))
        self.containers[1].start()
        wait_for("the probe to pass", last.is_ready)

    def test_programs_for_one_redis_have_their_port(self) -> None:
        with redis.Redis(self.containers[0].address, 7101, password=PASSWORD, decode_responses=True) as client:
            self.assertEqual(client.pipeline().incr("a").incr("b").execute(), [1, 1])
            host, port = client.sentinel_get_master_addr_by_name("mymaster")
        with redis.Redis(host, port, password=PASSWORD) as master:
            self.assertEqual(master.exists("a", "b", self.keys[0]), 2)

    def test_cluster_aware_clients_are_given_the_names(self) -> None:
        client = redis.RedisCluster(self.containers[0].address, 6379, password=PASSWORD, decode_responses=True)
        self.addCleanup(client.close)
        hosts = {node.host for node in client.get_nodes()}
        self.assertEqual(hosts, {container.spec.name for container in self.containers})
        self.assertEqual([client.get(key) for key in self.keys], self.keys)


class Compose(Cases, unittest.TestCase):
    specs = staticmethod(descriptions.compose_services)


class StatefulSet(Cases, unittest.TestCase):
    specs = staticmethod(descriptions.pods)

    def test_a_new_pod_at_the_old_address_of_a_member_does_not_replace_it(self) -> None:
        ids = self.wait_until_well()
        away = self.containers[2]
        away.stop()
        added = Container(self.network, descriptions.pod(len(self.containers)))
        self.containers.append(added)
        added.start(away.address)
        self.network.publish(added.spec.name, added.address)
        log = self.containers[0].log
        wait_for("a member to meet it", lambda: "announce another name" in log.read_text() or added.is_ready())
        away.start()
        self.assertLess(ids, self.wait_until_well())

    def test_a_deleted_pod_runs_on_while_the_quorum_needs_it(self) -> None:
        away, other, deleted = self.containers
        self.assertFalse(deleted.is_held_up())
        away.crash()
        wait_for("the hook to wait", deleted.is_held_up)
        stopping = threading.Thread(target=deleted.stop)
        stopping.start()
        self.addCleanup(stopping.join)
        writer = Writer([other])
        writer.use([other])
        self.assertTrue(stopping.is_alive())
        away.start()
        stopping.join()
        writer.use([other])
        self.expect_keys(away, writer.finish())
        other.crash()
        wait_for("a node without a quorum to be let go", lambda: not away.is_ready() and not away.is_held_up())

    def test_scaling_up_and_down(self) -> None:
        ids = self.wait_until_well()
        added = Container(self.network, descriptions.pod(len(self.containers)))
        self.containers.append(added)
        added.start()
        self.assertEqual(len(self.wait_until_well() - ids), 1)
        added.ask("DYNCLUSTER", "LEAVE")
        wait_for("the node to leave", lambda: "This node has left the cluster" in added.log.read_text())
        self.assertTrue(added.passes(added.spec.liveness))
        self.assertFalse(added.is_ready())
        added.stop()
        self.containers.remove(added)
        self.assertEqual(self.wait_until_well(), ids)
        self.expect_keys(self.containers[0], self.keys)
