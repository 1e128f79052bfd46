#!/usr/bin/env python3
"""Random schedules for the rule of expiry (replication/collection/expiry.h).

Three replicas of a set take additions, DEL, EXPIRE and PERSIST, and meet in pairs at random. What
each shows at any time is compared with a history that only lists the commands, their times, and
what each had seen.

The rule has two limits, which are counted and not reported. Both come from a write to a copy that
has expired, since that removes the expired members and their expiry for good:
- a member that another replica has prolonged is lost;
- a member that the writer has not received escapes that expiry.

    expiry.py [SEEDS]    the rule on so many schedules, then each planted bug until it is found
"""
from __future__ import annotations

import random
import sys
from collections import Counter
from typing import NamedTuple

NEVER = 10**9
BUGS = ["expire_rewrites_the_value", "covers_only_what_it_saw", "takes_later_additions",
        "newest_expiry_wins", "revives_what_had_expired", "late_expiry_prolongs",
        "renewal_forgets_its_start"]


class Member(NamedTuple):
    dot: int
    name: int  # the dot of the command that added it
    written: int
    inherited: int  # the key's deadline, as its writer knew it


class Expiry(NamedTuple):
    dot: int
    since: int  # when the first of the expiries was set that it has replaced in time
    deadline: int


class Copy(NamedTuple):
    seen: frozenset[int] = frozenset()
    members: frozenset[Member] = frozenset()
    expiries: frozenset[Expiry] = frozenset()

    def merge(self, other: Copy) -> Copy:
        sides = ((self, other), (other, self))
        members = {it for a, b in sides for it in a.members
                   if it in b.members or it.dot not in b.seen}
        expiries = {it for a, b in sides for it in a.expiries
                    if it in b.expiries or it.dot not in b.seen}
        return Copy(self.seen | other.seen, frozenset(members), frozenset(expiries))


class Rule(NamedTuple):
    bug: str

    def extend(self, copy: Copy, deadline: int) -> int:
        for it in sorted(copy.expiries, key=lambda it: it.since):
            if it.since <= deadline or self.bug == "late_expiry_prolongs":
                deadline = max(deadline, it.deadline)
        return deadline

    def covers(self, expiry: Expiry, member: Member) -> bool:
        if self.bug == "covers_only_what_it_saw" and member.dot > expiry.dot:
            return False
        return ((member.written <= expiry.deadline or self.bug == "takes_later_additions")
                and (expiry.since <= member.inherited or self.bug == "revives_what_had_expired"))

    def deadline(self, copy: Copy, member: Member) -> int:
        covering = [it for it in copy.expiries if self.covers(it, member)]
        if not covering:
            return member.inherited
        if self.bug == "newest_expiry_wins":
            return max(covering).deadline
        return self.extend(copy, min(it.deadline for it in covering))

    def purge(self, copy: Copy, now: int) -> Copy:
        return Copy(copy.seen,
                    frozenset(it for it in copy.members if self.deadline(copy, it) >= now),
                    frozenset(it for it in copy.expiries if self.extend(copy, it.deadline) >= now))


class Command(NamedTuple):
    verb: str
    dot: int
    time: int
    deadline: int  # that an EXPIRE sets, or an addition inherits
    saw: frozenset[int]
    purged: frozenset[int]  # the members and expiries that had passed there


