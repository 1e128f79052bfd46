#!/usr/bin/python3
"""Sends the same random commands to three nodes and to one Redis, while one node at a time fails.

usage: redis-tests/twin/run.py REDYNAMO-SERVER [SEED [FAULTS]]

One client waits for each reply and avoids the failed node. So no two writes are concurrent, and
each reply must be that of Redis. In the end all nodes are killed, and the keys compared again.
A pair of keys is given up if one of its deadlines passes during a command, or a command times out.

REDIS_SERVER names the Redis. Expiring hash fields are tried only with release 8 or later.
"""
import contextlib
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import redis
from twin_commands import READS, WRITES, Words, draw_command, draw_templates

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "apps"))
from nodes import HOST, Nodes, claim_port

DIRECTIVES = """partitions 16
tombstone-grace 1
anti-entropy-interval 5000
failure-timeout 2000
request-timeout 2000
cache-size 1mb"""
FAULTS = ("kill", "pause", "restart", "wipe")
REFUSALS = ("UNKNOWN", "NOQUORUM", "CLUSTERDOWN", "OVERLOADED")
SCRIPT = "return redis.pcall(unpack(ARGV))"
ACTIVE_PAIRS = 40
MARGIN_MS = 20
CRASH_S = 1.1  # a node that is back sooner may let keys expire early


class Refused(Exception):
    """The cluster may or may not have run a command."""


@dataclass
class Pair:
    """Two keys of one slot."""
    keys: Words
    database: int
    templates: list[str]
    history: list[str] = field(default_factory=list)
    deadlines: set[int] = field(default_factory=set)
    is_given_up: bool = False

    def expires_since(self, since_ms: int) -> bool:
        return any(since_ms - MARGIN_MS <= it <= now_ms() + MARGIN_MS for it in self.deadlines)


def now_ms() -> int:
    return int(time.time() * 1000)


def wait_for(what: str, holds: Callable[[], object]) -> None:
    for _ in range(1200):
        with contextlib.suppress(redis.RedisError, Refused):
            if holds():
                return
        time.sleep(0.1)
    raise TimeoutError(f"waited in vain for {what}")


def comparable(verb: str, reply: Any) -> Any:
    """Leaves out the text of an error, and the order of a hash or set."""
    if isinstance(reply, redis.ResponseError):
        if str(reply).startswith(REFUSALS):
            raise Refused(reply)
        return "an error"
    if not isinstance(reply, list):
        return reply
    if verb == "HGETALL":
        return sorted(zip(reply[::2], reply[1::2]))
    return sorted(reply) if verb == "SMEMBERS" else [comparable("", it) for it in reply]


