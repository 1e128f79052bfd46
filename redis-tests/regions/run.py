#!/usr/bin/env python3
"""Two regions of three nodes, and a third of one, 80 ms apart, on real processes.

usage: redis-tests/regions/run.py REDYNAMO-SERVER

The steps build on each other, so the first that fails ends the run. No step asserts a time: what
must not wait for another region is done while that is cut off.
"""
import http.client
import itertools
import os
import re
import sys
import tempfile
import threading
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench"))
from lib.servers import Client, Node, ask, info
from lib.sites import Sites, keys_of, pipeline, regions_of, wait_for

STRICT = 2
CARTS = 8
# A busy machine must not look like a fault within a region.
DIRECTIVES = ("--replication-factor", "7", "--strict-databases", str(STRICT), "--partitions", "64",
              "--request-timeout", "2000")


def connect(node: Node, database: int = 0) -> Client:
    client = Client(node.port)
    assert client.ask("SELECT", database) == "+OK"
    return client


def is_error(reply: Any) -> bool:
    return isinstance(reply, str) and reply.startswith("-")


class Shopper(threading.Thread):
    """Puts items of its own into all carts, takes each third one out again, and counts. With
    `STRICT` it only draws numbers."""

    def __init__(self, node: Node, database: int) -> None:
        super().__init__(daemon=True)
        self.client, self.database, self.label = connect(node, database), database, str(node.port)
        self.items: set[tuple[int, str]] = set()  # cart and field
        self.numbers: list[int] = []
        self.errors: list[str] = []
        self.is_over = threading.Event()

    def call(self, *words: object) -> Any:
        if is_error(reply := self.client.ask(*words)):
            self.errors.append(reply)
        return reply

    def shop(self, step: int) -> None:
        cart, item = step % CARTS, f"{self.label}:{step}"
        self.call("HSET", f"cart{cart}", item, 1)
        self.call("HINCRBY", f"cart{cart}", "visits", 1)
        if step % 3 == 0:
            self.call("HDEL", f"cart{cart}", item)
        else:
            self.items.add((cart, item))

    def run(self) -> None:
        for step in itertools.count():
            if self.is_over.wait(0.02):
                return
            if self.database != STRICT:
                self.shop(step)
            if isinstance(number := self.call("INCR", "orders"), int):
                self.numbers.append(number)


def let_work(shoppers: list[Shopper], steps: int) -> None:
    goals = [(it, len(it.numbers) + steps) for it in shoppers]
    wait_for(lambda: all(len(it.numbers) >= goal for it, goal in goals), "all clients go on")


def has_all(node: Node, database: int, shoppers: list[Shopper]) -> bool:
    """Of the node's own replica, as far as R=1 reads that."""
    own = [it for it in shoppers if it.database == database]
    client = connect(node, database)
    client.ask("DYNQUORUM", "R", 1)
    carts = [dict(zip(it[::2], it[1::2]))
             for it in pipeline(client, (["HGETALL", f"cart{i}"] for i in range(CARTS)))]
    orders = int(client.ask("GET", "orders"))
    client.close()
    visits = sum(int(cart.pop("visits", 0)) for cart in carts)
    items = {(number, item) for number, cart in enumerate(carts) for item in cart}
    return (visits == orders == sum(len(it.numbers) for it in own)
            and items == {item for it in own for item in it.items})


