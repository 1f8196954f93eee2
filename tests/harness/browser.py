"""The console in headless Chromium. With SCREENSHOTS=FOLDER in the environment, what is inspected is kept there."""

import contextlib
import json
import os
import pathlib
import resource
import shutil
import subprocess
import unittest

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, free_ports, wait_until
from npm import install

BUILD = pathlib.Path(GYRE).parent
SCREENS = "overview nodes ring keyspaces movement repair hints deletes".split()
# What sticks out of the window, or of the box that it is in.
CUT = """return [...document.querySelectorAll("html, header, h1, .card, .command, dd, td, th")]
           .filter((box) => box.scrollWidth > box.clientWidth + 1).map((box) => box.outerHTML.slice(0, 200))"""
DRAWN = "requestAnimationFrame(() => requestAnimationFrame(arguments[0]))"


@contextlib.contextmanager
def running(*command, environment=ENVIRONMENT):
    """(process, its first line)"""
    with subprocess.Popen([*DIE_WITH_PARENT, *map(str, command)], stdout=subprocess.PIPE, env=environment) as process:
        try:
            yield process, process.stdout.readline()
        finally:
            process.kill()


@contextlib.contextmanager
def console(endpoint, *flags):
    """The address of a `gyre console`."""
    with running(GYRE, "--endpoints", endpoint, "-o", "json", "console", "--no-browser", *flags) as (_, line):
        yield json.loads(line)["url"]


@contextlib.contextmanager
def large_cluster():
    """(process, endpoint, address of its own page) of one node among a thousand simulated ones."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    asked, others, page, unused = free_ports(4)
    program = BUILD / "tests/integration/large_cluster"
    with running(program, others, others, unused), running(program, asked, others, page) as (process, _):
        yield process, f"127.0.0.1:{asked}", f"http://127.0.0.1:{page}/"


class Browser(contextlib.AbstractContextManager):
    def __init__(self):
        if shutil.which("chromedriver") is None:
            raise unittest.SkipTest("there is no Chromium here: apt-get install chromium chromium-driver python3-selenium")
        from selenium import webdriver
        install(pathlib.Path(__file__).parent / "axe", BUILD / "axe")
        options = webdriver.ChromeOptions()
        for flag in ("headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "no-proxy-server", "hide-scrollbars",
                     "host-resolver-rules=MAP gyre.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"):
            options.add_argument("--" + flag)
        options.ignore_local_proxy_environment_variables()
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        self.driver = webdriver.Chrome(service=webdriver.chrome.service.Service(shutil.which("chromedriver")), options=options)
        self.open = self.driver.get
        self.run = self.driver.execute_script
        self.resize(1280, 800)

    def __exit__(self, *_):
        self.driver.quit()

    def resize(self, width, height):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})
        self.driver.execute_async_script(DRAWN)

    def find(self, selector):
        return self.driver.find_elements("css selector", selector)

    def go(self, screen):
        self.run("location.hash = arguments[0]", screen)
        wait_until("the screen is shown", lambda: self.find(f"[aria-current][href='#{screen.split('/')[0]}']"))

    def text(self):
        return " ".join(self.run("return document.body.innerText").split())

    def sees(self, *words, seconds=30):
        try:
            wait_until(str(words), lambda: all(map(self.text().__contains__, words)), seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}; the page says: {self.text()} {self.errors()}") from None

    def commands(self):
        return self.run("return [...document.querySelectorAll('.command code')].map((code) => code.textContent)")

    def errors(self):
        """Of scripts and of the content security policy, since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["source"] != "network"]

    def inspect(self, name):
        """What is wrong with the screen at three widths, light and dark: what is cut, and all that axe finds."""
        if not self.run("return 'axe' in window"):
            self.run((BUILD / "axe/node_modules/axe-core/axe.min.js").read_text(encoding="utf-8"))
        found = []
        for scheme, axe_at in (("dark", 390), ("light", 1280)):
            self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})
            for width, height in ((2560, 1300), (390, 800), (1280, 800)):
                self.resize(width, height)
                found += [(width, box) for box in self.run(CUT)]
                if width == axe_at:
                    violations = self.driver.execute_async_script("axe.run().then((all) => arguments[0](all.violations))")
                    found += [(scheme, each["id"], each["nodes"][0]["html"]) for each in violations]
                if folder := os.environ.get("SCREENSHOTS"):
                    self.resize(width, self.run("return document.documentElement.scrollHeight"))
                    self.driver.save_screenshot(f"{folder}/{name}-{width}-{scheme}.png")
        return found + self.errors()
