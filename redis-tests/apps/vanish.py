#!/usr/bin/python3
"""Sentinel clients with the settings of doc/start/failover.md, while the master's machine vanishes.

usage: unshare --net vanish.py SERVER FOLDER

Each node has a network namespace, on a bridge in the namespace of this program. The master is taken
off the bridge, so that its packets are dropped and no connection is reset. Each client prints the
time at which it began an operation, whenever one has succeeded.
"""
import contextlib
import os
import subprocess
import sys
import time
from pathlib import Path

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from rights import app_rules

HERE = Path(__file__).resolve().parent
HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
PORT = 7101
START_SECONDS = 120
RECOVERY_SECONDS = 40  # without the settings it takes minutes
CLIENTS = {
    "redis-py": [sys.executable, str(HERE / "vanish.py"), "--client"],
    "ioredis": ["node", str(HERE / "vanish.mjs"), "ioredis"],
    "node-redis": ["node", str(HERE / "vanish.mjs"), "node-redis"],
    "sidekiq": ["sidekiq", "-r", str(HERE / "vanish.rb"), "-c", "2"],
}


def run_redis_py() -> None:
    nodes = [(host, PORT) for host in os.environ["SENTINELS"].split()]
    ask = {"socket_timeout": 1, "retry": Retry(NoBackoff(), 0)}
    client = redis.Sentinel(nodes, sentinel_kwargs=ask).master_for(
        "mymaster", socket_timeout=5, socket_connect_timeout=1)
    while True:
        began = time.time()
        with contextlib.suppress(redis.ConnectionError, redis.TimeoutError):
            client.incr("redis-py")
            print("done", began, flush=True)
        time.sleep(0.1)


def ip(words: str, pid: int | None = None) -> None:
    enter = ["nsenter", "--target", str(pid), "--net"] if pid else []
    subprocess.run([*enter, "ip", *words.split()], check=True)


def start_node(stack: contextlib.ExitStack, server: str, folder: Path, index: int) -> None:
    folder.mkdir(parents=True)
    command = [server, "--bind", HOSTS[index], "--protected-mode", "no", "--dir", str(folder),
               "--logfile", str(folder / "log"), "--standalone-port", str(PORT),
               "--user", "default", "on", "nopass", *app_rules(Path(server)).split(),
               "--standalone-wait", "10", "--seed", *(f"{host}:16379" for host in HOSTS)]
    process = stack.enter_context(subprocess.Popen(
        ["unshare", "--net", "sh", "-c", 'echo; read -r _; exec "$@"', "sh", *command],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    stack.callback(process.kill)
    assert process.stdin and process.stdout
    process.stdout.readline()  # it has its namespace
    ip(f"link add node{index} type veth peer name eth0 netns {process.pid}")
    ip(f"link set node{index} master hub up")
    for words in (f"address add {HOSTS[index]}/24 dev eth0", "link set eth0 up", "link set lo up"):
        ip(words, process.pid)
    process.stdin.close()


def find_master() -> str:
    for _ in range(10 * START_SECONDS):
        with contextlib.suppress(redis.RedisError), redis.Redis(HOSTS[0], PORT, decode_responses=True) as node:
            if node.info("dynamo")["members_up"] == len(HOSTS) and node.set("first-write", 1):
                return str(node.sentinel_get_master_addr_by_name("mymaster")[0])
        time.sleep(0.1)
    raise TimeoutError("the nodes did not form a cluster")


def wait_for_progress(outputs: dict[str, Path], seconds: int) -> dict[str, float]:
    """How long each client took to complete an operation that it began after this call."""
    since = time.time()
    took: dict[str, float] = {}
    while len(took) < len(outputs) and time.time() < since + seconds:
        for name, output in outputs.items():
            lines = output.read_text().split("\n")[:-1]
            if any(line.startswith("done ") and float(line.split()[1]) > since for line in lines):
                took.setdefault(name, time.time() - since)
        time.sleep(0.1)
    return took


def main(server: str, folder: Path) -> None:
    for words in ("link set lo up", "link add hub type bridge", "address add 10.0.0.9/24 dev hub",
                  "link set hub up"):
        ip(words)
    with contextlib.ExitStack() as stack:
        for index in range(len(HOSTS)):
            start_node(stack, server, folder / f"node{index}", index)
        master = find_master()
        others = [host for host in HOSTS if host != master]
        runs = {name: (command, [master, *others]) for name, command in CLIENTS.items()}
        # It has no timer, so it relies on the events of its Sentinel, which must stay.
        runs["node-redis-events"] = ([*CLIENTS["node-redis"][:-1], "events"], [*others, master])
        outputs = {name: folder / f"{name}.out" for name in runs}
        for name, (command, hosts) in runs.items():
            client = stack.enter_context(subprocess.Popen(
                command, env=os.environ | {"SENTINELS": " ".join(hosts)},
                stdout=stack.enter_context(outputs[name].open("w")), stderr=subprocess.STDOUT))
            stack.callback(client.kill)
        started = wait_for_progress(outputs, START_SECONDS)
        ip(f"link set node{HOSTS.index(master)} nomaster")
        took = wait_for_progress(outputs, RECOVERY_SECONDS)
    for name, output in outputs.items():
        print(f"ok vanish-{name}: went on after {took[name]:.1f} s" if name in started and name in took
              else f"FAIL vanish-{name}: it hangs: {' '.join(output.read_text()[-250:].split())}")


if __name__ == "__main__":
    if sys.argv[1] == "--client":
        run_redis_py()
    else:
        main(sys.argv[1], Path(sys.argv[2]))
