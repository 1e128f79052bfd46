#!/usr/bin/python3
"""Runs applications of Redis, unchanged, against three nodes. See README.md beside this file.

Prints a line for each scenario and round, then "N passed, N failed". Exits with 1 if any failed.
"""
import argparse
import functools
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
import faults
from move import run_move
from nodes import HOST, Nodes
from outages import run_outages
from rights import user_lines

HERE = Path(__file__).resolve().parent
NODE_MODULES = HERE.parent.parent / "build/apps/node_modules"
NEWER_PYTHON = HERE.parent.parent / "build/queues/bin/python"  # with a newer Celery and RQ
# Debian's own Python and Ruby, which find Debian's packages.
PROGRAMS = {".mjs": "node", ".py": "/usr/bin/python3", ".php": "php", ".rb": "/usr/bin/ruby"}
SHARED = ("scenario", "rooms", "queues")  # files that scenarios import
AT_A_TIME = 3
KILL_EVERY_SECONDS = 10
DOWN_SECONDS = 3
STEADY_SECONDS = 3 * KILL_EVERY_SECONDS + 2  # each node dies once
MOST_SECONDS = 70  # for one scenario
OUTAGE_SECONDS = 300
BACKLOG_SECONDS = 900
OWN_ROUNDS = ("moving", "faults", "outages", "vanishing")  # these run no scenarios


@dataclass
class Layout:
    """A way to give an application a database that is whole."""
    standalone: bool
    database: int


LAYOUTS = {"standalone": Layout(True, 0), "database-1": Layout(False, 1)}


def find_scenarios(folder: Path) -> dict[str, Path]:
    return {file.stem: file for file in sorted(folder.glob("*/*"))
            if file.suffix in PROGRAMS and file.stem not in SHARED}


def is_steady(file: Path) -> bool:
    """Such a scenario works for a given time, and reconnects when its node dies."""
    return file.stem.startswith("steady-")


def has_backlog(file: Path) -> bool:
    """Such a scenario takes minutes and gigabytes, so it runs once, and on nodes of its own."""
    return file.stem.startswith("backlog-")


def run_scenario(file: Path, port: int, database: int, *more: str, program: str = "",
                 seconds: int = MOST_SECONDS) -> str:
    """Returns its verdict: "ok NAME" or "FAIL NAME: reason"."""
    command = [program or PROGRAMS[file.suffix], str(file), HOST, str(port), str(database), *more]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", start_new_session=True) as process:
        try:
            output = process.communicate(timeout=seconds)[0]
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)  # with the workers that it has started
            return f"FAIL {file.stem}: it did not end within {seconds} s"
    verdict = f"{'ok' if process.returncode == 0 else 'FAIL'} {file.stem}"
    lines = [line for line in output.splitlines() if line.startswith(verdict)]
    if lines:
        return lines[-1]
    return f"FAIL {file.stem}: exit status {process.returncode}: {' '.join(output[-250:].split())}"


def calm_round(ports: list[int], database: int, files: list[Path]) -> list[str]:
    with ThreadPoolExecutor(AT_A_TIME) as pool:
        runs = [pool.submit(run_scenario, file, ports[i % len(ports)], database)
                for i, file in enumerate(files)]
    return [run.result() for run in runs]


