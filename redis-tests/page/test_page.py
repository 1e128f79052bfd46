"""The status page in headless Chromium. It leaves screenshots in build/page/screenshots."""
import itertools
import math
import re

import redis
from browser import DESKTOP, PHONE, Browser
from nodes import HOST
from selenium.webdriver.common.keys import Keys
from simulated import Simulated
from watched import ClusterTest

MARKUP = "<img src=x onerror=alert(1)></script>&amp;"


def luminance(colour: list[float]) -> float:
    """As WCAG defines it."""
    linear = [part / 3294.6 if part <= 10 else ((part / 255 + 0.055) / 1.055) ** 2.4 for part in colour]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]


def contrast(*colours: str) -> float:
    dark, light = sorted(luminance([float(part) for part in re.findall(r"[\d.]+", css)]) for css in colours)
    return (light + 0.05) / (dark + 0.05)


class Page(ClusterTest):
    def start(self, directives: str = "") -> Browser:
        self.start_cluster(directives)
        return Browser(self)

    def address(self, index: int) -> str:
        return f"{HOST}:{self.nodes.ports[index]}"

    def check_widths(self, page: Browser, name: str) -> None:
        for width in (PHONE, DESKTOP):
            page.resize(width)
            self.assertEqual(page.too_wide(), [], width)
            page.photograph(f"{name}-{width}")

    def test_three_nodes_one_killed_one_joining(self) -> None:
        page = self.start("handoff-rate 64kb\nslowlog-log-slower-than 2000\n")
        for value in ("milk", "bread"):
            self.client.execute_command("DYNSET", "cart", value)
        page.open(self.nodes.url())
        page.wait_for("#verdict", "All is well")
        self.assertEqual(len(page.texts("#members tbody tr")), 3)
        self.assertRegex(page.text("#latency"), r"set\s+300\s+[\d.]+ .?s")
        self.assertIn("All home replicas are up", page.text("#coverage"))
        self.assertIn("agree", page.look_up("cart"))
        self.assertEqual(page.texts("#siblings td:first-child"), ["bread", "milk"])
        self.assertEqual(page.text("#found ul").count("2 siblings"), 3)
        self.assertEqual(page.run("return performance.getEntriesByType('resource')"
                                  ".filter(e => e.initiatorType != 'fetch').map(e => e.name)"), [])
        self.check_widths(page, "healthy")

        healthy = page.ring()
        self.nodes.kill(2)
        page.wait_for("#verdict", f"{self.address(2)} is down")
        self.write("missed", 25)
        page.wait_for("#members", "\t25\n")
        self.assertIn("4,096 partitions with 1 home replica offline", page.text("#coverage"))
        self.assertNotEqual(page.ring(), healthy)
        self.assertIn("did not answer", page.look_up("cart"))
        self.check_widths(page, "killed")
        self.nodes.start(2)
        page.wait_for("#repairs", "Hints delivered\t+25\t25")

        self.write("large", 300, 10000)
        self.nodes.join()
        page.wait_for("#verdict", f"{self.address(3)} is joining")
        page.wait_for("#transfers", f"{self.address(3)} has ")
        self.assertRegex(page.text("#transfers li"), rf"\A{self.address(3)} has [\d,]+ partitions to receive")
        self.check_widths(page, "joining")
        for port in self.nodes.ports:
            with redis.Redis(HOST, port) as client:
                client.config_set("handoff-rate", "64mb")
        page.wait_for("#transfers", "No partition is moving")
        self.assertRegex(page.text("#members"), rf"{self.address(3)}\D*\w+\D+up\s+(joining\s+)?[1-9]")

        self.nodes.kill(0)
        page.wait_for("#verdict", "This node does not answer")
        self.nodes.start(0)
        page.wait_for("#verdict", "All is well")

    def test_replicas_that_differ_are_told_apart(self) -> None:
        page = self.start("hinted-handoff no\nanti-entropy no\nread-repair no\n")
        self.nodes.kill(2)
        self.client.set("key:1", "newer")
        self.nodes.start(2)
        self.nodes.wait_until_all_serve()
        page.open(self.nodes.url())
        found = page.look_up("key:1")
        self.assertIn("The home replicas differ", found)
        self.assertEqual([found.count("newest"), found.count("older")], [2, 1])
        self.assertRegex(page.text("#copies"), r"older\s+x{20}")
        self.assertEqual(page.text("#value p"), "newer")

    def test_names_and_values_are_text(self) -> None:
        page = self.start(f"cluster-name '{MARKUP}'\nzone '<b>z</b>'\nslowlog-log-slower-than 0\n")
        self.client.set(b"\x00\xff&+%41", b"a\x00\xff")
        self.client.hset("hash", MARKUP, "left\u202eright ü")
        self.client.set("large", "y" * 3000000)
        self.client.rpush("list", *range(20000))
        with redis.Redis(HOST, self.nodes.ports[0], db=2, client_name="<i>") as other:
            other.set(MARKUP, MARKUP)
        page.open(self.nodes.url())
        self.assertEqual(page.text("h1"), MARKUP)
        self.assertIn("<b>z</b>", page.text("#members"))
        self.assertIn(f"SET {MARKUP} {MARKUP}", page.text("#slow"))
        self.assertIn("no such key", page.look_up(MARKUP))
        self.assertIn(MARKUP, page.look_up(MARKUP, 2))
        self.assertEqual(page.texts("img, b, i, script:not([nonce])"), [])
        self.assertIn("a\\x00\\xff", page.look_up("\\x00\\xff&+%41"))
        self.assertIn(f"{MARKUP}\tleft\\xe2\\x80\\xaeright ü", page.look_up("hash"))
        self.assertIn("first 100", page.look_up("list"))
        self.assertRegex(page.look_up("large"), r"y\s+… \(2.9 MB in all\)")
        self.check_widths(page, "markup")
        self.assertEqual(page.errors(), [])
        self.assertIn("TrustedHTML", page.run("try { found.innerHTML = '<b>' } catch (e) { return e.message }"))
        self.assertTrue(page.errors())

    def test_the_last_hot_keys_are_shown(self) -> None:
        page = self.start()
        page.open(self.nodes.url())
        page.wait_for("#hot", "Tracking is off")
        self.client.execute_command("HOTKEYS", "START", "METRICS", 2, "CPU", "NET")
        page.wait_for("#hot", "Tracking has been running since")
        with redis.Redis(HOST, self.nodes.ports[0], db=2) as other:
            other.mset({"key:1": 500 * "x"})
            other.set("elsewhere", 500 * "x")
        self.client.set(MARKUP, "x" * 10240)
        self.write("key", 20)
        self.client.execute_command("HOTKEYS", "STOP")
        page.wait_for("#hot", "Only the clients of this node")
        self.assertRegex(page.text("#hot"), r"Traffic\s+Share\s+<[^\n]*\nin database 0 of port \d+\s+10.KB\s+\d+%")
        for text in "Tracking has ended", "elsewhere\nin database 2\n", "key:1\nin several databases\n":
            self.assertIn(text, page.text("#hot"))
        self.check_widths(page, "hot")
        self.assertEqual(page.errors(), [])

    def test_a_user_sees_what_its_rights_allow(self) -> None:
        page = self.start()
        self.client.set("secret", "treasure")
        self.client.execute_command("ACL SETUSER ann on >pw ~key:* +info +@read")
        self.client.config_set("requirepass", "sesame")
        page.open(self.nodes.url().replace("//", "//ann:pw@"))
        page.wait_for("#verdict", "All is well")
        self.assertIn("NOPERM", page.text("#members"))
        self.assertIn("NOPERM", page.text("#slow"))
        self.assertIn("x" * 20, page.look_up("key:1"))
        self.assertEqual(page.look_up("secret").count("NOPERM"), 3)
        self.client.execute_command("ACL SETUSER ann -info +dyncluster")
        page.wait_for("#latency", "NOPERM")
        self.assertIn(self.address(1), page.text("#members"))

    def test_it_works_without_a_mouse(self) -> None:
        page = self.start()
        page.open(self.nodes.url())

        def tab_to(selector: str) -> None:
            for _ in range(20):
                page.press(Keys.TAB)
                if page.run("return document.activeElement.matches(arguments[0])", selector):
                    self.assertEqual(page.run("return getComputedStyle(document.activeElement).outlineStyle"), "solid")
                    return
            self.fail(f"Tab does not reach {selector}")

        pictures = [page.ring()]
        for selector, keys in (("#order", Keys.DOWN), ("#partition", "7"), ("#members button", Keys.SPACE)):
            tab_to(selector)
            page.press(keys)
            pictures.append(page.ring())
        self.assertEqual(len(set(pictures)), 4)
        self.assertIn("Partition 7 is on", page.text("#holders"))
        self.write("more", 5)
        page.wait_for("#latency", "305")
        self.assertTrue(page.run("return document.activeElement.matches('#members [aria-pressed=true]')"))
        tab_to("#key")
        page.press("key:1", Keys.ENTER)
        page.wait_for("#found", "x" * 20)
        tab_to("#slow")
        tab_to("#pause")
        page.press(Keys.ENTER)
        self.assertEqual(page.texts("#pause[aria-pressed=true]"), ["Pause updates"])

    def test_64_simulated_nodes(self) -> None:
        page = self.start()
        page.open(self.enterContext(Simulated(self.nodes.url(), 64)).url)
        rows = page.texts("#members tbody tr")
        self.assertEqual(len(rows), 64)
        self.assertRegex(rows[0] + rows[1], r"(?s)10.0.0.63:7001.*down.*12,345.*10.0.0.64:7001.*joining")
        self.assertIn("10.0.0.63:7001 is down", page.text("#verdict"))
        self.assertIn("1,000 of 10,000", page.text("#transfers"))
        self.assertIn("Something other than the node has answered", page.look_up("key:1"))
        self.check_widths(page, "64")
        everybody = page.ring()
        page.run("document.querySelectorAll('#members button')[40].click()")
        self.assertNotEqual(page.ring(), everybody)

    def test_colours_work_for_the_colour_blind(self) -> None:
        page = self.start()
        url = self.enterContext(Simulated(self.nodes.url(), 6)).url
        for scheme in ("dark", "light"):
            page.use_scheme(scheme)
            page.open(url)
            page.photograph(f"6-{scheme}")
            pairs = page.run("""return [...document.querySelectorAll('body *')].filter(e => e.innerText).map(e => {
                let under = e;
                while (getComputedStyle(under).backgroundColor.startsWith('rgba')) under = under.parentNode;
                return [getComputedStyle(e).color, getComputedStyle(under).backgroundColor] })""")
            self.assertEqual([pair for pair in set(map(tuple, pairs)) if contrast(*pair) < 4.5], [])
        for level, sign in (("good", "✓"), ("warn", "▲"), ("bad", "✕")):
            self.assertRegex(page.text(f".{level}"), rf"\A({sign} \w.*\n?)+\Z")
        seen = set()
        for vision in ("none", "protanopia", "deuteranopia", "tritanopia"):
            page.devtools("Emulation.setEmulatedVisionDeficiency", type=vision)
            colours = page.seen_colours("#members button")
            seen.add(str(colours))
            for one, other in itertools.combinations(colours, 2):
                self.assertGreater(math.dist(one, other), 45, (vision, one, other))
        self.assertEqual(len(seen), 4)
