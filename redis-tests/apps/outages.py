"""Celery, RQ and BullMQ behind the sample HAProxy, through outages."""
import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from balancer import run_haproxy
from nodes import Nodes, claim_port
from outage_app import wait_until

FAULT_SECONDS = 3
CALM_SECONDS = 3
RESTART_SECONDS = 4


def inflict_outages(nodes: Nodes) -> None:
    def recover() -> None:
        nodes.wait_until_all_serve()
        time.sleep(CALM_SECONDS)

    for victim in range(3):
        nodes.relays.cut_off(victim)
        time.sleep(FAULT_SECONDS)
        nodes.relays.cut_off(None)
        recover()
    for number in (signal.SIGSTOP, signal.SIGCONT):
        for victim in range(2):
            nodes.processes[victim].send_signal(number)
        time.sleep(FAULT_SECONDS)
    recover()
    for victim in range(3):
        nodes.processes[victim].terminate()
        nodes.processes.pop(victim).wait()
        nodes.start(victim)
        time.sleep(RESTART_SECONDS)
    recover()


def run_outages(server: Path, folder: Path, applications: list[Callable[[int], str]]) -> list[str]:
    """Each application gets the port, works with `folder` (outage_app.py), and returns its verdict."""
    nodes = Nodes(server, folder, "standalone-wait 10", relayed=True, standalone=True)
    port, *web_ports = (claim_port(nodes.claims) for _ in range(4))
    for own, web_port in zip(nodes.folders, web_ports):
        with (own / "redynamo.conf").open("a") as conf:
            conf.write(f"metrics-port {web_port}\n")
    with nodes, run_haproxy(folder, port, nodes.ports, web_ports), ThreadPoolExecutor() as pool:
        nodes.found_cluster()
        time.sleep(CALM_SECONDS)  # HAProxy trusts every node until its first check
        runs = [pool.submit(application, port) for application in applications]
        try:
            wait_until(lambda: len(list(folder.glob("*.done"))) == len(runs)
                       or any(run.done() for run in runs), "all workers work")
            inflict_outages(nodes)
        finally:
            (folder / "stop").touch()
        verdicts = [run.result() for run in runs]
        if any(verdict.startswith("FAIL") for verdict in verdicts):
            print(nodes.logs())
    return verdicts