class KillingRound:
    """Runs scenarios while one node after the other is killed and started again."""

    def __init__(self, nodes: Nodes, database: int) -> None:
        self.nodes = nodes
        self.database = database
        self.kills = 0

    def run_short(self, file: Path) -> str:
        """These don't reconnect, so they get the node that is up and is not the next to die."""
        kills = self.kills
        verdict = run_scenario(file, self.nodes.ports[(kills + 1) % 3], self.database)
        # A write that is in flight at a node that dies is answered -UNKNOWN, and they don't retry.
        why = ("took until its own node was killed" if self.kills > kills + 1 else
               "got -UNKNOWN when a node was killed" if self.kills > kills and "UNKNOWN" in verdict
               else None)
        if verdict.startswith("FAIL") and why:
            again = run_scenario(file, self.nodes.ports[(self.kills + 1) % 3], self.database)
            return f"{again} (second run: the first {why})"
        return verdict

    def kill_until_done(self, runs: list[Future[str]]) -> None:
        next_kill = time.monotonic() + KILL_EVERY_SECONDS / 2
        while not all(run.done() for run in runs):
            if time.monotonic() < next_kill:
                time.sleep(0.1)
                continue
            next_kill = time.monotonic() + KILL_EVERY_SECONDS
            victim = self.kills % 3
            self.kills += 1
            self.nodes.kill(victim)
            time.sleep(DOWN_SECONDS)
            self.nodes.start(victim)
            self.nodes.wait_until_all_serve()

    def run(self, files: list[Path]) -> list[str]:
        with ThreadPoolExecutor(AT_A_TIME) as short, ThreadPoolExecutor() as steady:
            runs = [steady.submit(run_scenario, file, self.nodes.ports[i % 3], self.database,
                                  str(STEADY_SECONDS))
                    if is_steady(file) else short.submit(self.run_short, file)
                    for i, file in enumerate(files)]
            self.kill_until_done(runs)
        return [run.result() for run in runs]


def faults_round(nodes: Nodes, database: int, file: Path) -> list[str]:
    verdicts = []
    nodes.found_cluster()  # an application that starts slowly would meet the first fault
    with ThreadPoolExecutor(1) as pool:
        for victim in range(3):
            run = pool.submit(run_scenario, file, nodes.ports[(victim + 1) % 3], database,
                              str(faults.SECONDS))
            faults.inflict_faults(nodes, victim)
            verdicts.append(run.result())
    if any(verdict.startswith("FAIL") for verdict in verdicts):
        print(nodes.logs())
    return verdicts


def outages_round(server: Path, work: Path) -> list[str]:
    folder = work / "outages"
    programs = {"outage_bullmq.mjs": "node"}
    if NEWER_PYTHON.exists():
        programs |= {"outage_celery.py": str(NEWER_PYTHON), "outage_rq.py": str(NEWER_PYTHON)}
    else:
        print("skipped: Celery and RQ in outages, because scripts/deps --apps has found no micromamba")

    def run(name: str, port: int) -> str:
        return run_scenario(work / "apps" / name, port, 0, str(folder), program=programs[name],
                            seconds=OUTAGE_SECONDS)

    return run_outages(server, folder, [functools.partial(run, name) for name in programs])


def vanishing_round(server: Path, work: Path) -> list[str]:
    unshare = ["unshare", "--net", "--map-root-user"]
    if subprocess.run([*unshare, "true"], check=False).returncode != 0:
        print("skipped: a machine that vanishes, because no network namespace can be made here")
        return []
    run = subprocess.run([*unshare, str(work / "apps/vanish.py"), str(server), str(work / "vanishing")],
                         stdout=subprocess.PIPE, text=True, check=False)
    return run.stdout.splitlines() if run.returncode == 0 else [f"FAIL vanish: exit status {run.returncode}"]


def make_nodes(options: argparse.Namespace, folder: Path, layout: Layout, relayed: bool = False) -> Nodes:
    server = options.server.resolve()
    return Nodes(server, folder, user_lines(server), relayed, layout.standalone)


def backlog_round(options: argparse.Namespace, work: Path, files: list[Path]) -> list[str]:
    layout = LAYOUTS[options.layout or "standalone"]
    verdicts = []
    for file in files:
        folder = work / file.stem
        with make_nodes(options, folder, layout) as nodes:
            verdicts.append(run_scenario(file, nodes.ports[0], layout.database, str(options.backlog),
                                         seconds=BACKLOG_SECONDS))
            if verdicts[-1].startswith("FAIL"):
                print(nodes.logs())
        shutil.rmtree(folder)
    return verdicts


