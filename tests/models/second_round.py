#!/usr/bin/env python3
"""Which dot the second round of a plain SET may use (replication/requests/write/second_round.h).

Three replicas, W=2. GETDEL and GETSET run one at a time: each reads a
majority, and later writes one. No value may be returned twice, and only GETDEL may empty the key.
In every other schedule two SETs follow each other, the first with a clock that is ahead. The value
of the second must then be returned.
The rules by which a coordinator decides alone fail, so there is a barrier (owner/set_barrier.h).
With faults a SET abandons its barrier at any step, and the owner loses its notes. A value may then
be returned twice if its SET had a rival, but none may be lost.

usage: second_round.py [SCHEDULES]
"""
import random
import sys
from collections.abc import Iterator
from dataclasses import dataclass

Dot = tuple[int, int]  # the SET, and its round
FLAWED = {
    "new dot": "returned twice",
    "first dot": "lost",
    "reserved dot": "lost",  # a new dot, which these commands cover beforehand
    "barrier without step 4": "lost",
    "barrier with faults, and no second write": "lost",
}
SOUND = ("barrier", "barrier with faults")


@dataclass(frozen=True)
class Copy:
    seen: frozenset[Dot] = frozenset()
    live: frozenset[Dot] = frozenset()

    def __or__(self, other: "Copy") -> "Copy":
        gone = (self.seen - self.live) | (other.seen - other.live)
        return Copy(self.seen | other.seen, (self.live | other.live) - gone)


class World:
    def __init__(self, seed: int, rule: str) -> None:
        self.rng, self.rule = random.Random(seed), rule
        self.copies = [Copy()] * 3
        self.stamps: dict[Dot, float] = {}
        self.taken: list[int] = []
        self.is_skewed = seed % 2 == 1
        self.notes: set[Dot] = set()  # values that commands have seen
        self.may_repeat: set[int] = set()  # SETs that have met both a rival and a fault
        self.has_step_4 = rule == "barrier" or "faults" in rule
        self.must_exist = False
        self.removal: Copy | None = None  # of the command that is under way

    def newest(self, copy: Copy) -> Dot:
        return max(copy.live, key=self.stamps.__getitem__)

    def overwrite(self, copy: Copy, dot: Dot) -> Copy:
        clock = len(self.stamps) + 100 * (self.is_skewed and dot[0] == 0)
        self.stamps[dot] = max([clock, *(self.stamps.get(it, 0) + 0.5 for it in copy.seen)])
        return Copy(copy.seen | {dot}, frozenset({dot}))

    def has_fault(self, dot: Dot) -> bool:
        if "faults" not in self.rule or self.rng.random() < 0.7:
            return False
        self.may_repeat.add(dot[0])
        return True

    def is_unseen(self, known: Copy, sent: Copy, dot: Dot) -> bool:
        """Step 4, for a value that is gone."""
        if known.seen - sent.seen <= known.live:
            return False  # it had no rival
        if self.has_fault(dot):
            return self.rule in SOUND
        for replica in self.rng.sample(range(3), 2):
            self.copies[replica] |= known
        self.finish_take()
        return dot not in self.notes

    def second_round(self, known: Copy, sent: Copy, met: Copy, dot: Dot) -> Copy:
        if dot not in known.live:
            if self.has_step_4 and self.is_unseen(known, sent, dot):
                return self.overwrite(known, (dot[0], 2))
            stays = {it for it in known.live if self.stamps[it] > self.stamps[dot]}
            return Copy(known.seen, known.live - (met.seen - stays))
        if self.rule == "first dot" or self.newest(known) == dot:
            return Copy(known.seen, frozenset({dot}))
        return self.overwrite(known, (dot[0], 2))

    def barrier(self, own: int, others: list[int], dot: Dot) -> Iterator[bool]:
        copies, spread = self.copies, dot
        while dot in copies[own].live and self.newest(copies[own]) not in (dot, spread):
            spread = self.newest(copies[own])
            copies[self.rng.choice(others)] |= copies[own]
            yield True
            if self.has_fault(dot):
                return
            self.finish_take()
            copies[own] |= copies[self.rng.choice(others)]
            yield True

    def write(self, number: int) -> Iterator[bool]:
        copies, dot = self.copies, (number, 1)
        own, *others = self.rng.sample(range(3), 3)
        self.must_exist = True
        sent = copies[own] = self.overwrite(copies[own], dot)
        yield True
        met = copies[others[0]] = copies[others[0]] | sent
        if met == sent or (dot not in met.live and not self.has_step_4):
            return
        yield True
        copies[own] |= met
        if dot not in met.live:
            met = Copy()
        if self.rule.startswith("barrier"):
            yield from self.barrier(own, others, dot)
        sent = self.second_round(copies[own], sent, met, dot)
        copies[own] |= sent
        yield True
        copies[self.rng.choice(others)] |= sent

    def finish_take(self) -> None:
        if self.removal is not None:
            for replica in self.rng.sample(range(3), 2):
                self.copies[replica] |= self.removal
            self.removal, self.must_exist = None, bool(self.removal.live)

    def take(self) -> None:
        one, other = self.rng.sample(range(3), 2)
        known = self.copies[one] | self.copies[other]
        if known.live:
            self.taken.append(self.newest(known)[0])
            self.notes.add(self.newest(known))
            reserved = {(self.taken[-1], 2)} if self.rule == "reserved dot" else set()
            result = (-len(self.taken), 1)  # of a GETSET, which is stamped early
            self.stamps[result] = self.stamps[self.newest(known)] + 0.01
            live = frozenset({result} if self.rng.random() < 0.5 else ())
            self.removal = Copy(known.seen | reserved | live, live)

    def simulate(self) -> str:
        writes = [self.write(number) for number in range(2 if self.is_skewed else 4)]
        if self.is_skewed:
            list(writes.pop(0))
        while writes:
            if self.rng.random() < 0.2:
                (self.finish_take if self.removal else self.take)()
            elif not next(write := self.rng.choice(writes), False):
                writes.remove(write)
        self.finish_take()
        if self.must_exist and not (self.copies[0] | self.copies[1] | self.copies[2]).live:
            return "lost"
        self.take()
        if self.is_skewed and self.rule.startswith("barrier") and 1 not in self.taken:
            return "lost"
        exact = [it for it in self.taken if it not in self.may_repeat]
        return "returned twice" if len(set(exact)) < len(exact) else ""


def first_failure(rule: str, schedules: int) -> str:
    for seed in range(schedules):
        if fault := World(seed, rule).simulate():
            print(f"{rule}: a value is {fault} in schedule {seed}")
            return fault
    print(f"{rule}: {schedules} schedules pass")
    return ""


def main(schedules: int) -> int:
    found = {rule: first_failure(rule, 5000) for rule in FLAWED}
    return 0 if not any(first_failure(rule, schedules) for rule in SOUND) and found == FLAWED else 1


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 2000))
