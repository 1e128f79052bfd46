"""The Helm chart: what it generates, what it does in a control plane, and its containers with TLS."""
import base64
import http.client
import os
import re
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

import descriptions
import redis
import yaml
from descriptions import HISTORY, MANIFEST, NAMESPACE, TOP
from engine import Container, Network, wait_for
from test_tools import TOOLS, ControlPlane, output_of

CHART = TOP / "contrib/helm/redynamo"
HELM = TOOLS / "helm"
EVERYTHING = "--set=tls.existingSecret=certificate,history.enabled=true,serviceMonitor.enabled=true"
needs_helm = unittest.skipUnless(HELM.exists(), "scripts/deps --containers needs micromamba to install the tools")


def template(*options: str, release: str = "db") -> dict[str, dict]:
    """The objects of a release, by kind."""
    text = output_of(HELM, "template", release, CHART, "--namespace", NAMESPACE, *options)
    return {item["kind"]: item for item in yaml.safe_load_all(text)}


def refusal_of(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False)
    assert done.returncode != 0, done.stdout
    return done.stderr


@needs_helm
class Templates(unittest.TestCase):
    def test_the_plain_manifests_are_generated_from_the_chart(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        output_of("env", f"HELM={HELM}", CHART.parent / "make-manifests", folder)
        for file in MANIFEST, HISTORY:
            self.assertEqual(file.read_text(), (folder / file.name).read_text(), "run contrib/helm/make-manifests")

    def test_the_chart_has_the_version_of_the_release(self) -> None:
        (version,) = re.findall(r"AC_INIT\(\[\w+\], *\[([\d.]+)\]", (TOP / "configure.ac").read_text())
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual([chart["version"], chart["appVersion"]], [version, version])
        output_of(HELM, "lint", "--strict", CHART, EVERYTHING)

    def test_mistakes_in_the_values_are_refused(self) -> None:
        for option, error in [
            ("--set=config.sloppy-quorum=false", "config.sloppy-quorum must be in quotes"),
            ("--set=config.requirepass=sesame", "would be visible"),
            ("--set-string=config.tls-port=6380", "use tls.existingSecret"),
            ("--set=tls.enabled=true", "enabled"),
            ("--set=replicas=0", "replicas"),
        ]:
            self.assertIn(error, refusal_of(HELM, "template", "db", CHART, option))

    def test_an_existing_secret_replaces_the_generated_one(self) -> None:
        objects = template(EVERYTHING, "--set=existingSecret=ours")
        self.assertNotIn("Secret", objects)
        for kind in "StatefulSet", "Deployment", "ServiceMonitor":
            self.assertIn("ame: ours\n", yaml.safe_dump(objects[kind]))


@needs_helm
class Releases(ControlPlane):
    def setUp(self) -> None:
        super().setUp()
        self.start_control_plane()
        output_of(*self.kubectl, "create", "namespace", NAMESPACE)
        output_of(*self.kubectl, "label", "namespace", NAMESPACE, "pod-security.kubernetes.io/warn=restricted")
        self.helm = [HELM, f"--kubeconfig={self.folder}/config", f"--namespace={NAMESPACE}"]

    def passwords(self) -> dict:
        (secret,) = (item for item in self.get("secrets") if item["metadata"]["name"] == "db-redynamo")
        return secret["data"]

    def test_a_release_keeps_its_passwords_and_its_nodes(self) -> None:
        options = ["db", CHART, "--set=tls.existingSecret=certificate,history.enabled=true"]
        output_of(*self.helm, "install", *options)
        passwords = self.passwords()
        output_of(*self.helm, "upgrade", *options, "--set=replicas=4")
        wait_for("the pods", lambda: len(self.get("pods")) == 4)
        self.assertIn("Send DYNCLUSTER LEAVE", refusal_of(*self.helm, "upgrade", *options))
        output_of(*self.helm, "upgrade", *options, "--set=confirmScaleDownTo=3")
        self.assertEqual(self.get("statefulsets")[0]["spec"]["replicas"], 3)

        (self.folder / "new.yaml").write_text(yaml.safe_dump(template()["Secret"]))
        apply = [*self.kubectl, "-n", NAMESPACE, "apply", "--filename", self.folder / "new.yaml"]
        self.assertIn("immutable", refusal_of(*apply))

        output_of(*self.helm, "uninstall", "db")
        self.assertIn("db-redynamo-history", [claim["metadata"]["name"] for claim in self.get("pvc")])
        output_of(*self.helm, "install", *options)
        self.assertEqual(self.passwords(), passwords)

    def test_a_release_adopts_the_plain_manifest_without_a_restart(self) -> None:
        output_of(*self.kubectl, "-n", NAMESPACE, "apply", "--filename", MANIFEST)
        before = self.get("statefulsets")[0]["spec"]
        options = ["--set=existingSecret=redynamo", "--take-ownership", "--server-side=false"]
        output_of(*self.helm, "install", "redynamo", CHART, *options)
        self.assertEqual(self.get("statefulsets")[0]["spec"], before)


@needs_helm
class Running(unittest.TestCase):
    """The pods of a release with a generated Secret, TLS and the history."""

    def setUp(self) -> None:
        self.objects = template(EVERYTHING, "--set-string=config.maxmemory=100mb")
        self.secret = {key: base64.b64decode(value).decode() for key, value in self.objects["Secret"]["data"].items()}
        self.network = Network(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(self.network.close)
        (self.network.folder / "secrets.conf").write_text(self.secret["secrets.conf"])
        self.make_certificate()
        self.pods = [self.start(descriptions.pod(ordinal, self.objects["StatefulSet"])) for ordinal in range(3)]
        wait_for("all to be ready", lambda: all(pod.is_ready() for pod in self.pods))
        for name in "db-redynamo", f"db-redynamo.{NAMESPACE}.svc":
            self.network.publish(name, self.pods[0].address)

    def make_certificate(self) -> None:
        """With the names that the manual asks for."""
        folder = self.network.folder / "tls"
        folder.mkdir()
        names = f"DNS:db-redynamo,DNS:db-redynamo.{NAMESPACE}.svc,DNS:*.db-redynamo-nodes.{NAMESPACE}.svc"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=db",
             "-addext", f"subjectAltName={names}", "-keyout", "tls.key", "-out", "tls.crt"],
            cwd=folder, check=True, capture_output=True,
        )  # fmt: skip
        self.authority = folder / "ca.crt"
        self.authority.write_text((folder / "tls.crt").read_text())
        os.chown(folder / "tls.key", self.network.image.user, 0)

    def start(self, spec: descriptions.Spec) -> Container:
        container = Container(self.network, spec)
        container.start()
        self.addCleanup(container.crash)
        return container

    def scrape(self) -> str:
        """As the ServiceMonitor says."""
        (endpoint,) = self.objects["ServiceMonitor"]["spec"]["endpoints"]
        login = ":".join(self.secret[endpoint["basicAuth"][part]["key"]] for part in ("username", "password"))
        context = ssl.create_default_context(cafile=self.authority)
        connection = http.client.HTTPSConnection(endpoint["tlsConfig"]["serverName"], 9121, context=context)
        self.addCleanup(connection.close)
        connection.request("GET", "/metrics", headers={"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}"})
        return connection.getresponse().read().decode()

    def test_application_metrics_and_history_work_through_tls(self) -> None:
        host = f"db-redynamo.{NAMESPACE}.svc"
        url = f"rediss://:{self.secret['password']}@{host}:7101"
        with redis.Redis.from_url(url, ssl_ca_certs=self.authority, ssl_check_hostname=True) as client:
            self.assertEqual(client.incr("visits"), 1)
            self.assertEqual(client.info("memory")["maxmemory"], 100 << 20)
        for port in 6379, 7101:
            with redis.Redis(host, port, password=self.secret["password"]) as plain:
                self.assertRaises(redis.RedisError, plain.ping)
        self.assertIn("\nredynamo_links_unencrypted 0\n", self.scrape())
        status = ["env", f"REDISCLI_AUTH={self.secret['password']}", "redynamo-tools", "status", "--from", "127.0.0.1:6379"]
        status += ["--tls", "--cacert", "/run/secrets/redynamo-tls/ca.crt"]
        wait_for("the manual's status command", lambda: self.pods[0].passes(status))
        history = self.start(descriptions.history(self.objects["Deployment"], self.secret))
        wait_for("the history", lambda: "History is being kept" in history.log.read_text())

    def test_one_pod_serves_alone(self) -> None:
        alone = template(EVERYTHING, "--set=replicas=1", release="one")["StatefulSet"]
        pod = self.start(descriptions.pod(0, alone))
        wait_for("it to be ready", pod.is_ready)
        with redis.Redis(pod.spec.name, 7101, password=self.secret["password"], ssl=True, ssl_ca_certs=self.authority,
                         ssl_check_hostname=False) as client:  # fmt: skip
            self.assertEqual(client.incr("visits"), 1)
