"""Headless Chromium, and what the tests ask it about the status page."""
import base64
import os
import shutil
import unittest
from pathlib import Path
from typing import Any

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys
from watched import ROOT, wait_for

PICTURES = ROOT / "build/page/screenshots"
DESKTOP, PHONE = 1280, 360
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]


class Browser:
    """One window for a test. At its end the test fails if a script has thrown or the policy was broken."""

    def __init__(self, test: unittest.TestCase) -> None:
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        for flag in FLAGS + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        test.addCleanup(self.driver.quit)
        test.addCleanup(lambda: test.assertEqual(self.errors(), []))
        self.resize(DESKTOP)

    def errors(self) -> list[str]:
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["source"] != "network"]

    def devtools(self, command: str, **parameters: object) -> dict[str, Any]:
        return self.driver.execute_cdp_cmd(command, parameters)

    def resize(self, width: int, height: int = 800) -> None:
        self.width = width
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                      mobile=width == PHONE)

    def use_scheme(self, scheme: str) -> None:
        self.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def open(self, url: str) -> None:
        self.driver.get(url)
        wait_for(lambda: self.text("#viewpoint"), "the first figures")

    def run(self, script: str, *arguments: object) -> Any:
        return self.driver.execute_script(script, *arguments)

    def texts(self, selector: str) -> list[str]:
        found = self.run("return [...document.querySelectorAll(arguments[0])].map(e => e.innerText)", selector)
        return [text.replace("\u00a0", " ") for text in found]

    def text(self, selector: str) -> str:
        return "\n".join(self.texts(selector))

    def wait_for(self, selector: str, wanted: str) -> None:
        try:
            wait_for(lambda: wanted in self.text(selector), wanted)
        except AssertionError:
            raise AssertionError(f"{selector} lacks {wanted!r}: {self.text(selector)!r}") from None

    def press(self, *keys: str) -> None:
        ActionChains(self.driver).send_keys(*keys).perform()

    def look_up(self, key: str, database: int | str = 0) -> str:
        self.run("key.value = arguments[0]; database.value = arguments[1]; key.focus()", key, database)
        self.press(Keys.ENTER)
        wait_for(lambda: "Looking" not in self.text("#found"), "the lookup")
        return self.text("#found")

    def ring(self) -> str:
        """The picture of the ring."""
        return self.run("return ring.toDataURL()")

    def too_wide(self) -> list[str]:
        """Whatever can be read only by scrolling sideways."""
        return self.run("""return [...document.querySelectorAll('html, section, .scrolls')]
            .filter(e => e.scrollWidth > Math.min(e.clientWidth, arguments[0]))
            .map(e => e.id || e.innerText.slice(0, 30))""", self.width)

    def photograph(self, name: str) -> Path:
        """Saves the whole page for people to look at."""
        self.resize(self.width, self.run("return document.documentElement.offsetHeight"))
        PICTURES.mkdir(parents=True, exist_ok=True)
        path = PICTURES / f"{name}.png"
        path.write_bytes(base64.b64decode(self.devtools("Page.captureScreenshot")["data"]))
        self.resize(self.width)
        return path

    def seen_colours(self, selector: str) -> list[list[int]]:
        """The red, green and blue that the screen has near the left edge of each element."""
        self.run("document.querySelector(arguments[0]).scrollIntoView({block: 'center'})", selector)
        return self.run("""const [picture, selector] = arguments;
            const bytes = Uint8Array.from(atob(picture), c => c.charCodeAt(0));
            return createImageBitmap(new Blob([bytes])).then(bitmap => {
              const pen = new OffscreenCanvas(bitmap.width, bitmap.height).getContext('2d');
              pen.drawImage(bitmap, 0, 0);
              return [...document.querySelectorAll(selector)].map(e => e.getBoundingClientRect())
                .map(box => [...pen.getImageData(box.x + 4, box.y + box.height / 2, 1, 1).data].slice(0, 3));
            })""", self.devtools("Page.captureScreenshot")["data"], selector)
