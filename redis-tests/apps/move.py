"""Moves a busy BullMQ application from Redis with three Sentinels to three nodes, by one command.

The same process then outlives a SENTINEL FAILOVER, a rolling restart and a kill. The old Sentinels name
only one node, so that one has to come back. Then the application gets the nodes as its Sentinels, and
goes through it all again. Every job that was accepted must be done, and no connection may stay closed.
"""
import json
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import redis
from nodes import HOST, Nodes, claim_port
from rights import OPERATOR

NAME = "move-bullmq"
MOST_SECONDS = 60  # for one step
JOBS_PER_STEP = 100
MASTER = "mymaster"


class Program:
    """A process whose output goes to a file. It is killed when `stack` is closed."""

    def __init__(self, stack: ExitStack, log: Path, *command: object) -> None:
        self.log = log
        with log.open("w") as output:
            self.process = subprocess.Popen([str(word) for word in command], cwd=log.parent,
                                            stdout=output, stderr=subprocess.STDOUT)
        stack.callback(self.kill)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def lines(self, beginning: str) -> list[str]:
        """The rest of each line that begins so."""
        return [line.removeprefix(beginning) for line in self.log.read_text().splitlines()
                if line.startswith(beginning)]

    def wait_until(self, what: str, holds: Callable[[], object]) -> None:
        deadline = time.monotonic() + MOST_SECONDS
        while not holds():
            if time.monotonic() > deadline or self.process.poll() is not None:
                raise AssertionError(f"waited in vain until {what}: {self.log.read_text()[-300:]}")
            time.sleep(0.05)

    def wait_for(self, beginning: str, count: int = 1) -> None:
        self.wait_until(f"{self.log.stem} says '{beginning}'",
                        lambda: len(self.lines(beginning)) >= count)

    def wait_for_more_jobs(self) -> None:
        self.wait_for("accepted ", len(self.lines("accepted ")) + JOBS_PER_STEP)


def start_redis(stack: ExitStack, nodes: Nodes, log: Path, *arguments: object) -> tuple[Program, int]:
    port = claim_port(nodes.claims)
    server = Program(stack, log, "redis-server", *arguments, "--bind", HOST, "--port", port)
    server.wait_until(f"{log.stem} runs", lambda: "Ready to accept" in log.read_text()
                      or "+monitor" in log.read_text())
    return server, port


def start_old_world(stack: ExitStack, nodes: Nodes, work: Path) -> tuple[list[Program], int, list[int]]:
    """Starts a primary, a replica and three Sentinels. Returns them, the primary's port and the Sentinels'."""
    primary, port = start_redis(stack, nodes, work / "primary.log", "--save", "",
                                "--repl-diskless-sync-delay", 0)
    replica, _ = start_redis(stack, nodes, work / "replica.log", "--save", "", "--replicaof", HOST, port)
    sentinels = []
    for index in range(3):
        file = work / f"sentinel{index}.conf"
        file.write_text(f"sentinel monitor {MASTER} {HOST} {port} 2\n")
        sentinels.append(start_redis(stack, nodes, file.with_suffix(".log"), file, "--sentinel"))
    first = sentinels[0][0]
    first.wait_until("the Sentinels have met", lambda: first.log.read_text().count("+sentinel ") >= 2)
    return [primary, replica, *(program for program, _ in sentinels)], port, [own for _, own in sentinels]


def find_master(nodes: Nodes) -> int:
    with redis.Redis(HOST, nodes.ports[0]) as client:
        address = client.execute_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER)
    return nodes.ports.index(int(address[1]))


