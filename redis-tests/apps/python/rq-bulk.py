"""RQ with many jobs: one transaction queues a thousand, another moves those that have come due."""
from datetime import timedelta

from redis import Redis
from rq import Queue
from rq.scheduler import RQScheduler
from scenario import DATABASE, HOST, PORT, UNIQUE, run

JOBS = 1000
LATE_JOBS = 300


def scenario() -> None:
    connection = Redis(HOST, PORT, db=DATABASE)
    queue = Queue(UNIQUE, connection=connection)
    queue.enqueue_many([Queue.prepare_data("operator.neg", (i,)) for i in range(JOBS)])
    for i in range(LATE_JOBS):
        queue.enqueue_in(timedelta(seconds=-5), "operator.neg", i)
    assert queue.count == JOBS

    scheduler = RQScheduler([queue], connection=connection)
    scheduler.acquire_locks()
    scheduler.enqueue_scheduled_jobs()
    assert queue.count == JOBS + LATE_JOBS
    assert queue.scheduled_job_registry.count == 0
    assert queue.empty() == JOBS + LATE_JOBS


run(scenario)
