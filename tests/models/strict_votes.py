#!/usr/bin/env python3
"""Random schedules for the votes in a strict database (replication/owner/log/vote.h).

Frames are lost and delayed, power fails before syncs, disks are lost, and places change hands.
Every owner must find each committed entry, in the log that it adopts or in a majority's rows.

    strict_votes.py [SEEDS]    the design on so many schedules, then each planted bug until it is found
"""
from __future__ import annotations

import random
import sys
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

# Each planted bug, and the first seed that found it: the search begins there.
BUGS = {"accepted_before_sync": 192, "own_promise_not_synced": 77, "trimmed_before_sync": 1214,
        "recovery_asks_one": 262, "recovery_skips_rows": 59, "log_stays_behind": 39,
        "giver_keeps_voting": 16}
Entry = tuple[int, int]  # its index, and the epoch in which it was computed
Action = Callable[["Node"], None]


class Log(NamedTuple):
    epoch: int = 0
    last: int = 0
    entries: frozenset[Entry] = frozenset()


NO_LOG = Log()


@dataclass(frozen=True)
class State:
    may_vote: bool = False
    promised: int = 0
    log: Log = NO_LOG
    rows: frozenset[Entry] = frozenset()


@dataclass
class Term:
    epoch: int
    homes: list[Node]
    promises: dict[Node, Log] = field(default_factory=dict)
    accepted: dict[Node, int] = field(default_factory=dict)
    stored: dict[Node, frozenset[Entry]] = field(default_factory=dict)
    commit: int = 0
    step: str = "asks"  # then: syncs, serves


