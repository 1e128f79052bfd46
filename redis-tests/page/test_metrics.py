"""/metrics, the alert rules and the dashboard, judged by promtool and a real Prometheus."""
import json
import os
import re
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

import redis
from nodes import HOST, claim_port
from prometheus_client.openmetrics.parser import text_string_to_metric_families
from watched import OPENER, ROOT, ClusterTest, wait_for

PROGRAMS = ROOT / "build/page/usr/bin"
RULES = ROOT / "contrib/prometheus/redynamo-alerts.yml"
OPEN_METRICS = "application/openmetrics-text; version=1.0.0"
# What a figure of INFO is multiplied by in its metric.
UNITS = {"": 1, "bytes": 1, "s": 1, "ms": 1e-3, "µs": 1e-6}


def fetch(url: str, accept: str = "*/*") -> str:
    with OPENER.open(urllib.request.Request(url, headers={"Accept": accept}), timeout=20) as answer:
        return answer.read().decode()


def is_between(value: float, one: float, other: float) -> bool:
    return min(one, other) - 1e-6 <= value <= max(one, other) + 1e-6


class Metrics(ClusterTest):
    def promtool(self, *arguments: str, given: str = "") -> None:
        run = subprocess.run([PROGRAMS / "promtool", *arguments], input=given, text=True,
                             capture_output=True, check=False)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)

    def samples(self) -> dict[str, float]:
        """A scrape in OpenMetrics, read by a parser that refuses whatever the standard forbids."""
        families = text_string_to_metric_families(fetch(self.nodes.url() + "metrics", OPEN_METRICS))
        return {sample.name: sample.value for family in families for sample in family.samples}

    def test_both_formats_are_valid_while_a_node_joins(self) -> None:
        self.start_cluster('zone "a\\"b\\\\ü\\xff"\nhandoff-rate 64kb\n')
        with self.assertRaises(redis.ResponseError):
            self.client.eval(b'return redis.error_reply("A\\"\\\\\xff\x01 b")', 0)
        self.write("large", 300, 10000)
        self.nodes.join()
        wait_for(lambda: self.samples().get("redynamo_transfer_partitions"), "a transfer")
        self.promtool("check", "metrics", given=fetch(self.nodes.url() + "metrics"))

    def test_each_metric_has_the_value_of_its_field(self) -> None:
        self.start_cluster()
        rows = re.findall(r"^\| `(\w+)` \| (\S*) \|.*\| (redynamo_\w+) \|$",
                          (ROOT / "doc/reference/info.md").read_text(), re.MULTILINE)
        self.assertGreater(len(rows), 100)
        unequal = [(field, unit, metric) for field, unit, metric in rows
                   if metric.endswith("_total") or not re.search("mem|alloc|client|flight", field)]
        for _ in range(5):  # a gauge may go up and down again between the two looks at INFO
            before, samples, after = self.client.info(), self.samples(), self.client.info()
            unequal = [(field, unit, metric) for field, unit, metric in unequal if field in before
                       and not is_between(samples[metric], before[field] * UNITS[unit], after[field] * UNITS[unit])]
        self.assertEqual(unequal, [])

    def test_rules_are_valid_and_name_pages_of_the_manual(self) -> None:
        self.promtool("check", "config", str(RULES.with_name("prometheus.yml")))
        self.promtool("test", "rules", str(ROOT / "redis-tests/page/alerts.yml"))
        for alert in RULES.read_text().split("- alert: ")[1:]:
            page, _, anchor = re.findall(r"manual: (\S+)", alert)[0].partition("#")
            headings = re.findall(r"^#+ (.*)", (ROOT / page).read_text(), re.MULTILINE)
            self.assertIn(anchor, ["", *(heading.lower().rstrip("?").replace(" ", "-") for heading in headings)])

    def start_prometheus(self) -> str:
        """Runs one with the example configuration, and returns the URL of its API."""
        address = f"{HOST}:{claim_port(self.nodes.claims)}"
        example = RULES.with_name("prometheus.yml").read_text()
        targets = "\n          - ".join(f"{HOST}:{port}" for port in self.nodes.web_ports)
        (self.folder / "prometheus.yml").write_text(
            "global: {evaluation_interval: 1s}\n"
            + example.replace("127.0.0.1:9121", targets).replace("15s", "1s").replace(RULES.name, str(RULES)))
        log = self.folder / "prometheus.log"
        with log.open("w") as output:
            process = self.enterContext(subprocess.Popen(
                [PROGRAMS / "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
                 f"--web.listen-address={address}"], cwd=self.folder, stderr=output))
        self.addCleanup(process.kill)
        wait_for(lambda: "ready to receive" in log.read_text(), "Prometheus")
        return f"http://{address}/api/v1/"

    def test_prometheus_fills_the_dashboard_and_notices_a_dead_node(self) -> None:
        self.start_cluster("maxmemory 1gb\n")
        with self.assertRaises(redis.ResponseError):
            self.client.lpush("key:1", "x")
        self.client.execute_command("DYNCLUSTER", "BACKUP", "SAVED", "BACKUP")
        self.client.execute_command("DYNCLUSTER", "BACKUP", "SAVED", "CUT", 1, 1, 1)
        api = self.start_prometheus()

        def query(text: str) -> list[dict[str, Any]]:
            return json.loads(fetch(f"{api}query?query={urllib.parse.quote(text)}"))["data"]["result"]

        def alerts() -> set[str]:
            return {found["metric"].get("code", found["metric"]["alertname"]) for found in query("ALERTS")}

        wait_for(lambda: len(query("rate(redynamo_turns_total[1m])")) == 3, "two scrapes of each node")
        for panel in json.loads((ROOT / "contrib/grafana/redynamo.json").read_text())["panels"]:
            for target in panel.get("targets", []):
                text = target["expr"].replace("$job", "redynamo").replace("$instance", ".*")
                self.assertTrue(query(text.replace("$__rate_interval", "1m")), panel["title"])
        wait_for(lambda: not alerts(), "no alert")
        self.nodes.kill(2)
        wait_for(lambda: alerts() == {"RedynamoNodeDown", "member_down"}, "two alerts")

    def test_prometheus_notices_that_the_history_is_too_short(self) -> None:
        self.start_cluster()
        api = self.start_prometheus()

        def query(text: str) -> list[dict[str, Any]]:
            found: list[dict[str, Any]] = json.loads(fetch(f"{api}query?query={urllib.parse.quote(text)}"))["data"]["result"]
            return found

        wait_for(lambda: len(query("redynamo_members")) == 3, "a scrape of each node")
        self.assertEqual(query("redynamo_last_cut_age_seconds") + query("redynamo_last_backup_age_seconds"), [])
        tool = Path(os.environ["RD_SERVER"]).with_name("redynamo-tools")
        history = self.enterContext(subprocess.Popen(
            [tool, "backup", self.folder / "history", "--from", f"{HOST}:{self.nodes.ports[0]}", "--follow"],
            stdout=subprocess.DEVNULL))
        self.addCleanup(history.kill)
        wait_for(lambda: len(query("redynamo_last_cut_age_seconds")) == 3, "a cut at each node")
        self.assertEqual(query("redynamo_problem{severity='warning'}"), [])
        history.terminate()
        history.wait()
        week = 7 * 86400
        for covered in (week, 60):  # as the tool reports a history that has lost its old files
            self.client.execute_command("DYNCLUSTER BACKUP SAVED CUT", 1, covered, week)
        wait_for(lambda: len(query("ALERTS{code='history_too_short'}")) == 1, "one alert for all nodes")
