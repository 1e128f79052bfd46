"""Clients in threads, each of which waits for a reply before its next command."""
import threading
import time
from collections.abc import Callable, Sequence
from typing import Self

from .servers import Client, Node


class Traffic:
    """One client for each of `nodes`, within a `with` statement. `make` gets a rising number."""

    def __init__(self, nodes: Sequence[Node], make: Callable[[int], list[str]], database: int = 0,
                 pause_s: float = 0) -> None:
        self.make, self.database, self.pause_s = make, database, pause_s
        self.times_s: list[float] = []  # of the commands that have succeeded
        self.errors: list[str] = []
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=self.serve, args=[node]) for node in nodes]

    def __enter__(self) -> Self:
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        if self.errors:
            print(f"    {len(self.errors)} commands failed, the first with {self.errors[0]}")

    def serve(self, node: Node) -> None:
        client = Client(node.port)
        client.ask("SELECT", self.database)
        while not self.is_over.wait(self.pause_s):
            began_s = time.monotonic()
            reply = client.ask(*self.make(len(self.times_s)))
            if isinstance(reply, str) and reply.startswith("-"):
                self.errors.append(reply)
            else:
                self.times_s.append(time.monotonic() - began_s)
        client.close()

    def measure_rate(self, seconds: float) -> float:
        """Commands a second, from now on."""
        before = len(self.times_s)
        time.sleep(seconds)
        return (len(self.times_s) - before) / seconds
