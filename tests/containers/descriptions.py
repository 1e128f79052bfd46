"""Reads what Containerfile, the compose file and the Kubernetes manifest say of each container."""
import json
import re
import shlex
from dataclasses import dataclass
from pathlib import Path

import yaml

TOP = Path(__file__).resolve().parents[2]
COMPOSE = TOP / "contrib/compose/compose.yaml"
MANIFEST = TOP / "contrib/kubernetes/redynamo.yaml"
HISTORY = TOP / "contrib/kubernetes/history.yaml"
IMAGE_FILES = TOP / "contrib/image"
NAMESPACE = "shop"


@dataclass(frozen=True)
class Image:
    entrypoint: list[str]
    user: int
    configuration: str  # of /etc/redynamo/redynamo.conf


@dataclass(frozen=True)
class Spec:
    """One container. A probe is a command to run in it, or the port and path of an HTTP request."""

    name: str  # in DNS
    args: list[str]
    volume_path: str
    secrets_path: str
    readiness: list[str] | tuple[int, str]
    liveness: tuple[int, str] | None = None
    pre_stop: list[str] | None = None
    fs_group: int | None = None
    tls_path: str | None = None  # where the Secret for TLS is mounted
    app_path: str | None = None  # likewise that of the applications' user
    probes_use_tls: bool = False
    command: list[str] | None = None  # in the place of the image's entrypoint


def image() -> Image:
    text = (TOP / "Containerfile").read_text()
    (entrypoint,) = re.findall(r"^ENTRYPOINT (.*)", text, re.MULTILINE)
    (user,) = re.findall(r"^USER (\d+)", text, re.MULTILINE)
    return Image(json.loads(entrypoint), int(user), (IMAGE_FILES / "redynamo.conf").read_text())


def compose_services() -> list[Spec]:
    specs = []
    for name, service in yaml.safe_load(COMPOSE.read_text())["services"].items():
        (volume,) = service["volumes"]
        (secret,) = service["secrets"]
        specs.append(
            Spec(
                name=name,
                args=shlex.split(service["command"]),
                volume_path=volume.partition(":")[2],
                secrets_path=f"/run/secrets/{secret}",
                readiness=service["healthcheck"]["test"][1:],
            )
        )
    return specs


def stateful_set() -> dict:
    (found,) = (item for item in yaml.safe_load_all(MANIFEST.read_text()) if item["kind"] == "StatefulSet")
    return found


def pod(ordinal: int, described: dict | None = None) -> Spec:
    """Of the StatefulSet `described`, or of that in the manifest."""
    described = described or stateful_set()
    pod_spec = described["spec"]["template"]["spec"]
    (container,) = pod_spec["containers"]
    name = f"{described['metadata']['name']}-{ordinal}"
    fields = {"metadata.name": name, "metadata.namespace": NAMESPACE}
    sources = {item["name"]: item["valueFrom"] for item in container["env"]}
    assert sources.pop("REDYNAMO_MEMORY_REQUEST")["resourceFieldRef"]["resource"] == "requests.memory"
    env = {variable: fields[source["fieldRef"]["fieldPath"]] for variable, source in sources.items()}
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}

    def probe(kind: str) -> tuple[int, str]:
        request = container[kind]["httpGet"]
        return ports[request["port"]], request["path"]

    return Spec(
        name=f"{name}.{described['spec']['serviceName']}.{NAMESPACE}.svc",
        args=[re.sub(r"\$\$|\$\((\w+)\)", lambda found: env[found[1]] if found[1] else "$", arg) for arg in container["args"]],
        volume_path=mounts["data"],
        secrets_path=f"{mounts['secrets']}/secrets.conf",
        readiness=probe("readinessProbe"),
        liveness=probe("livenessProbe"),
        pre_stop=container["lifecycle"]["preStop"]["exec"]["command"],
        fs_group=pod_spec["securityContext"]["fsGroup"],
        tls_path=mounts.get("tls"),
        app_path=mounts.get("app"),
        probes_use_tls=container["readinessProbe"]["httpGet"].get("scheme") == "HTTPS",
    )


def history(deployment: dict, secret: dict[str, str]) -> Spec:
    pod_spec = deployment["spec"]["template"]["spec"]
    (container,) = pod_spec["containers"]
    env = [f"{item['name']}={item.get('value') or secret[item['valueFrom']['secretKeyRef']['key']]}" for item in container["env"]]
    mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
    return Spec(
        name=deployment["metadata"]["name"],
        args=[],
        volume_path=mounts["history"],
        secrets_path="/run/unused/secrets.conf",
        readiness=["true"],
        fs_group=pod_spec["securityContext"]["fsGroup"],
        tls_path=mounts.get("tls"),
        command=["env", *env, *container["command"]],
    )


def pods() -> list[Spec]:
    return [pod(ordinal) for ordinal in range(stateful_set()["spec"]["replicas"])]
