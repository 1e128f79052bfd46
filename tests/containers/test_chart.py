"""The Helm chart: what it generates, what it does in a control plane, and its containers with TLS."""
import base64
import http.client
import json
import os
import re
import shutil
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
HELM_3 = TOOLS.parent / "helm-3/bin/helm"
EVERYTHING = "--set=tls.existingSecret=certificate,history.enabled=true,serviceMonitor.enabled=true"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
CONFIG = {
    "maxmemory": "100mb", "cluster-name": "my $(POD) $$", "sentinel-master-names": "one two", "notify-keyspace-events": "",
    "rename-command": ['FLUSHALL ""', "KEYS LISTKEYS"], "client-output-buffer-limit": ["normal 7mb 6mb 5", "pubsub 9mb 8mb 7"],
    "bind": "* -::*", "appendonly": "yes", "tls-auth-clients": "no",
}  # fmt: skip
needs_helm = unittest.skipUnless(HELM_3.exists(), "scripts/deps --containers needs micromamba to install the tools")


def template(*options: str, release: str = "db") -> dict[str, dict]:
    """The objects of a release, by kind and name, and the first of each kind by that alone."""
    text = output_of(HELM, "template", release, CHART, "--namespace", NAMESPACE, *options)
    items = [item for item in yaml.safe_load_all(text) if item]
    return {item["kind"]: item for item in reversed(items)} | {f"{item['kind']}/{item['metadata']['name']}": item for item in items}


def decoded(secret: dict) -> dict[str, str]:
    return {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}


def refusal_of(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False)
    assert done.returncode != 0, done.stdout
    return done.stderr


@needs_helm
class Templates(unittest.TestCase):
    def test_the_plain_manifests_are_generated_from_the_chart(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        output_of("env", f"HELM={HELM}", CHART.parent / "make-manifests", folder)
        for file in MANIFEST, HISTORY, CHART / "directives.txt":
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
            ("--set=config.Requirepass=sesame", "is no directive"),
            ("--set=config.maxmemroy=2gb", "is no directive"),
            ("--set=config.replicaof=other 6379", "is no directive"),
            ("--set=config.maxmemory=2Gi", "must be a size"),
            ("--set=config.sloppy-quorum=off", "must be yes or no"),
            ("--set=config.maxmemory={1gb,2gb}", "cannot be repeated"),
            ("--set=config.rename-command=FLUSHALL", "needs a command and its new name"),
            ("--set=config.zone=--port", "not begin with --"),
            ('--set=config.notify-keyspace-events=""', "without the quotes"),
            ("--set=config.bind=127.0.0.1", "must include *"),
            ("--set=config.daemonize=yes", "must stay as the chart has it"),
            ("--set=config.tls-auth-clients=yes,tls.existingSecret=certificate", "probes of Kubernetes have no certificate"),
            ("--set=config.aclfile=users.acl", "use existingSecret"),
            ("--set=config.logfile=/var/log/redynamo.log", "read-only"),
            ("--set=service.sharded=true,service.port=6379", "cannot be 6379"),
            ("--set=appUser=default", "appUser"),
            ("--set=tls.enabled=true", "enabled"),
            ("--set=replicas=0", "replicas"),
        ]:
            for helm in HELM, HELM_3:
                self.assertIn(error, refusal_of(helm, "template", "db", CHART, option))

    def test_a_hung_node_is_killed_without_the_grace_period_of_its_pod(self) -> None:
        (container,) = template()["StatefulSet"]["spec"]["template"]["spec"]["containers"]
        for probe in "startupProbe", "livenessProbe":
            self.assertEqual(container[probe]["terminationGracePeriodSeconds"], 30)

    def test_only_the_standalone_port_is_offered_unless_asked(self) -> None:
        for option, ports in ("--set=service.port=6379", [6379]), ("--set=service.sharded=true", [7101, 6379]):
            service = template(option)["Service/db-redynamo"]
            self.assertEqual([port["port"] for port in service["spec"]["ports"]], ports)
            self.assertEqual(service["spec"]["ports"][0]["targetPort"], "standalone")

    def test_each_release_is_a_job_that_the_alerts_know(self) -> None:
        (known,) = re.findall(r'up\{job=~"(.*)"\}', (TOP / "contrib/prometheus/redynamo-alerts.yml").read_text())
        jobs = {template(EVERYTHING, release=release)["ServiceMonitor"]["spec"]["endpoints"][0]["relabelings"][0]["replacement"]
                for release in ("db", "cache")}  # fmt: skip
        self.assertEqual([bool(re.fullmatch(known, job)) for job in jobs], [True, True])

    def test_an_existing_secret_replaces_the_generated_one(self) -> None:
        objects = template(EVERYTHING, "--set=existingSecret=ours")
        self.assertNotIn("Secret", objects)
        for kind in "StatefulSet", "Deployment", "ServiceMonitor":
            self.assertIn("ame: ours\n", yaml.safe_dump(objects[kind]))


