#!/usr/bin/env python3
"""Random schedules for the votes in a strict database (replication/owner/log/vote.h), and for how
its voters are elected (replication/owner/strict/election.h).

Frames are lost and delayed, power fails before syncs, disks are lost, and places change hands.
Each node has its own view of the home replicas, and any node may replace or remove any other.
Every owner must find each committed entry, in the log that it adopts or in its majority's rows,
and each version of the roster must be decided once.

    strict_votes.py [SEEDS]    the design on so many schedules, then each planted bug until it is found
"""
from __future__ import annotations

import random
import sys
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cache
from typing import NamedTuple

# Each planted bug, and the first seed that found it: the search begins there.
BUGS = {"accepted_before_sync": 30, "own_promise_not_synced": 15, "trimmed_before_sync": 462,
        "recovery_asks_one": 213, "recovery_skips_rows": 20, "log_stays_behind": 17,
        "giver_keeps_voting": 17, "voters_are_the_homes": 14, "minority_elects": 6,
        "proposal_is_dropped": 17}
NOBODY = -1
NONE, ELECTS, HELD = range(3)  # rights: to nothing, to decide on rosters, to vote on the log too
Entry = tuple[int, int]  # its index, and the epoch in which it was computed
Action = Callable[["Node"], None]


class Log(NamedTuple):
    epoch: int = 0
    last: int = 0
    entries: frozenset[Entry] = frozenset()


class Roster(NamedTuple):
    version: int = 0
    voters: tuple[int, ...] = ()
    giver: int = NOBODY  # it may pass its vote on,
    taker: int = NOBODY  # to this node


class View(NamedTuple):
    """Who holds the places, each with a version; and who has come for whom. It only grows."""
    places: tuple[tuple[int, int], ...]
    successors: frozenset[tuple[int, int]] = frozenset()

    def merge(self, other: View) -> View:
        return View(tuple(map(max, self.places, other.places)), self.successors | other.successors)

    def is_gone(self, node: int) -> bool:
        return any(gone == node for gone, _ in self.successors)

    def holder(self, place: int) -> int:
        node = self.places[place][1]
        while node != NOBODY and self.is_gone(node):
            node = max(by for gone, by in self.successors if gone == node)
        return node

    def give(self, place: int, node: int) -> View:
        places = list(self.places)
        places[place] = (places[place][0] + 1, node)
        return self._replace(places=tuple(places))


@cache
def homes_of(view: View) -> tuple[int, ...]:
    return tuple(sorted({view.holder(place) for place in range(len(view.places))} - {NOBODY}))


NO_LOG, NO_ROSTER = Log(), Roster()


@dataclass(frozen=True)
class State:
    view: View
    right: int = NONE
    promised: int = 0
    log: Log = NO_LOG
    rows: frozenset[Entry] = frozenset()
    roster: Roster = NO_ROSTER
    ballot: int = 0  # promised, for the next roster
    proposal: tuple[int, Roster] = (0, NO_ROSTER)  # accepted


@dataclass
class Term:
    epoch: int
    voters: tuple[int, ...]
    majority: int
    promises: dict[int, State] = field(default_factory=dict)
    accepted: dict[int, int] = field(default_factory=dict)
    stored: dict[int, frozenset[Entry]] = field(default_factory=dict)
    commit: int = 0
    step: str = "asks"  # then: syncs, serves


@dataclass
class Election:
    ballot: int
    homes: tuple[int, ...]
    wanted: Roster
    best: int = 0  # the ballot of `wanted`, if another node has proposed it
    is_proposed: bool = False
    answers: set[int] = field(default_factory=set)


