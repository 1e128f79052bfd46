#!/usr/bin/env python3
"""Random schedules for the expiry of strings and counters (replication/values/lifetime.h).

Three replicas take SET, APPEND, INCR, EXPIRE, PERSIST and DEL, free expired values at any time, and
meet each other or late hints. Each increment is a part of its own, so there are no floors.

- A value has the deadline of its SET, or of an EXPIRE that had received that SET.
- What APPEND makes of a value goes by a concurrent EXPIRE of that value.
- Copies with equal digests read the same, and in the end all digests are equal.

    string_expiry.py [SEEDS]    the rule on so many schedules, then each planted bug until found
"""
from __future__ import annotations

import random
import sys
from typing import NamedTuple

NEVER = 10**9
NO_SET = -1
BUGS = ["covers_any_set", "prolongs_any_set", "append_begins_anew", "append_forgets_its_set",
        "only_expiries_prolong_husks", "husk_is_no_value"]


class Sibling(NamedTuple):
    dot: int  # also the order of stamps
    kind: str  # value, part or expiry
    time: int  # when it was written; of an expiry, when its span begins
    deadline: int
    origin: int = NO_SET
    saw: frozenset[int] = frozenset()  # the values beside which an expiry was written


class Copy(NamedTuple):
    seen: frozenset[int]
    freed: dict[Sibling, int]  # all siblings, with the deadline of a husk, or else NEVER

    def of_kind(self, kind: str) -> list[Sibling]:
        return sorted(it for it in self.freed if it.kind == kind)

    def merge(self, other: Copy) -> Copy:
        return Copy(self.seen | other.seen, {
            it: max(a.freed[it], b.freed.get(it, 0)) for a, b in ((self, other), (other, self))
            for it in a.freed if it in b.freed or it.dot not in b.seen})


class Rule(NamedTuple):
    bug: str

    def base(self, copy: Copy) -> Sibling | None:
        return max((it for it in copy.of_kind("value")
                    if copy.freed[it] == NEVER or self.bug != "husk_is_no_value"), default=None)

    def by_expiries(self, copy: Copy, sibling: Sibling) -> int:
        expiries = copy.of_kind("expiry")
        own = [it for it in expiries
               if sibling.origin in (NO_SET, it.origin) or sibling.dot in it.saw]
        covering = [it.deadline for it in (expiries if self.bug == "covers_any_set" else own)
                    if sibling.time <= it.deadline and it.time <= sibling.deadline]
        if not covering:
            return sibling.deadline
        deadline = min(covering)
        for it in sorted(expiries if self.bug == "prolongs_any_set" else own,
                         key=lambda it: it.time):
            if it.time <= deadline:
                deadline = max(deadline, it.deadline)
        return deadline

    def lifetime(self, copy: Copy, sibling: Sibling) -> int:
        own, base = self.by_expiries(copy, sibling), self.base(copy)
        if sibling.kind != "part" or base is None:
            return own
        of_base = self.by_expiries(copy, base)
        return of_base if base.time <= own and sibling.time <= of_base else own

    def read(self, copy: Copy, now: int) -> dict[Sibling, int]:
        """The siblings that make up the value, with their deadlines."""
        return {it: deadline for it in (self.base(copy), *copy.of_kind("part"))
                if it and copy.freed[it] == NEVER and (deadline := self.lifetime(copy, it)) >= now}

    def free(self, copy: Copy, now: int) -> Copy:
        whole = {it: self.lifetime(copy, it) for it, freed in copy.freed.items()
                 if it.kind != "expiry" and freed == NEVER}
        return Copy(copy.seen, copy.freed | whole) if max(whole.values(), default=0) < now else copy

    def digest(self, copy: Copy) -> object:
        lifetime = self.by_expiries if self.bug == "only_expiries_prolong_husks" else self.lifetime
        return copy.seen, frozenset((it, freed != NEVER and lifetime(copy, it) > freed)
                                    for it, freed in copy.freed.items())


