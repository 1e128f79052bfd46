"""Processor time to the microsecond, for runs too short for the ticks of /proc/PID/stat."""
import contextlib
import time

from .servers import Group


def processor_us(group: Group) -> float:
    """Of all living threads of the servers, since they started."""
    time.sleep(0.003)  # the kernel adds up a thread's time when it stops running
    total_ns = 0
    for server in group.servers:
        for path in server.proc_path("task").glob("*/schedstat"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                total_ns += int(path.read_text().split()[0])
    return total_ns / 1000