class Story:
    def __init__(self, sites: Sites) -> None:
        self.sites = sites
        self.shoppers: list[Shopper] = []

    def first(self, region: str) -> Node:
        return self.sites.nodes[region][0]

    def sees(self, region: str, field: str) -> float:
        return float(regions_of(self.first("eu"))[region][field])

    def fetch(self, region: str, path: str) -> str:
        connection = http.client.HTTPConnection("127.0.0.1",
                                                self.sites.metrics_ports[self.first(region)])
        connection.request("GET", path)
        return connection.getresponse().read().decode()

    def cut_off(self, region: str) -> None:
        self.sites.cut_off = {region}
        wait_for(lambda: self.sees(region, "nodes_up") == 0, "the cut is seen")

    def heal(self) -> None:
        self.sites.cut_off = set()
        wait_for(self.sites.is_settled, "all nodes meet again")

    def await_carts(self) -> None:
        wait_for(lambda: all(has_all(node, database, self.shoppers) for database in (0, 1)
                             for node in self.sites.all_nodes()), "all nodes have all carts")

    def regions_are_shown(self) -> None:
        self.sites.add({"eu": 3, "us": 3, "asia": 1})
        wait_for(lambda: ask(self.first("eu"), "SET", "founded", 1) == "+OK", "the first write")
        wait_for(lambda: self.sees("us", "round_trip_ms") >= 79, "the round trip is measured")
        assert [self.sees(it, "replicas") for it in ("eu", "us", "asia")] == [3, 3, 1]

    def carts_are_filled_through_a_cut(self) -> None:
        self.shoppers = [Shopper(self.sites.nodes[region][database], database)
                         for region in ("eu", "us") for database in (0, 1, STRICT)]
        ordinary = [it for it in self.shoppers if it.database != STRICT]
        for shopper in self.shoppers:
            shopper.start()
        let_work(self.shoppers, 10)
        self.cut_off("us")
        wait_for(lambda: self.sees("us", "behind_seconds") > 8, "the region falls behind")
        let_work([*ordinary, self.shoppers[STRICT]], 5)  # eu and asia are a majority
        assert is_error(connect(self.first("us"), STRICT).ask("GET", "orders"))
        wait_for(lambda: self.fetch("us", "/ready") == "ready\n", "the minority stays ready")
        behind = re.search(r'^redynamo_region_behind_seconds{peer_region="us"} (.*)$',
                           self.fetch("eu", "/metrics"), re.MULTILINE)
        assert behind is not None and float(behind.group(1)) > 8
        self.heal()
        let_work(self.shoppers, 10)
        for shopper in self.shoppers:
            shopper.is_over.set()
            shopper.join()
        assert [error for it in ordinary for error in it.errors] == []
        self.await_carts()
        wait_for(lambda: self.sees("us", "behind_seconds") == 0, "the region has caught up")

    def the_strict_database_was_exact(self) -> None:
        strict = [it for it in self.shoppers if it.database == STRICT]
        numbers = [number for it in strict for number in it.numbers]
        unknown = sum(error.startswith("-UNKNOWN") for it in strict for error in it.errors)
        assert len(numbers) == len(set(numbers))
        assert all(it.numbers == sorted(it.numbers) for it in strict)
        last = int(connect(self.first("us"), STRICT).ask("GET", "orders"))
        assert max(numbers) <= last <= len(numbers) + unknown

    def wait_waits_until_a_write_has_crossed(self) -> None:
        client = connect(self.first("us"))
        self.cut_off("us")
        assert client.ask("SET", "crossing", 1) == "+OK"
        assert client.ask("WAIT", 2, 0) == 2
        assert client.ask("WAIT", 3, 1000) == 2
        assert ask(self.first("eu"), "GET", "crossing") is None
        self.sites.cut_off = set()
        assert client.ask("WAIT", 6, 0) == 6
        assert ask(self.first("eu"), "GET", "crossing") == "1"
        self.heal()

    def dropped_hints_count_as_behind(self) -> None:
        near, far = self.sites.nodes["eu"], self.sites.nodes["us"]
        wanted = keys_of(far[0]) + 100
        self.cut_off("us")
        for node in near:
            assert ask(node, "CONFIG", "SET", "max-hints", 1) == "+OK"
        replies = pipeline(connect(near[0]), (["SET", f"dropped{i}", "1"] for i in range(100)))
        assert set(replies) == {"+OK"}
        wait_for(lambda: sum(info(it, "hints_dropped") for it in near) >= 100, "hints are dropped")
        self.heal()
        wait_for(lambda: all(float(regions_of(it)["us"]["behind_seconds"]) == 0 for it in near),
                 "anti-entropy has run")
        assert [keys_of(node) for node in far] == [wanted] * len(far)
        for node in near:
            assert ask(node, "CONFIG", "SET", "max-hints", "1gb") == "+OK"

    def a_node_restarts_during_a_cut(self) -> None:
        node = self.sites.nodes["eu"][1]
        self.sites.cut_off = {"eu"}
        assert ask(node, "SET", "last", 1) == "+OK"
        process = node.process
        node.stop()
        assert process is not None and process.returncode == 0
        node.start()
        wait_for(lambda: self.sites.learn_id(node, "eu"), "it starts")
        wait_for(lambda: info(node, "cluster_ready") == 1, "it is ready")
        assert ask(node, "GET", "last") == "1"
        self.heal()
        wait_for(lambda: ask(self.first("us"), "GET", "last") == "1", "its last write crosses")

    def a_lost_region_is_removed(self) -> None:
        remove = "DYNCLUSTER", "REMOVE", "REGION", "us", "FORCE"
        assert "still connected" in ask(self.first("eu"), *remove)
        self.sites.destroy("us")
        wait_for(lambda: ask(self.first("eu"), *remove) == "+OK", "the region counts as down")
        wait_for(self.sites.is_settled, "all know")
        assert all(set(regions_of(node)) == {"eu", "asia"} for node in self.sites.all_nodes())
        wait_for(lambda: info(self.first("eu"), "hints_pending") == 0, "its hints are gone")
        self.await_carts()

    def it_is_added_again(self) -> None:
        strict = connect(self.first("eu"), STRICT)
        wait_for(lambda: not is_error(strict.ask("GET", "orders")), "the strict database serves")
        last = strict.ask("INCR", "orders")
        self.sites.add({"us": 3})
        wait_for(lambda: self.sees("us", "replicas") == 3, "it has its replicas")
        assert connect(self.first("us"), STRICT).ask("INCR", "orders") == last + 1
        self.cut_off("us")
        assert all(has_all(node, database, self.shoppers) for database in (0, 1)
                   for node in self.sites.nodes["us"])

    def steps(self) -> list[Callable[[], None]]:
        return [self.regions_are_shown, self.carts_are_filled_through_a_cut,
                self.the_strict_database_was_exact, self.wait_waits_until_a_write_has_crossed,
                self.dropped_hints_count_as_behind, self.a_node_restarts_during_a_cut,
                self.a_lost_region_is_removed, self.it_is_added_again]


def show_logs(sites: Sites) -> None:
    for region, nodes in sites.nodes.items():
        for node in nodes:
            log = Path(str(node.folder), "log").read_text(encoding="utf-8", errors="replace")
            print(f"---- the end of the log of {node.port} in {region}\n{log[-1500:]}")


def main() -> int:
    with tempfile.TemporaryDirectory(prefix="redynamo-regions-") as folder, \
            Sites(os.path.abspath(sys.argv[1]), folder, 80, *DIRECTIVES) as sites:
        steps = Story(sites).steps()
        for passed, step in enumerate(steps):
            try:
                step()
            except (AssertionError, OSError, TypeError, ValueError):
                show_logs(sites)
                print(f"{traceback.format_exc()}FAIL: {step.__name__}\n{passed} passed, 1 failed")
                return 1
            print(f"PASS: {step.__name__}", flush=True)
    print(f"{len(steps)} passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
