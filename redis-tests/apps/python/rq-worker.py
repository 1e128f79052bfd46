"""RQ: a job done, one that fails and is tried again, one that waits for another."""
import logging

from redis import Redis
from rq import Queue, Retry, SimpleWorker
from scenario import DATABASE, HOST, PORT, UNIQUE, run

logging.disable(logging.CRITICAL)


def scenario() -> None:
    connection = Redis(HOST, PORT, db=DATABASE)
    queue = Queue(UNIQUE, connection=connection)
    product = queue.enqueue("operator.mul", 6, 7)
    broken = queue.enqueue("operator.truediv", 1, 0, retry=Retry(max=1))
    after = queue.enqueue("operator.add", 1, 2, depends_on=product)
    assert queue.count == 2

    SimpleWorker([queue], connection=connection).work(burst=True)
    assert product.result == 42, product.get_status()
    assert after.result == 3, after.get_status()
    assert broken.get_status(refresh=True) == "failed"
    assert broken.id in queue.failed_job_registry
    assert queue.count == 0


run(scenario)