class World:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.rule = random.Random(seed), Rule(bug)
        self.copies = [Copy(frozenset(), {})] * 3
        self.hints = self.copies[:1]
        self.now = 0
        # The history, which the rule does not see.
        self.set_of: dict[int, int] = {}  # the SET that each command has made or read
        self.allowed: dict[int, set[int]] = {}  # the deadlines that each SET may get

    def write(self, at: int, verb: str) -> None:
        copy, dot = self.copies[at], len(self.hints)
        shown = self.rule.read(copy, self.now)
        base = next((it for it in shown if it.kind == "value"), None)
        origin, inherited = base.origin if base else NO_SET, next(iter(shown.values()), NEVER)
        deadline = self.rng.choice([NEVER, *(self.now + it for it in (0, 1, 2, 8))])
        self.set_of[dot] = self.set_of[base.dot] if base else NO_SET
        siblings: dict[Sibling, int] = {}
        if verb == "set":
            self.set_of[dot], self.allowed[dot] = dot, {deadline}
            siblings = {Sibling(dot, "value", self.now, deadline, dot): NEVER}
        elif verb == "append":
            wrong = {"append_begins_anew": dot, "append_forgets_its_set": NO_SET}
            origin = wrong.get(self.rule.bug, origin)
            siblings = {Sibling(dot, "value", self.now, inherited, origin): NEVER}
        elif verb == "incr":
            siblings = copy.freed | {Sibling(dot, "part", self.now, inherited): NEVER}
        elif verb == "expire":
            if not shown:
                return
            replaced = [it for it in copy.of_kind("expiry") if it.deadline >= self.now]
            since = min([self.now, *(it.time for it in replaced), *(it.deadline for it in shown)])
            saw = frozenset(it.dot for it in copy.of_kind("value"))
            siblings = {it: freed for it, freed in copy.freed.items() if it not in replaced}
            siblings[Sibling(dot, "expiry", since, deadline, origin, saw)] = NEVER
            for received in copy.seen & self.allowed.keys():
                self.allowed[received].add(deadline)
        self.copies[at] = Copy(copy.seen | {dot}, siblings)
        self.hints.append(self.copies[at])

    def audit(self, copy: Copy) -> str:
        whole = Copy(copy.seen, dict.fromkeys(copy.freed, NEVER))
        if (self.rule.digest(copy) == self.rule.digest(whole)
                and self.rule.read(copy, self.now) != self.rule.read(whole, self.now)):
            return "equal digests, different reads"
        base, expiries = self.rule.base(whole), copy.of_kind("expiry")
        if base is None or (its_set := self.set_of[base.dot]) == NO_SET:
            return ""
        deadline = self.rule.lifetime(whole, base)
        if deadline not in self.allowed[its_set]:
            return "a SET has the deadline of another value"
        if len(expiries) == 1 and self.set_of[expiries[0].dot] == its_set:
            only = expiries[0]
            if base.time <= only.deadline != deadline and only.time <= base.deadline:
                return "a value escapes its expiry"
        return ""

    def simulate(self) -> str:
        weights = {"set": 2, "append": 1, "incr": 2, "expire": 3, "del": 0.3,
                   "meet": self.rng.choice([1, 4]), "hint": 1, "free": 3, "tick": 4}
        for action in self.rng.choices(list(weights), list(weights.values()), k=40):
            at, other = self.rng.sample(range(3), 2)
            merged = self.copies[at].merge(
                self.rng.choice(self.hints) if action == "hint" else self.copies[other])
            if fault := self.audit(merged):
                return fault
            if action == "tick":
                self.now += 1
            elif action == "free":
                self.copies[at] = self.rule.free(self.copies[at], self.now)
            elif action in ("meet", "hint"):
                self.copies[at] = merged
            else:
                self.write(at, action)
        for at in (0, 1, 2) * 3:
            self.copies[at] = self.copies[at].merge(self.copies[at - 1])
        return "" if len(set(map(self.rule.digest, self.copies))) == 1 else "the digests differ"


def main(seeds: int) -> int:
    failures = [(seed, it) for seed in range(seeds) if (it := World(seed, "").simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5])
    for bug in BUGS:
        found = next(((seed, it) for seed in range(3000) if (it := World(seed, bug).simulate())),
                     None)
        print(f"{bug:32}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 200))
