#!/usr/bin/env python3
"""A random-schedule model of one partition whose number of replicas changes.

The rule numbers are those of replication/rebalance/replica_change.h.

    changes.py [SEEDS]    the design on so many schedules, then each planted bug until it is found

Each node has its own view. Nodes join, are cut off and lose power, writes are late, places move,
and any node may order a change. From seed FULL on, nodes also leave and lose their disks, fallback
replicas take writes, and voters elect rosters. No quorum that a node could read may lack a write
that home replicas have acknowledged in its region, or in the strict database. One lost disk
may not take a write that two have acknowledged, unless its region was down to one replica since.

Taken as given, and one step each: a transfer, an exchange, a takeover, an election, and the
recovery of a vote. A write fails if its coordinator hears of other home replicas, or a disk is
lost. A rebuilt node knows of the places that its lost disk gave away. There is no time.
"""

from __future__ import annotations

import itertools
import random
import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import reduce
from operator import or_
from typing import NamedTuple

# The search for each begins at a seed that shows it.
BUGS = [
    "quorum_rises_late:7",
    "moves_at_once:23",
    "quorum_falls_at_once:2",
    "guest_has_a_small_quorum:10",
    "quiet_before_sync:1175",
    "quiet_beside_a_write:13",
    "compares_before_all_are_quiet:49",
    "grows_uncompared:5",
    "shrinks_uncompared:52",
    "log_is_not_settled:5",
    "compared_before_sync:67",
    "claim_outlives_a_move:260",
    "only_homes_are_awaited:607",
    "done_before_places_end:191",
    "place_ends_in_another_region:1078",
    "second_change_overtakes:3",
    "rebuild_trusts_the_new_w:10023",
    "roster_is_above_n:10104",
    "two_copies_end_at_one_node:10248",
    "hint_goes_to_a_former_home:10005",
]
FULL = 10000
ANNOUNCED, MOVING, DONE = range(3)
QUIET, COMPARED = 1, 2
REGION = (0, 0, 0, 0, 0, 0, 1, 1, 1)  # by node
STRICT = -1  # in the place of a region: all home replicas count
NOBODY, PLACES = -1, 8
Counts = tuple[int, ...]  # of replicas, by region; a cluster without regions has one
Action = Callable[["Node"], None]


class Change(NamedTuple):  # the higher one wins
    version: int
    step: int
    new: Counts
    old: Counts


class View(NamedTuple):  # what a node knows of the cluster; it is stored and told as a whole
    change: Change
    members: frozenset[int]
    ring: int  # which order the members have; it changes as their weights do
    places: tuple[tuple[int, int], ...]  # version and holder
    leaving: frozenset[int] = frozenset()
    left: frozenset[int] = frozenset()
    lost_disks: int = 0

    def merge(self, other: View) -> View:
        if self == other:
            return self
        places = tuple(max(pair) for pair in zip(self.places, other.places))
        left = self.left | other.left
        return View(
            max(self.change, other.change),
            (self.members | other.members) - left,
            max(self.ring, other.ring),
            places,
            self.leaving | other.leaving,
            left,
            max(self.lost_disks, other.lost_disks),
        )

    def held(self) -> frozenset[int]:
        return frozenset(place for place, (_, it) in enumerate(self.places) if it != NOBODY)

    def homes(self, region: int = STRICT) -> list[int]:
        return [it for _, it in self.places if it != NOBODY and region in (STRICT, REGION[it])]

    def with_holder(self, place: int, holder: int) -> View:
        return self._replace(
            places=(
                *self.places[:place],
                (self.places[place][0] + 1, holder),
                *self.places[place + 1 :],
            )
        )


@dataclass(eq=False)
class Write:
    bit: int
    region: int  # whose home replicas count
    homes: list[int]
    unasked: list[int]
    needed: int  # answers that are missing
    change: Change  # as it was when the write began
    pace: float
    answer: View | None = None  # on its way, behind its sender's news