class History:
    """The commands that one replica has received."""

    def __init__(self, commands: list[Command], now: int) -> None:
        self.commands, self.now = commands, now
        self.expiries = [it for it in commands if it.verb == "expire"]
        self.purged = {dot for it in commands for dot in it.purged}
        replaced = {dot for it in commands if it.verb != "add" for dot in it.saw}
        self.in_force = [it for it in self.expiries if it.dot not in replaced]

    def is_deleted(self, add: Command) -> bool:
        return any(it.verb == "del" and add.dot in it.saw for it in self.commands)

    def start(self, expire: Command) -> int:
        """Since when its replica has had an expiry on the key without a break."""
        cleared = {dot for it in self.commands if it.dot in expire.saw | {expire.dot}
                   for dot in (it.saw if it.verb == "del" else it.purged)}
        before = [it for it in self.expiries if it.dot in expire.saw]
        last = [it for it in before
                if it.dot not in cleared and not any(it.dot in other.saw for other in before)]
        return min([expire.time, *map(self.start, last)])

    def must_stay(self, add: Command) -> bool:
        first = min([add.deadline, *(it.deadline for it in self.expiries
                                     if it.deadline >= add.time)])
        return first >= self.now or any(
            it.deadline >= self.now and self.start(it) <= first and it.dot not in self.purged
            for it in self.in_force)

    def must_go(self, add: Command) -> tuple[bool, bool]:
        """Also tells whether the expiry that takes it has been purged."""
        for taker in (add, *self.in_force):
            is_due = add.time <= taker.deadline < self.now and taker.time <= add.deadline
            if is_due and not any(it.deadline > taker.deadline >= self.start(it)
                                  for it in self.expiries):
                return True, taker is not add and taker.dot in self.purged
        return False, False


class World:
    def __init__(self, seed: int, bug: str, limits: Counter[str]) -> None:
        self.rng, self.rule, self.limits = random.Random(seed), Rule(bug), limits
        self.copies = [Copy()] * 3
        self.commands: list[Command] = []
        self.now = 0

    def write(self, at: int, verb: str) -> None:
        stored, dot = self.copies[at], len(self.commands)
        copy = self.rule.purge(stored, self.now)
        if verb != "add" and not copy.members:
            return
        deadline = max((self.rule.deadline(copy, it) for it in copy.members), default=NEVER)
        members, expiries = copy.members, copy.expiries if copy.members else frozenset()
        purged = {it.dot for it in (stored.members - members) | (stored.expiries - expiries)}
        if verb == "add":
            members |= {Member(dot, dot, self.now, deadline)}
        elif verb == "del":
            members = expiries = frozenset()
        else:
            deadline = self.rng.choice([NEVER, *(self.now + it for it in (0, 1, 2, 4, 8))])
            starts = [it.since for it in expiries if self.rule.bug != "renewal_forgets_its_start"]
            expiries = frozenset([Expiry(dot, min([self.now, *starts]), deadline)])
            if self.rule.bug == "expire_rewrites_the_value":
                members = frozenset(it._replace(dot=dot) for it in members)
        self.commands.append(Command(verb, dot, self.now, deadline, stored.seen, frozenset(purged)))
        self.copies[at] = Copy(stored.seen | {dot}, members, expiries)

    def audit(self, copy: Copy) -> str:
        history = History([it for it in self.commands if it.dot in copy.seen], self.now)
        shown = {it.name for it in self.rule.purge(copy, self.now).members}
        for add in (it for it in history.commands if it.verb == "add"):
            if history.is_deleted(add):
                if add.dot in shown:
                    return "a deleted member is back"
            elif add.dot in shown:
                must_go, is_limit = history.must_go(add)
                if must_go and not is_limit:
                    return "a member outlives its expiry"
                self.limits["escaped"] += must_go
            elif history.must_stay(add):
                if add.dot not in history.purged:
                    return "a member is lost"
                self.limits["lost"] += 1
        return ""

    def simulate(self) -> str:
        weights = {"add": 4, "expire": 3, "del": 0.5, "meet": self.rng.choice([1, 4, 12]), "tick": 4}
        for action in self.rng.choices(list(weights), list(weights.values()), k=30):
            at, other = self.rng.sample(range(3), 2)
            if action == "tick":
                self.now += 1
            elif action == "meet":
                self.copies[at] = self.copies[at].merge(self.copies[other])
            else:
                self.write(at, action)
            if fault := self.audit(self.copies[at].merge(self.copies[other])):
                return fault
        return ""


def main(seeds: int) -> int:
    limits: Counter[str] = Counter()
    failures = [(seed, it) for seed in range(seeds) if (it := World(seed, "", limits).simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5], dict(limits))
    for bug in BUGS:
        found = next(((seed, it) for seed in range(3000)
                      if (it := World(seed, bug, Counter()).simulate())), None)
        print(f"{bug:32}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 200))
