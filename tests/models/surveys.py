#!/usr/bin/env python3
"""Random schedules for folding a counter in a cluster with regions (replication/owner/common/surveys.h).

One region increments a field and folds its increments. The others remove it, each through a log
whose open entries may be lost or committed by another owner. Frames between regions are delayed.
A removal must take every increment that it has seen, and no other.

That must also hold when owners restart, and gather the increments of all actors into one sibling, by a
survey of any age. `Gathering` checks it for fields (ormap_increment.c) and strings (counting.h).

    surveys.py [SEEDS]    the design on so many schedules, then each planted bug until it is found
"""
from __future__ import annotations

import random
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from typing import NamedTuple

# Each planted bug, and the first seed that found it: the search begins there.
BUGS = {"asks_nobody": 0, "asks_one_replica": 2580, "skips_a_region": 0, "overtakes_the_log": 0,
        "folds_before_it_has_the_answer": 0}
GATHERING_BUGS = {"field_gets_a_new_dot": 0, "field_gathers_into_its_own": 0, "string_gets_a_new_part": 0,
                  "string_is_gathered_by_any_actor": 0, "string_goes_on_with_the_sum": 0, "ignores_the_survey": 0}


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


Dot = tuple[int, int]  # actor, counter


class Sibling(NamedTuple):
    width: int  # of a field: the wider one wins a join. Of a string: how often the part was written
    amount: int  # increment n adds 4 ** n
    stamp: int
    part: Dot  # of a string: what floors call it


@dataclass
class Copy:
    dots: frozenset[Dot] = frozenset()
    siblings: dict[Dot, Sibling] = field(default_factory=dict)
    floors: dict[Dot, Sibling] = field(default_factory=dict)  # by part
    increments: int = 0  # a bit for each that it has seen, removed or not

    def merge(self, other: Copy) -> Copy:
        merged = Copy(self.dots | other.dots, increments=self.increments | other.increments)
        for own, theirs in ((self, other), (other, self)):
            for dot, it in own.siblings.items():
                if dot in theirs.siblings or dot not in theirs.dots:
                    merged.siblings[dot] = max(it, merged.siblings.get(dot, it))
            for part, it in own.floors.items():
                merged.floors[part] = max(it, merged.floors.get(part, it))
        return merged

    def adds(self, it: Sibling) -> int:
        floor = self.floors.get(it.part)
        return it.amount if floor is None else 0 if floor.width >= it.width else it.amount - floor.amount


@dataclass(eq=False)
class Owner:
    actor: int
    copy: Copy = field(default_factory=Copy)
    answers: list[frozenset[Dot]] = field(default_factory=list)  # of its last survey


