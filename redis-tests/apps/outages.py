"""Celery, RQ and BullMQ behind the sample HAProxy, through outages."""
import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import redis
from balancer import run_haproxy
from nodes import HOST, Nodes, claim_port
from outage_app import wait_until
from redis.backoff import NoBackoff
from redis.retry import Retry
from rights import user_lines

FAULT_SECONDS = 3
CALM_SECONDS = 3
RESTART_SECONDS = 4
MOVE_SECONDS = 6  # after so long HAProxy has moved the clients back to the master


def recover(nodes: Nodes) -> None:
    nodes.wait_until_all_serve()
    time.sleep(CALM_SECONDS)


def count_on_one_connection(port: int, stop: threading.Event) -> str:
    """A client that retries nothing. To it a Redis that is suspended is only slow."""
    count = 0
    try:
        with redis.Redis(HOST, port, single_connection_client=True, retry=Retry(NoBackoff(), 0)) as client:
            while not stop.wait(0.01):
                count += 1
                if (got := client.incr("count")) != count:
                    return f"FAIL one connection: increment {count} returned {got}"
    except redis.RedisError as error:
        return f"FAIL one connection: {error}"
    return f"ok one connection: {count} increments through the cuts and pauses"


def cut_and_pause(nodes: Nodes) -> None:
    for victim in range(3):
        nodes.relays.cut_off(victim)
        time.sleep(FAULT_SECONDS)
        nodes.relays.cut_off(None)
        recover(nodes)
    for number in (signal.SIGSTOP, signal.SIGCONT):
        for victim in range(2):
            nodes.processes[victim].send_signal(number)
        time.sleep(FAULT_SECONDS)
    recover(nodes)


def restart_all(nodes: Nodes) -> None:
    for victim in range(3):
        nodes.processes[victim].terminate()
        nodes.processes.pop(victim).wait()
        nodes.start(victim)
        time.sleep(RESTART_SECONDS)
    recover(nodes)
    time.sleep(MOVE_SECONDS - CALM_SECONDS)


def run_outages(server: Path, folder: Path, applications: list[Callable[[int], str]]) -> list[str]:
    """Each application gets the port, works with `folder` (outage_app.py), and returns its verdict."""
    nodes = Nodes(server, folder, user_lines(server) + "standalone-wait 10", relayed=True, standalone=True)
    port, *web_ports = (claim_port(nodes.claims) for _ in range(4))
    for own, web_port in zip(nodes.folders, web_ports):
        with (own / "redynamo.conf").open("a") as conf:
            conf.write(f"metrics-port {web_port}\n")
    with nodes, run_haproxy(folder, port, nodes.ports, web_ports), ThreadPoolExecutor() as pool:
        nodes.found_cluster()
        time.sleep(MOVE_SECONDS)  # the master may have failed a first check, before it was ready
        runs = [pool.submit(application, port) for application in applications]
        stop_counting = threading.Event()
        try:
            wait_until(lambda: len(list(folder.glob("*.done"))) == len(runs)
                       or any(run.done() for run in runs), "all workers work")
            runs.append(pool.submit(count_on_one_connection, port, stop_counting))
            cut_and_pause(nodes)
            stop_counting.set()
            restart_all(nodes)
        finally:
            stop_counting.set()
            (folder / "stop").touch()
        verdicts = [run.result() for run in runs]
        if any(verdict.startswith("FAIL") for verdict in verdicts):
            print(nodes.logs())
    return verdicts
