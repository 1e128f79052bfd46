#!/usr/bin/env python3
"""Random schedules for the conversion of a key with pages (compat/conversion.h).

Three replicas have a head, a root page and its children. Old writers change them, and each object
travels by itself, at any time. Meanwhile a majority converts the key, and clients remove from it.
In the end each addition is there once, nothing removed has returned, and the pages are empty.

    conversion.py [SEEDS]    the design on so many schedules, then each planted bug until it is found
"""
from __future__ import annotations

import random
import sys
from dataclasses import dataclass, field

BUGS = ("page_written_during_conversion", "dead_element_dropped_early", "links_forgotten",
        "hints_ignored", "no_floors", "minority_converts", "page_keeps_what_was_moved",
        "command_does_not_wait")
CHILDREN = ("child 0", "child 1")
KEYS = ("head", "root", *CHILDREN)
COUNTER = "counter"
Dot = tuple[str, int]
Entry = tuple[str, object]  # a tag, and a name


@dataclass(frozen=True)
class Sibling:
    entry: Entry
    stamp: int
    amount: int = 0


@dataclass
class Copy:
    vector: dict[str, int] = field(default_factory=dict)
    siblings: dict[Dot, Sibling] = field(default_factory=dict)

    def covers(self, dot: Dot) -> bool:
        return self.vector.get(dot[0], 0) >= dot[1]

    def join(self, other: Copy) -> Copy:
        kept = {dot: it for a, b in ((self, other), (other, self)) for dot, it in a.siblings.items()
                if dot in b.siblings or not b.covers(dot)}
        actors = self.vector | other.vector
        return Copy({a: max(self.vector.get(a, 0), other.vector.get(a, 0)) for a in actors}, kept)

    def tagged(self, tag: str) -> dict[Dot, Sibling]:
        return {dot: it for dot, it in self.siblings.items() if it.entry[0] == tag}

    def drop(self, dots: dict[Dot, Sibling]) -> None:
        self.siblings = {dot: it for dot, it in self.siblings.items() if dot not in dots}

    def add(self, actor: str, sibling: Sibling) -> None:
        self.vector[actor] = self.vector.get(actor, 0) + 1
        self.siblings[actor, self.vector[actor]] = sibling

    def put(self, actor: str, sibling: Sibling) -> None:
        self.drop({dot: it for dot, it in self.siblings.items() if it.entry == sibling.entry})
        self.add(actor, sibling)


Store = dict[str, Copy]


