#!/usr/bin/env python3
"""Random schedules for the log of one partition (replication/owner/owners.h).

It checks the rules by which a replica needs no disk for its promises: a restarted one has no vote
until it has taken part in a new takeover, and a log is adopted only from enough of its own voters.

The second part has several logs, and maps that say which keys share one (owner/sharing.h). Each node
has its own view of the map that is wanted, and leaves its old one at any moment. Of two acknowledged
commands on a key one must have seen the other, and no command may run twice.

The third part adds reads that pass open entries (owner/batches/passing.h) to the second. A read must
show all writes that were acknowledged, or shown to another read, before it began.

The fourth part has replies that overtake: those of such reads, and all behind a write which waits for
more copies than a majority (doc/internals/shared-logs.md). It takes from the first part that a takeover
keeps what is committed.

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
MAP_BUGS = {"serves_both_maps": 10, "repeats_in_a_new_map": 1, "new_owner_trusts_its_rows": 3}
READ_BUGS = {"any_read_passes": 44, "passes_an_open_write": 3, "passes_an_unstored_write": 3,
             "passes_with_five_replicas": 270, "passes_before_rows_are_compared": 5}
REPLY_BUGS = {"passes_before_commit": 0, "connection_is_overtaken": 0, "confirms_past_an_open_one": 0,
              "answered_passes_a_held_one": 0, "answered_stays_behind": 0, "answered_follows_a_read": 0}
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


# ---- shared logs, and the change of maps ---------------------------------------------------------

MAPS = ((0, 1), (2, 2), (2, 1))  # the log of each key


@dataclass(frozen=True)
class Write:
    command: int
    key: int
    epoch: Epoch
    saw: frozenset[int]  # the commands whose effects it was computed from


@dataclass(frozen=True)
class SharedLog:
    origin: Epoch = NONE
    epoch: Epoch = NONE
    writes: tuple[Write, ...] = ()


@dataclass
class MapTerm:
    map: int
    number: int  # of its log
    epoch: Epoch
    lives: list[int]  # of the members when it was proposed; no later one may join it
    promises: dict[int, SharedLog] = field(default_factory=dict)
    accepted: dict[int, int] = field(default_factory=dict)
    stored: dict[int, int] = field(default_factory=dict)
    active: bool = False


@dataclass
class Replica:
    """One log at one member."""

    promised: Epoch = NONE
    log: SharedLog = SharedLog()
    term: MapTerm | None = None


class Member:
    def __init__(self, cluster: Cluster, name: int) -> None:
        self.cluster, self.name, self.life = cluster, name, 0
        self.rows: list[frozenset[int]] = [frozenset(), frozenset()]  # on disk, like `wanted`
        self.map = self.wanted = self.highest = 0
        self.replicas = [Replica() for _ in range(3)]

    def restart(self) -> None:
        self.life, self.map, self.highest = self.life + 1, self.wanted, 0
        self.replicas = [Replica() for _ in self.replicas]

    def gossip(self) -> None:
        self.wanted = self.cluster.wanted

    def leave(self) -> None:
        if self.map == self.wanted:
            return
        self.map = self.wanted
        if self.cluster.bug != "serves_both_maps":
            self.replicas = [Replica((self.highest, 1 << 32)) for _ in self.replicas]

    def send(self, to: Member, term: MapTerm, action: Callable[[Member], None]) -> None:
        def arrive(at: Member) -> None:
            at.highest = max(at.highest, term.epoch[0])
            if at.map == term.map or self.cluster.bug == "serves_both_maps":
                action(at)
        if not self.cluster.is_cut(self, to):
            self.cluster.frames.append((to, to.life, arrive))

    def to_others(self, term: MapTerm, action: Callable[[Member], None]) -> None:
        for member in self.cluster.members:
            if member is not self:
                self.send(member, term, action)

    def owns(self, term: MapTerm) -> bool:
        return self.replicas[term.number].term is term

    def follows(self, term: MapTerm) -> bool:
        replica = self.replicas[term.number]
        return replica.promised == replica.log.epoch == term.epoch

    def take_over(self) -> None:
        self.highest += 1
        number = self.cluster.rng.choice(MAPS[self.map])
        term = MapTerm(self.map, number, (self.highest, self.cluster.rng.getrandbits(32)),
                       [it.life for it in self.cluster.members])
        replica = self.replicas[number]
        replica.promised, replica.term = term.epoch, term
        term.promises[self.name] = replica.log
        self.to_others(term, lambda to: to.promise(self, term))

    def promise(self, candidate: Member, term: MapTerm) -> None:
        replica = self.replicas[term.number]
        if term.epoch > replica.promised:
            replica.promised, replica.term, log = term.epoch, None, replica.log
            self.send(candidate, term, lambda _: candidate.promised_by(term, self.name, log))

    def promised_by(self, term: MapTerm, name: int, log: SharedLog) -> None:
        cluster = self.cluster
        term.promises[name] = log
        if not self.owns(term) or term.active or len(term.promises) < cluster.majority:
            return
        best = max(term.promises.values(), key=lambda it: (it.epoch, len(it.writes)))
        votes = sum(it.origin == best.origin for it in term.promises.values())
        if best.origin == NONE or votes <= len(cluster.members) - cluster.majority:
            best = SharedLog(term.epoch)
        term.active, self.replicas[term.number].log = True, replace(best, epoch=term.epoch)
        self.replicate(term)

    def replicate(self, term: MapTerm) -> None:
        log = self.replicas[term.number].log
        term.accepted[self.name] = len(log.writes)
        self.to_others(term, lambda to: to.accept(self, term, log))

    def accept(self, owner: Member, term: MapTerm, log: SharedLog) -> None:
        replica = self.replicas[term.number]
        if replica.promised < term.epoch and term.lives[self.name] == self.life:
            replica.promised, replica.term = term.epoch, None
        if replica.promised == term.epoch:
            if not self.follows(term) or len(log.writes) > len(replica.log.writes):
                replica.log = log
            self.send(owner, term, lambda _: owner.accepted_by(term, self.name, log))

    def has_majority(self, lengths: dict[int, int], name: int, log: SharedLog) -> bool:
        lengths[name] = max(lengths.get(name, 0), len(log.writes))
        return sum(it >= len(log.writes) for it in lengths.values()) >= self.cluster.majority

    def accepted_by(self, term: MapTerm, name: int, log: SharedLog) -> None:
        if self.owns(term) and self.has_majority(term.accepted, name, log) and log.writes:
            self.cluster.commit(log)
            self.store(self, term, log)
            self.to_others(term, lambda to: to.store(self, term, log))

    def store(self, owner: Member, term: MapTerm, log: SharedLog) -> None:
        if self.follows(term) and self.name not in self.cluster.stalled:
            for write in log.writes:
                self.rows[write.key] |= write.saw | {write.command}
            self.send(owner, term, lambda _: owner.stored_by(term, self.name, log))

    def stored_by(self, term: MapTerm, name: int, log: SharedLog) -> None:
        if self.owns(term) and self.has_majority(term.stored, name, log):
            self.cluster.acknowledge(log)

    def compare(self, term: MapTerm, command: int) -> None:
        """The command runs when a majority has shown its rows of the key."""
        shown: dict[int, frozenset[int]] = {self.name: frozenset()}

        def show(at: Member) -> None:
            if at.follows(term):
                row = at.rows[command % 2]
                at.send(self, term, lambda _: take(at.name, row))

        def take(name: int, row: frozenset[int]) -> None:
            shown[name] = frozenset() if self.cluster.bug == "new_owner_trusts_its_rows" else row
            if len(shown) >= self.cluster.majority and self.owns(term):
                self.run(term, command, frozenset().union(*shown.values()))

        self.to_others(term, show)

    def run(self, term: MapTerm, command: int, shown: frozenset[int]) -> None:
        replica, key = self.replicas[term.number], command % 2
        writes = replica.log.writes
        if all(it.command != command for it in writes):
            saw = shown.union(self.rows[key], *(it.saw | {it.command} for it in writes if it.key == key))
            replica.log = replace(replica.log, writes=(*writes, Write(command, key, term.epoch, saw)))
        self.replicate(term)


class Cluster:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug, self.wanted = random.Random(seed), bug, 0
        self.members = [Member(self, name) for name in range(self.rng.choice((2, 3, 3, 3, 3, 4, 5)))]
        self.majority = len(self.members) // 2 + 1
        self.frames: list[tuple[Member, int, Callable[[Member], None]]] = []
        self.paused: Member | None = None
        self.held: list[tuple[Member, int, Callable[[Member], None]]] = []  # frames for that one
        self.sent: dict[int, tuple[int, Epoch]] = {}  # commands, with the map and origin of their logs
        self.committed: dict[int, Write] = {}
        self.acknowledged: set[Write] = set()
        self.side: set[int] = set()  # members that are cut off from the others
        self.stalled: set[int] = set()  # members whose disks store nothing
        self.fault = ""

    def is_cut(self, one: Member, other: Member) -> bool:
        return (one.name in self.side) != (other.name in self.side)

    def deliver(self, _: Member) -> None:
        if self.frames:
            count = len(self.frames)  # most come soon, and a few very late
            at = self.rng.randrange(count if self.rng.random() < 0.1 else min(count, 6))
            to, life, action = self.frames[-1 - at] if self.rng.random() < 0.05 else self.frames.pop(-1 - at)
            if to is self.paused:
                self.held.append((to, life, action))
            elif to.life == life and self.rng.random() > 0.05:
                action(to)

    def pause(self, member: Member) -> None:
        """Or lets the one go on that is paused."""
        self.paused = None if self.paused else member
        self.frames, self.held = self.frames + self.held[::-1], []

    def change_map(self, _: Member) -> None:
        self.wanted = self.rng.randrange(len(MAPS))

    def client(self, member: Member) -> None:
        command = max(len(self.sent) - self.rng.choice((0, 0, 1, 2)), 0)
        replica = member.replicas[MAPS[member.map][command % 2]]
        term = replica.term
        if term and term.active:
            first_map, origin = self.sent.setdefault(command, (term.map, replica.log.origin))
            if origin == replica.log.origin or (self.bug == "repeats_in_a_new_map" and first_map != term.map):
                member.compare(term, command)

    def commit(self, log: SharedLog) -> None:
        if any(self.committed.setdefault(it.command, it) != it for it in log.writes):
            self.fault = "a command has run twice"

    def acknowledge(self, log: SharedLog) -> None:
        for new in set(log.writes) - self.acknowledged:
            if any(old.key == new.key and old.command not in new.saw and new.command not in old.saw
                   for old in self.acknowledged):
                self.fault = self.fault or "two writes of a key have missed each other"
            self.acknowledged.add(new)

    def simulate(self) -> str:
        weights: dict[Callable[[Member], None], float] = {
            self.deliver: 80, self.client: 12, Member.take_over: self.rng.choice((2, 4)),
            Member.restart: self.rng.choice((0, 0, 0.5)), self.change_map: self.rng.choice((0.5, 2)),
            Member.gossip: 8, Member.leave: 8, self.pause: self.rng.choice((0, 0.5))}
        for action in self.rng.choices(list(weights), list(weights.values()), k=1000):
            action(self.rng.choice([it for it in self.members if it is not self.paused]))
        return self.fault


# ---- reads without an entry ----------------------------------------------------------------------

class Reads(Cluster):
    def __init__(self, seed: int, bug: str) -> None:
        super().__init__(seed, bug)
        self.shown: list[set[int]] = [set(), set()]  # to reads, for each key
        self.compared: set[Epoch] = set()  # in which a majority has had the owner's rows

    def routes(self, sender: Member) -> list[tuple[Member, MapTerm]]:
        """The owners that a sender may believe in."""
        return [(member, it.term) for member in self.members for it in member.replicas
                if member is not sender and it.term and it.term.active and it.term.map == sender.map]

    def repair(self, member: Member) -> None:
        other = self.rng.choice([it for it in self.members if not self.is_cut(member, it)])
        member.rows = [ours | theirs for ours, theirs in zip(member.rows, other.rows)]
        other.rows = list(member.rows)

    def cut(self, _: Member) -> None:
        self.side = {it.name for it in self.members if self.rng.random() < 0.3}

    def stall(self, _: Member) -> None:
        self.stalled = {it.name for it in self.members if self.rng.random() < 0.3}

    def compare_rows(self, member: Member) -> None:
        for owner, term in self.routes(member):
            if sum(it.follows(term) and it.rows == owner.rows for it in self.members) >= self.majority:
                self.compared.add(term.epoch)

    def read(self, sender: Member) -> None:
        routes = [it for it in self.routes(sender) if sender.follows(it[1]) or self.bug == "any_read_passes"]
        if routes and (self.majority == 2 or self.bug == "passes_with_five_replicas"):
            owner, term = self.rng.choice(routes)
            key = self.rng.choice([key for key, number in enumerate(MAPS[term.map]) if number == term.number])
            due = self.shown[key] | {it.command for it in self.acknowledged if it.key == key}
            sender.send(owner, term, lambda _: self.try_to_pass(owner, term, key, due))

    def show(self, key: int, value: frozenset[int], due: set[int]) -> None:
        self.shown[key] |= value
        if not due <= value:
            self.fault = "a read has missed a write"

    def try_to_pass(self, owner: Member, term: MapTerm, key: int, due: set[int]) -> None:
        writes = owner.replicas[term.number].log.writes
        lengths = term.accepted if self.bug == "passes_an_unstored_write" else term.stored
        safe = sorted([*lengths.values(), *[0] * self.majority])[-self.majority]
        is_open = any(it.key == key for it in writes[safe:]) and self.bug != "passes_an_open_write"
        is_compared = term.epoch in self.compared or self.bug == "passes_before_rows_are_compared"
        if owner.owns(term) and is_compared and not is_open:
            self.show(key, owner.rows[key].union(it.command for it in writes if it.key == key), due)

    def simulate(self) -> str:
        weights: dict[Callable[[Member], None], float] = {
            self.deliver: 80, self.client: 5, self.read: 15, Member.take_over: self.rng.choice((1, 2)),
            Member.restart: self.rng.choice((0, 1)), self.cut: 0.7, self.stall: 0.5,
            self.repair: self.rng.choice((0.2, 1)), self.compare_rows: 8}
        for action in self.rng.choices(list(weights), list(weights.values()), k=1000):
            action(self.rng.choice([it for it in self.members if it is not self.paused]))
        return self.fault


# ---- replies out of order ------------------------------------------------------------------------

class Replies:
    """One sender's commands, with the ids 1 to COUNT. A result is the epoch that computed it."""

    COUNT = 8

    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug, self.fault = random.Random(seed), bug, ""
        self.open = list(range(1, self.COUNT + 1))
        connections = self.rng.choice((1, 3))
        self.connection = {it: self.rng.randrange(connections) for it in self.open}
        self.large_w = {it for it in self.open if self.rng.random() < 0.3}
        self.passing = {it for it in self.open if it not in self.large_w and self.rng.random() < 0.3}
        self.log: list[int] = []
        self.finished: dict[int, int] = {}
        self.epoch = self.committed = self.floor = 0
        self.loss = 0.3
        self.take_over()

    def take_over(self) -> None:
        del self.log[self.rng.randint(self.committed, len(self.log)):]
        self.epoch += 1
        self.results: dict[int, int] = {}  # at the sender
        self.unanswered: list[int] = []  # at the owner
        self.received = self.copied = self.answered = self.last_sent = 0

    def compute(self) -> None:
        if command := next((it for it in self.open if it > max(self.received, self.floor)), 0):
            self.received = command
            self.unanswered.append(command)
            self.log += [self.epoch] * (command - len(self.log))
            if command in self.passing:
                self.release(command, is_early=self.bug != "answered_follows_a_read")

    def commit(self) -> None:
        self.committed = min(self.committed + 1, len(self.log))

    def copy(self) -> None:
        self.copied = min(self.copied + 1, self.committed)

    def answer(self) -> None:
        for command in list(self.unanswered):
            is_early = command != self.unanswered[0]
            if command > self.committed and not (is_early and self.bug == "passes_before_commit"):
                return
            if command not in self.large_w or not (is_early or command > self.copied):
                self.release(command, is_early and self.bug != "answered_passes_a_held_one")

    def release(self, command: int, is_early: bool) -> None:
        self.unanswered.remove(command)
        self.last_sent = max(self.last_sent, command)
        if not is_early:
            self.answered = max(self.answered, command)
        if not self.unanswered and self.bug != "answered_stays_behind":
            self.answered = self.last_sent
        self.send(command)

    def send(self, command: int) -> None:
        if command in self.large_w and command > self.copied:
            self.fault = "a write is answered before it has its copies"
        if command > self.floor and self.rng.random() >= self.loss:
            self.results[command] = self.log[command - 1]
        waiting: set[int] = set()
        for it in list(self.open):
            if it in self.results and (self.connection[it] not in waiting or self.bug == "connection_is_overtaken"):
                self.open.remove(it)
                self.finished[it] = self.results[it]
            else:
                waiting.add(self.connection[it])

    def poll(self) -> None:
        is_rash = self.bug == "confirms_past_an_open_one"
        self.floor = max(self.finished, default=0) if is_rash or not self.open else self.open[0] - 1
        for command in [it for it in self.open if it <= self.answered]:
            self.send(command)

    def has_lost_a_write(self) -> bool:
        return any(self.log[it - 1:it] != [epoch] for it, epoch in self.finished.items() if it not in self.passing)

    def simulate(self) -> str:
        steps = [self.compute, self.commit, self.copy, self.answer, self.poll]
        for step in self.rng.choices([*steps, self.take_over], (8, 6, 2, 8, 2, 1), k=60):
            step()
            if self.has_lost_a_write():
                return "an acknowledged command is undone"
        self.loss = 0
        for step in steps * self.COUNT:
            step()
        order = sorted(self.finished, key=self.connection.__getitem__)
        if order != sorted(order, key=lambda it: (self.connection[it], it)):
            return "a connection's replies are out of order"
        return self.fault or ("a command is never answered" if self.open else "")


def check(model: type[World | Cluster | Replies], bugs: dict[str, int], seeds: int) -> bool:
    failures = [(seed, it) for seed in range(seeds) if (it := model(seed, "").simulate())]
    print(f"{len(failures)} of {seeds} schedules failed", *failures[:5])
    for bug, first in bugs.items():
        tried = range(first, first + 20000)
        found = next(((seed, it) for seed in tried if (it := model(seed, bug).simulate())), None)
        print(f"{bug:28}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return not failures


def main(seeds: int) -> int:
    results = [check(World, BUGS, seeds), check(Cluster, MAP_BUGS, seeds),
               check(Reads, READ_BUGS, seeds // 2), check(Replies, REPLY_BUGS, seeds)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 500))