@needs_helm
class Releases(ControlPlane):
    program = HELM
    adoption: tuple[str, ...] = ("--take-ownership", "--server-side=false")

    def setUp(self) -> None:
        super().setUp()
        self.start_control_plane()
        output_of(*self.kubectl, "create", "namespace", NAMESPACE)
        output_of(*self.kubectl, "label", "namespace", NAMESPACE, "pod-security.kubernetes.io/warn=restricted")
        self.helm = [self.program, f"--kubeconfig={self.folder}/config", f"--namespace={NAMESPACE}"]

    def passwords(self) -> dict:
        secrets = {item["metadata"]["name"]: item["data"] for item in self.get("secrets")}
        return {name: secrets[name] for name in ("db-redynamo", "db-redynamo-app")}

    def replicas(self) -> int:
        return int(self.get("statefulsets")[0]["spec"]["replicas"])

    def upgrade(self, values: str) -> list[object]:
        """The manual's command."""
        return [*self.helm, "upgrade", "db", CHART, "--reset-then-reuse-values", "--set", values]

    def pods(self) -> dict[str, str]:
        return {pod["metadata"]["name"]: pod["spec"]["containers"][0]["image"] for pod in self.get("pods")}

    def report_ready(self, ordinal: int, is_ready: bool) -> None:
        """As the pod's machine would."""
        wait_for("the pod", lambda: f"db-redynamo-{ordinal}" in self.pods())
        status = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(is_ready)}]}}
        output_of(*self.kubectl, "-n", NAMESPACE, "patch", "pod", f"db-redynamo-{ordinal}", "--subresource=status", "-p", json.dumps(status))

    def test_an_upgrade_restarts_no_pod_while_an_earlier_one_is_not_ready(self) -> None:
        output_of(*self.helm, "install", "db", CHART, "--set=image.tag=first")
        for ordinal in range(3):
            self.report_ready(ordinal, ordinal > 0)
        self.assertIn("db-redynamo-0 is not ready", refusal_of(*self.upgrade("image.tag=second")))
        self.assertIn("Set fullnameOverride=db-redynamo", refusal_of(*self.upgrade("fullnameOverride=other")))
        output_of(*self.upgrade("service.sharded=true"))
        output_of(*self.upgrade("image.tag=second,updateStrategy=OnDelete"))
        wait_for("the controller", lambda: len({self.get("statefulsets")[0]["status"][f"{which}Revision"] for which in ("current", "update")}) == 2)
        output_of(*self.kubectl, "-n", NAMESPACE, "delete", "pod", "db-redynamo-0")
        wait_for("the one new pod", lambda: list(self.pods().values()) == ["redynamo:second", "redynamo:first", "redynamo:first"])
        self.assertIn("db-redynamo-0 is not ready", refusal_of(*self.upgrade("updateStrategy=RollingUpdate")))
        self.report_ready(0, True)
        output_of(*self.upgrade("updateStrategy=RollingUpdate"))
        wait_for("the last pod", lambda: self.pods().get("db-redynamo-2") == "redynamo:second")
        output_of(*self.upgrade("image.tag=third"))  # the last pod is not ready, and is the first to go

    def test_a_confirmation_removes_nodes_once_and_a_rollback_never(self) -> None:
        output_of(*self.helm, "install", "db", CHART)
        output_of(*self.upgrade("replicas=5"))
        lower = [*self.kubectl, "-n", NAMESPACE, "patch", "statefulset", "db-redynamo", "-p", '{"spec": {"replicas": 4}}', "--dry-run=server"]
        wait_for("the policy", lambda: subprocess.run([str(word) for word in lower], capture_output=True, check=False).returncode != 0)
        self.assertIn("Send DYNCLUSTER LEAVE", refusal_of(*self.helm, "rollback", "db"))
        scale = [*self.kubectl, "-n", NAMESPACE, "scale", "statefulset", "db-redynamo", "--replicas"]
        for options in ["4"], ["0"], ["0", "--current-replicas=5"]:
            self.assertIn("Send DYNCLUSTER LEAVE", refusal_of(*scale, *options))
        output_of(*scale, "6", "--dry-run=server")
        self.assertEqual(self.replicas(), 5)
        output_of(*self.upgrade("replicas=3,confirmScaleDownTo=3"))
        self.assertEqual(self.replicas(), 3)
        output_of(*self.upgrade("replicas=6"))
        self.assertIn("left from an earlier upgrade", refusal_of(*self.upgrade("replicas=3")))
        output_of(*self.upgrade("confirmScaleDownTo=0"))
        self.assertIn("Send DYNCLUSTER LEAVE", refusal_of(*self.helm, "rollback", "db", "4"))
        self.assertEqual(self.replicas(), 6)
        (advice,) = re.findall(r"kubectl (annotate .*=\d+)", refusal_of(*lower))
        output_of(*self.kubectl, "-n", NAMESPACE, *advice.split())
        output_of(*lower)

    def test_the_usual_values_also_in_two_dependencies(self) -> None:
        parent = self.folder / "shop"
        shutil.copytree(CHART, parent / "charts/redynamo")
        needs = [{"name": "redynamo", "version": "*", "alias": alias} for alias in ("cache", "queue")]
        (parent / "Chart.yaml").write_text(yaml.safe_dump({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": needs}))
        rule = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "noisy"}}}
        values = {
            "commonLabels": {"team": "a", "app.kubernetes.io/name": "shop"}, "commonAnnotations": {"owner": "b"},
            "podLabels": {"tier": "c"}, "podAnnotations": {"mesh": "off"}, "priorityClassName": "system-cluster-critical",
            "image": {"digest": "sha256:" + 64 * "0", "pullPolicy": "Always"}, "history": {"enabled": True},
            "affinity": {"podAntiAffinity": {REQUIRED: [rule]}},
            "service": {"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"], "nodePort": 30001, "annotations": {"internal": "true"}},
        }  # fmt: skip
        (parent / "values.yaml").write_text(yaml.safe_dump({"global": {"any": 1}, "cache": values, "queue": {"fullnameOverride": "jobs"}}))
        for verb in "install", "upgrade":
            output_of(*self.helm, verb, "shop", parent)
        cache, jobs = sorted(self.get("statefulsets"), key=lambda item: item["metadata"]["name"], reverse=True)
        self.assertEqual([cache["metadata"]["name"], jobs["metadata"]["name"]], ["shop-cache", "jobs"])
        pod = cache["spec"]["template"]
        self.assertEqual(pod["metadata"]["labels"], {"app.kubernetes.io/name": "shop-cache", "team": "a", "tier": "c"})
        self.assertEqual([pod["metadata"]["annotations"], pod["spec"]["priorityClassName"]], [{"mesh": "off"}, "system-cluster-critical"])
        self.assertTrue(pod["spec"]["containers"][0]["image"].endswith("@sha256:" + 64 * "0"))
        self.assertEqual([term["topologyKey"] for term in pod["spec"]["affinity"]["podAntiAffinity"][REQUIRED]], ["rack", "kubernetes.io/hostname"])
        (zones,) = jobs["spec"]["template"]["spec"]["topologySpreadConstraints"]
        self.assertEqual([zones["topologyKey"], zones["labelSelector"]], ["topology.kubernetes.io/zone", jobs["spec"]["selector"]])
        (service,) = (item for item in self.get("services") if item["metadata"]["name"] == "shop-cache")
        self.assertEqual([service["spec"]["loadBalancerSourceRanges"], service["spec"]["ports"][0]["nodePort"]], [["10.0.0.0/8"], 30001])
        self.assertLessEqual({"internal", "owner"}, set(service["metadata"]["annotations"]))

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
        output_of(*self.helm, "install", "redynamo", CHART, "--set=existingSecret=redynamo", *self.adoption)
        self.assertEqual(self.get("statefulsets")[0]["spec"], before)
        output_of(*self.helm, "upgrade", "redynamo", CHART, "--reset-then-reuse-values", "--set=image.tag=next")


