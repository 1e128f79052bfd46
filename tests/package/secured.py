"""Four machines with the packages and networks of their own become a secured cluster, as the manual says."""

import contextlib
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from root import Machine, run, wait_for

MACHINES = 4
SETUP = "cd /root; redynamo-tools setup"


def file_of(m: Machine, path: str) -> Path:
    return Path(f"/proc/{m.init}/root{path}")


@contextlib.contextmanager
def switch(machines: list[Machine]) -> Iterator[list[str]]:
    """Machine N gets the address 10.0.0.N. Yields the words that run a command in the switch's network."""
    with subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; read -r _"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        enter = ["nsenter", "--net", "--target", str(holder.pid)]
        run(*enter, "sh", "-ec", "ip link add br0 up type bridge; ip address add 10.0.0.254/24 dev br0")
        for n, m in enumerate(machines, 1):
            run(*enter, "sh", "-ec", f"ip link add m{n} type veth peer name eth0 netns {m.init}; ip link set m{n} master br0 up")
            run("nsenter", "--net", "--target", m.init, "sh", "-ec", f"ip address add 10.0.0.{n}/24 dev eth0; ip link set eth0 up")
        yield enter


def join(first: Machine, m: Machine) -> str:
    """Returns what setup says, also if it fails."""
    file_of(m, "/root/token").write_bytes(file_of(first, "/root/token").read_bytes())
    return m.sh(f"{SETUP} --join <token 2>&1 || true")


def has_settled(m: Machine, count: int) -> bool:
    members = json.loads(m.sh("redynamo-tools status --json"))["members"]
    return [(member["answered"], member["status"]) for member in members] == [(True, "member")] * count


def served_certificate(m: Machine) -> str:
    client = "openssl s_client -connect 127.0.0.1:7101 </dev/null 2>/dev/null"
    return run("nsenter", "--net", "--target", m.init, "sh", "-ec", f"{client} | openssl x509 -noout -serial")


def grow_and_renew(machines: list[Machine]) -> None:
    first, fourth = machines[0], machines[3]
    first.sh(f"{SETUP} --token 10.0.0.4 >token")
    assert "10.0.0.4 is configured" in join(first, fourth)
    fourth.sh("systemctl enable --now redynamo")
    wait_for("four members", lambda: has_settled(fourth, 4))
    before = served_certificate(first)
    first.sh(f"{SETUP} --token 10.0.0.1 | redynamo-tools setup --join")
    wait_for("the new certificate", lambda: served_certificate(first) != before)


def setup_secures_a_cluster(machines: list[Machine]) -> None:
    first = machines[0]
    with switch(machines) as enter:
        said = first.sh(f"{SETUP} --nodes 10.0.0.1,10.0.0.2,10.0.0.3 --tls --set 'partitions 64' 2>&1 >token")
        [url] = re.findall(r"rediss://\S+", said)
        rights = first.sh("cd /etc/redynamo; stat -c '%U %a' /root/token ca.key node.pem redynamo.conf")
        assert rights.splitlines() == ["root 600", "root 600", "redynamo 600", "redynamo 640"], rights
        assert "10.0.0.2 is configured" in join(first, machines[1])
        assert "10.0.0.3 is configured" in join(first, machines[2])
        assert "meant for another machine" in join(first, machines[3])
        secrets = first.sh("grep -oE '[0-9a-f]{48}' /etc/redynamo/redynamo.conf").split()
        assert len(secrets) == 4

        observe = ["/usr/bin/python3", str(Path(__file__).with_name("observer.py")), str(file_of(first, "/etc/redynamo/ca.crt"))]
        with subprocess.Popen([*enter, *observe], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as observer:
            assert observer.stdout is not None
            print(url, *secrets, file=observer.stdin, flush=True)
            assert observer.stdout.readline() == "capturing\n"
            for m in machines[:3]:
                m.sh("systemctl enable --now redynamo")
            wait_for("three nodes", lambda: first.sh("redynamo-tools status --json | grep -c 'answered.: true'") == "3")
            print("load", file=observer.stdin, flush=True)
            wait_for("three members", lambda: has_settled(first, 3))
            grow_and_renew(machines)
            first.sh("redynamo-tools backup /root/backup --all")
            report = json.loads(observer.communicate()[0])
    print(report)
    assert report["seen"] == ["sent-in-plain-text"]
    assert report["writes"] > 0
    assert not report["reconnected"]
