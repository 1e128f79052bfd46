"""Bare Debian 12 systems in folders: made by mmdebstrap, entered and booted by systemd-nspawn."""

import contextlib
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

WAIT_SECONDS = 60
RELEASE = "bookworm"
APT_INSTALL = "DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends"


def run(*argv: str | Path) -> str:
    """Returns the standard output, stripped. Raises AssertionError, with all output, on failure."""
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{argv[0]} ... {argv[-1]}: {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}"
    return done.stdout.strip()


def wait_for(what: str, holds: Callable[[], bool]) -> None:
    """A command that fails meanwhile counts as "not yet"."""
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(AssertionError):
            if holds():
                return
        time.sleep(0.2)
    raise AssertionError(f"waited in vain for {what}")


def host_has_systemd() -> bool:
    return Path("/run/systemd/system").is_dir()


@contextlib.contextmanager
def own_control_group() -> Iterator[None]:
    """Without systemd on the host, systemd-nspawn makes its control groups inside that of its caller,
    and leaves them there. So this process moves into a new one, which is removed afterwards."""
    groups = []
    for line in [] if host_has_systemd() else Path("/proc/self/cgroup").read_text().splitlines():
        _, controller, path = line.split(":", 2)
        for mount in {"name=systemd": ["systemd"], "": ["unified", "."]}.get(controller, []):
            parent = Path("/sys/fs/cgroup", mount, path.lstrip("/"))
            if (parent / "cgroup.procs").exists():
                groups.append(parent / f"redynamo-package-{os.getpid()}")
    for group in groups:
        group.mkdir()
        (group / "cgroup.procs").write_text("0")
    try:
        yield
    finally:
        for group in groups:
            (group.parent / "cgroup.procs").write_text("0")
            run("find", group, "-depth", "-type", "d", "-delete")


@dataclass
class Machine:
    """A container that is running, with a network of its own that leads nowhere."""

    nspawn: subprocess.Popen[bytes]
    init: str  # the id of its first process, as the host sees it

    def sh(self, script: str) -> str:
        return run("nsenter", "--target", self.init, "--all", "env", "-i", "PATH=/usr/sbin:/usr/bin", "sh", "-ec", script)

    def cli(self, command: str, port: int = 6379) -> str:
        return self.sh(f"redis-cli -p {port} {command}")


@dataclass
class Root:
    path: Path

    @classmethod
    def make(cls, path: Path) -> "Root":
        """From the mirror, and through the proxy, that this machine's apt uses."""
        mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", f"Codename: {RELEASE}")
        assert mirrors, f"apt knows no mirror of Debian {RELEASE}: add one and run apt-get update"
        proxies = run("apt-config", "dump", "Acquire::http::Proxy", "Acquire::https::Proxy").splitlines()
        run(
            "mmdebstrap", "--quiet", "--variant=minbase", "--dpkgopt=force-unsafe-io", "--skip=cleanup/apt/lists",
            *(f"--aptopt={proxy}" for proxy in proxies), RELEASE, path, f"deb {mirrors.split()[0]} {RELEASE} main",
        )  # fmt: skip
        return cls(path)

    def copy(self, name: str) -> "Root":
        run("cp", "-a", self.path, self.path.with_name(name))
        return Root(self.path.with_name(name))

    def nspawn(self) -> list[str]:
        unit = [] if host_has_systemd() else ["--keep-unit"]
        return ["systemd-nspawn", "--quiet", "--register=no", "--console=pipe", "--link-journal=no", f"--directory={self.path}", *unit]

    def sh(self, script: str) -> str:
        """Runs a script there without booting. It has the host's network, for apt."""
        return run(*self.nspawn(), "--resolv-conf=replace-host", "sh", "-ec", script)

    @contextlib.contextmanager
    def start(self, *argv: str) -> Iterator[Machine]:
        """`argv`: options of systemd-nspawn, then the first process unless one of them is --boot."""
        with subprocess.Popen([*self.nspawn(), "--private-network", *argv], stdin=subprocess.DEVNULL) as nspawn:
            try:
                # A short-lived helper comes first, which is not process 1 of a namespace.
                child = f"grep -lP '^NSpid:\\t\\d+\\t1$' $(pgrep -P {nspawn.pid} | sed 's|.*|/proc/&/status|')"
                wait_for("the container's first process", lambda: run("sh", "-c", child) != "")
                yield Machine(nspawn, run("sh", "-c", child).split("/")[2])
            finally:
                nspawn.terminate()
