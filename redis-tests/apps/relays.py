"""Relays in front of the nodes' cluster ports, with which a node is cut off from the others."""
import contextlib
import os
import socket
import threading
from collections.abc import Callable
from pathlib import Path


def has_socket_from(pid: int, port: int) -> bool:
    """True if the process has the TCP connection whose own end has that port."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    wanted = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
    with contextlib.suppress(OSError):
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with contextlib.suppress(OSError):
                if os.readlink(descriptor) in wanted:
                    return True
    return False


class Relays:
    """The links of a node that is cut off stay open, and carry nothing until it is back."""

    def __init__(self, host: str, pids: Callable[[], dict[int, int]]) -> None:
        self.host = host
        self.pids = pids  # of the nodes that run, by their index
        self.listeners: list[socket.socket] = []
        self.cut: int | None = None
        self.changed = threading.Condition()

    def open(self, index: int, port: int, target: int) -> None:
        listener = socket.create_server((self.host, port))
        self.listeners.append(listener)
        threading.Thread(target=self.accept, args=(listener, index, target), daemon=True).start()

    def close(self) -> None:
        self.cut_off(None)
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def cut_off(self, index: int | None) -> None:
        with self.changed:
            self.cut = index
            self.changed.notify_all()

    def accept(self, listener: socket.socket, index: int, target: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                near, (_, port) = listener.accept()
                ends = {index}
                finder = threading.Thread(target=self.find_dialler, args=(port, ends), daemon=True)
                finder.start()
                if self.cut is not None:  # else the node that is cut off is heard on each new link
                    finder.join()
                threading.Thread(target=self.link, args=(near, target, ends), daemon=True).start()

    def find_dialler(self, port: int, ends: set[int]) -> None:
        """This is slow on a machine with many sockets, so the link does not wait for it."""
        ends.update([i for i, pid in self.pids().items() if has_socket_from(pid, port)])

    def link(self, near: socket.socket, target: int, ends: set[int]) -> None:
        with near, contextlib.suppress(OSError), \
                socket.create_connection((self.host, target)) as far:
            back = threading.Thread(target=self.pass_on, args=(far, near, ends), daemon=True)
            back.start()
            self.pass_on(near, far, ends)
            back.join()

    def pass_on(self, source: socket.socket, sink: socket.socket, ends: set[int]) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 20):
                with self.changed:
                    self.changed.wait_for(lambda: self.cut not in ends)
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