def union(sets: Iterable[int]) -> int:
    return reduce(or_, sets, 0)


class Node:
    """Sets of writes are the bits of a number."""

    def __init__(self, world: World, name: int, view: View) -> None:
        self.world, self.bug, self.name, self.view, self.stored_view = (
            world,
            world.bug,
            name,
            view,
            view,
        )
        self.rows = self.synced_rows = self.log = (
            0  # a strict write is in logs first, and these are synced
        )
        self.has_vote = name in view.homes()
        self.roster = 0, view.held()  # its version, and the places that vote
        self.is_filling = False
        self.hints: list[tuple[int, int]] = []  # a write, and the node that it is owed to
        self.restart()

    def restart(self) -> None:
        self.view, self.rows = self.stored_view, self.synced_rows
        self.writes: list[Write] = []
        self.claims: dict[
            int, tuple[object, int]
        ] = {}  # by member: the state that it spoke of, and what it said
        self.compared: dict[int, object] = {}  # by home replica: in which state
        self.settled: object = None

    def sync(self) -> None:
        self.stored_view, self.synced_rows = self.view, self.rows

    def is_home(self) -> bool:
        return self.name in self.view.homes()

    def tables(self) -> list[Counts]:  # quorums suit both until the end
        _, step, new, old = self.view.change
        if step == DONE or (step == MOVING and self.bug == "quorum_falls_at_once"):
            return [new]
        return [old] if step == ANNOUNCED and self.bug == "quorum_rises_late" else [old, new]

    def n(self) -> int:
        return max(sum(it) for it in self.tables())

    def wanted(self) -> list[int]:
        _, step, new, old = self.view.change
        table = old if step == ANNOUNCED and self.bug != "moves_at_once" else new
        ring = [
            it
            for it in self.world.rings[self.view.ring]
            if it in self.view.members - self.view.leaving
        ]
        return [
            it
            for region, count in enumerate(table)
            for it in [it for it in ring if REGION[it] == region][:count]
        ]

    def quorum(self, is_strict: bool) -> tuple[int, list[int], int]:
        """Whose home replicas a request asks, these, and how many of them it needs."""
        own = REGION[self.name]
        region = STRICT if is_strict else own if self.view.homes(own) else 0
        counts = [(*table, 0)[own] for table in self.tables()]
        if (
            0 in counts and self.bug != "guest_has_a_small_quorum"
        ):  # it may be using those of the first region
            counts += [table[0] for table in self.tables()]
        homes = self.view.homes(region)
        return region, homes, min(len(homes), (self.n() if is_strict else max(counts)) // 2 + 1)

    # ---- rules 1 to 4: from one step to the next

    def state(self) -> object:
        return self.view.change if self.bug == "claim_outlives_a_move" else self.view

    def have_all_said(self, claim: int) -> bool:
        state, awaited = (
            self.state(),
            self.view.homes() if self.bug == "only_homes_are_awaited" else self.view.members,
        )
        return all(
            it in self.claims and self.claims[it][0] == state and self.claims[it][1] >= claim
            for it in awaited
        )

    def is_quiet(self) -> bool:
        change = self.view.change
        has_moved = (
            set(self.view.homes()) == set(self.wanted()) or self.bug == "done_before_places_end"
        )
        return (
            (self.stored_view == self.view or self.bug == "quiet_before_sync")
            and (
                all(it.change == change for it in self.writes) or self.bug == "quiet_beside_a_write"
            )
            and not self.is_filling
            and (self.has_roster() or self.bug == "roster_is_above_n")
            and (change.step == ANNOUNCED or has_moved)
        )

    def has_compared(self) -> bool:
        if (
            not self.is_home()
            or self.bug == ("grows_uncompared", "shrinks_uncompared")[self.view.change.step]
        ):
            return True
        return all(self.compared.get(it) == self.state() for it in self.view.homes()) and (
            self.synced_rows == self.rows or self.bug == "compared_before_sync"
        )

    def settle(self) -> None:
        """A strict barrier: what the logs of a majority have gets into the rows of a majority."""
        _, homes, needed = self.quorum(is_strict=True)
        voters = [
            it for it in self.world.in_reach(self, homes) if it.has_vote and it.view == self.view
        ]
        if len(voters) >= needed:
            voters = self.world.rng.sample(voters, needed)
            entries = union(it.log for it in voters)
            for voter in voters:
                voter.rows, voter.synced_rows = voter.rows | entries, voter.synced_rows | entries
            self.settled = self.state()

    def compare(self) -> None:
        if self.settled != self.state() and self.bug != "log_is_not_settled":
            return self.settle()
        for other in self.world.in_reach(self, self.view.homes()):
            if (
                other.view == self.view
                and not other.is_filling
                and self.compared.get(other.name) != self.state()
            ):
                self.rows |= other.rows
                self.compared[other.name] = self.state()

    def tick(self) -> None:
        change = self.view.change
        if change.step == DONE or not self.is_quiet():
            return
        if self.bug != "claim_outlives_a_move" or self.claims.get(self.name) != (change, COMPARED):
            all_are_quiet = self.have_all_said(QUIET)
            if self.is_home() and (all_are_quiet or self.bug == "compares_before_all_are_quiet"):
                self.compare()
            self.claims[self.name] = (
                self.state(),
                COMPARED if all_are_quiet and self.has_compared() else QUIET,
            )
        if self.have_all_said(COMPARED):
            self.view = self.view._replace(change=change._replace(step=change.step + 1))

    def listen(self) -> None:
        for other in self.world.in_reach(self, self.view.members):
            if self.world.rng.random() < self.world.gossip:
                self.view = self.view.merge(other.view)
                if other.name in other.claims:
                    self.claims[other.name] = other.claims[other.name]
        self.tick()

    def order(self) -> None:
        version, step, now, _ = self.view.change
        if step == DONE or self.bug == "second_change_overtakes":
            sizes = [sum(REGION[it] == region for it in self.view.members) for region in (0, 1)]
            counts = tuple(
                min(self.world.rng.choice(choices), size)
                for choices, size in zip(self.world.choices, sizes)
            )
            if counts != now:
                self.view = self.view._replace(change=Change(version + 1, ANNOUNCED, counts, now))

    def turn_round(self) -> None:
        """Rule 5. Quorums suit both tables already, wherever a place has moved."""
        version, step, new, old = self.view.change
        grows = all(a >= b for a, b in zip(new, old))
        if step != DONE and len(new) == len(old) and grows:
            self.view = self.view._replace(change=Change(version + 1, MOVING, old, new))

    # ---- transfers and requests

    def hand_over(self, place: int, holder: int, source: Node, taker: Node) -> None:
        if len(self.world.in_reach(self, {source.name, taker.name})) < len({source, taker}):
            return
        if self.view.merge(source.view).merge(taker.view) != self.view:
            return
        is_new = self.view.places[place][1] == NOBODY
        if (
            source.is_filling
            or taker.is_filling
            or not (is_new or (self.has_vote and self.has_roster()))
        ):
            return
        heirs = [taker]
        # Without lost disks the taker is enough.
        if holder == NOBODY and self.world.is_full and self.bug != "two_copies_end_at_one_node":
            near = [it for it in self.view.homes(REGION[self.name]) if it != self.name]
            heirs += [self.world.nodes[it] for it in near if taker.name in near]
            if any(it.is_filling or not self.world.in_reach(self, [it.name]) for it in heirs):
                return
        taker.roster = max(taker.roster, self.roster)
        if is_new and REGION[taker.name] != 0:
            self.world.check_regions()
        self.view = source.view = taker.view = self.view.with_holder(place, holder)
        for heir in heirs:
            heir.rows |= source.rows
        if not is_new:
            taker.log, taker.has_vote = taker.log | self.log, taker.has_vote or holder != NOBODY
            self.rows, self.log, self.has_vote = 0, 0, False
        for node in (self, source, *heirs):
            node.sync()
        if len(self.view.homes(REGION[self.name])) < 2:
            self.world.redundant = 0

    def move(self) -> None:
        """A holder passes its place on or ends it, and the first holder makes new ones (passage.h)."""
        nodes, wanted, holders = self.world.nodes, self.wanted(), [it for _, it in self.view.places]
        for region in self.world.rng.sample((0, 1), 2):
            homes = self.view.homes(region)
            extra = [it for it in homes if it not in wanted]
            missing = [it for it in wanted if REGION[it] == region and it not in homes]
            near = (
                []
                if self.bug == "place_ends_in_another_region"
                else [it for it in homes if it != self.name]
            )
            takers = (
                [it for it in homes if it in wanted]
                + near
                + [it for it in self.view.homes() if it in wanted]
            )
            if self.name in extra[: len(missing)]:
                taker = missing[extra.index(self.name)]
                return self.hand_over(holders.index(self.name), taker, self, nodes[taker])
            if self.name in extra[:1] and takers:
                return self.hand_over(holders.index(self.name), NOBODY, self, nodes[takers[0]])
            if (
                self.name == self.view.homes()[0]
                and len(missing) > len(extra)
                and len(self.view.homes()) < self.n()
            ):
                return self.hand_over(
                    holders.index(NOBODY),
                    missing[-1],
                    nodes[(*homes, self.name)[0]],
                    nodes[missing[-1]],
                )

    def recover_vote(self) -> None:
        homes = self.world.in_reach(self, self.view.homes())
        if (
            self.is_home()
            and not self.has_vote
            and [it.name for it in homes if it.view == self.view] == self.view.homes()
        ):
            self.rows |= union(it.rows for it in homes) & self.world.strict_writes
            self.log, self.has_vote = union(it.log for it in homes), True
            self.sync()

    def write(self) -> None:
        if len(self.writes) < 3:
            bit, is_strict = 1 << next(self.world.numbers), self.world.rng.random() < 0.3
            region, homes, needed = self.quorum(is_strict)
            unasked, pace = (
                self.world.rng.sample(homes, len(homes)),
                self.world.rng.choice(self.world.paces),
            )
            self.world.redundant |= bit * (needed > 1 and not is_strict)
            self.world.strict_writes |= bit * is_strict
            self.writes.append(Write(bit, region, homes, unasked, needed, self.view.change, pace))

    def go_on(self) -> None:
        for write in [it for it in self.writes if self.world.rng.random() < it.pace]:
            while write in self.writes and self.world.rng.random() < 0.9:
                self.advance(write)

    def advance(self, write: Write) -> None:
        """Counts an answer, or reaches one more home replica. Those that the write does not need never get it."""
        if write.answer:
            self.view, write.answer, write.needed = (
                self.view.merge(write.answer),
                None,
                write.needed - 1,
            )
        else:
            for home in self.world.in_reach(self, [write.unasked.pop()]):
                home.take(write)
        has_moved = write.homes != self.view.homes(write.region)
        if not write.needed and not has_moved:
            self.world.acknowledged[write.region] |= write.bit
        if not write.needed or has_moved or not (write.answer or write.unasked):
            self.writes.remove(write)

    def take(self, write: Write) -> None:
        if self.is_filling:
            return
        if self.is_home() and write.region != STRICT:
            self.rows, self.synced_rows = self.rows | write.bit, self.synced_rows | write.bit
            write.answer = self.view
        elif self.has_vote:
            self.log |= write.bit
            write.answer = self.view

    def read(self) -> None:
        """Tries every quorum whose answers this node would count."""
        for is_strict in (False, True):
            region, homes, needed = self.quorum(is_strict)
            willing = [
                it
                for it in map(self.world.nodes.__getitem__, homes)
                if it.is_home() and not it.is_filling and (it.has_vote or not is_strict)
            ]
            copies = [
                it.rows | it.log
                for it in willing
                if self.view.merge(it.view).homes(region) == homes
            ]
            if any(
                self.world.acknowledged[region] & ~union(some)
                for some in itertools.combinations(copies, needed)
            ):
                self.world.fault = (
                    "a strict read misses a write" if is_strict else "a read misses a write"
                )

    # ---- rosters, lost disks, fallback replicas, leaving

    def has_roster(self) -> bool:
        return not (self.world.is_full and self.is_home()) or self.roster[1] == self.view.held()

    def elect(self) -> None:
        """Only the majority that elects a roster learns of it at once."""
        version, places = self.roster
        majority = self.n() // 2 + 1
        if self.has_roster() or not self.has_vote:
            return
        if len(places) >= 2 * majority:
            self.world.fault = "two majorities of a roster need not meet"
        if len(self.view.held()) == 3 and self.world.rng.random() >= self.world.election_pace:
            return
        names = [self.view.places[it][1] for it in sorted(places & self.view.held())]
        homes = [it for it in self.world.in_reach(self, self.view.homes()) if it.view == self.view]
        willing = [it for it in homes if it.name in names and it.roster[0] <= version]
        needed = min(len(names), majority)
        if not names or len(willing) < needed:
            self.roster = max(it.roster for it in homes)
            return
        if self.world.rosters.setdefault(version + 1, self.view.held()) != self.view.held():
            self.world.fault = "a roster is decided twice"
        for node in (self, *self.world.rng.sample(willing, needed)):
            node.roster = version + 1, self.view.held()
            node.sync()

    def lose_disk(self) -> None:
        """One at a time."""
        world, nodes = self.world, self.world.nodes.values()
        if not self.is_home() or any(
            it.is_filling or it.hints or it.has_vote != it.is_home() for it in nodes
        ):
            return
        others = union(it.synced_rows for it in nodes if it is not self)
        if union(world.acknowledged.values()) & world.redundant & ~others:
            world.fault = "one lost disk takes a write"
        world.redundant &= ~self.rows
        self.rows, self.log, self.has_vote, self.is_filling = 0, 0, False, True
        for region in (STRICT, REGION[self.name]):
            mates = [it for it in nodes if it.is_home() and region in (STRICT, REGION[it.name])]
            world.acknowledged[region] &= union(
                it.synced_rows | it.log for it in mates if it is not self
            )
        self.view = self.view._replace(lost_disks=1 + max(it.view.lost_disks for it in nodes))
        self.sync()
        self.restart()
        kept = union(it.synced_rows | it.log for it in nodes)
        world.sloppy &= kept
        world.acknowledged = {region: it & kept for region, it in world.acknowledged.items()}
        for node in nodes:
            node.writes = []

    def rebuild(self) -> None:
        if not self.is_filling:
            return
        _, homes, w = self.quorum(is_strict=False)
        if self.view.change.step != DONE and self.bug != "rebuild_trusts_the_new_w":
            w = min(w, 2)
        sources = [
            it for it in self.world.in_reach(self, homes) if it.view == self.view and it is not self
        ]
        needed = min(len(homes) - w + 1, len(homes) - 1)
        if len(sources) < needed:
            return
        self.rows |= union(it.rows for it in self.world.rng.sample(sources, needed))
        self.is_filling = False
        self.sync()
        for bit in range(
            self.world.acknowledged[0].bit_length() if 0 in map(REGION.__getitem__, homes) else 0
        ):
            copies = sum(self.world.nodes[it].rows >> bit & 1 for it in homes)
            if self.world.acknowledged[0] >> bit & 1 and copies < min(2, w):
                self.world.fault = "after a rebuild a write has one copy"

    def write_to_fallback(self) -> None:
        """No read has to see it, but it must not be lost."""
        if not self.is_home():
            bit = 1 << next(self.world.numbers)
            self.hints.append((bit, self.world.rng.choice(self.view.homes())))
            self.world.sloppy |= bit

    def deliver_hints(self) -> None:
        for bit, name in list(self.hints):
            is_blind = self.bug == "hint_goes_to_a_former_home"
            targets = [name] if name in self.view.homes() or is_blind else self.view.homes()[:1]
            for home in self.world.in_reach(self, targets):
                if home.is_home() or is_blind:
                    home.rows, home.synced_rows = home.rows | bit, home.synced_rows | bit
                    self.hints.remove((bit, name))

    def leave(self) -> None:
        """Its place ends if too few members stay."""
        is_first = not any(it.view.leaving for it in self.world.nodes.values())
        if is_first and REGION[self.name] == 0:
            self.view = self.view._replace(leaving=frozenset({self.name}))
            self.sync()

    def end_leaving(self) -> None:
        """It is gone once it holds nothing and all know that. One member hears of it first."""
        nodes = self.world.nodes
        if (
            self.name in self.view.leaving
            and not self.is_home()
            and not self.hints
            and all(it.stored_view == self.view for it in nodes.values())
        ):
            self.view = self.view._replace(
                members=self.view.members - {self.name}, left=self.view.leaving
            )
            witness = nodes[min(self.view.members)]
            witness.view = witness.view.merge(self.view)
            witness.sync()
            self.world.gone.add(self.name)


class World:
    def __init__(self, seed: int, bug: str) -> None:
        self.rng, self.bug, self.fault, self.numbers = (
            random.Random(seed),
            bug,
            "",
            itertools.count(),
        )
        self.rings = [self.rng.sample(range(len(REGION)), len(REGION))]
        size = self.rng.choice((3, 5, 5, 5, 5))
        choices: list[Counts] = [
            self.rng.choice(((3, 5), (3, 5), (1, 2, 3, 4, 5))),
            (0, 0, 1, 3, 3),
        ]  # of counts, by region
        self.choices = choices[: self.rng.choice((1, 1, 2))]
        founders = [it for it in self.rings[0] if it < size]
        n = min(self.rng.choice(self.choices[0]), len(founders))
        places = tuple((0, it) for it in founders[:n] + [NOBODY] * (PLACES - n))
        far = (
            [6, 7, 8] if len(self.choices) > 1 and self.rng.random() < 0.7 else []
        )  # the first region has its name already
        counts = (n, 0) if far else (n,)
        view = View(Change(0, DONE, counts, counts), frozenset(founders + far), 0, places)
        self.nodes = {it: Node(self, it, view) for it in founders + far}
        self.acknowledged, self.strict_writes = dict.fromkeys((STRICT, 0, 1), 0), 0
        self.redundant = 0  # the writes that must outlive one lost disk
        self.cut: set[int] = set()
        self.is_full, self.sloppy = seed >= FULL, 0
        self.election_pace = 0.02 if seed % 3 == 0 else 1.0  # of the one that leaves three voters
        self.gone: set[int] = set()
        self.rosters: dict[int, frozenset[int]] = {}  # by version
        self.frail = (
            NOBODY if seed % 5 else founders[-1]
        )  # its disk is slow, and its power fails most
        self.gossip = self.rng.choice((0.5, 1.0))
        self.paces = self.rng.choice(((1.0,), (1.0, 0.3), (1.0, 0.1)))

    def living(self) -> list[Node]:
        return [it for it in self.nodes.values() if it.name not in self.gone]

    def in_reach(self, node: Node, names: Iterable[int]) -> list[Node]:
        return [self.nodes[it] for it in names if (it in self.cut) == (node.name in self.cut)]

    def partition(self, _: Node) -> None:
        self.cut = set(self.rng.sample(sorted(self.nodes), self.rng.choice((1, 2))))

    def heal(self, _: Node) -> None:
        self.cut = set()

    def join(self, member: Node) -> None:
        """A far node is let in only by a member that has regions."""
        fresh = [
            it
            for it in self.rings[0]
            if it not in self.nodes and REGION[it] < len(member.view.change.new)
        ]
        if fresh:
            member.view = member.view._replace(members=member.view.members | {fresh[0]})
            member.sync()
            self.nodes[fresh[0]] = Node(self, fresh[0], member.view)

    def reweigh(self, node: Node) -> None:
        node.view = node.view._replace(ring=len(self.rings))
        self.rings.append(self.rng.sample(range(len(REGION)), len(REGION)))

    def sync(self, node: Node) -> None:
        if node.name != self.frail or self.rng.random() < 0.03:
            node.sync()

    def fail_power(self, node: Node) -> None:
        node = node if self.frail in self.gone else self.nodes.get(self.frail, node)
        node.restart()
        node.write()

    def check_regions(self) -> None:
        if any(len(it.stored_view.change.new) == 1 for it in self.living()):
            self.fault = "a node without regions may fold a counter beside a far replica"

    def disturb(self, steps: int) -> None:
        weights: dict[Action, float] = {
            Node.listen: 10,
            Node.recover_vote: 3,
            Node.read: 1,
            Node.go_on: 4,
            self.heal: 0.3,
        }
        rare: dict[Action, float] = {
            self.sync: 6,
            Node.move: 5,
            Node.write: 1,
            Node.order: 1,
            self.join: 0.05,
        }
        faults: dict[Action, float] = {
            self.fail_power: 0.2,
            self.partition: 0.05,
            self.reweigh: 0.02,
        }
        if self.is_full:
            rare |= {Node.elect: 4, Node.rebuild: 4, Node.deliver_hints: 0.5, Node.end_leaving: 2}
            faults |= {Node.lose_disk: 0.1, Node.write_to_fallback: 0.2, Node.leave: 0.1}
            faults |= {Node.turn_round: 0.05}
        weights |= {action: it * self.rng.choice((0.3, 1, 3)) for action, it in rare.items()}
        weights |= {action: it * self.rng.choice((0, 1, 4)) for action, it in faults.items()}
        for action in self.rng.choices(
            list(weights), list(weights.values()), k=steps * len(self.nodes)
        ):
            action(self.rng.choice(self.living()))
            if self.fault:
                return

    def finishes(self) -> bool:
        """Without faults the change ends, and the wanted nodes are the home replicas."""
        self.cut, self.gossip, self.election_pace = set(), 1.0, 1.0
        for node in self.nodes.values():
            node.writes = []
        for _ in range(60):
            for action in (
                Node.listen,
                Node.sync,
                Node.move,
                Node.recover_vote,
                Node.elect,
                Node.rebuild,
                Node.deliver_hints,
                Node.end_leaving,
                Node.read,
            ):
                for node in self.living():
                    action(node)
            views = {it.view for it in self.living()}
            if (
                len(views) == 1
                and not any(it.hints for it in self.living())
                and node.view.change.step == DONE
                and set(node.view.homes()) == set(node.wanted())
            ):
                return True
        return False


def run(seed: int, bug: str = "") -> str:
    """What went wrong in one schedule; empty if nothing did."""
    world = World(seed, bug)
    world.disturb(500)
    if world.fault or not world.finishes():
        return world.fault or "the change does not end"
    kept = union(it.rows | it.log for it in world.nodes.values() if it.is_home())
    return (
        "a write is lost"
        if (union(world.acknowledged.values()) | world.sloppy) & ~kept
        else world.fault
    )


def main(args: list[str]) -> int:
    seeds = range(FULL, FULL + (int(args[0]) if args else 40))
    failures = [(seed, why) for seed in seeds if (why := run(seed))]
    print(f"{len(failures)} of {len(seeds)} schedules failed", *failures[:5])
    for bug, _, first in (it.partition(":") for it in BUGS):
        seeds = range(int(first or 1), int(first or 1) + 500)
        found = next(((seed, why) for seed in seeds if (why := run(seed, bug))), None)
        print(f"{bug:30}", found or "NOT FOUND", flush=True)
        failures += [] if found else [(0, bug)]
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
