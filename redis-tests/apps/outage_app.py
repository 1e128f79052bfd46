"""What outage_celery.py and outage_rq.py share. Their arguments are HOST PORT DATABASE FOLDER.

Each starts itself once more, with the argument "worker" added. It adds jobs until FOLDER has a file
"stop". A job that succeeds writes its number to FOLDER/NAME.done.
"""
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

JOB_SECONDS = 0.3  # between two jobs
WAIT_SECONDS = 90
# The worker loses a job that is on its way when its connection closes (applications.md). So each of
# the three cuts, the pause and the three restarts of outages.py may cost one.
MOST_LOST = 7


def wait_until(check: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not check():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain until {what}")
        time.sleep(0.1)


def own_file(suffix: str) -> Path:
    return Path(sys.argv[4]) / f"{Path(sys.argv[0]).stem}.{suffix}"


def note(number: int) -> None:
    with own_file("done").open("a") as file:
        file.write(f"{number}\n")


def read_done() -> set[int]:
    return set(map(int, own_file("done").read_text().split())) if own_file("done").exists() else set()


def produce(worker: subprocess.Popen[bytes], add: Callable[[int], object],
            has_failed: Callable[[int], bool]) -> str:
    count = 0
    while not (Path(sys.argv[4]) / "stop").exists():
        add(count)
        count += 1
        time.sleep(JOB_SECONDS)
    add(count)
    jobs = set(range(count + 1))
    wait_until(lambda: (count in read_done() and len(jobs - read_done()) <= MOST_LOST)
               or worker.poll() is not None,
               f"the last job is done, and all but {MOST_LOST} of the {len(jobs)}")
    assert worker.poll() is None, f"the worker has exited: {own_file('log').read_text()[-1500:]}"
    failed = [number for number in read_done() if has_failed(number)]
    assert not failed, f"these jobs have succeeded, and count as failed: {failed}"
    return f"{len(jobs)} jobs, {len(read_done())} done"


def main(work: Callable[[], object], add: Callable[[int], object],
         has_failed: Callable[[int], bool]) -> None:
    """Prints "ok NAME" or "FAIL NAME: reason"."""
    if sys.argv[-1] == "worker":
        work()
        return
    name = Path(sys.argv[0]).stem
    with own_file("log").open("w") as log, subprocess.Popen(
            [sys.executable, *sys.argv, "worker"], stdout=log, stderr=log, process_group=0) as worker:
        try:
            print(f"ok {name}: {produce(worker, add, has_failed)}")
        except Exception as error:  # noqa: BLE001 - whatever it is becomes the verdict
            sys.exit(f"FAIL {name}: {type(error).__name__}: {' '.join(str(error).split())}")
        finally:
            if worker.poll() is None:
                os.killpg(worker.pid, signal.SIGKILL)
