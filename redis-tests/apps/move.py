"""Moves a Redis with a busy BullMQ application to three nodes, by the steps of doc/from-redis/import.md.

Then it kills the node that the application uses. Every job that was accepted must be done.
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

NAME = "move-bullmq"
MOST_SECONDS = 60  # for one step
JOBS_PER_STEP = 300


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


def switch(follower: Program, source: redis.Redis) -> float:
    """Returns for how many seconds the writes were paused until the import had ended."""
    earlier = len(follower.lines("Safe to switch"))
    began = time.monotonic()
    source.execute_command("CLIENT", "PAUSE", 600_000, "WRITE")
    follower.wait_for("Safe to switch", earlier + 1)
    follower.process.send_signal(signal.SIGINT)
    assert follower.process.wait(MOST_SECONDS) == 0, follower.log.read_text()[-300:]
    return time.monotonic() - began


def kill_named_node(nodes: Nodes) -> None:
    with redis.Redis(HOST, nodes.ports[0]) as client:
        address = client.execute_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    nodes.kill(nodes.ports.index(int(address[1])))


def move(stack: ExitStack, nodes: Nodes, database: int, application: Path, work: Path) -> str:
    port = claim_port(nodes.claims)
    server = Program(stack, work / "redis.log", "redis-server", "--bind", HOST, "--port", port,
                     "--save", "", "--repl-diskless-sync-delay", 0)
    server.wait_until("Redis runs", lambda: "Ready to accept" in server.log.read_text())
    old = Program(stack, work / "old.log", "node", application, "old",
                  json.dumps({"host": HOST, "port": port, "db": database}))
    old.wait_for_more_jobs()

    follower = Program(stack, work / "import.log", nodes.server.with_name("redynamo-tools"),
                       "import", "--from", f"{HOST}:{port}", "--to", f"{HOST}:{nodes.ports[0]}",
                       "--follow")
    follower.wait_for("In sync")
    old.wait_for_more_jobs()
    follower.process.send_signal(signal.SIGUSR1)
    follower.wait_for("Compared ")
    assert follower.lines("Compared ")[0].endswith("Differences: 0."), follower.log.read_text()
    paused = switch(follower, stack.enter_context(redis.Redis(HOST, port)))
    old.kill()
    server.kill()
    waiting = set(old.lines("accepted ")) - set(old.lines("done "))
    assert waiting, "no job was waiting at the switch"

    sentinels = [{"host": HOST, "port": own} for own in nodes.ports]
    new = Program(stack, work / "new.log", "node", application, "new",
                  json.dumps({"sentinels": sentinels, "name": "mymaster", "db": database}))
    new.wait_for_more_jobs()
    kill_named_node(nodes)
    new.wait_for_more_jobs()
    new.process.send_signal(signal.SIGUSR2)
    new.wait_for("stopped ")
    due = waiting | set(new.lines("accepted "))
    new.wait_until("all jobs are done", lambda: due <= set(new.lines("done ")))
    done = old.lines("done ") + new.lines("done ")
    return (f"{len(old.lines('accepted ') + new.lines('accepted '))} jobs accepted, {len(waiting)} "
            f"moved, none lost, {len(done) - len(set(done))} done twice; paused for {paused:.1f} s")


def run_move(nodes: Nodes, database: int, application: Path, work: Path) -> str:
    """Needs nodes that are empty. Returns the verdict: "ok NAME: ..." or "FAIL NAME: reason"."""
    with ExitStack() as stack:
        try:
            return f"ok {NAME}: {move(stack, nodes, database, application, work)}"
        except (AssertionError, redis.RedisError, subprocess.TimeoutExpired) as error:
            return f"FAIL {NAME}: {' '.join(str(error).split())}"
