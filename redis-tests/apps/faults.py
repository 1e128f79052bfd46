"""Kills, pauses and cuts off one node, while an application works at another one."""
import signal
import time

from nodes import Nodes

FAULT_SECONDS = 2
CALM_SECONDS = 1.5
SECONDS = 3 * (FAULT_SECONDS + CALM_SECONDS) + 3  # for which the application should work


def inflict_faults(nodes: Nodes, victim: int) -> None:
    """`nodes` must have relays."""
    def recover() -> None:
        nodes.wait_until_all_serve()
        time.sleep(CALM_SECONDS)

    recover()
    nodes.processes[victim].send_signal(signal.SIGSTOP)
    time.sleep(FAULT_SECONDS)
    nodes.processes[victim].send_signal(signal.SIGCONT)
    recover()
    nodes.relays.cut_off(victim)
    time.sleep(FAULT_SECONDS)
    nodes.relays.cut_off(None)
    recover()
    nodes.kill(victim)
    time.sleep(FAULT_SECONDS)
    nodes.start(victim)
    nodes.wait_until_all_serve()
