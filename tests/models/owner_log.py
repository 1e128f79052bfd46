#!/usr/bin/env python3
"""Random schedules for the log of one partition (replication/owner/owners.h).

It checks the rules by which a replica needs no disk for its promises: a restarted one has no vote
until it has taken part in a new takeover, and a log is adopted only from enough of its own voters.

    owner_log.py [SEEDS]    the design on so many schedules, then each planted bug until it is found
"""
from __future__ import annotations

import random
import sys
from collections.abc import Callable
from dataclasses import dataclass, field, replace

# Each planted bug, and the first seed that found it: the search begins there.
BUGS = {"restart_accepts_old_epoch": 2375, "restart_keeps_its_vote": 2, "votes_of_any_log": 50,
        "repeats_in_a_new_log": 9, "longest_log_wins": 10, "deposed_owner_writes": 12}
Epoch = tuple[int, int]
Run = tuple[int, Epoch]  # a command, and the epoch in which it was computed
NONE: Epoch = (0, 0)


@dataclass(frozen=True)
class Log:
    origin: Epoch = NONE  # the epoch that began it; NONE: the replica has no vote
    epoch: Epoch = NONE
    runs: tuple[Run, ...] = ()


@dataclass
class Term:
    epoch: Epoch
    promises: dict[int, Log] = field(default_factory=dict)
    accepted: dict[int, int] = field(default_factory=dict)
    active: bool = False


class Node:
    def __init__(self, world: World, name: int) -> None:
        self.world, self.name, self.life = world, name, 0
        self.promised, self.log = NONE, Log()
        self.term: Term | None = None

    def restart(self) -> None:
        keeps = self.world.bug == "restart_keeps_its_vote"
        self.life, self.promised, self.term = self.life + 1, NONE, None
        self.log = Log(self.log.origin) if keeps else Log()

    def to_all(self, action: Callable[[Node], None]) -> None:
        for node in self.world.nodes:
            self.world.send(node, action)

    def take_over(self) -> None:
        term = Term((self.promised[0] + 1, self.world.rng.getrandbits(32)))
        self.promised, self.term = term.epoch, term
        term.promises[self.name] = self.log
        self.to_all(lambda to: to.promise(self, term))

    def promise(self, candidate: Node, term: Term) -> None:
        if term.epoch > self.promised:
            self.promised, self.term, log = term.epoch, None, self.log
            self.world.send(candidate, lambda _: candidate.promised_by(term, self.name, log))

    def promised_by(self, term: Term, name: int, log: Log) -> None:
        world = self.world
        term.promises[name] = log
        if term is not self.term or term.active or len(term.promises) < world.majority:
            return
        logs = list(term.promises.values())
        by_length = world.bug == "longest_log_wins"
        best = max(logs, key=lambda it: (len(it.runs) * by_length, it.epoch, len(it.runs)))
        votes = sum(it.origin == best.origin or (world.bug == "votes_of_any_log" and it.origin != NONE)
                    for it in logs)
        if best.origin == NONE or votes <= len(world.nodes) - world.majority:
            best = Log(term.epoch)
        term.active, self.log = True, replace(best, epoch=term.epoch)
        self.replicate()

    def replicate(self) -> None:
        term, log = self.term, self.log
        if term and term.active:
            term.accepted[self.name] = len(log.runs)
            self.to_all(lambda to: to.accept(self, term, log))

    def accept(self, owner: Node, term: Term, log: Log) -> None:
        bug = self.world.bug
        if bug == "restart_accepts_old_epoch" and self.promised < log.epoch:
            self.promised, self.term = log.epoch, None
        is_promised = log.epoch == self.promised or (bug == "deposed_owner_writes" and not self.term)
        if is_promised and (log.epoch != self.log.epoch or len(log.runs) > len(self.log.runs)):
            self.log = log
            self.world.send(owner, lambda _: owner.accepted_by(term, self.name, log))

    def accepted_by(self, term: Term, name: int, log: Log) -> None:
        term.accepted[name] = max(term.accepted.get(name, 0), len(log.runs))
        if sum(it >= len(log.runs) for it in term.accepted.values()) >= self.world.majority:
            self.world.commit(log)

    def run(self, command: int, epoch: Epoch) -> None:
        if self.term and self.term.active and self.term.epoch == epoch:
            if all(it[0] != command for it in self.log.runs):
                self.log = replace(self.log, runs=(*self.log.runs, (command, epoch)))
            self.replicate()


class World:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug = random.Random(seed), bug
        self.nodes = [Node(self, name) for name in range(self.rng.choice((2, 3, 3, 3, 4, 5)))]
        self.majority = len(self.nodes) // 2 + 1
        self.frames: list[tuple[Node, int, Callable[[Node], None]]] = []
        self.sent: dict[int, Epoch] = {}  # commands, and the origin of the log they were sent to
        self.histories: dict[Epoch, tuple[Run, ...]] = {}
        self.fault = ""

    def send(self, to: Node, action: Callable[[Node], None]) -> None:
        self.frames.append((to, to.life, action))  # a link ends with its process

    def deliver(self, _: Node) -> None:
        if self.frames:
            at = self.rng.randrange(len(self.frames))
            to, life, action = self.frames[at] if self.rng.random() < 0.05 else self.frames.pop(at)
            if to.life == life and self.rng.random() > 0.2:
                action(to)

    def client(self, node: Node) -> None:
        if not node.term or not node.term.active:
            return
        command = len(self.sent) - self.rng.choice((0, 0, 1, 2))
        epoch, origin = node.term.epoch, node.log.origin
        if self.sent.setdefault(max(command, 0), origin) == origin or self.bug == "repeats_in_a_new_log":
            self.send(node, lambda to: to.run(max(command, 0), epoch))

    def commit(self, log: Log) -> None:
        before = self.histories.get(log.origin, ())
        if before[: len(log.runs)] != log.runs[: len(before)]:
            self.fault = "one log has two histories"
        self.histories[log.origin] = max(before, log.runs, key=len)
        runs = {run for history in self.histories.values() for run in history}
        if len({command for command, _ in runs}) < len(runs):
            self.fault = "a command has run twice"

    def simulate(self) -> str:
        weights: dict[Callable[[Node], None], float] = {
            self.deliver: self.rng.choice((40, 80)), self.client: 12, Node.replicate: 2,
            Node.take_over: self.rng.choice((1, 3)), Node.restart: self.rng.choice((0, 0.5, 2))}
        for action in self.rng.choices(list(weights), list(weights.values()), k=600):
            action(self.rng.choice(self.nodes))
        return self.fault


def main(seeds: int) -> int:
    failures = [(seed, it) for seed in range(seeds) if (it := World(seed, "").simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5])
    for bug, first in BUGS.items():
        tried = range(first, first + 20000)
        found = next(((seed, it) for seed in tried if (it := World(seed, bug).simulate())), None)
        print(f"{bug:28}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 500))