class World:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug = random.Random(seed), bug
        self.replicas: list[Store] = [{key: Copy() for key in KEYS} for _ in range(3)]
        self.hints: list[tuple[int, str, Copy]] = []
        self.wanted: set[object] = set()
        self.count = self.stamp = 0
        self.incarnations = [0, 0, 0]
        self.upgraded: set[int] = set()
        self.fault = ""

    # ---- release 0.2.0

    def old_write(self) -> None:
        node = self.rng.randrange(3)
        if node in self.upgraded:
            return
        store, actor = self.replicas[node], f"old {node}.{self.incarnations[node]}"
        self.stamp += 1
        increments = self.rng.random() < 0.4
        child = CHILDREN[0] if increments else self.rng.choice(CHILDREN)
        if increments:
            parts = {dot: it for dot, it in store[child].tagged("part").items() if dot[0] == actor}
            store[child].drop(parts)
            total = sum(it.amount for it in parts.values()) + 1
            store[child].add(actor, Sibling(("part", COUNTER), self.stamp, total))
            self.count += 1
        else:
            store[child].add(actor, Sibling(("value", self.stamp), self.stamp))
            self.wanted.add(self.stamp)
        store["root"].put(actor, Sibling(("link", child), self.stamp))
        store["head"].add(actor, Sibling(("marker", (actor, self.stamp)), self.stamp))
        for key in ("head", "root", child):
            self.hints.append((self.rng.randrange(3), key, store[key].join(Copy())))
        if self.rng.random() < 0.1:  # the node loses its disk: only the hints have that write
            self.hints += [(0, key, copy) for key, copy in store.items()]
            self.replicas[node] = {key: Copy() for key in KEYS}
            self.incarnations[node] += 1

    def deliver(self) -> None:
        if self.hints:
            node, key, copy = self.hints.pop(self.rng.randrange(len(self.hints)))
            self.accept(node, key, copy)

    def repair(self) -> None:
        (source, target), key = self.rng.sample(range(3), 2), self.rng.choice(KEYS)
        self.accept(target, key, self.replicas[source][key])

    def accept(self, node: int, key: str, copy: Copy) -> None:
        if any(actor.startswith("new") for actor in copy.vector):
            self.upgraded.add(node)  # a node learns the level before it gets such an object
        self.replicas[node][key] = self.replicas[node][key].join(copy)

    # ---- the owner

    def read(self, size: int) -> tuple[list[int], Store, str]:
        nodes = self.rng.sample(range(3), size)
        self.upgraded.update(nodes)
        view = {key: Copy() for key in KEYS}
        for node in nodes:
            view = {key: view[key].join(self.replicas[node][key]) for key in KEYS}
        self.stamp += 1
        return nodes, view, f"new {self.stamp}"

    def commit(self, nodes: list[int], view: Store, actor: str) -> None:
        for key, copy in view.items():
            copy.vector.setdefault(actor, 1)
            for node in nodes:
                self.accept(node, key, copy)

    def move(self, view: Store, page: Copy, actor: str, is_final: bool) -> bool:
        markers = [it.entry[1] for key, tag in (("head", "marker"), ("root", "retired"))
                   for it in view[key].tagged(tag).values()]
        living = {dot: it for dot, it in (page.tagged("value") | page.tagged("part")).items()
                  if any((dot[0], since) in markers for since in range(it.stamp + 1))}
        for (writer, _), it in living.items():
            floors = [f.amount for f in page.tagged("floor").values() if f.entry[1] == writer]
            view["head"].add(actor, Sibling(it.entry, it.stamp, it.amount - max(floors, default=0)))
            if it.amount and self.bug != "no_floors":
                page.put(actor, Sibling(("floor", writer), it.stamp, it.amount))
        has_work = bool(page.siblings if is_final else living)
        if is_final or self.bug == "dead_element_dropped_early":
            page.drop(page.siblings if is_final else page.tagged("value"))
        page.drop(living if self.bug != "page_keeps_what_was_moved" or is_final else {})
        return has_work and self.bug != "page_keeps_what_was_moved"

    def convert(self, size: int = 0) -> None:
        size = size or self.rng.choice((1, 2) if self.bug == "minority_converts" else (2, 2, 3))
        nodes, view, actor = self.read(size)
        head, root = view["head"], view["root"]
        is_final = size == 3 and (not self.hints or self.bug == "hints_ignored")
        children = {str(it.entry[1]) for it in root.tagged("link").values()}
        children |= set(CHILDREN) if is_final and root.tagged("parent") else set()
        if not any(self.move(view, view[child], actor, is_final) for child in sorted(children)):
            if root.tagged("link") and self.bug != "links_forgotten":
                root.put(actor, Sibling(("parent", ""), self.stamp))
            for it in head.tagged("marker").values():
                if self.bug != "page_written_during_conversion":
                    root.put(actor, Sibling(("retired", it.entry[1]), self.stamp))
            root.drop(root.siblings if is_final else root.tagged("link"))
            head.drop(head.tagged("marker"))
        self.commit(nodes, view, actor)

    def remove(self) -> None:
        nodes, view, actor = self.read(2)
        head = view["head"]
        if head.tagged("marker") and self.bug != "command_does_not_wait":
            return
        shown = sorted(it.stamp for it in head.tagged("value").values())
        markers = [it.entry[1] for it in head.tagged("marker").values()]
        if any((dot[0], it.stamp) in markers for child in CHILDREN
               for dot, it in view[child].tagged("value").items()):
            self.fault = "a command has not seen an element"
        if shown:
            name = self.rng.choice(shown)
            head.drop({dot: it for dot, it in head.tagged("value").items() if it.stamp == name})
            self.wanted.discard(name)
        self.commit(nodes, view, actor)

    def simulate(self) -> str:
        for _ in range(self.rng.randrange(8)):
            self.old_write()
        actions = (self.old_write, self.deliver, self.repair, self.convert, self.remove)
        weights = (8, self.rng.choice((1, 8)), self.rng.choice((1, 8)), 3, 1)
        for action in self.rng.choices(actions, weights, k=50):
            action()
        while self.hints:
            self.deliver()
        for _ in range(len(CHILDREN) + 1):
            self.convert(3)
        view = self.read(3)[1]
        names = {it.entry[1] for it in view["head"].tagged("value").values()}
        checks = {"an addition is lost": self.wanted - names,
                  "a removed element is back": names - self.wanted,
                  "the counter is wrong":
                      self.count - sum(it.amount for it in view["head"].tagged("part").values()),
                  "a page is left": [key for key in KEYS[1:] if view[key].siblings]}
        return self.fault or next((what for what, fails in checks.items() if fails), "")


def main(seeds: int) -> int:
    failures = [(seed, it) for seed in range(seeds) if (it := World(seed, "").simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5])
    for bug in BUGS:
        found = next(((seed, it) for seed in range(5000) if (it := World(seed, bug).simulate())), None)
        print(f"{bug:32}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 500))
