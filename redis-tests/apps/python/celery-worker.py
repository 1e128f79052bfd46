"""Celery with Redis as broker and result backend: a task, a retry, and a delay."""
import logging

from celery import Celery, Task
from celery.contrib.testing.worker import start_worker
from scenario import UNIQUE, URL, run

app = Celery("scenario", broker=URL, backend=URL)
app.conf.update(
    task_default_queue=UNIQUE, worker_hijack_root_logger=False, broker_connection_max_retries=2,
    broker_transport_options={"global_keyprefix": f"{UNIQUE}:"},
    result_backend_transport_options={"global_keyprefix": f"{UNIQUE}:"},
)
logging.disable(logging.CRITICAL)


@app.task
def add(a: int, b: int) -> int:
    return a + b


@app.task(bind=True, max_retries=2)
def second_try(self: Task) -> int:
    if self.request.retries == 0:
        raise self.retry(countdown=0.2)
    return self.request.retries


def scenario() -> None:
    assert add.delay(1, 2).id  # before there is a worker
    with start_worker(app, pool="solo", perform_ping_check=False, loglevel="CRITICAL"):
        assert add.delay(20, 22).get(timeout=15) == 42
        assert second_try.delay().get(timeout=15) == 1
        assert add.apply_async((3, 4), countdown=0.5).get(timeout=15) == 7


run(scenario)
