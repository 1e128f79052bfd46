"""RQ with its default settings, for outages.py. See outage_app.py."""
import sys

import outage_app
from redis import Redis
from rq import Queue, Worker

connection = Redis(sys.argv[1], int(sys.argv[2]), db=int(sys.argv[3]))
queue = Queue(connection=connection)

outage_app.main(work=lambda: Worker([queue], connection=connection).work(),
                add=lambda number: queue.enqueue(outage_app.note, number, job_id=f"job-{number}"),
                has_failed=lambda number: f"job-{number}" in queue.failed_job_registry)
