"""Stands in for a container engine: a network namespace for each container on one bridge, a read-only root
by bubblewrap, and a shared hosts file in place of DNS."""
import http.client
import json
import os
import shutil
import signal
import ssl
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import redis
from descriptions import IMAGE_FILES, Spec, image

PASSWORD = "sesame"
WAIT_SECONDS = 90


def run(*command: str) -> None:
    subprocess.run(command, check=True)


def wait_for(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.1)


def connect(host: str) -> redis.Redis:
    return redis.Redis(host, password=PASSWORD, socket_connect_timeout=1, socket_timeout=10, decode_responses=True)


class Network:
    """The bridge, and the files that all containers share, in `folder`. This process is on the bridge too."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.image = image()
        self.names: dict[str, str] = {}
        self.hosts = folder / "etc/hosts"
        self.addresses = (f"10.88.0.{number}" for number in range(2, 255))
        (folder / "etc/redynamo").mkdir(parents=True)
        (folder / "etc/redynamo/redynamo.conf").write_text(self.image.configuration)
        (folder / "etc/nsswitch.conf").write_text("hosts: files\n")
        secrets = folder / "secrets.conf"
        secrets.write_text(f"requirepass {PASSWORD}\ncluster-secret hush\n")
        secrets.chmod(0o440)
        os.chown(secrets, 0, self.image.user)
        self.hosts.touch()
        run("mount", "--bind", str(self.hosts), "/etc/hosts")
        run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", "10.88.0.1/24", "dev", "bridge0")
        run("ip", "link", "set", "bridge0", "up")

    def close(self) -> None:
        run("ip", "link", "delete", "bridge0")
        run("umount", "/etc/hosts")

    def publish(self, name: str, address: str) -> None:
        self.names[name] = address
        self.hosts.write_text("".join(f"{address} {name}\n" for name, address in self.names.items()))


class Container:
    def __init__(self, network: Network, spec: Spec) -> None:
        self.network = network
        self.spec = spec
        self.volume = network.folder / spec.name
        self.log = network.folder / f"{spec.name}.log"
        self.address = ""
        self.process: subprocess.Popen | None = None
        self.server_pid = 0
        self.new_volume()

    def new_volume(self) -> None:
        """Empty: a folder of the image's user, or with fsGroup a new file system that belongs to root."""
        shutil.rmtree(self.volume, ignore_errors=True)
        self.volume.mkdir(mode=0o700)
        if self.spec.fs_group is None:
            os.chown(self.volume, self.network.image.user, self.network.image.user)
        else:
            (self.volume / "lost+found").mkdir(mode=0o700)
            os.chown(self.volume, 0, self.spec.fs_group)
            self.volume.chmod(0o2775)

    def inside(self, command: list[str], *options: str) -> list[str]:
        """The command line that runs `command` as process 1 of this container."""
        user = str(self.network.image.user)
        programs = os.environ["RD_PROGRAMS"]
        mounts = [word for name, path in (("tls", self.spec.tls_path), ("app", self.spec.app_path)) if path
                  for word in ("--dir", path, "--ro-bind", str(self.network.folder / name), path)]  # fmt: skip
        return [
            "ip", "netns", "exec", self.address,
            "bwrap", *options, "--unshare-pid", "--as-pid-1", "--proc", "/proc", "--dev", "/dev",
            "--ro-bind", "/usr", "/usr", "--symlink", "usr/lib", "/lib", "--symlink", "usr/lib64", "/lib64",
            "--ro-bind", programs, "/programs", "--ro-bind", str(IMAGE_FILES), "/image",
            "--symlink", "usr/bin", "/bin", "--setenv", "PATH", "/image:/programs:/usr/bin",
            "--ro-bind", str(self.network.folder / "etc"), "/etc",
            "--dir", str(Path(self.spec.secrets_path).parent), "--dir", self.spec.volume_path,
            "--ro-bind", str(self.network.folder / "secrets.conf"), self.spec.secrets_path, *mounts,
            "--bind", str(self.volume), self.spec.volume_path, "--remount-ro", "/", "--chdir", "/",
            "setpriv", "--reuid", user, "--regid", user, "--clear-groups", "--no-new-privs", *command,
        ]  # fmt: skip

    def start(self, address: str | None = None) -> None:
        """At a new address, which its name gets at once; or at `address`, and then the caller publishes that."""
        self.address = address or next(self.network.addresses)
        number = int(self.address.rpartition(".")[2])
        run("ip", "netns", "add", self.address)
        run("ip", "link", "add", self.address, "type", "veth", "peer", "eth0", "netns", self.address)
        run("ip", "link", "set", self.address, "master", "bridge0", "up")
        # The same hardware address for the same IP address, or neighbours would keep the old one for a while.
        run("ip", "-n", self.address, "link", "set", "eth0", "address", f"02:00:00:00:00:{number:02x}", "up")
        run("ip", "-n", self.address, "link", "set", "lo", "up")
        run("ip", "-n", self.address, "address", "add", f"{self.address}/24", "dev", "eth0")
        if address is None:
            self.network.publish(self.spec.name, self.address)
        readable, writable = os.pipe()
        command = self.inside((self.spec.command or self.network.image.entrypoint) + self.spec.args, "--info-fd", str(writable))
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, pass_fds=[writable])
        os.close(writable)
        with open(readable) as info:
            self.server_pid = json.load(info)["child-pid"]

    def stop(self) -> None:
        """As an engine stops a container. The server must end by itself, with status 0."""
        if self.spec.pre_stop is not None:
            run(*self.inside(self.spec.pre_stop))
        assert self.end(signal.SIGTERM) == 0

    def is_held_up(self) -> bool:
        """True if its preStop hook waits for the other nodes."""
        assert self.spec.pre_stop is not None
        *shell, script = self.spec.pre_stop
        spy = 'sleep() { echo "$1"; exit; }\n'
        return subprocess.run(self.inside([*shell, spy + script]), capture_output=True, check=True).stdout == b"2\n"

    def crash(self) -> None:
        """As when its machine dies: nobody is told that its connections have ended."""
        run("ip", "link", "set", self.address, "down")
        self.end(signal.SIGKILL)

    def end(self, how: signal.Signals) -> int:
        assert self.process is not None
        if self.process.poll() is None:
            os.kill(self.server_pid, how)
        status = self.process.wait(WAIT_SECONDS)
        self.process = None
        run("ip", "link", "delete", self.address)
        run("ip", "netns", "delete", self.address)
        return status

    def passes(self, probe: list[str] | tuple[int, str]) -> bool:
        if isinstance(probe, list):
            return subprocess.run(self.inside(probe), capture_output=True, check=False).returncode == 0
        connection = http.client.HTTPConnection(self.address, probe[0], timeout=2)
        if self.spec.probes_use_tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE  # as the kubelet does
            connection = http.client.HTTPSConnection(self.address, probe[0], timeout=2, context=context)
        try:
            connection.request("GET", probe[1])
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def is_ready(self) -> bool:
        return self.passes(self.spec.readiness)

    def ask(self, *command: str) -> object:
        with connect(self.address) as client:
            return client.execute_command(*command)
