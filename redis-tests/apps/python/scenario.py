"""What every scenario in this folder shares. Run one with: /usr/bin/python3 NAME.py HOST PORT DATABASE"""
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import NoReturn

HOST = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1"
PORT = int(sys.argv[2]) if len(sys.argv) > 2 else 6379
DATABASE = int(sys.argv[3]) if len(sys.argv) > 3 else 0
URL = f"redis://{HOST}:{PORT}/{DATABASE}"
NAME = os.path.basename(sys.argv[0])[:-3]
# The names of all keys begin with it, where the package allows that. It has no hash tag.
UNIQUE = f"{NAME}-{os.getpid()}-{int(time.time())}"
BACKLOG_SECONDS = 900


def backlog() -> int:
    """So many jobs or entries have the scenarios named backlog-*."""
    return int(sys.argv[4]) if len(sys.argv) > 4 else 100_000


def end(line: str, status: int) -> NoReturn:
    print(" ".join(line.split())[:300], flush=True)
    os._exit(status)  # also past the threads that a library leaves


def run(body: Callable[[], str | None], seconds: int = 30) -> NoReturn:
    """Runs a scenario, prints "ok NAME" or "FAIL NAME: reason", and ends the process."""
    watchdog = threading.Timer(seconds, end, [f"FAIL {NAME}: not done within {seconds} s", 1])
    watchdog.daemon = True
    watchdog.start()
    try:
        remark = body()
    except BaseException as error:  # noqa: BLE001 - whatever it is becomes the verdict
        lines = [line.lineno for line in traceback.extract_tb(error.__traceback__) if line.filename.endswith(f"{NAME}.py")]
        end(f"FAIL {NAME}: {type(error).__name__}: {error} (line {lines[-1] if lines else '?'})", 1)
    end(f"ok {NAME}: {remark}" if remark else f"ok {NAME}", 0)
