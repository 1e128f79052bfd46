"""Runs contrib/haproxy/haproxy.cfg, with only its addresses and its user changed."""
import contextlib
import grp
import os
import pwd
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from nodes import HOST

ROOT = Path(__file__).resolve().parent.parent.parent
HAPROXY = ROOT / "build/page/usr/sbin/haproxy"


@contextlib.contextmanager
def run_haproxy(folder: Path, port: int, ports: list[int], web_ports: list[int],
                times: dict[str, str] | None = None) -> Iterator[int]:
    """Listens on `port`, in front of the nodes with those ports. Yields its process id.

    `times` has other values for settings of the file."""
    text = (ROOT / "contrib/haproxy/haproxy.cfg").read_text()
    for setting, value in (times or {}).items():
        text, count = re.subn(rf"{setting} \w+", f"{setting} {value}", text)
        assert count == 1
    user = pwd.getpwnam("nobody") if os.geteuid() == 0 else pwd.getpwuid(os.geteuid())
    text = text.replace("user haproxy", f"user {user.pw_name}")
    text = text.replace("group haproxy", f"group {grp.getgrgid(user.pw_gid).gr_name}")
    text, binds = re.subn(r"bind :6379", f"bind {HOST}:{port}", text)
    for index, (own, web_port) in enumerate(zip(ports, web_ports)):
        text = text.replace(f"10.0.0.{index + 1}:7101 port 9121", f"{HOST}:{own} port {web_port}")
        text = text.replace(f"10.0.0.{index + 1}:7101", f"{HOST}:{own}")
    assert binds == 1
    assert set(re.findall(r"^ +server \w+ ([^:]*):", text, re.MULTILINE)) == {HOST}
    conf = folder / "haproxy.cfg"
    conf.write_text(text)
    checked = subprocess.run([HAPROXY, "-c", "-dW", "-f", conf], capture_output=True, check=False)
    assert checked.returncode == 0, checked.stderr  # -dW: a warning is an error
    with subprocess.Popen([HAPROXY, "-q", "-db", "-n", "200", "-f", conf]) as process:
        try:
            yield process.pid
        finally:
            process.kill()
