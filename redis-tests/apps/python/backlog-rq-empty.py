"""RQ: one transaction queues the whole backlog, and one script deletes it."""
import time

from redis import Redis
from rq import Queue
from scenario import BACKLOG_SECONDS, DATABASE, HOST, PORT, UNIQUE, backlog, run


def scenario() -> str:
    connection = Redis(HOST, PORT, db=DATABASE)
    queue = Queue(UNIQUE, connection=connection)
    jobs = [Queue.prepare_data("operator.neg", (i,), job_id=f"{UNIQUE}-{i}") for i in range(backlog())]
    queue.enqueue_many(jobs)
    assert queue.count == len(jobs)

    began = time.monotonic()
    assert queue.empty() == len(jobs)
    seconds = time.monotonic() - began
    assert queue.count == 0
    assert connection.keys(f"rq:job:{UNIQUE}-*") == []
    return f"empty took {seconds:.1f} s"


run(scenario, BACKLOG_SECONDS)
