#!/usr/bin/env python3
"""Random schedules for the rule of expiry (replication/collection/element/expiry.h and ormap_freed.h).

Three replicas of a set take additions, DEL, EXPIRE and PERSIST, free what has expired at any time,
and meet each other or late hints. What a merge shows is compared with a history that only lists the
commands, their times, and what each had seen. In the end all must become equal.

Two limits are counted and not reported:
- "freed": neither of the two copies has a prolonged member any more;
- "twice": a replica has freed the key a second time, and so has forgotten the first expiry.

simulate_fields checks when expired hash fields may be removed (owner/batches/chores.h).
Strings have a model of their own: string_expiry.py.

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
        "renewal_forgets_its_start", "freeing_is_removal", "freeing_forgets_a_del",
        "first_merge_is_final", "freeing_drops_the_expiry", "earlier_keys_return"]
FIELD_BUGS = ["removes_fields_unasked", "removes_fields_until_now", "answer_overtakes_a_renewal"]


class Member(NamedTuple):
    dot: int
    name: int  # the dot of the command that added it
    written: int
    inherited: int  # the key's deadline, as its writer knew it


class Expiry(NamedTuple):
    dot: int
    since: int  # when the first of the expiries was set that it has replaced in time
    deadline: int
    saw: frozenset[int]


class Copy(NamedTuple):
    seen: frozenset[int] = frozenset()
    members: frozenset[Member] = frozenset()
    expiries: frozenset[Expiry] = frozenset()
    passed: frozenset[Expiry] = frozenset()  # all that was written by their deadlines is freed
    deleted: frozenset[int] = frozenset()
    earlier: int = -1  # the last deadline of the passed expiries that later ones have replaced
    steps: tuple[tuple[int, frozenset[int]], ...] = ()

    def cutoff(self) -> int:
        return max((it.deadline for it in self.passed), default=-1)

    def known(self, written: int) -> frozenset[int]:
        """Of the members that were written then, those whose absence is a removal."""
        if written <= self.cutoff():
            return self.deleted
        return next((dots for until, dots in self.steps if self.earlier < written <= until),
                    self.seen)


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

    def free(self, copy: Copy, now: int) -> Copy:
        """Takes no dot, and asks nobody."""
        fresh = {it for it in copy.expiries if self.extend(copy, it.deadline) < now}
        old = {it for it in copy.passed if any(it.dot in other.saw for other in fresh)}
        copy = copy._replace(expiries=copy.expiries - fresh, passed=copy.passed - old | fresh,
                             earlier=max([copy.earlier, *(it.deadline for it in old)]))
        cutoff = copy.cutoff()
        return copy._replace(
            members=frozenset(it for it in copy.members if it.written > cutoff),
            steps=tuple(it for it in copy.steps if it[0] > cutoff),
            passed=frozenset() if self.bug == "freeing_drops_the_expiry" else copy.passed,
            earlier=-1 if self.bug == "earlier_keys_return" else copy.earlier,
            deleted=frozenset() if self.bug == "freeing_forgets_a_del" else copy.deleted)

    def merge(self, one: Copy, other: Copy) -> Copy:
        sides = ((one, other), (other, one))
        expiries = frozenset(it for a, b in sides for it in a.expiries | a.passed
                             if it in b.expiries | b.passed or it.dot not in b.seen)
        passed = expiries & (one.passed | other.passed)
        while prolonged := {it for it in passed for by in expiries - passed
                            if it.dot not in by.saw and by.since <= it.deadline < by.deadline}:
            passed -= prolonged
        copy = Copy(one.seen | other.seen, frozenset(), expiries - passed, passed,
                    one.deleted | other.deleted, max(one.earlier, other.earlier))
        bounds = {until for it in (one, other) for until in (it.cutoff(), *dict(it.steps))}
        steps = [(until, one.known(until) | other.known(until)) for until in sorted(bounds)
                 if until > max(copy.cutoff(), copy.earlier)]
        while steps and (steps[-1][1] == copy.seen or self.bug == "first_merge_is_final"):
            steps.pop()
        return copy._replace(steps=tuple(steps), members=frozenset(
            it for a, b in sides for it in a.members if it.written > copy.cutoff() and (
                it in b.members
                or it.dot not in (b.seen if self.bug == "freeing_is_removal"
                                  else b.known(it.written)))))

    def living(self, copy: Copy, now: int) -> frozenset[Member]:
        return frozenset(it for it in copy.members if self.deadline(copy, it) >= now)


class Command(NamedTuple):
    verb: str
    dot: int
    time: int
    deadline: int  # that an EXPIRE sets, or an addition inherits
    saw: frozenset[int]
    replaced: frozenset[int]  # the expiries that had not passed there; for a DEL all


class History:
    """The commands that one replica has received."""

    def __init__(self, commands: list[Command], now: int) -> None:
        self.commands, self.now = commands, now
        self.expiries = [it for it in commands if it.verb == "expire"]
        replaced = {dot for it in commands for dot in it.replaced}
        self.in_force = [it for it in self.expiries if it.dot not in replaced]

    def is_deleted(self, add: Command) -> bool:
        return any(it.verb == "del" and add.dot in it.saw for it in self.commands)

    def start(self, expire: Command) -> int:
        """Since when its replica has had an expiry on the key without a break."""
        return min([expire.time,
                    *(self.start(it) for it in self.expiries if it.dot in expire.replaced)])

    def must_stay(self, add: Command) -> bool:
        first = min([add.deadline, *(it.deadline for it in self.expiries
                                     if it.deadline >= add.time)])
        return first >= self.now or any(
            it.deadline >= self.now and self.start(it) <= first for it in self.in_force)

    def find_takers(self, add: Command) -> list[Command]:
        """The commands by whose deadline the member must be gone."""
        return [taker for taker in (add, *self.in_force)
                if add.time <= taker.deadline < self.now and taker.time <= add.deadline
                and not any(it.deadline > taker.deadline >= self.start(it) for it in self.expiries)]


class World:
    def __init__(self, seed: int, bug: str, limits: Counter[str]) -> None:
        self.rng, self.rule, self.limits = random.Random(seed), Rule(bug), limits
        self.copies = [Copy()] * 3
        self.commands: list[Command] = []
        self.hints = [Copy()]
        self.now = 0

    def write(self, at: int, verb: str) -> None:
        copy, dot = self.rule.free(self.copies[at], self.now), len(self.commands)
        living = self.rule.living(copy, self.now)
        if verb == "expire" and not living:
            return
        deadline = max((self.rule.deadline(copy, it) for it in living), default=NEVER)
        replaced = frozenset(it.dot for it in copy.expiries if verb != "add" or not living)
        if verb == "add":
            copy = copy._replace(members=copy.members | {Member(dot, dot, self.now, deadline)},
                                 expiries=copy.expiries if living else frozenset())
        elif verb == "del":
            copy, replaced = Copy(copy.seen, deleted=copy.seen), copy.seen
        else:
            deadline = self.rng.choice([NEVER, *(self.now + it for it in (0, 0, 1, 2, 4, 8))])
            since = min([self.now, *(it.since for it in copy.expiries
                                     if self.rule.bug != "renewal_forgets_its_start")])
            copy = copy._replace(expiries=frozenset([Expiry(dot, since, deadline, copy.seen)]))
            if self.rule.bug == "expire_rewrites_the_value":
                copy = copy._replace(members=frozenset(it._replace(dot=dot) for it in living))
        self.commands.append(Command(verb, dot, self.now, deadline, copy.seen, replaced))
        self.copies[at] = copy._replace(seen=copy.seen | {dot})
        self.hints.append(self.copies[at])

    def audit(self, one: Copy, other: Copy) -> str:
        copy = self.rule.merge(one, other)
        history = History([it for it in self.commands if it.dot in copy.seen], self.now)
        shown = {it.name for it in self.rule.living(copy, self.now)}
        for add in (it for it in history.commands if it.verb == "add"):
            if history.is_deleted(add):
                if add.dot in shown:
                    return "a deleted member is back"
            elif add.dot in shown:
                takers = history.find_takers(add)
                if any(it.deadline > copy.earlier for it in takers):
                    return "a member outlives its expiry"
                self.limits["twice"] += bool(takers)
            elif history.must_stay(add):
                is_held = any(it.name == add.dot for it in one.members | other.members)
                if is_held and add.time > copy.earlier:
                    return "a member is lost"
                self.limits["twice" if is_held else "freed"] += 1
        return ""

    def simulate(self) -> str:
        weights = {"add": 4, "expire": 3, "del": 0.5, "meet": self.rng.choice([1, 4, 12]),
                   "hint": 1, "free": 2, "tick": 4}
        for action in self.rng.choices(list(weights), list(weights.values()), k=40):
            at, other = self.rng.sample(range(3), 2)
            sent = self.rng.choice(self.hints) if action == "hint" else self.copies[other]
            if fault := self.audit(self.copies[at], sent):
                return fault
            if action == "tick":
                self.now += 1
            elif action == "free":
                self.copies[at] = self.rule.free(self.copies[at], self.now)
            elif action in ("meet", "hint"):
                self.copies[at] = self.rule.merge(self.copies[at], sent)
            else:
                self.write(at, action)
        for at in (0, 1, 2) * 3:
            self.copies[at] = self.rule.merge(self.copies[at], self.copies[at - 1])
        return "" if len(set(self.copies)) == 1 else "the replicas stay different"


def simulate_fields(seed: int, bug: str) -> str:
    """A far replica renews fields in time. The owner removes expired ones, which is final."""
    rng = random.Random(seed)
    far = {field: rng.randrange(2, 12) for field in range(4)}  # their deadlines
    own = dict(far)
    renewals: list[tuple[int, int]] = []
    now = arrived = asked = 0
    heard, needed = 0, 0  # of the last answer: when it was asked for, and the renewals by then
    for action in rng.choices(["tick", "renew", "deliver", "ask", "answer", "remove"], k=80):
        field = rng.choice(list(far))
        if action == "tick":
            now += 1
        elif action == "renew" and far[field] >= now:
            far[field] += 3
            renewals.append((field, far[field]))
        elif action == "deliver" and arrived < len(renewals):
            own.update([renewals[arrived]])
            arrived += 1
        elif action == "ask":
            asked = now
        elif action == "answer":
            heard, needed = asked, len(renewals)
        elif action == "remove" and (arrived >= needed or bug == "answer_overtakes_a_renewal"):
            is_hasty = bug == "removes_fields_unasked" or (
                bug == "removes_fields_until_now" and min(own.values()) < heard)
            if own[field] < (now if is_hasty else heard) and far[field] >= now:
                return "a renewed field is removed"
    return ""


def simulate(seed: int, bug: str, limits: Counter[str]) -> str:
    if bug in FIELD_BUGS:
        return simulate_fields(seed, bug)
    return World(seed, bug, limits).simulate() or ("" if bug else simulate_fields(seed, ""))


def main(seeds: int) -> int:
    limits: Counter[str] = Counter()
    failures = [(seed, it) for seed in range(seeds) if (it := simulate(seed, "", limits))]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5], dict(limits))
    for bug in BUGS + FIELD_BUGS:
        found = next(((seed, it) for seed in range(3000)
                      if (it := simulate(seed, bug, Counter()))), None)
        print(f"{bug:32}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 200))
