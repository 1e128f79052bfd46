#!/usr/bin/env python3
"""A model of one shared setting (replication/cluster/broadcast/shared_settings.h, and
src/server/run/file_changes.h).

Three nodes get CONFIG SET and CONFIG REWRITE, have their files edited, stop, start, meet and part,
in random order. A change is a CONFIG SET, or a start with a line that was edited and has not been
in force at that node since. Checked: once all nodes run and are linked, each has the value of the
last change.

Each rule in FLAWED leaves one precaution out, and has to fail.

usage: shared_settings.py [SCHEDULES]
"""

import itertools
import random
import sys
from dataclasses import dataclass

NODES = range(3)
FLAWED = ("store nothing", "every line is news", "no line is news", "never read the file again")

Entry = tuple[int, int]  # stamp, value


@dataclass
class Node:
    line: int = 0  # in its file
    remembered: int = 0
    is_edited: bool = False  # what the product has to find out
    entry: Entry = (0, 0)
    value: int = 0  # in force
    runs: bool = True


class World:
    def __init__(self, seed: int, rule: str) -> None:
        self.rng, self.rule = random.Random(seed), rule
        self.nodes = [Node() for _ in NODES]
        self.links: set[frozenset[int]] = set()
        self.clock = itertools.count(1)
        self.expected = 0

    def review(self, node: Node) -> None:
        if node.line == node.value:
            node.is_edited = False
            if self.rule != "never read the file again":
                node.remembered = node.line

    def merge(self, a: int, entry: Entry) -> None:
        node = self.nodes[a]
        if entry > node.entry:
            self.review(node)
            node.entry, node.value = entry, entry[1]
            self.review(node)
            for b in NODES:
                if frozenset((a, b)) in self.links:
                    self.merge(b, entry)

    def config_set(self, a: int, _: int) -> None:
        if self.nodes[a].runs:
            self.expected = self.rng.randrange(4)
            self.merge(a, (next(self.clock), self.expected))

    def rewrite(self, a: int, _: int) -> None:
        node = self.nodes[a]
        if node.runs:
            node.line = node.value
            self.review(node)

    def edit(self, a: int, _: int) -> None:
        node = self.nodes[a]
        if not node.is_edited:
            node.line, node.is_edited = (node.line + self.rng.randrange(1, 4)) % 4, True

    def stop(self, a: int, _: int) -> None:
        self.nodes[a].runs = False
        self.links = {link for link in self.links if a not in link}

    def start(self, a: int, _: int) -> None:
        node = self.nodes[a]
        if node.runs:
            return
        if self.rule == "store nothing":
            node.entry = (0, 0)
        if node.is_edited:
            self.expected = node.line
        is_news = node.line != node.remembered or self.rule == "every line is news"
        node.runs, node.is_edited, node.remembered = True, False, node.line
        node.value = node.entry[1] if node.entry[0] > 0 else node.line
        if is_news and self.rule != "no line is news":
            self.merge(a, (next(self.clock), node.line))

    def link(self, a: int, b: int) -> None:
        if self.nodes[a].runs and self.nodes[b].runs:
            self.links.add(frozenset((a, b)))
            self.merge(a, self.nodes[b].entry)
            self.merge(b, self.nodes[a].entry)

    def unlink(self, a: int, b: int) -> None:
        self.links.discard(frozenset((a, b)))

    def ends_well(self) -> bool:
        steps = [self.config_set, self.rewrite, self.edit, self.stop, self.start]
        steps += [self.link, self.link, self.unlink]
        for _ in range(self.rng.randrange(60)):
            self.rng.choice(steps)(*self.rng.sample(NODES, 2))
        for a in NODES:
            self.start(a, a)
        for a, b in itertools.combinations(NODES, 2):
            self.link(a, b)
        return all(node.value == self.expected for node in self.nodes)


def fails(rule: str, schedules: int) -> bool:
    for seed in range(schedules):
        if not World(seed, rule).ends_well():
            print(f"{rule}: the last change is lost in schedule {seed}")
            return True
    print(f"{rule}: {schedules} schedules pass")
    return False


def main(schedules: int) -> int:
    are_found = all(fails(rule, 5000) for rule in FLAWED)
    return 0 if are_found and not fails("as built", schedules) else 1


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 2000))
