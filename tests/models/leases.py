#!/usr/bin/env python3
"""A model of the leases on copies of functions (replication/cluster/broadcast/leases.h).

Three nodes read a value, change it, and restart. Frames are lost, late and out of order. Checked:
no node uses a copy that is older than a change whose revocation has been answered.

Each rule in FLAWED leaves one precaution out, and has to fail.

usage: leases.py [SCHEDULES]
"""

import random
import sys
from dataclasses import dataclass, field

NODES = range(3)
LEASE = 60  # in steps
FLAWED = ("count from the answer", "forget the predecessor", "ignore a restart", "any answer confirms")


@dataclass
class Peer:
    process: int = 0
    until: int = 0
    changes: int = 0
    granted: int = 0
    confirmed: int = 0


@dataclass
class Node:
    process: int  # the time of its start
    changes: int = 0
    changed: int = 0
    read: int = 0
    copy: int = 0
    peers: list[Peer] = field(default_factory=lambda: [Peer() for _ in NODES])
    revocations: list[tuple[int, int, int]] = field(default_factory=list)  # count, time, value


@dataclass
class Frame:
    ends: tuple[int, int]  # sender, receiver
    processes: tuple[int, int]
    sent: int
    changes: int
    confirmed: int | None = None  # None in a LEASE


class World:
    def __init__(self, seed: int, rule: str) -> None:
        self.rng = random.Random(seed)
        self.rule = rule
        self.now = 1
        self.nodes = [Node(1) for _ in NODES]
        self.frames: list[Frame] = []
        self.value = self.acknowledged = 0

    def send(self, a: int, b: int, sent: int, confirmed: int | None = None) -> None:
        for node, other in (self.nodes[a], b), (self.nodes[b], a):  # the handshake
            if node.peers[other].process != self.nodes[other].process:
                node.peers[other] = Peer(self.nodes[other].process)
                if self.rule != "ignore a restart":
                    node.changed = self.now
        processes = self.nodes[a].process, self.nodes[b].process
        self.frames.append(Frame((a, b), processes, sent, self.nodes[a].changes, confirmed))

    def renew(self, a: int, b: int) -> None:
        self.send(a, b, self.now)

    def tell(self, a: int, b: int) -> None:
        self.send(a, b, 0)

    def deliver(self, _a: int, _b: int) -> None:
        if not self.frames:
            return
        frame = self.frames.pop(self.rng.randrange(len(self.frames)))
        a, b = frame.ends
        node, peer = self.nodes[b], self.nodes[b].peers[a]
        if frame.processes != (peer.process, node.process) or self.rng.random() < 0.1:
            return
        if frame.changes > peer.changes:
            peer.changes, node.changed = frame.changes, self.now
        if frame.confirmed is None:
            peer.granted = self.now if frame.sent else peer.granted
            if self.nodes[a].process == peer.process:
                self.send(b, a, frame.sent, frame.changes)
            return
        if frame.sent:
            begin = self.now if self.rule == "count from the answer" else frame.sent
            peer.until = max(peer.until, begin + LEASE)
        confirmed = node.changes if self.rule == "any answer confirms" else frame.confirmed
        peer.confirmed = max(peer.confirmed, confirmed)

    def read(self, a: int, _b: int) -> None:
        self.nodes[a].read, self.nodes[a].copy = self.now, self.value

    def change(self, a: int, _b: int) -> None:
        node = self.nodes[a]
        self.value += 1
        node.changes, node.changed = node.changes + 1, self.now
        node.revocations.append((node.changes, self.now, self.value))

    def restart(self, a: int, _b: int) -> None:
        self.nodes[a] = Node(self.now)

    def may_lag(self, node: Node, peer: Peer, changes: int, asked: int) -> bool:
        since = 0 if self.rule == "forget the predecessor" else node.process
        return peer.confirmed < changes and self.now < min(max(peer.granted, since), asked) + LEASE

    def step(self) -> bool:
        """False if a node would use an old copy."""
        self.now += 1
        actions = self.deliver, self.renew, self.tell, self.read, self.change, self.restart
        self.rng.choices(actions, (50, 22, 3, 6, 1, 0.7))[0](*self.rng.sample(NODES, 2))
        for a, node in enumerate(self.nodes):
            peers = node.peers[:a] + node.peers[a + 1:]
            while node.revocations and not any(
                    self.may_lag(node, peer, *node.revocations[0][:2]) for peer in peers):
                self.acknowledged = max(self.acknowledged, node.revocations.pop(0)[2])
            is_covered = node.read > node.changed and all(self.now < peer.until for peer in peers)
            if is_covered and node.copy < self.acknowledged:
                return False
        return True


def first_failure(rule: str, schedules: int) -> int | None:
    for seed in range(schedules):
        world = World(seed, rule)
        if not all(world.step() for _ in range(600)):
            return seed
    return None


def main() -> int:
    seed = first_failure("", int(sys.argv[1]) if len(sys.argv) > 1 else 200)
    if seed is not None:
        print(f"FAIL: an old copy is used in schedule {seed}")
    unnoticed = [rule for rule in FLAWED if first_failure(rule, 5000) is None]
    for rule in unnoticed:
        print(f"FAIL: no schedule fails with the flaw '{rule}'")
    return int(seed is not None or bool(unnoticed))


if __name__ == "__main__":
    sys.exit(main())
