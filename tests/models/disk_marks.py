#!/usr/bin/env python3
"""A model of how a node finds that its disk went back in time (replication/cluster/peers/marks.h).

Three nodes write, sync, meet, lose power and get old snapshots back, in random order. Checked:

- No node is found to be behind unless a disk was put back. Snapshots of one moment that are all
  put back together do not count.
- A node that is linked with a peer, and not behind, has all writes that came before the mark that
  this peer remembers, unless it has caught up since.

Each rule in FLAWED leaves one precaution out, and has to fail.

usage: disk_marks.py [SCHEDULES]
"""

import random
import sys
from dataclasses import dataclass, field

NODES = range(3)
FLAWED = {
    "tell before the sync": "false alarm",
    "raise without a link": "unnoticed",
    "forget being behind": "unnoticed",
}


@dataclass
class Disk:
    writes: frozenset[int] = frozenset()
    own: list[int] = field(default_factory=lambda: [0] * 3)
    heard: list[int] = field(default_factory=lambda: [0] * 3)
    # Only for the check: the writes that each mark in `heard` stands for.
    covered: list[frozenset[int]] = field(default_factory=lambda: [frozenset()] * 3)
    is_behind: bool = False

    def copy(self) -> "Disk":
        return Disk(self.writes, self.own[:], self.heard[:], self.covered[:], self.is_behind)


class World:
    def __init__(self, seed: int, rule: str) -> None:
        self.rng = random.Random(seed)
        self.rule = rule
        self.memory = [Disk() for _ in NODES]
        self.synced = [Disk() for _ in NODES]
        self.snapshots = [Disk() for _ in NODES]
        self.raised: dict[int, Disk] = {}
        self.links: set[tuple[int, int]] = set()
        self.written: list[frozenset[int]] = [frozenset()] * 3
        self.puts_back_singly = seed % 2 == 0

    def write(self, node: int, _peer: int) -> None:
        self.memory[node].writes |= {self.rng.getrandbits(60)}
        self.written[node] |= self.memory[node].writes

    def sync(self, node: int, _peer: int) -> None:
        self.synced[node] = self.memory[node].copy()

    def raise_marks(self, node: int, _peer: int) -> None:
        for peer in NODES:
            if (node, peer) in self.links or self.rule == "raise without a link":
                self.memory[node].own[peer] += 1
        self.raised[node] = self.memory[node].copy()

    def tell(self, node: int, peer: int) -> None:
        if node not in self.raised or (node, peer) not in self.links:
            return
        mark = self.raised[node].own[peer]
        may_tell = self.synced[node].own[peer] >= mark or self.rule == "tell before the sync"
        if may_tell and mark > self.memory[peer].heard[node]:
            self.memory[peer].heard[node] = mark
            self.memory[peer].covered[node] = self.raised[node].writes

    def unlink(self, node: int, _peer: int) -> None:
        self.links = {link for link in self.links if node not in link}
        self.raised.pop(node, None)

    def meet(self, node: int, peer: int) -> None:
        for one, other in (node, peer), (peer, node):
            disk, heard = self.memory[one], self.memory[other].heard[one]
            if heard > disk.own[other]:
                disk.own[other], disk.is_behind = heard, True
                self.unlink(one, other)
                return
        if (node, peer) not in self.links:
            self.raised.pop(node, None)
            self.raised.pop(peer, None)
        self.links |= {(node, peer), (peer, node)}

    def catch_up(self, node: int, _peer: int) -> None:
        disk = self.memory[node]
        if disk.is_behind and all((node, peer) in self.links for peer in NODES if peer != node):
            disk.writes, disk.is_behind = self.written[node], False

    def lose_power(self, node: int, peer: int) -> None:
        self.memory[node] = self.synced[node].copy()
        self.memory[node].is_behind &= self.rule != "forget being behind"
        self.unlink(node, peer)

    def snapshot(self, node: int, _peer: int) -> None:
        for each in [node] if self.puts_back_singly else NODES:
            self.snapshots[each] = self.synced[each].copy()

    def put_back(self, node: int, peer: int) -> None:
        for each in [node] if self.puts_back_singly else NODES:
            self.synced[each] = self.snapshots[each].copy()
            self.lose_power(each, peer)

    def find_fault(self) -> str:
        if not self.puts_back_singly and any(disk.is_behind for disk in self.memory):
            return "false alarm"
        for node, peer in self.links:
            disk = self.memory[node]
            if not disk.is_behind and not self.memory[peer].covered[node] <= disk.writes:
                return "unnoticed"
        return ""

    def simulate(self) -> str:
        steps = [self.write, self.sync, self.raise_marks, self.tell, self.meet] * 5
        steps += [self.unlink, self.catch_up, self.lose_power, self.snapshot, self.put_back]
        for _ in range(200):
            self.rng.choice(steps)(*self.rng.sample(NODES, 2))
            if fault := self.find_fault():
                return fault
        return ""


def first_failure(rule: str, schedules: int) -> str:
    for seed in range(schedules):
        fault = World(seed, rule).simulate()
        if fault and fault == FLAWED.get(rule, fault):
            print(f"{rule}: {fault} in schedule {seed}")
            return fault
    print(f"{rule}: {schedules} schedules pass")
    return ""


def main(schedules: int) -> int:
    found = {rule: first_failure(rule, 5000) for rule in FLAWED}
    return 0 if not first_failure("as built", schedules) and found == FLAWED else 1


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 500))
