"""The status page states only what it knows: in outages, of large values, and after a change of rights."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import time
from pathlib import Path

import redis
from browser import PHONE, Browser
from nodes import HOST
from selenium.webdriver.common.keys import Keys
from watched import ClusterTest, wait_for

WATCHER = "+info +dyncluster|nodes +dyncluster|ring +dyncluster|hints +dyncluster|transfers"


class Truth(ClusterTest):
    def start(self, directives: str = "", relayed: bool = False) -> Browser:
        self.start_cluster(directives, standalone=True, relayed=relayed)
        return Browser(self)

    def status(self, index: int, *options: str) -> str:
        tool = Path(os.environ["RD_SERVER"]).with_name("redynamo-tools")
        return subprocess.run([tool, "status", "--from", f"{HOST}:{self.nodes.ports[index]}", *options],
                              text=True, capture_output=True, check=False).stdout

    def expect_no_quorum(self, page: Browser) -> None:
        for key, shown in ("balance", "100"), ("order:new", "No replica that answered has this key. The others may."):
            page.look_up(key, "standalone")
            self.assertIn("Only 1 of 3 home replicas answered", page.text("#no-quorum"))
            self.assertEqual(page.text("#value p"), shown)
            self.assertEqual(page.texts("#copies .good"), [])

    def write_past(self) -> None:
        self.client.set("balance", 200)
        self.client.set("order:new", "paid")

    def write_everywhere(self) -> None:
        self.client.set("balance", 100)
        self.client.execute_command("WAIT", 2, 0)

    def test_a_lookup_without_a_quorum_says_so(self) -> None:
        page = self.start("appendfsync always\n")
        self.write_everywhere()
        self.nodes.kill(1)
        self.write_past()
        self.nodes.kill(0)
        self.nodes.kill(2)
        self.nodes.start(1)
        wait_for(lambda: "no_quorum" in self.status(1, "--json"), "the node")
        page.open(self.nodes.url(1))
        self.expect_no_quorum(page)
        self.assertEqual(page.texts("#databases .good"), [])
        page.photograph("lookup-without-quorum")
        self.nodes.start(0)
        wait_for(lambda: "2 of 3 home replicas answered" in page.look_up("order:new", "standalone"), "a quorum")
        self.assertEqual([page.text("#value p"), page.text("#no-quorum")], ["paid", ""])

    def test_both_sides_of_a_network_partition(self) -> None:
        page = self.start(relayed=True)
        self.write_everywhere()
        page.open(self.nodes.url(1))
        self.nodes.relays.cut_off(1)
        page.wait_for("#verdict .bad", "Bring members back")
        self.write_past()
        page.wait_for("#figures", "Commands/s on 1 of 3 nodes")
        self.expect_no_quorum(page)
        page.open(self.nodes.url(0))
        page.wait_for("#verdict", f"{self.nodes.ordinary_port(1)} is down")
        self.assertIn("2 of 3 home replicas answered, and these agree", page.look_up("balance", "standalone"))
        self.nodes.relays.cut_off(None)
        page.wait_for("#verdict", "All is well")

    def test_a_lookup_beside_a_sloppy_quorum(self) -> None:
        # The two halves of a network partition run one after the other.
        page = self.start("appendfsync always\n")
        self.nodes.join()
        wait_for(lambda: "All is well" in (text := self.status(0)) and f":{self.nodes.ports[3]} " in text, "the join")
        ports = [self.nodes.ordinary_port(index) for index in range(4)]
        with redis.Redis(HOST, ports[0], decode_responses=True) as client:
            places = [node[3] for node in client.execute_command("DYNPREFLIST", "order:2")[5]]
            client.execute_command("DYNSET", "order:2", "open", "W", 3)
        *near, home, fallback = [ports.index(int(address.partition(":")[2])) for address in places]
        page.open(self.nodes.url(near[0]))
        self.nodes.kill(home)
        self.assertIn("and these agree", page.look_up("order:2"))
        self.assertEqual(page.text("#no-quorum"), "")
        for index in near:
            self.nodes.kill(index)
        self.nodes.start(home)

        def pay() -> bool:
            with contextlib.suppress(redis.RedisError), redis.Redis(HOST, ports[home]) as client:
                return bool(client.set("order:2", "paid"))
            return False

        wait_for(pay, "a write in the other half")
        for index in home, fallback:
            self.nodes.kill(index)
        for index in near:
            self.nodes.start(index)
        wait_for(lambda: "2 of 3 home replicas answered" in page.look_up("order:2"), "this half")
        self.assertEqual([page.text("#value p"), page.texts("#found #copies .good")], ["open", []])
        self.assertIn("This may be out of date: 2 nodes did not answer", page.text("#no-quorum"))
        page.photograph("lookup-beside-sloppy-quorum")

    def test_only_an_outage_is_over_and_only_while_all_is_well(self) -> None:
        page = self.start()
        page.open(self.nodes.url())
        page.devtools("Network.enable")
        for is_offline, shown in (True, "This node does not answer"), (False, "All is well"):
            page.devtools("Network.emulateNetworkConditions", offline=is_offline, latency=0, downloadThroughput=-1,
                          uploadThroughput=-1)
            page.wait_for("#verdict", shown)
        self.assertNotIn("outage", page.text("#verdict"))
        self.nodes.kill(0)
        self.nodes.start(0)
        page.wait_for("#verdict", "The outage is over")
        self.nodes.kill(2)
        page.wait_for("#verdict", "is down")
        self.assertNotIn("outage", page.text("#verdict"))

    def test_a_long_slow_log_an_ended_count_and_a_distant_ttl(self) -> None:
        page = self.start("slowlog-log-slower-than 0\nslowlog-max-len 50\n")
        self.client.set("far", "v", pxat=9 * 10**15)
        self.client.execute_command("HOTKEYS START METRICS 1 NET DURATION 1")
        page.open(self.nodes.url())
        self.assertIn("Only the newest 20 of 50 are shown", page.text("#slow"))
        page.wait_for("#hot", "Tracking has ended. HOTKEYS GET brings its final figures here.")
        self.client.execute_command("HOTKEYS RESET")
        page.wait_for("#hot", "Tracking is off")
        self.assertIn("expires around the year 287,169", page.look_up("far", "standalone"))

    def test_the_time_without_failures_begins_when_its_node_is_back(self) -> None:
        page = self.start()
        page.open(self.nodes.url())
        self.nodes.kill(0)
        page.wait_for("#verdict", "This node does not answer")
        self.assertIn("This node does not answer. Check its process", page.look_up("key:1", "standalone"))
        dead_at = time.strftime("%Y-%m-%d %H:%M:%S")
        self.nodes.start(0)
        page.wait_for("#verdict", "The outage is over")
        self.assertGreaterEqual(re.findall(r"since ([\d\- :]+) no request", page.text("#verdict"))[0], dead_at)

    def test_large_values_expiries_and_sizes(self) -> None:
        page = self.start("slowlog-log-slower-than 0\n")
        self.client.set("session", "v")
        self.client.expire("session", 1000)
        self.client.set("visits", 5)
        self.client.incr("visits")
        for _ in range(3):
            self.client.rpush("wide", *100 * [30000 * "w"])
        self.client.ltrim("wide", 0, 99)
        self.write("large", 600, 10000)
        self.client.rpush("jobs", *150 * [900 * "j"])
        with redis.Redis(HOST, self.nodes.ordinary_port(0)) as sharded:
            sharded.set("one", "7 bytes")
        page.open(self.nodes.url())
        for key in "session", "visits":
            self.assertNotIn("sibling", page.look_up(key, "standalone"))
        self.assertRegex(page.text("#asked"), rf"\Avisits in database 0 of standalone-port {self.nodes.ports[0]}\n")
        page.look_up("wide", "standalone")
        self.assertEqual(page.text("#value .note"), f"Only the first {len(page.texts('#value tbody tr'))} of 100 are shown.")
        page.look_up("jobs", "standalone")
        self.assertEqual(page.text("#value .note"), "Only the first 100 of 150 are shown.")
        self.assertEqual(page.texts("#copies .note"), 3 * ["Only the first 10 of 150 are shown."])
        self.assertRegex(page.text("#databases"), r"\tsharded\t1\t~(\d+ B|[\d.]{1,3} KB)\s")
        self.assertIn("The request is too long for the node.", page.look_up(6000 * "k", "standalone"))
        page.resize(PHONE)
        self.client.sadd("long", *(f"{i}{200 * 'm'}" for i in range(40)))
        page.wait_for("#slow", "SADD long")
        self.assertLess(page.run("return Math.max(...[...slow.querySelectorAll('tr')].map(e => e.offsetHeight / slow.offsetHeight))"), 0.45)
        page.photograph("long-commands")

    def test_a_database_stays_listed_while_all_its_replicas_are_down(self) -> None:
        page = self.start()
        self.nodes.join()
        page.open(self.nodes.url())
        wait_for(lambda: len(page.texts("#members tbody tr")) == 4 and "All is well" in page.text("#verdict"), "the join")
        with redis.Redis(HOST, self.nodes.ports[0], db=3) as other:
            other.set("key", "value")
        report = json.loads(self.status(0, "--json"))
        (homes,) = [{copy["id"] for copy in row["replicas"] if copy["home"]} for row in report["databases"] if row["name"] == "3"]
        (outsider,) = [member["address"] for member in report["members"] if member["id"] not in homes]
        (spared,) = [i for i in range(4) if outsider == f"{HOST}:{self.nodes.ports[i]}"]
        page.open(self.nodes.url(spared))
        for index in set(range(4)) - {spared}:
            self.nodes.kill(index)
        page.wait_for("#databases", "\n3\twhole\tnot known\t")
        self.assertRegex(self.status(spared), r"\n3 +whole +- +- +-( +\S+ \((down|suspect)\)){3}\n")
        page.photograph("database-down")

    def test_the_load_of_other_nodes(self) -> None:
        page = self.start()
        page.open(self.nodes.url())
        with redis.Redis(HOST, self.nodes.ports[2]) as self.client:
            row = rf"(?s){self.nodes.ordinary_port(2)}\n((?!{HOST}).)*\t[1-9][\d,]*\n1 client\n\t\d+%\n[\d.]+ MB RAM"
            wait_for(lambda: self.client.ping() and re.search(row, page.text("#members")), "the load")
            self.assertRegex(page.text("#figures"), r"Clients of all nodes\n2\n1 here")

    def test_keys_go_with_the_rights_on_them(self) -> None:
        page = self.start("slowlog-log-slower-than 0\n")
        self.client.execute_command("HOTKEYS START METRICS 1 NET")
        self.client.set("treasure", "gold")
        self.client.execute_command("HOTKEYS STOP")
        self.client.config_set("requirepass", "sesame")
        for rules in "resetkeys", f"-@all {WATCHER}":
            self.client.execute_command("ACL SETUSER ann reset on >pw ~* +@all")
            page.open(self.nodes.url().replace("//", "//ann:pw@"))
            self.assertIn("gold", page.look_up("treasure", "standalone"))
            self.assertIn("treasure", page.text("#hot"))
            page.run("pause.click()")
            self.client.execute_command(f"ACL SETUSER ann {rules}")
            wait_for(lambda: not re.search("treasure|gold|key:", page.text("main")), "the keys to go")
            page.run("pause.click()")
            page.wait_for("#verdict", "All is well")
            self.assertEqual(len(page.texts("#members tbody tr")), 3)
            self.assertNotRegex(page.text("main"), "treasure|gold|key:")
            self.assertNotIn("gold", page.look_up("treasure", "standalone"))
        self.client.execute_command("ACL SETUSER ann off")
        page.press(Keys.ENTER)
        page.wait_for("#verdict", "refuses the login")

    def test_over_tls(self) -> None:
        files = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=node",
                        "-addext", f"subjectAltName=IP:{HOST}", "-keyout", "key", "-out", "crt"], cwd=files, check=True, capture_output=True)
        page = self.start(f"metrics-tls yes\ntls-auth-clients no\ntls-cert-file {files}/crt\ntls-key-file {files}/key\n")
        self.client.config_set("requirepass", "sesame")
        page.devtools("Security.setIgnoreCertificateErrors", ignore=True)
        page.open(self.nodes.url().replace("http://", "https://default:sesame@"))
        page.wait_for("#verdict", "All is well")
        self.assertIn("x" * 20, page.look_up("key:1", "standalone"))