def report(title: str, verdicts: list[str]) -> list[str]:
    print(f"== {title}", *verdicts, sep="\n", flush=True)
    return verdicts


def run_layout(name: str, options: argparse.Namespace, work: Path, files: list[Path]) -> list[str]:
    layout = LAYOUTS[name]
    verdicts = []
    if options.round == "moving" or not (options.round or options.names):
        folder = work / f"{name}-moving"
        with make_nodes(options, folder, layout) as nodes:
            verdict = run_move(nodes, layout.database, work / "apps/move-bullmq.mjs", folder)
        verdicts += report(f"{name}, moving in", [verdict])
    if options.round == "faults" or not (options.round or options.names):
        folder = work / f"{name}-faults"
        with make_nodes(options, folder, layout, relayed=True) as nodes:
            lines = faults_round(nodes, layout.database, work / "apps/faults-bullmq.mjs")
        verdicts += report(f"{name}, each node paused, cut off and killed", lines)
    if layout.standalone and (options.round == "outages" or not (options.round or options.names)):
        verdicts += report("outages behind HAProxy", outages_round(options.server.resolve(), work))
    if layout.standalone and (options.round == "vanishing" or not (options.round or options.names)):
        verdicts += report("the master vanishes", vanishing_round(options.server.resolve(), work))
    if options.round in OWN_ROUNDS or options.round == "backlog" or not files:
        return verdicts
    with make_nodes(options, work / name, layout) as nodes:
        if options.round != "killing":
            verdicts += report(name, calm_round(nodes.ports, layout.database, files))
        if options.round != "calm":
            killing = KillingRound(nodes, layout.database)
            lines = killing.run(files)
            verdicts += report(f"{name}, nodes killed: {killing.kills}", lines)
        if any(verdict.startswith("FAIL") for verdict in verdicts):
            print(nodes.logs())
    return verdicts


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", type=Path, help="the program redynamo-server")
    parser.add_argument("names", nargs="*", metavar="scenario", help="default: all")
    parser.add_argument("--layout", choices=LAYOUTS, help="default: both")
    parser.add_argument("--round", choices=["calm", "killing", "backlog", *OWN_ROUNDS],
                        help="default: all")
    parser.add_argument("--backlog", type=int, default=100_000, metavar="JOBS",
                        help="of the scenarios named backlog-*; default: %(default)s")
    options = parser.parse_intermixed_args()
    known = find_scenarios(HERE)
    for name in options.names:
        if name not in known:
            parser.error(f"there is no scenario {name}. There are: {', '.join(known)}")
    if not os.access(options.server, os.X_OK):
        parser.error(f"{options.server} is not a program")
    if not NODE_MODULES.is_dir():
        parser.error("the applications are not installed: run scripts/deps --apps")
    return options


def main() -> int:
    options = parse_options()
    verdicts = []
    with tempfile.TemporaryDirectory(prefix="redynamo-apps-") as folder:
        work = Path(folder)
        # A copy, since Node.js looks for packages only in the folders above a script.
        shutil.copytree(HERE, work / "apps")
        (work / "node_modules").symlink_to(NODE_MODULES)
        scenarios = find_scenarios(work / "apps")
        files = [scenarios[name] for name in options.names or scenarios]
        backlogs = [file for file in files if has_backlog(file)]
        for name in [options.layout] if options.layout else LAYOUTS:
            verdicts += run_layout(name, options, work, [file for file in files if not has_backlog(file)])
        if backlogs and options.round in (None, "backlog"):
            verdicts += report(f"backlogs of {options.backlog}", backlog_round(options, work, backlogs))
    passed = sum(verdict.startswith("ok") for verdict in verdicts)
    print(f"{passed} passed, {len(verdicts) - passed} failed")
    return 0 if passed == len(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