class Gathering:
    """Each region is one replica here, and all of them increment and remove."""

    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug = random.Random(seed), bug
        self.is_string = bug.startswith("string") or (not bug.startswith("field") and seed % 2 == 0)
        self.owners = [Owner(it) for it in range(self.rng.choice((2, 3)))]
        self.frames: list[Callable[[], None]] = []
        self.clock = len(self.owners)  # for actors, counters and stamps
        self.count = self.removed = 0

    def new_dot(self, owner: Owner) -> Dot:
        self.clock += 1
        owner.copy.dots |= {(owner.actor, self.clock)}
        return owner.actor, self.clock

    def drop(self, owner: Owner, dot: Dot) -> Sibling:
        it = owner.copy.siblings.pop(dot)
        if self.is_string and dot[0] != owner.actor:
            owner.copy.floors[it.part] = max(it, owner.copy.floors.get(it.part, it))
        return it

    def send(self, owner: Owner) -> None:
        def store(to: Owner, copy: Copy) -> None:
            to.copy = to.copy.merge(copy)

        self.frames += [partial(store, it, owner.copy.merge(Copy())) for it in self.owners if it is not owner]

    def fold_own(self, owner: Owner) -> None:
        siblings = owner.copy.siblings
        own = sorted(it for it in siblings if it[0] == owner.actor and all(it in seen for seen in owner.answers))
        for first, second in pairwise(own):
            gone, it = siblings.pop(first), siblings[second]
            siblings[second] = it._replace(width=it.width + gone.width, amount=it.amount + gone.amount)

    def gather_field(self, owner: Owner) -> None:
        siblings = owner.copy.siblings
        own = [it for it in siblings if it[0] == owner.actor and self.bug == "field_gathers_into_its_own"]
        dot = max(own or siblings, key=lambda it: siblings[it].stamp)
        whole = siblings[dot]._replace(width=1 + sum(siblings[it].width for it in siblings if it[0] == dot[0]),
                                       amount=sum(it.amount for it in siblings.values()))
        owner.copy.siblings = {self.new_dot(owner) if self.bug == "field_gets_a_new_dot" else dot: whole}

    def gather_string(self, owner: Owner, own: Dot) -> None:
        copy = owner.copy
        if own != max(copy.siblings, key=lambda it: it[1]) and self.bug != "string_is_gathered_by_any_actor":
            return
        whole = self.drop(owner, own)
        for dot in list(copy.siblings):
            whole = whole._replace(amount=whole.amount + copy.adds(copy.siblings[dot]))
            self.drop(owner, dot)
        dot = self.new_dot(owner)
        copy.siblings[dot] = whole._replace(part=dot) if self.bug == "string_gets_a_new_part" else whole
        if self.bug != "string_goes_on_with_the_sum":
            dot = self.new_dot(owner)
            copy.siblings[dot] = Sibling(0, 0, self.clock, dot)

    def own_part(self, owner: Owner) -> Dot | None:
        return max((it for it in owner.copy.siblings if it[0] == owner.actor and self.is_string), default=None)

    def increment(self, owner: Owner) -> None:
        copy = owner.copy
        has_all = bool(owner.answers) and all(it <= copy.dots for it in owner.answers)
        is_agreed = has_all and all(it == copy.dots for it in owner.answers)
        if (is_agreed or self.bug == "ignores_the_survey") and len({it[0] for it in copy.siblings}) > 1:
            if not self.is_string:
                self.gather_field(owner)
            elif own := self.own_part(owner):
                self.gather_string(owner, own)
        elif has_all and not self.is_string:
            self.fold_own(owner)
        own, dot = self.own_part(owner), self.new_dot(owner)
        old = copy.siblings.pop(own) if own else Sibling(0, 0, 0, dot)
        copy.siblings[dot] = Sibling(old.width + 1, old.amount + 4 ** self.count, self.clock, old.part)
        copy.increments |= 4 ** self.count
        self.count += 1
        self.send(owner)

    def remove(self, owner: Owner) -> None:
        self.removed |= owner.copy.increments
        for dot in list(owner.copy.siblings):
            self.drop(owner, dot)
        self.new_dot(owner)
        self.send(owner)

    def restart(self, owner: Owner) -> None:
        self.clock += 1
        owner.actor, owner.answers = self.clock, []

    def survey(self, owner: Owner) -> None:
        answers: list[frozenset[Dot]] = []

        def on_answer(answer: frozenset[Dot]) -> None:
            answers.append(answer)
            owner.answers = answers if len(answers) == len(self.owners) - 1 else owner.answers

        def on_question(asked: Owner) -> None:
            self.frames.append(partial(on_answer, asked.copy.dots))

        self.frames += [partial(on_question, it) for it in self.owners if it is not owner]

    def deliver(self, _: Owner) -> None:
        for _turn in range(self.rng.choice((1, 1, 20))):
            if self.frames:
                self.frames.pop(self.rng.randrange(len(self.frames)))()

    def simulate(self) -> str:
        weights = {self.deliver: 10, self.increment: 4, self.survey: 8, self.remove: 0.7, self.restart: 0.5}
        for action in self.rng.choices(list(weights), list(weights.values()), k=200):
            action(self.rng.choice(self.owners))
            if action in (self.increment, self.remove) and (fault := self.audit()):
                return fault
        return ""

    def audit(self) -> str:
        copy = Copy()
        for owner in self.owners:
            copy = copy.merge(owner.copy)
        shown, wanted = sum(copy.adds(it) for it in copy.siblings.values()), copy.increments & ~self.removed
        return "" if shown == wanted else f"the counter shows {'more' if shown > wanted else 'less'} than it should"


def check(kind: type[World | Gathering], bugs: dict[str, int], seeds: int) -> bool:
    failures = [(seed, it) for seed in range(seeds) if (it := kind(seed, "").simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5])
    for bug, first in bugs.items():
        found = next(((seed, it) for seed in range(first, first + 6000) if (it := kind(seed, bug).simulate())), None)
        print(f"{bug:32}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return not failures


def main(seeds: int) -> int:
    return 0 if all([check(World, BUGS, seeds), check(Gathering, GATHERING_BUGS, seeds)]) else 1


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 20))
