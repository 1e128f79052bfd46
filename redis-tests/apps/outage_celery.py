"""Celery as the manual sets it up, for outages.py. See outage_app.py."""
import sys

import outage_app
from celery import Celery

URL = f"redis://{sys.argv[1]}:{sys.argv[2]}/{sys.argv[3]}"
app = Celery("outage", broker=URL, backend=URL)
app.conf.result_backend_always_retry = True  # else a closed connection fails a finished job
note = app.task(outage_app.note)

outage_app.main(work=lambda: app.worker_main(["worker"]),
                add=lambda number: note.apply_async((number,), task_id=f"job-{number}"),
                has_failed=lambda number: bool(app.AsyncResult(f"job-{number}").failed()))