class Node:
    def __init__(self, world: World, state: State) -> None:
        self.world, self.bug, self.state, self.disk = world, world.bug, state, state
        self.id, self.is_dead = len(world.nodes), False
        self.term: Term | None = None
        self.election: Election | None = None
        self.gift: object = None  # while its place is closing
        self.after_sync: list[Callable[[], None]] = []
        self.sources: dict[int, bool] = {}  # of its recovery: who has answered, and was compared
        world.nodes.append(self)

    def sync(self) -> None:
        self.disk, waiting, self.after_sync = self.state, self.after_sync, []
        for action in waiting:
            action()

    def lose_power(self) -> None:
        self.state, self.after_sync, self.sources = self.disk, [], {}
        self.term = self.election = self.gift = None

    def send(self, to: int, action: Action) -> None:
        self.world.frames.append((self.id, to, action))

    def send_synced(self, to: int, action: Action) -> None:
        self.after_sync.append(lambda: self.send(to, action))

    def change(self, log: Log = NO_LOG, promised: int = 0) -> None:
        self.state = replace(self.state, promised=max(self.state.promised, promised),
                             log=max(log, self.state.log, key=lambda it: it[:2]))
        if self.term and self.term.epoch < self.state.promised:
            self.term = None

    # ---- who counts

    def homes(self) -> tuple[int, ...]:
        return homes_of(self.state.view)

    def has_right(self, right: int) -> bool:
        is_there = self.id in self.homes() and not self.gift
        return self.state.right >= right and (is_there or self.bug == "giver_keeps_voting")

    def voters(self) -> tuple[int, ...]:
        return self.homes() if self.bug == "voters_are_the_homes" else self.state.roster.voters

    def seats(self) -> tuple[int, ...]:
        """The voters, as they are once a permitted move is done."""
        _, voters, giver, taker = self.state.roster
        if self.bug == "voters_are_the_homes":
            return self.homes()
        if giver in self.homes() or taker not in self.homes() or \
                (taker in voters and self.state.view.is_gone(giver)):
            return voters
        return tuple(sorted(set(voters) - {giver} | {taker}))

    def majority(self) -> int:
        return min(len(self.seats()), self.world.majority)

    # ---- the log

    def take_over(self) -> None:
        if not self.has_right(HELD):
            return
        epoch = (self.state.promised // 1000 + 1) * 1000 + self.world.rng.randrange(1000)
        voters = tuple(home for home in self.homes() if home in self.voters())
        term = self.term = Term(epoch, voters, self.majority())
        for voter in set(voters) - {self.id}:
            self.send(voter, lambda to: to.promise(self.id, term))
        self.try_to_win(term)

    def follows(self, leader: int) -> bool:
        return self.has_right(HELD) and leader in self.voters()

    def promise(self, candidate: int, term: Term) -> None:
        if self.follows(candidate) and term.epoch > self.state.promised:
            self.change(promised=term.epoch)
            state = self.state
            self.send_synced(candidate, lambda to: to.on_promise(term, self, state))

    def on_promise(self, term: Term, voter: Node, state: State) -> None:
        if term.step == "asks":
            term.promises[voter.id] = state
        if self.world.rng.random() < self.world.harshness / 2:
            self.world.wipe(voter)
        self.try_to_win(term)

    def try_to_win(self, term: Term) -> None:
        if self.term is not term or term.step != "asks" or \
                len(term.promises) + 1 < term.majority or self.state.promised >= term.epoch:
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
        states = [self.state, *term.promises.values()]
        best = max((state.log for state in states), key=lambda it: it[:2])
        term.step = "serves"
        self.world.found[term.epoch] = best.entries.union(*(state.rows for state in states))
        self.world.commit(term.epoch, set())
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
            self.accept(self.id, term, log, commit)
            for voter in set(term.voters) - {self.id}:
                self.send(voter, lambda to: to.accept(self.id, term, log, commit))

    def accept(self, owner: int, term: Term, log: Log, commit: int) -> None:
        if not self.follows(owner) or log.epoch < self.state.promised:
            return
        self.change(log, log.epoch)
        rows = self.state.rows | {entry for entry in log.entries if entry[0] <= commit}
        self.state = replace(self.state, rows=rows)
        self.send_synced(owner, lambda to: to.on_ack(term, self.id, log.last, rows))
        if self.bug == "accepted_before_sync":
            self.send(owner, lambda to: to.on_ack(term, self.id, log.last, frozenset()))
        if self.bug == "trimmed_before_sync":
            self.send(owner, lambda to: to.on_ack(term, self.id, 0, rows))

    def on_ack(self, term: Term, voter: int, last: int, stored: frozenset[Entry]) -> None:
        if self.term is not term:
            return
        term.accepted[voter] = max(last, term.accepted.get(voter, 0))
        term.stored[voter] = stored | term.stored.get(voter, frozenset())
        majority, log = term.majority, self.state.log
        reached = sorted([*term.accepted.values()] + [0] * majority)[-majority]
        term.commit = max(term.commit, min(reached, term.accepted.get(self.id, 0)))
        self.world.commit(term.epoch, {entry for entry in log.entries if entry[0] <= term.commit})
        settled = {entry for entry in term.stored.get(self.id, frozenset())
                   if sum(entry in rows for rows in term.stored.values()) >= majority}
        self.state = replace(self.state, log=log._replace(entries=log.entries - settled))

    # ---- electing the voters

    def learn(self, roster: Roster) -> None:
        old, right = self.state.roster, self.state.right
        if roster.version <= old.version:
            return
        if self.id not in roster.voters:
            right = NONE
        elif self.id == old.taker and self.id not in old.voters and right == ELECTS:
            right = HELD if roster.version == old.version + 1 else ELECTS
        self.state = replace(self.state, roster=roster, right=right, ballot=0,
                             proposal=(0, NO_ROSTER))
        self.term, self.election, self.sources = None, None, {}

    def merge(self, other: State) -> None:
        self.term = self.election = None
        self.learn(other.roster)
        self.change(other.log, other.promised)
        if other.roster == self.state.roster:
            self.state = replace(self.state, ballot=max(self.state.ballot, other.ballot),
                                 proposal=max(self.state.proposal, other.proposal))

    def elects(self) -> bool:
        return self.has_right(ELECTS) and self.id in self.seats()

    def elect(self, taker: int = NOBODY) -> None:
        roster, homes = self.state.roster, self.homes()
        if self.election and self.world.rng.random() < 0.7:
            return
        wanted = Roster(roster.version + 1, homes)
        if homes == roster.voters and roster.giver == NOBODY and taker != NOBODY:
            wanted = wanted._replace(giver=self.id, taker=taker)
        elif homes == roster.voters and not self.state.proposal[0] and \
                self.world.rng.random() < 0.95:
            return
        if self.elects():
            ballot = (self.state.ballot // 1000 + 1) * 1000 + self.id
            self.election = Election(ballot, homes, wanted)
            self.ask_electors(self.election)

    def ask_electors(self, election: Election) -> None:
        roster, proposal = self.state.roster, election.wanted if election.is_proposed else None
        self.on_ballot(self.id, election, roster, proposal)
        for home in set(election.homes) - {self.id}:
            self.send_synced(home, lambda to: to.on_ballot(self.id, election, roster, proposal))

    def on_ballot(self, asker: int, election: Election, roster: Roster,
                  proposal: Roster | None) -> None:
        self.learn(roster)
        if self.state.roster == roster and self.homes() == election.homes and \
                election.ballot >= self.state.ballot:
            self.state = replace(self.state, ballot=election.ballot, proposal=(
                election.ballot, proposal) if proposal else self.state.proposal)
        state, counts = self.state, self.elects() and self.homes() == election.homes
        self.send_synced(asker, lambda to: to.on_elector(election, self.id, state, counts))

    def on_elector(self, election: Election, elector: int, state: State, counts: bool) -> None:
        self.learn(state.roster)
        if self.election is not election or self.homes() != election.homes or not counts or \
                state.ballot != election.ballot or \
                (election.is_proposed and state.proposal[0] != election.ballot):
            return
        if state.proposal[0] > election.best and self.bug != "proposal_is_dropped":
            election.best, election.wanted = state.proposal
        election.answers.add(elector)
        if len(election.answers) < self.majority() - (self.bug == "minority_elects"):
            return
        if election.is_proposed:
            self.world.decide(election.wanted)
            self.learn(election.wanted)
            self.gossip()
            if election.wanted.giver == self.id:
                self.give_place()
        else:
            election.is_proposed, election.answers = True, set()
            self.ask_electors(election)

    # ---- getting a vote

    def may_recover(self) -> bool:
        _, voters, giver, taker = self.state.roster
        is_moving = self.id == giver or self.id not in voters and self.id == taker
        return self.id in self.seats() and set(self.seats()) <= set(self.homes()) and \
            (not is_moving or len(self.seats()) <= self.world.majority)

    def recover(self) -> None:
        if self.state.right == HELD or not self.may_recover():
            return
        others = [home for home in self.homes() if home != self.id]
        others = others[:1] if self.bug == "recovery_asks_one" else others
        sources, state = self.sources, self.state
        if all(sources.get(home) for home in others):
            self.state = replace(state, right=HELD if self.id in self.voters() else ELECTS)
            self.sources = {}
            return
        other = self.world.rng.choice(others)
        if other not in sources:
            self.send(other, lambda to: to.on_recover(self, state, sources))
        elif not sources[other] and not self.world.nodes[other].is_dead:
            sources[other] = True
            if self.bug != "recovery_skips_rows":
                self.state = replace(state, rows=state.rows | self.world.nodes[other].state.rows)

    def on_recover(self, asker: Node, known: State, sources: dict[int, bool]) -> None:
        if asker.sources is not sources or self.id in sources or \
                self.homes() != homes_of(known.view) or self.disk.roster != known.roster or \
                self.state.roster != known.roster:
            return
        self.term = self.election = None
        asker.merge(replace(self.state, log=self.disk.log))
        sources[self.id] = False

    # ---- places

    def hear(self, view: View, roster: Roster = NO_ROSTER) -> None:
        homes = self.homes()
        self.state = replace(self.state, view=self.state.view.merge(view))
        self.learn(roster)
        if self.homes() != homes:
            self.term, self.election, self.sources, self.gift = None, None, {}, None

    def gossip(self) -> None:
        view = self.state.view
        roster = self.world.rng.choice((NO_ROSTER, self.state.roster, self.state.roster))
        for other in self.world.living():
            if self.world.is_linked(self.id, other.id) and self.world.rng.random() < 0.5 and \
                    not other.state.view.is_gone(self.id):
                other.hear(view, roster)

    def give_place(self) -> None:
        """To a new node; or to another home replica, and then the place ends."""
        roster = self.state.roster
        if not self.has_right(HELD) or self.gift or self.id not in self.homes():
            return
        if roster.giver != self.id or self.state.proposal[0]:
            others = [home for home in self.homes() if home != self.id]
            ends = others and self.world.rng.random() < 0.2
            self.elect(self.world.rng.choice(others) if ends else self.world.spare_node(self))
            return
        self.sync()
        gift = self.gift = object()
        self.term = self.election = None
        state = replace(self.state, log=NO_LOG) if self.bug == "log_stays_behind" else self.state
        self.send(roster.taker, lambda to: to.on_give(self.id, gift, state))

    def on_give(self, giver: int, gift: object, state: State) -> None:
        if self.world.nodes[giver].gift is not gift:
            return
        self.merge(state)
        self.state = replace(self.state, rows=self.state.rows | state.rows)
        if self.id not in self.homes():
            is_permitted = self.state.roster == state.roster and self.id not in state.roster.voters
            self.state = replace(self.state, right=ELECTS if is_permitted else NONE)
        self.send_synced(giver, lambda to: to.on_given(gift, self.id))

    def on_given(self, gift: object, taker: int) -> None:
        view = self.state.view
        if self.gift is gift:
            place = [view.holder(place) for place in range(len(view.places))].index(self.id)
            self.hear(view.give(place, NOBODY if taker in self.homes() else taker))
            self.sync()

    def end_gift(self) -> None:
        self.gift = None

    def add_place(self) -> None:
        view = self.state.view
        free = [place for place in range(len(view.places)) if view.holder(place) == NOBODY]
        if free and self.homes()[:1] == (self.id,):
            self.hear(view.give(free[0], self.world.new_node(self)))
            self.sync()

    def replace_other(self) -> None:
        """Or removes it. The other one may be alive."""
        others = [home for home in self.homes() if home != self.id]
        dead = [home for home in others if self.world.nodes[home].is_dead]
        if dead or (others and self.world.rng.random() < self.world.rashness):
            gone = self.world.rng.choice(dead or others)
            by = NOBODY if self.world.rng.random() < 0.3 else self.world.new_node(self)
            self.hear(self.state.view._replace(successors=frozenset({(gone, by)})))
            self.sync()


class World:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug, self.fault = random.Random(seed), bug, ""
        places = self.rng.choice((3, 3, 3, 3, 5, 5, 2, 4, 1))
        count = self.rng.choice((places, places, self.rng.randint(1, places)))
        view = View(tuple((0, i if i < count else NOBODY) for i in range(places)))
        self.decided = {1: Roster(1, homes_of(view))}
        self.nodes: list[Node] = []
        for _ in range(count):
            Node(self, State(view, HELD, roster=self.decided[1]))
        self.majority = places // 2 + 1
        self.frames: list[tuple[int, int, Action]] = []
        self.harshness = self.rng.choice((0, 0, 0.4))  # how often a takeover itself meets a fault
        self.rashness = self.rng.choice((0, 0.05, 0.2))  # how often a living node is replaced
        self.cut: set[int] = set()  # frames between these and the others wait
        self.committed: dict[Entry, int] = {}  # with the first epoch that has
        self.found: dict[int, frozenset[Entry]] = {}  # by epoch: what its owner is sure to find

    def living(self) -> list[Node]:
        """The newest ones, and those that take themselves for home replicas."""
        return [node for node in self.nodes if not node.is_dead and
                (node.id >= len(self.nodes) - 3 or node.id in node.homes())] or self.nodes[-1:]

    def new_node(self, seed: Node) -> int:
        node = Node(self, State(seed.state.view))
        self.cut |= {node.id} if seed.id in self.cut else set()
        return node.id

    def spare_node(self, seed: Node) -> int:
        """One that has no place as far as it and `seed` know. It may have had one."""
        spare = [node.id for node in self.living() if self.is_linked(node.id, seed.id) and
                 node.id not in seed.homes() + node.homes() and not seed.state.view.is_gone(node.id)]
        return self.rng.choice(spare) if spare else self.new_node(seed)

    def is_linked(self, one: int, other: int) -> bool:
        return (one in self.cut) == (other in self.cut)

    def flush(self, _: Node) -> None:
        waiting = [node for node in self.nodes if node.after_sync and not node.is_dead]
        if waiting:
            self.rng.choice(waiting).sync()

    def deliver(self, _: Node) -> None:
        ready = [i for i, (sender, to, _action) in enumerate(self.frames) if self.is_linked(sender, to)]
        if ready:  # mostly a recent one, so that some are very late
            chosen = self.rng.choice(ready[-5:] if self.rng.random() < 0.9 else ready)
            sender, to, action = self.frames.pop(chosen)
            node = self.nodes[to]
            if self.rng.random() > 0.05 and not node.is_dead and \
                    not node.state.view.is_gone(sender):
                action(node)

    def partition(self, _: Node) -> None:
        living = [node.id for node in self.living()]
        self.cut = set(self.rng.sample(living, self.rng.randrange(len(living) // 2 + 1)))
        self.frames = self.frames[-30:]

    def lose_disk(self, node: Node) -> None:
        node.is_dead = len(node.homes()) > self.majority and \
            not any(self.nodes[home].is_dead for home in node.homes())

    def may_forget(self) -> bool:
        """One voter at a time may lose data and keep its name."""
        _, voters, giver, taker = self.decided[max(self.decided)]
        return len(voters) > 1 + (taker in voters) and all(
            not self.nodes[voter].is_dead and self.nodes[voter].disk.right == HELD and
            self.nodes[voter].state.right == HELD for voter in voters) and \
            (giver == NOBODY or not self.nodes[taker].is_dead)

    def wipe(self, node: Node) -> None:
        others = [other for other in self.living() if other is not node]
        if others and node.id in self.decided[max(self.decided)].voters and self.may_forget():
            node.disk = State(self.rng.choice(others).state.view)
            node.lose_power()

    def damage(self, node: Node) -> None:
        if node.id in self.decided[max(self.decided)].voters and self.may_forget():
            node.state = replace(node.state, right=ELECTS, rows=frozenset())
            node.term, node.gift, node.sources = None, None, {}
            node.sync()

    def decide(self, roster: Roster) -> None:
        if self.decided.setdefault(roster.version, roster) != roster:
            self.fault = "two rosters have one version"

    def commit(self, epoch: int, entries: set[Entry]) -> None:
        for entry in entries:
            self.committed[entry] = min(epoch, self.committed.get(entry, epoch))
        if any(entry not in found for entry, first in self.committed.items()
               for later, found in self.found.items() if later > first):
            self.fault = "an owner has missed a committed entry"

    def simulate(self) -> str:
        weights: dict[Action, float] = {
            self.deliver: 130, self.flush: self.rng.choice((20, 60)), Node.sync: 5, Node.gossip: 8,
            Node.compute: 15, Node.replicate: 4, Node.recover: 60, Node.elect: 8,
            Node.take_over: self.rng.choice((2, 4, 8)), Node.end_gift: 0.5, Node.replace_other: 3,
            Node.give_place: self.rng.choice((0, 4, 8))}
        for fault in (Node.lose_power, self.wipe, self.partition):
            weights[fault] = self.rng.choice((0, 1, 4))
        for fault in (self.lose_disk, self.damage, Node.add_place):
            weights[fault] = self.rng.choice((0, 0.5, 1.5))
        living = self.living()
        for step, action in enumerate(self.rng.choices(list(weights), list(weights.values()), k=2500)):
            living = self.living() if step % 20 == 0 else living
            node = self.rng.choice(living)
            if not node.is_dead:
                action(node)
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
    sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 100))
