"""The page's headline and problems are those of `status` and of the metric, with data at standalone-port."""
import json
import os
import re
import signal
import subprocess
from pathlib import Path
from typing import Any

import redis
from browser import Browser
from nodes import HOST
from watched import OPENER, ClusterTest, wait_for


class Headline(ClusterTest):
    def start(self, directives: str = "") -> None:
        self.start_cluster(directives, standalone=True)
        self.page = Browser(self)
        self.page.open(self.nodes.url())
        self.agree_on()

    def status(self, *options: str) -> str:
        tool = Path(os.environ["RD_SERVER"]).with_name("redynamo-tools")
        return subprocess.run([tool, "status", "--from", f"{HOST}:{self.nodes.ordinary_port(0)}", *options],
                              text=True, capture_output=True, check=False).stdout

    def views(self) -> dict[str, Any]:
        """The headline and the codes, as each one has them."""
        findings = json.loads(self.status("--json"))["findings"]
        with OPENER.open(self.nodes.url() + "metrics") as answer:
            metrics = answer.read().decode()
        return {
            "status": (re.findall(r"^(All is well\.|Needs attention:)$", self.status(), re.MULTILINE)[0],
                       sorted(found["code"] for found in findings)),
            "page": (self.page.text("#verdict > p:first-child")[2:],
                     sorted(self.page.run("return [...verdict.querySelectorAll('li')].map(e => e.dataset.code)"))),
            "metric": sorted(re.findall(r'^redynamo_problem\{code="(\w+)"', metrics, re.MULTILINE))}

    def agree_on(self, *codes: str) -> None:
        """Waits until all show the same problems, and these among them. Without codes, until all is well."""
        headline = "Needs attention:" if codes else "All is well."

        def agree() -> bool:
            views = self.views()
            found = views["metric"]
            return bool(views["status"] == views["page"] == (headline, found) and set(codes) <= set(found))

        try:
            wait_for(agree, headline)
        except AssertionError:
            self.fail(f"no agreement on {codes}: {self.views()}")
        self.assertIn(headline[:-1], self.page.driver.title)

    def configure(self, index: int, name: str, value: str) -> None:
        with redis.Redis(HOST, self.nodes.ports[index]) as client:
            client.config_set(name, value)

    def test_hints_on_another_node_and_a_lost_quorum(self) -> None:
        self.start()
        self.nodes.kill(2)
        self.agree_on("member_down")
        self.write("missed", 300, 10000)
        self.nodes.kill(1)
        self.agree_on("member_down", "no_quorum")
        self.assertIn("Bring members back", self.page.text("#verdict .bad"))
        self.assertNotIn("nobody lags", self.page.text("main"))
        self.page.photograph("no-quorum")
        self.nodes.start(1)
        self.nodes.start(2)
        self.agree_on()
        self.page.wait_for("#verdict", "The outage is over")

    def test_a_returned_node_that_lacks_keys(self) -> None:
        # The page is that of the returned node, which has no hints itself.
        self.start("handoff-rate 64kb\n")
        self.nodes.kill(0)
        with redis.Redis(HOST, self.nodes.ports[1]) as self.client:
            self.write("missed", 600, 10000)
            self.client.config_set("handoff-rate", "1kb")
        self.nodes.start(0)
        wait_for(lambda: self.nodes.serves(0), "the node")
        self.agree_on("hints_pending")

    def test_another_node_is_full(self) -> None:
        self.start()
        self.configure(2, "maxmemory", "1000")
        self.agree_on("maxmemory_full")
        self.assertEqual(self.page.texts("#problems li"),
                         [f"✕ {text}" for text in json.loads(self.status("--json"))["problems"]])
        self.configure(2, "maxmemory", "0")
        self.agree_on()

    def test_a_join_with_one_node_down(self) -> None:
        self.start("handoff-rate 64kb\n")
        with redis.Redis(HOST, self.nodes.ordinary_port(0)) as self.client:
            self.write("large", 2000, 10000)
        self.nodes.join()
        self.agree_on("membership_changing")
        self.nodes.kill(2)
        self.agree_on("membership_changing", "member_down")
        self.page.photograph("join-with-one-down")

    def test_frozen_nodes_and_a_paused_page(self) -> None:
        self.start()
        self.nodes.processes[2].send_signal(signal.SIGSTOP)
        self.agree_on("member_down")
        self.nodes.processes[2].send_signal(signal.SIGCONT)
        self.agree_on()

        self.page.run("AbortSignal.timeout = () => undefined")  # the page must not wait for its request to fail
        self.nodes.processes[0].send_signal(signal.SIGSTOP)
        self.page.wait_for("#verdict .bad", "This node does not answer")
        self.assertIn("does not answer", self.page.driver.title)
        self.nodes.processes[0].send_signal(signal.SIGCONT)
        self.agree_on()

        self.page.run("pause.click()")
        self.assertEqual(self.page.texts("#verdict .good"), [])
        self.assertIn("paused", self.page.driver.title)
        self.page.run("pause.click()")
        self.agree_on()

    def test_a_refused_login_clears_the_page_and_ends_its_requests(self) -> None:
        self.start_cluster("slowlog-log-slower-than 0\n", standalone=True)
        self.client.execute_command("ACL SETUSER ann on >pw ~* +@all")
        self.client.config_set("requirepass", "sesame")
        page = Browser(self)
        page.open(self.nodes.url().replace("//", "//ann:pw@"))
        self.assertIn("key:", page.text("main"))
        self.client.execute_command("ACL SETUSER ann off")
        page.wait_for("#verdict", "refuses the login")
        self.assertNotIn("key:", page.text("main"))
        self.assertEqual(page.run("""let calls = 0;
            window.fetch = () => { calls++; };
            return new Promise(done => setTimeout(() => done(calls), 4500))"""), 0)
