"""Processor time to the microsecond, for runs too short for the ticks of /proc/PID/stat."""
import contextlib
import time

from .servers import Group, Server


def main_thread_us(server: Server) -> float:
    """Since it started. The kernel adds to it when the thread stops running."""
    return int(server.proc_path("schedstat").read_text().split()[0]) / 1000


def all_threads_us(server: Server) -> float:
    """Of its living threads, since they started."""
    total_ns = 0
    for path in server.proc_path("task").glob("*/schedstat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            total_ns += int(path.read_text().split()[0])
    return total_ns / 1000


def processor_us(group: Group) -> float:
    """Of all living threads of the servers, since they started."""
    time.sleep(0.003)  # the kernel adds up a thread's time when it stops running
    return sum(map(all_threads_us, group.servers))