class Node:
    def __init__(self, world: World, state: State) -> None:
        self.world, self.bug, self.state, self.disk = world, world.bug, state, state
        self.term: Term | None = None
        self.after_sync: list[Callable[[], None]] = []
        self.sources: dict[Node, bool] = {}  # of its recovery: who has answered, and was compared

    def change(self, log: Log = NO_LOG, promised: int = 0) -> None:
        self.state = replace(self.state, promised=max(self.state.promised, promised),
                             log=max(log, self.state.log, key=lambda it: it[:2]))
        if self.term and self.term.epoch < self.state.promised:
            self.term = None

    def sync(self) -> None:
        self.disk, waiting, self.after_sync = self.state, self.after_sync, []
        for action in waiting:
            action()

    def lose_power(self) -> None:
        self.state, self.term, self.after_sync, self.sources = self.disk, None, [], {}

    def take_over(self) -> None:
        if not self.state.may_vote:
            return
        epoch = (self.state.promised // 1000 + 1) * 1000 + self.world.rng.randrange(1000)
        views = [homes for homes in self.world.views[-3:] if self in homes]
        term = self.term = Term(epoch, self.world.rng.choice(views))
        for home in term.homes:
            if home is not self:
                self.world.send(home, lambda to: to.promise(self, term))

    def promise(self, candidate: Node, term: Term) -> None:
        if self.state.may_vote and term.epoch > self.state.promised:
            self.change(promised=term.epoch)
            log = self.state.log
            self.after_sync.append(
                lambda: self.world.send(candidate, lambda to: to.on_promise(term, self, log)))

    def on_promise(self, term: Term, voter: Node, log: Log) -> None:
        term.promises[voter] = log
        if self.world.rng.random() < self.world.harshness / 2:
            self.world.lose_disk(voter)
        if self.term is not term or term.step != "asks" or \
                len(term.promises) + 1 < self.world.majority or self.state.promised >= term.epoch:
            return
        term.step = "syncs"
        self.change(promised=term.epoch)
        if self.bug == "own_promise_not_synced":
            self.begin(term)
        else:
            self.after_sync.append(lambda: self.begin(term))

    def begin(self, term: Term) -> None:
        if self.term is not term:
            return
        best = max([self.state.log, *term.promises.values()], key=lambda it: it[:2])
        term.step = "serves"
        self.world.check_adopted(term.epoch, best)
        self.change(Log(term.epoch, best.last + 1, best.entries))
        self.replicate()
        if self.world.rng.random() < self.world.harshness:
            self.lose_power()

    def compute(self) -> None:
        if self.term and self.term.step == "serves":
            epoch, last, entries = self.state.log
            self.change(Log(epoch, last + 1, entries | {(last + 1, epoch)}))
            self.replicate()

    def replicate(self) -> None:
        term, log = self.term, self.state.log
        if term and term.step == "serves":
            commit = term.commit
            self.accept(self, term, log, commit)
            for home in term.homes:
                if home is not self:
                    self.world.send(home, lambda to: to.accept(self, term, log, commit))

    def accept(self, owner: Node, term: Term, log: Log, commit: int) -> None:
        if not self.state.may_vote or log.epoch < self.state.promised:
            return
        self.change(log, log.epoch)
        rows = self.state.rows | {entry for entry in log.entries if entry[0] <= commit}
        self.state = replace(self.state, rows=rows)

        def acknowledge(last: int, stored: frozenset[Entry]) -> None:
            self.world.send(owner, lambda to: to.on_ack(term, self, last, stored))

        self.after_sync.append(lambda: acknowledge(log.last, rows))
        if self.bug == "accepted_before_sync":
            acknowledge(log.last, frozenset())
        if self.bug == "trimmed_before_sync":
            acknowledge(0, rows)

    def on_ack(self, term: Term, voter: Node, last: int, stored: frozenset[Entry]) -> None:
        if self.term is not term:
            return
        term.accepted[voter] = max(last, term.accepted.get(voter, 0))
        term.stored[voter] = stored | term.stored.get(voter, frozenset())
        majority, log = self.world.majority, self.state.log
        reached = sorted([*term.accepted.values()] + [0] * majority)[-majority]
        term.commit = max(term.commit, min(reached, term.accepted.get(self, 0)))
        self.world.commit(term.epoch, {entry for entry in log.entries if entry[0] <= term.commit})
        settled = {entry for entry in term.stored.get(self, frozenset())
                   if sum(entry in rows for rows in term.stored.values()) >= majority}
        self.state = replace(self.state, log=log._replace(entries=log.entries - settled))

    def recover(self) -> None:
        if self.state.may_vote:
            return
        others = [home for home in self.world.homes if home is not self]
        others = others[:1] if self.bug == "recovery_asks_one" else others
        other, sources = self.world.rng.choice(others), self.sources
        if other not in sources:
            self.world.send(other, lambda to: to.on_recover(self, sources))
        elif not sources[other]:
            sources[other] = True
            if self.bug != "recovery_skips_rows":
                self.state = replace(self.state, rows=self.state.rows | other.state.rows)
        elif all(sources.get(home) for home in others):
            self.state = replace(self.state, may_vote=True)

    def on_recover(self, asker: Node, sources: dict[Node, bool]) -> None:
        if asker.sources is not sources or self in sources:
            return
        self.term = None
        asker.change(self.disk.log, self.state.promised)
        sources[self] = False


class World:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug, self.fault = random.Random(seed), bug, ""
        self.homes = [Node(self, State(may_vote=True)) for _ in range(self.rng.choice((3, 3, 5)))]
        self.views, self.majority = [self.homes], len(self.homes) // 2 + 1
        self.frames: list[tuple[Node, Action]] = []
        self.harshness = self.rng.choice((0, 0.4))  # how often a takeover itself meets a fault
        self.cut: list[Node] = []  # frames to these wait
        self.committed: dict[Entry, int] = {}  # with the first epoch that has
        self.found: dict[int, frozenset[Entry]] = {}  # by epoch: what its owner is sure to find

    def send(self, to: Node, action: Action) -> None:
        self.frames.append((to, action))

    def deliver(self, _: Node) -> None:
        ready = [i for i, (to, _action) in enumerate(self.frames) if to not in self.cut]
        if ready:  # mostly a recent one, so that some are very late
            chosen = self.rng.choice(ready[-5:] if self.rng.random() < 0.9 else ready)
            to, action = self.frames.pop(chosen)
            if self.rng.random() > 0.1:
                action(to)

    def partition(self, _: Node) -> None:
        self.cut = self.rng.sample(self.homes, self.rng.randrange(self.majority))

    def lose_disk(self, node: Node) -> None:
        if node in self.homes and all(home.disk.may_vote for home in self.homes):
            node.disk = State()
            node.lose_power()

    def give_place(self, giver: Node) -> None:
        giver.sync()
        state = replace(giver.state, log=NO_LOG) if self.bug == "log_stays_behind" else giver.state
        self.homes = [Node(self, state) if home is giver else home for home in self.homes]
        self.views.append(self.homes)
        giver.term = None
        giver.state = giver.disk = replace(giver.state, may_vote=self.bug == "giver_keeps_voting")
        for home in self.homes:
            home.sources = {}

    def check_adopted(self, epoch: int, log: Log) -> None:
        """Rows count if every majority of the voters has them."""
        voters = [home.state.rows for home in self.homes if home.state.may_vote]
        self.found[epoch] = log.entries | {
            entry for entry in frozenset().union(*voters)
            if sum(entry not in rows for rows in voters) < self.majority}
        self.commit(epoch, set())

    def commit(self, epoch: int, entries: set[Entry]) -> None:
        for entry in entries:
            self.committed[entry] = min(epoch, self.committed.get(entry, epoch))
        if any(entry not in found for entry, first in self.committed.items()
               for later, found in self.found.items() if later > first):
            self.fault = "an owner has missed a committed entry"

    def simulate(self) -> str:
        weights: dict[Action, float] = {
            self.deliver: 25 * len(self.homes), Node.sync: self.rng.choice((10, 40)),
            Node.compute: 12, Node.replicate: 6, Node.recover: 30,
            Node.take_over: self.rng.choice((1, 4, 8))}
        for fault in (Node.lose_power, self.lose_disk, self.give_place, self.partition):
            weights[fault] = self.rng.choice((0, 1, 4))
        for action in self.rng.choices(list(weights), list(weights.values()), k=900):
            nodes = self.rng.choice(self.views[-2:]) if action is Node.sync else self.homes
            action(self.rng.choice(nodes))
        return self.fault


def main(seeds: int) -> int:
    failures = [(seed, it) for seed in range(seeds) if (it := World(seed, "").simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5])
    for bug, first in BUGS.items():
        tried = range(first, first + 6000)
        found = next(((seed, it) for seed in tried if (it := World(seed, bug).simulate())), None)
        print(f"{bug:28}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 200))