class ReleasesWithHelm3(Releases):
    program = HELM_3
    adoption = ("--take-ownership",)


@needs_helm
class Running(unittest.TestCase):
    """The pods of a release with a generated Secret, TLS and the history."""

    def setUp(self) -> None:
        self.objects = template(EVERYTHING, f"--set-json=config={json.dumps(CONFIG)}")
        self.secret = decoded(self.objects["Secret/db-redynamo"])
        self.app = decoded(self.objects["Secret/db-redynamo-app"])
        self.network = Network(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(self.network.close)
        (self.network.folder / "secrets.conf").write_text(self.secret["secrets.conf"])
        (self.network.folder / "app").mkdir()
        (self.network.folder / "app/user.conf").write_text(self.app["user.conf"])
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
        url = f"rediss://{self.app['username']}:{self.app['password']}@{host}:7101"
        with redis.Redis.from_url(url, ssl_ca_certs=self.authority, ssl_check_hostname=True) as client:
            self.assertEqual(client.incr("visits"), 1)
            self.assertEqual(client.info("memory")["maxmemory"], 100 << 20)
            self.assertRaises(redis.exceptions.NoPermissionError, client.config_set, "maxmemory", 0)
        for port in 6379, 7101:
            with redis.Redis(host, port, password=self.secret["password"]) as plain:
                self.assertRaises(redis.RedisError, plain.ping)
        self.assertIn("\nredynamo_links_unencrypted 0\n", self.scrape())
        status = ["env", f"REDISCLI_AUTH={self.secret['password']}", "redynamo-tools", "status", "--from", "127.0.0.1:6379"]
        status += ["--tls", "--cacert", "/run/secrets/redynamo-tls/ca.crt", "--sni", "db-redynamo"]
        wait_for("the manual's status command", lambda: self.pods[0].passes(status))
        history = self.start(descriptions.history(self.objects["Deployment"], self.secret))
        wait_for("the history", lambda: "History is being kept" in history.log.read_text())

    def test_the_config_arrives_and_a_needed_node_waits(self) -> None:
        with redis.Redis(self.pods[0].spec.name, 7101, password=self.secret["password"], ssl=True, ssl_ca_certs=self.authority,
                         decode_responses=True) as client:  # fmt: skip
            client.set("key", 1)
            self.assertEqual(client.config_get("cluster-name", "sentinel-master-names", "notify-keyspace-events"),
                             {name: CONFIG[name] for name in ("cluster-name", "sentinel-master-names", "notify-keyspace-events")})  # fmt: skip
            self.assertRegex(client.config_get("client-output-buffer-limit")["client-output-buffer-limit"], f"normal {7 << 20} .*pubsub {9 << 20} ")
            self.assertRaisesRegex(redis.ResponseError, "unknown command", client.flushall)
            self.assertEqual(client.execute_command("LISTKEYS", "*"), ["key"])
        wait_for("the hook to pass", lambda: not self.pods[0].is_held_up())
        self.pods[2].crash()
        wait_for("the hook to wait", self.pods[0].is_held_up)
        self.pods[2].start()

    def test_one_pod_serves_alone(self) -> None:
        alone = template(EVERYTHING, "--set=replicas=1", release="one")["StatefulSet"]
        pod = self.start(descriptions.pod(0, alone))
        wait_for("it to be ready", pod.is_ready)
        with redis.Redis(pod.spec.name, 7101, password=self.secret["password"], ssl=True, ssl_ca_certs=self.authority,
                         ssl_check_hostname=False) as client:  # fmt: skip
            self.assertEqual(client.incr("visits"), 1)
