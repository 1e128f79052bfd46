"""Celery with its default settings, for outages.py. See outage_app.py."""
import sys

import outage_app
from celery import Celery

URL = f"redis://{sys.argv[1]}:{sys.argv[2]}/{sys.argv[3]}"
app = Celery("outage", broker=URL, backend=URL)
note = app.task(outage_app.note)

outage_app.main(work=lambda: app.worker_main(["worker"]),
                add=lambda number: note.apply_async((number,), task_id=f"job-{number}"),
                has_failed=lambda number: bool(app.AsyncResult(f"job-{number}").failed()))
