"""redis-py in its Sentinel mode: kills the node that it was sent to, and goes on at another.

usage: sentinel.py redis-py PASSWORD CERTIFICATES TLS-PORT...
Exits with 77 if redis-py is not installed.
"""

import os
import signal
import sys
import time
from typing import Any

try:
    import redis
    from redis.backoff import NoBackoff
    from redis.retry import Retry
except ImportError:
    print("not installed")
    sys.exit(77)


def wait_for_other_node(client: Any, killed_pid: int) -> None:
    for _ in range(600):
        try:
            if client.info("server")["process_id"] != killed_pid:
                return
        except redis.ConnectionError:
            pass
        time.sleep(0.05)
    sys.exit("no other node was found")


def main() -> None:
    password, folder = sys.argv[2:4]
    login: dict[str, Any] = {
        "password": password,
        "ssl": True,
        "ssl_ca_certs": f"{folder}/ca.crt",
        "ssl_certfile": f"{folder}/client.crt",
        "ssl_keyfile": f"{folder}/client.key",
        "ssl_check_hostname": False,
    }
    nodes = [("127.0.0.1", int(port)) for port in sys.argv[4:]]
    ask_once = {"retry": Retry(NoBackoff(), 0)}  # newer releases wait seconds for a dead Sentinel
    sentinel = redis.Sentinel(nodes, sentinel_kwargs=login | ask_once, db=1, **login)
    client = sentinel.master_for("mymaster")
    client.set("count", 1)
    pid = client.info("server")["process_id"]
    began = time.monotonic()
    os.kill(pid, signal.SIGKILL)
    wait_for_other_node(client, pid)
    assert client.incr("count") == 2
    print(f"went on after {1000 * (time.monotonic() - began):.0f} ms")
    assert sentinel.slave_for("mymaster").get("count") == b"2"


main()
