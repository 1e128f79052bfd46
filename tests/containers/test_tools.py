"""Gives the two descriptions to Docker Compose, and to a Kubernetes control plane that has no worker nodes."""
import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import descriptions
from descriptions import COMPOSE, HISTORY, MANIFEST, NAMESPACE, TOP
from engine import wait_for

TOOLS = TOP / "build/containers/bin"
SERVER = "https://127.0.0.1:6443"


def output_of(*command: object) -> str:
    """Of a command that must succeed without a warning."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and done.stderr == "", done.stderr
    return done.stdout


class Manifest(unittest.TestCase):
    def test_no_two_pods_share_a_machine(self) -> None:
        template = descriptions.stateful_set()["spec"]["template"]
        rules = template["spec"].get("affinity", {}).get("podAntiAffinity", {})
        apart = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": template["metadata"]["labels"]}}
        self.assertEqual(rules.get("requiredDuringSchedulingIgnoredDuringExecution"), [apart])


class ControlPlane(unittest.TestCase):
    """What tests with an API server share."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.kubectl = [TOOLS / "kubectl", f"--kubeconfig={self.folder}/config", f"--cache-dir={self.folder}/cache"]

    def start(self, program: str, *args: str) -> None:
        with (self.folder / f"{program}.log").open("w") as log:
            process = subprocess.Popen([TOOLS / program, *args], cwd=self.folder, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def start_control_plane(self) -> None:
        output_of("openssl", "genrsa", "-out", self.folder / "accounts.key", "2048")
        (self.folder / "tokens.csv").write_text("test-token,tester,1,system:masters\n")
        output_of(*self.kubectl, "config", "set-cluster", "test", f"--server={SERVER}", "--insecure-skip-tls-verify")
        output_of(*self.kubectl, "config", "set-credentials", "test", "--token=test-token")
        output_of(*self.kubectl, "config", "set-context", "test", "--cluster=test", "--user=test")
        output_of(*self.kubectl, "config", "use-context", "test")
        self.start(
            "etcd", "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
            "--listen-peer-urls=http://127.0.0.1:2380",
        )  # fmt: skip
        self.start(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", "--cert-dir=.",
            "--advertise-address=10.88.0.1", "--service-cluster-ip-range=10.96.0.0/24", "--token-auth-file=tokens.csv",
            f"--service-account-issuer={SERVER}", "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
        )  # fmt: skip
        ready = [*self.kubectl, "get", "--raw=/readyz"]
        wait_for("the API server", lambda: subprocess.run(ready, capture_output=True, check=False).returncode == 0)
        self.start(
            "kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0",
            "--controllers=statefulset,disruption,serviceaccount,endpointslice",
        )  # fmt: skip

    def get(self, kind: str) -> list[dict]:
        return json.loads(output_of(*self.kubectl, "-n", NAMESPACE, "get", kind, "--output=json"))["items"]


@unittest.skipUnless(TOOLS.exists(), "scripts/deps --containers needs micromamba to install the tools")
class Tools(ControlPlane):
    def test_compose_reads_the_file_as_the_other_tests_do(self) -> None:
        copy = shutil.copy(COMPOSE, self.folder)
        (self.folder / "secrets.conf").touch()
        read = json.loads(output_of(TOOLS / "docker-compose", "--file", copy, "config", "--format=json"))
        self.assertEqual(len(read["services"]), 3)
        for spec in descriptions.compose_services():
            service = read["services"][spec.name]
            self.assertEqual(service["command"], spec.args)
            self.assertEqual(service["healthcheck"]["test"], ["CMD", *spec.readiness])
            self.assertEqual([secret["target"] for secret in service["secrets"]], [spec.secrets_path])
            self.assertEqual([(v["source"], v["target"]) for v in service["volumes"]], [(spec.name, spec.volume_path)])

    def published(self) -> set[tuple[str, str]]:
        """The services, each with the pods that it leads to."""
        return {
            (item["metadata"]["labels"]["kubernetes.io/service-name"], endpoint["targetRef"]["name"])
            for item in self.get("endpointslices")
            for endpoint in item["endpoints"] or []
            if endpoint["conditions"]["ready"]
        }

    def test_kubernetes_makes_three_pods_at_once(self) -> None:
        """No pod ever becomes ready here, as none would alone. They must have their names all the same."""
        self.start_control_plane()
        output_of(*self.kubectl, "create", "namespace", NAMESPACE)
        output_of(*self.kubectl, "label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")
        output_of(*self.kubectl, "-n", NAMESPACE, "apply", "--validate=strict", "--filename", MANIFEST)
        wait_for("the pods", lambda: len(self.get("pods")) == 3)
        pods = [pod["spec"] for pod in self.get("pods")]
        names = [f"{pod['hostname']}.{pod['subdomain']}.{NAMESPACE}.svc" for pod in pods]
        self.assertEqual(names, [spec.name for spec in descriptions.pods()])
        self.assertEqual([claim["metadata"]["name"] for claim in self.get("pvc")], [f"data-redynamo-{i}" for i in range(3)])
        wait_for("the budget", lambda: [budget["status"]["desiredHealthy"] for budget in self.get("pdb")] == [2])
        for number, pod in enumerate(pods, 2):
            address = json.dumps({"status": {"podIP": f"10.88.0.{number}", "podIPs": [{"ip": f"10.88.0.{number}"}]}})
            output_of(*self.kubectl, "-n", NAMESPACE, "patch", "pod", pod["hostname"], "--subresource=status", "-p", address)
        wait_for("the names", lambda: self.published() == {(pod["subdomain"], pod["hostname"]) for pod in pods})

    def test_kubernetes_admits_the_pod_of_the_history(self) -> None:
        """Kubernetes warns of a Deployment whose pods would be refused, which output_of does not accept."""
        self.start_control_plane()
        output_of(*self.kubectl, "create", "namespace", NAMESPACE)
        output_of(*self.kubectl, "label", "namespace", NAMESPACE, "pod-security.kubernetes.io/warn=restricted")
        output_of(*self.kubectl, "-n", NAMESPACE, "apply", "--validate=strict", "--filename", HISTORY)
        (deployment,) = self.get("deployments")
        (volume,) = deployment["spec"]["template"]["spec"]["volumes"]
        claims = [claim["metadata"]["name"] for claim in self.get("pvc")]
        self.assertEqual(claims, [volume["persistentVolumeClaim"]["claimName"]])
