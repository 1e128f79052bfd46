#!/usr/bin/env python3
"""Random schedules for folding a counter in a cluster with regions (replication/owner/common/surveys.h).

One region increments a field and folds its increments. The others remove it, each through a log
whose open entries may be lost or committed by another owner. Frames between regions are delayed.
A removal must take every increment that it has seen, and no other.

    surveys.py [SEEDS]    the design on so many schedules, then each planted bug until it is found
"""
from __future__ import annotations

import random
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

# Each planted bug, and the first seed that found it: the search begins there.
BUGS = {"asks_nobody": 0, "asks_one_replica": 2580, "skips_a_region": 0, "overtakes_the_log": 0,
        "folds_before_it_has_the_answer": 0}


class Row(NamedTuple):
    count: int = 0  # of the increments that it covers
    removals: frozenset[int] = frozenset()  # likewise their dots
    siblings: frozenset[tuple[int, int]] = frozenset()  # the first increment of each, and the last, which is its dot

    def merge(self, other: Row) -> Row:
        kept: dict[int, int] = {}
        for own, theirs in ((self, other), (other, self)):
            dots = {dot for _, dot in theirs.siblings}
            for first, dot in own.siblings:
                if dot in dots or dot > theirs.count:
                    kept[dot] = min(first, kept.get(dot, first))
        siblings = frozenset((first, dot) for dot, first in kept.items())
        return Row(max(self.count, other.count), self.removals | other.removals, siblings)

    def increments(self) -> list[int]:
        return sorted(it for first, dot in self.siblings for it in range(first, dot + 1))


@dataclass(eq=False)
class Replica:
    row: Row = field(default_factory=Row)
    entry: Row | None = None  # open in its log


class World:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug = random.Random(seed), bug
        self.regions = [[Replica() for _ in range(size)] for size in self.rng.choice(((3,), (1, 1), (3, 1)))]
        self.row = Row()  # of the owner that increments
        self.frames: list[Callable[[], None]] = []
        self.result: list[tuple[int, frozenset[int]]] = []  # of the last survey: stored, seen
        self.removed = 0  # a committed removal has seen so many increments
        self.dots = 0

    def increment(self, _: list[Replica]) -> None:
        row = self.row
        has_all = all(seen <= row.removals for _, seen in self.result) or self.bug == "folds_before_it_has_the_answer"
        stable = min(stored for stored, _ in self.result) if self.result and has_all else 0
        stable = row.count if self.bug == "asks_nobody" else stable
        old = {it for it in row.siblings if it[1] <= stable}
        folded = {(min(old)[0], max(old)[1])} if old else set()
        self.row = Row(row.count + 1, row.removals, row.siblings - old | folded | {(row.count + 1, row.count + 1)})
        self.frames += [partial(self.store, it, self.row) for region in self.regions for it in region]

    def store(self, replica: Replica | None, row: Row) -> None:
        if replica is None:
            self.row = self.row.merge(row)
        else:
            replica.row = replica.row.merge(row)

    def remove(self, region: list[Replica]) -> None:  # the first replica is the owner
        if region[0].entry is None:
            self.dots += 1
            region[0].entry = Row(region[0].row.count, region[0].row.removals | {self.dots})

    def commit(self, region: list[Replica]) -> None:
        if (entry := region[0].entry) is not None:
            self.removed, region[0].entry = max(self.removed, entry.count), None
            for replica in region[:2]:
                self.store(replica, entry)
            everybody = [None, *(it for other in self.regions for it in other)]
            self.frames += [partial(self.store, it, entry) for it in everybody]

    def take_over(self, region: list[Replica]) -> None:
        if self.rng.random() < 0.5:
            self.commit(region)
        region[0].entry = None
        self.rng.shuffle(region)

    def survey(self, _: list[Replica]) -> None:
        regions = self.regions[:1] if self.bug == "skips_a_region" else self.regions
        asked = [it for region in regions for it in (region[:1] if self.bug == "asks_one_replica" else region)]
        answers: list[tuple[int, frozenset[int]]] = []

        def on_answer(answer: tuple[int, frozenset[int]]) -> None:
            answers.append(answer)
            self.result = answers if len(answers) == len(asked) else self.result

        def on_question(replica: Replica) -> None:
            entry = replica.entry if replica.entry and self.bug != "overtakes_the_log" else Row()
            self.frames.append(partial(on_answer, (replica.row.count, replica.row.removals | entry.removals)))

        self.frames += [partial(on_question, it) for it in asked]

    def deliver(self, _: list[Replica]) -> None:
        if self.frames:
            self.frames.pop(self.rng.randrange(len(self.frames)))()

    def simulate(self) -> str:
        weights = {self.deliver: 40, self.increment: 3, self.survey: 3, self.remove: 0.5,
                   self.commit: self.rng.choice((0.3, 5)), self.take_over: self.rng.choice((0, 1))}
        for step, action in enumerate(self.rng.choices(list(weights), list(weights.values()), k=500)):
            action(self.rng.choice(self.regions))
            if step % 5 == 0 and (fault := self.audit()):
                return fault
        return ""

    def audit(self) -> str:
        row = self.row
        for region in self.regions:
            for replica in region:
                row = row.merge(replica.row)
        shown, wanted = row.increments(), list(range(self.removed + 1, row.count + 1))
        return "" if shown == wanted else f"the counter has {len(shown)} increments, and not {len(wanted)}"


def main(seeds: int) -> int:
    failures = [(seed, it) for seed in range(seeds) if (it := World(seed, "").simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5])
    for bug, first in BUGS.items():
        found = next(((seed, it) for seed in range(first, first + 6000) if (it := World(seed, bug).simulate())), None)
        print(f"{bug:32}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 20))