class Twins:
    def __init__(self, nodes: Nodes, redis_port: int, seed: int) -> None:
        self.nodes, self.redis_port, self.rng = nodes, redis_port, random.Random(seed)
        self.connections: dict[tuple[int, int], redis.Connection] = {}
        self.pairs: list[Pair] = []
        self.active: list[Pair] = []
        self.compared = 0
        wait_for("Redis", lambda: self.send(redis_port, 0, [["PING"]]))
        has_fields = self.send(redis_port, 0, [["COMMAND", "INFO", "HSETEX"]]) != [[None]]
        self.types = [name for name in WRITES if has_fields or name != "fields"]

    def send(self, port: int, database: int, commands: list[Words]) -> list[Any]:
        if (port, database) not in self.connections:
            self.connections[port, database] = redis.Connection(
                host=HOST, port=port, db=database, socket_timeout=120)
        connection, replies = self.connections[port, database], []
        connection.send_packed_command(connection.pack_commands(commands))
        for _ in commands:
            try:
                replies.append(connection.read_response())
            except redis.ResponseError as error:
                replies.append(error)
        return [comparable(words[0], reply) for words, reply in zip(commands, replies)]

    def compare(self, pair: Pair, node: int, commands: list[Words]) -> None:
        while pair.expires_since(begun_ms := now_ms()):
            time.sleep(MARGIN_MS / 1000)
        text = "; ".join(" ".join(words)[:100] for words in commands)
        pair.history.append(f"{begun_ms} ms, node {node}, database {pair.database}: {text}")
        # Redis counts an expired field until something reads it.
        self.send(self.redis_port, pair.database, [["HRANDFIELD", key] for key in pair.keys])
        try:
            ours = self.send(self.nodes.ports[node], pair.database, commands)
        except Refused as refusal:
            print(f"refused: {refusal}")
            pair.is_given_up = True
            return
        theirs = self.send(self.redis_port, pair.database, commands)
        pair.is_given_up |= pair.expires_since(begun_ms)
        if not pair.is_given_up:
            self.compared += len(commands)
            assert ours == theirs, "\n".join(
                [*pair.history, f"replies {ours!s:.1000}", f"and not {theirs!s:.1000}"])

    def compare_keys(self, pair: Pair, node: int) -> None:
        for key in pair.keys:
            kind = self.send(self.redis_port, pair.database, [["TYPE", key]])[0].decode()
            self.compare(pair, node, [[key if word == "K" else word for word in read.split()]
                                      for read in ("TYPE K", "PEXPIRETIME K", READS[kind])])

    def draw_pair(self) -> Pair:
        self.active = [it for it in self.active if not it.is_given_up and len(it.history) < 40]
        if len(self.active) < ACTIVE_PAIRS:
            keys = [f"{{{len(self.pairs)}}}{name}" for name in "ab"]
            self.pairs.append(Pair(keys, self.rng.choice((0, 0, 1)),
                                   draw_templates(self.rng, self.types)))
            self.active.append(self.pairs[-1])
        return self.rng.choice(self.active)

    def step(self, node: int) -> None:
        rng, pair = self.rng, self.draw_pair()
        form = rng.choice(["single"] * 5 + ["pipeline", "transaction", "script", "read"])
        if form == "read":
            self.compare_keys(pair, node)
            return
        deadline_ms = now_ms() + rng.choice((-5000, 150, 400, 1000, 3000, 3600000))
        commands = [draw_command(rng, template, pair.keys, deadline_ms) for template in
                    rng.choices(pair.templates, k=1 if form == "single" else 3)]
        if any(str(deadline_ms) in words for words in commands):
            pair.deadlines.add(deadline_ms)
        if form == "transaction":
            commands = [["MULTI"], *commands, ["EXEC"]]
        elif form == "script":
            commands = [["EVAL", SCRIPT, "2", *pair.keys, *words] for words in commands]
        self.compare(pair, node, commands)

    def play(self, serving: list[int], seconds: float) -> None:
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.step(self.rng.choice(serving))
            time.sleep(0.002)

    def is_whole(self, port: int) -> bool:
        info, founded = self.send(port, 0, [["INFO", "dynamo"], ["GET", "founded"]])
        wanted = {b"members:3", b"members_up:3", b"members_joining:0", b"transfers_pending:0"}
        return founded == b"yes" and wanted <= set(info.split())

    def wait_until_whole(self) -> None:
        self.connections.clear()
        wait_for("all nodes", lambda: all(map(self.is_whole, self.nodes.ports)))

    def play_fault(self, fault: str, victim: int) -> None:
        process = self.nodes.processes[victim]
        others = [node for node in range(3) if node != victim]
        assert process.poll() is None, f"node {victim} has crashed"
        print(f"{now_ms()} ms: {fault} node {victim}", flush=True)
        process.send_signal({"pause": signal.SIGSTOP, "restart": signal.SIGTERM}
                            .get(fault, signal.SIGKILL))
        self.play(others, self.rng.choice((CRASH_S, 3, 5)))
        if fault == "pause":
            process.send_signal(signal.SIGCONT)
        else:
            assert process.wait(120) == (0 if fault == "restart" else -signal.SIGKILL)
            if fault == "wipe":
                wipe(self.nodes.folders[victim])
            self.nodes.start(victim)
        self.play(others, 1)
        self.wait_until_whole()

    def run(self, faults: int) -> None:
        self.send(self.nodes.ports[0], 0, [["SET", "founded", "yes"]])
        for number in range(faults):
            self.play([0, 1, 2], 2)
            self.play_fault(FAULTS[number % len(FAULTS)], self.rng.randrange(3))
        for node in range(3):
            self.nodes.kill(node)
        time.sleep(CRASH_S)
        for node in range(3):
            self.nodes.start(node)
        self.wait_until_whole()
        for pair in self.pairs:
            for node in range(3):
                self.compare_keys(pair, node)
        given_up = sum(it.is_given_up for it in self.pairs)
        print(f"{self.compared} equal replies; {given_up} of {len(self.pairs)} pairs given up")
        assert given_up <= len(self.pairs) // 2, "most pairs were not compared to the end"


def wipe(folder: Path) -> None:
    configuration = (folder / "redynamo.conf").read_text()
    shutil.rmtree(folder)
    folder.mkdir()
    (folder / "redynamo.conf").write_text(configuration)


def main(server: Path, seed: int = 1, faults: int = 16) -> int:
    with tempfile.TemporaryDirectory() as folder, Nodes(server, Path(folder), DIRECTIVES) as nodes:
        port = claim_port(nodes.claims)
        command = [os.environ.get("REDIS_SERVER", "redis-server"), "--bind", HOST, "--port",
                   str(port), "--save", "", "--dir", folder]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as twin:
            try:
                Twins(nodes, port, seed).run(faults)
            except (AssertionError, OSError, redis.RedisError) as error:
                ended = {node: process.poll() for node, process in nodes.processes.items()}
                print(f"FAIL: seed {seed}\n{error}\nexit status of each node: {ended}\n"
                      f"{nodes.logs()}\n0 passed, 1 failed")
                return 1
            finally:
                twin.kill()
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    if not 2 <= len(sys.argv) <= 4:
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]), *map(int, sys.argv[2:])))