class Application(Program):
    """move-bullmq.mjs in Sentinel mode, with the settings of doc/start/failover.md."""

    def __init__(self, stack: ExitStack, log: Path, script: Path, ports: list[int], database: int) -> None:
        options = {"sentinels": [{"host": HOST, "port": port} for port in ports], "name": MASTER,
                   "db": database, "failoverDetector": True, "connectTimeout": 1000,
                   "sentinelCommandTimeout": 1000}
        super().__init__(stack, log, "node", script, log.stem, json.dumps(options))
        self.wait_for_more_jobs()

    def expect_recovery(self) -> None:
        """Jobs are added and done again, and every connection answers."""
        self.wait_for_more_jobs()
        self.wait_for("done ", len(self.lines("done ")) + 1)
        answers = len(self.lines("all connections answer"))
        self.wait_for("all connections answer", answers + 2)

    def finish(self) -> None:
        self.process.send_signal(signal.SIGUSR2)
        self.wait_for("stopped ")
        due = set(self.lines("accepted "))
        self.wait_until("all jobs are done", lambda: due <= set(self.lines("done ")))
        self.kill()


def outlive_maintenance(nodes: Nodes, application: Application, *, names_one_node: bool) -> None:
    """A SENTINEL FAILOVER, a rolling restart, and a kill of the node that the application uses."""
    used = find_master(nodes)
    with redis.Redis(HOST, nodes.ports[0], username=OPERATOR, password=OPERATOR,
                     socket_timeout=MOST_SECONDS) as client:
        client.execute_command("SENTINEL", "FAILOVER", MASTER)
    application.wait_until("the master has moved", lambda: find_master(nodes) != used)
    application.expect_recovery()
    for index in range(3):
        nodes.stop(index)
        nodes.start(index)
        nodes.wait_until_all_serve()
        application.expect_recovery()
    victim = used if names_one_node else find_master(nodes)
    nodes.kill(victim)
    if not names_one_node:
        application.expect_recovery()
    nodes.start(victim)
    nodes.wait_until_all_serve()
    application.expect_recovery()


def move(stack: ExitStack, nodes: Nodes, database: int, script: Path, work: Path) -> str:
    old_world, port, sentinel_ports = start_old_world(stack, nodes, work)
    unchanged = Application(stack, work / "unchanged.log", script, sentinel_ports, database)
    tool = Program(stack, work / "import.log", nodes.server.with_name("redynamo-tools"), "import",
                   "--from", f"{HOST}:{port}", "--to", f"{HOST}:{nodes.ports[0]}", "--follow",
                   "--switch", "--sentinel", f"{HOST}:{sentinel_ports[0]}",
                   "--user", OPERATOR, "--pass", OPERATOR)
    assert tool.process.wait(MOST_SECONDS) == 0, tool.log.read_text()[-300:]
    assert set(unchanged.lines("accepted ")) - set(unchanged.lines("done ")), "no job was waiting"
    unchanged.expect_recovery()
    assert not unchanged.lines("refused "), f"the move has refused {unchanged.lines('refused ')[0]}"
    old_world[0].kill()
    old_world[1].kill()
    outlive_maintenance(nodes, unchanged, names_one_node=True)
    unchanged.finish()

    for program in old_world:
        program.kill()
    deployed = Application(stack, work / "deployed.log", script, nodes.ports, database)
    outlive_maintenance(nodes, deployed, names_one_node=False)
    deployed.finish()
    accepted = unchanged.lines("accepted ") + deployed.lines("accepted ")
    done = unchanged.lines("done ") + deployed.lines("done ")
    twice = len(done) - len(set(done))
    assert len(accepted) > 5 * twice, f"{twice} of {len(accepted)} jobs were done twice"
    pause = tool.lines("Switched after a pause of ")[0].split(":")[0]
    return f"{len(accepted)} jobs accepted, none lost, {twice} done twice; paused for {pause}"


def run_move(nodes: Nodes, database: int, application: Path, work: Path) -> str:
    """Needs nodes that are empty. Returns the verdict: "ok NAME: ..." or "FAIL NAME: reason"."""
    with ExitStack() as stack:
        try:
            return f"ok {NAME}: {move(stack, nodes, database, application, work)}"
        except (AssertionError, redis.RedisError, subprocess.TimeoutExpired) as error:
            return f"FAIL {NAME}: {' '.join(str(error).split())}"
