#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The status page as a person sees it, in headless Chromium.

in_browser.py PROGRAM FOLDER leaves its screenshots in FOLDER. The README's
picture, docs/status-page.png, is a copy of status-page.png there.
"""

import base64
import itertools
import math
import os
import re
import shutil
import sys
import unittest

from selenium import webdriver
from selenium.webdriver.chrome.service import Service

import troubles
import worlds

DESKTOP = 1366, 768
PHONE = 360, 740

#: Describes each text that is cut off, leaves the window, runs into its
#: neighbour, or has too little contrast (WCAG level AA).
UNREADABLE = r"""
const light = color => {
  const [r, g, b] = color.match(/[\d.]+/g).map(x => x / 255).map(
    x => x <= 0.04045 ? x / 12.92 : ((x + 0.055) / 1.055) ** 2.4);
  return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
};
const problems = [];
if (document.documentElement.scrollWidth > innerWidth) problems.push('wide');
const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
for (let node; node = walker.nextNode();) {
  const owner = node.parentElement;
  if (!node.data.trim() || owner.closest('svg') || !owner.checkVisibility())
    continue;
  const range = document.createRange();
  range.selectNode(node);
  const box = range.getBoundingClientRect();
  let behind;
  for (let x = owner; x; x = x.parentElement) {
    const style = getComputedStyle(x), room = x.getBoundingClientRect();
    if (style.display != 'inline'
        && (box.right > room.right + 1 || box.left < room.left - 1))
      problems.push('does not fit: ' + node.data);
    if (!behind && style.backgroundColor != 'rgba(0, 0, 0, 0)')
      behind = style.backgroundColor;
  }
  const ratio = light(getComputedStyle(owner).color) / light(behind);
  if (Math.max(ratio, 1 / ratio) < 4.5) problems.push('pale: ' + node.data);
}
return problems;
"""

#: Returns the text, lower edge, width and colour of the elements that a
#: selector finds.
LOOK = """
return [...document.querySelectorAll(arguments[0])].map(x => ({
  text: (x.innerText ?? x.textContent).replace(/\\s+/g, ' ').trim(),
  bottom: x.getBoundingClientRect().bottom + scrollY,
  width: x.getBoundingClientRect().width,
  color: getComputedStyle(x)[x instanceof SVGElement ? 'fill'
                                                     : 'backgroundColor']}));
"""


def rgb(color):
    return [float(x) for x in re.findall(r"[\d.]+", color)[:3]]


class Page(troubles.TroubledFleet):
    screenshots = ""

    def setUp(self):
        super().setUp()
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        for flag in ("--headless", "--disable-gpu", "--disable-quic",
                     "--no-first-run", "--disable-background-networking",
                     "--disable-component-update", "--disable-sync",
                     "--no-proxy-server", "--disable-dev-shm-usage",
                     "--host-resolver-rules=MAP * ~NOTFOUND, "
                     "EXCLUDE 127.0.0.1",
                     "--user-data-dir=" + self.world.path("chromium"),
                     *["--no-sandbox"] * (os.geteuid() == 0)):
            options.add_argument(flag)
        options.ignore_local_proxy_environment_variables()
        self.browser = webdriver.Chrome(
            service=Service(shutil.which("chromedriver")), options=options)
        self.addCleanup(self.browser.quit)

    def visit(self, url, name, size=DESKTOP, scheme="light"):
        """Opens a page, keeps its picture, and checks that it can be read."""
        call = self.browser.execute_cdp_cmd
        call("Emulation.setEmulatedMedia", {"features": [
            {"name": "prefers-color-scheme", "value": scheme}]})
        metrics = {"width": size[0], "height": size[1],
                   "deviceScaleFactor": 1, "mobile": size == PHONE}
        call("Emulation.setDeviceMetricsOverride", metrics)
        self.open(url)
        self.assertEqual(self.browser.execute_script(UNREADABLE), [], name)
        height = math.ceil(self.look("footer")[0]["bottom"])
        call("Emulation.setDeviceMetricsOverride",
             {**metrics, "height": height})
        self.browser.save_screenshot(f"{self.screenshots}/{name}.png")
        return height

    def save_readme_picture(self, address):
        """Saves a picture of the page, down to the eighth unit of the
        timeline."""
        self.visit(address + "/?span=1m", "minute")
        height = math.ceil(self.look(".unit:not(.head)")[7]["bottom"])
        picture = self.browser.execute_cdp_cmd("Page.captureScreenshot", {
            "clip": {"x": 0, "y": 0, "width": DESKTOP[0], "height": height,
                     "scale": 1}})
        with open(f"{self.screenshots}/status-page.png", "wb") as f:
            f.write(base64.b64decode(picture["data"]))

    def open(self, url):
        def is_shown():
            self.browser.get(url)
            # Keep the page from reloading while the test examines it.
            self.browser.execute_script("window.stop()")
            return "Waiting for the store" not in self.browser.page_source
        worlds.wait_for(is_shown, 10, url)

    def look(self, selector):
        return self.browser.execute_script(LOOK, selector)

    def find(self, selector, pattern):
        found = self.look(selector)
        matches = [x for x in found if re.search(pattern, x["text"])]
        self.assertTrue(matches, (pattern, found))
        return matches[0]

    def target(self, text):
        return self.browser.find_element("partial link text",
                                         text).get_attribute("href")

    def test_three_members_and_forty_units(self):
        self.plant()
        address = self.serve()
        backgrounds = []
        for name, size, scheme in (("light", DESKTOP, "light"),
                                   ("dark", DESKTOP, "dark"),
                                   ("phone", PHONE, "light")):
            self.visit(address, name, size, scheme)
            backgrounds.append(sum(rgb(self.look("body")[0]["color"])))
            answers = (
                self.find(".item", "export · failed 9h ago .* on cron-1: the "
                          "command exited with 28"),
                self.find(".member", "^node-b most: 17 held shards, weight 1, "
                          "at most 17; version"),
                self.find(".item", self.uncovered + " · nobody works on it"))
            if size == DESKTOP:
                answers += (self.find(".unit:not(.head)", "."),)
            # Each answer is visible without scrolling, or after one swipe on a
            # phone.
            for answer in answers:
                self.assertLess(answer["bottom"],
                                size[1] * (2 if size == PHONE else 1))
            for pattern in ("quarantined.*billing.*with 4; 2 times in a row",
                            "leasehold trigger billing",
                            "failing.*import.*exited with 11",
                            "late.*backup · was due 1d4h ago",
                            "pause.*report.*quarter close"):
                self.find("#attention .item", pattern)
            self.find(".unit", r"running node-. \d+/5000 \(\d+%\)")
            bars = self.look(".load i")
            self.assertAlmostEqual(bars[1]["width"] / bars[0]["width"],
                                   10 / 17, delta=0.02)
            colors = [x["color"] for x in bars]
            self.assertLessEqual(set(colors),
                                 {x["color"] for x in self.look("rect.run")})
            colors += [self.look(x)[0]["color"]
                       for x in (".runs .failure", ".runs .gap", ".card")]
            for x, y in itertools.combinations(colors, 2):
                self.assertGreater(math.dist(rgb(x), rgb(y)), 60, (x, y))
            self.visit(self.target("export"), name + "-unit", size, scheme)
            self.find(".past", "succeeded cron-1")
            self.find(".past", "1h ✗ failed cron-1 .* exited with 28")
        self.assertLess(backgrounds[1], backgrounds[0] / 4)
        self.save_readme_picture(address)
        self.open(address)
        self.open(self.target("node-a"))
        self.assertEqual(len(self.look(".unit:not(.head)")), 10)
        # A member dies. It is named, and the others keep their colours.
        self.world.pools[0].kill()
        self.world.pools[0].await_end()
        self.world.sql(f"update {self.world.table} set expires_at = updated_at"
                       " where holder_id = 'node-a' and exit_mode is null")

        def is_named():
            self.open(address)
            return "node-a · crashed" in self.look("#attention")[0]["text"]
        worlds.wait_for(is_named, 10, "the crash")
        self.assertEqual([x["color"] for x in self.look(".load i")],
                         [colors[0], colors[2], colors[1]])

    def show_failed_nights(self, count):
        job = self.world.script(
            'case $LEASEHOLD_WORK_ID in *[05]) ;; *) exit 0;; esac\n'
            'echo "java.sql.SQLException: password expired" >&2\n'
            'for i in $(seq 40); do echo "  at a.B.step$i(B.java:1)"; done >&2'
            '\nexit 3')
        path = self.config([job], run={"keep-stderr": True}, pool={
            "name": "nightly", "work": {"range": f"tenant-{{1..{count}}}"},
            "schedule": "0 2 29 2 *", "max-held": 8})
        self.world.pool(path, holder="node-a")
        self.await_members("node-a")
        self.world.run("trigger", "--prefix", "tenant-", "--due", "2024-02-29",
                       "--wait", limit=120)
        self.visit(self.serve(), f"nights-{count}")
        for selector, pattern in (
                ("#attention .item", r"failed.*tenant-\d+ · due \w+ 2024-02-2."
                 r".*attempt 1.*password expired$"),
                (".unit:not(.head)", "tenant-")):
            self.assertLess(self.find(selector, pattern)["bottom"], DESKTOP[1])
        self.visit(self.browser.find_element(
            "css selector", "#attention .name").get_attribute("href"),
            f"nights-{count}-unit")
        self.find(".past", "2024-02-2.* 1 .*failed")
        self.assertGreater(self.look(".past .output")[0]["width"], 800)

    def test_five_units_and_a_failed_night(self):
        self.show_failed_nights(5)

    def test_five_hundred_units_and_failed_nights(self):
        self.show_failed_nights(500)

    def test_each_error_has_a_row_and_the_head_counts_them(self):
        job = self.world.script(
            'case $LEASEHOLD_WORK_ID in t1) exit 0;; t[6-9]) '
            'echo "no file for $LEASEHOLD_WORK_ID" >&2;;\n'
            '*) echo "password expired" >&2;; esac; exit 3')
        path = self.config([job], run={"keep-stderr": True}, pool={
            "work": {"range": "t{1..9}"}, "schedule": "0 2 29 2 *"})
        self.world.pool(path, holder="node-a")
        self.await_members("node-a")
        self.call("trigger", "--prefix", "t", "--wait", code=3)
        self.visit(self.serve(), "errors")
        self.find("header .bad", "8 units in trouble")
        self.assertEqual(self.look("header .good"), [])
        for error in "password expired", "for t6", "for t7", "for t9":
            self.assertLess(self.find("#attention .item", error)["bottom"],
                            DESKTOP[1])
        self.find(".unit", "^t1 .*last success .* ago next run in ")

    def test_a_thousand_units_and_odd_names(self):
        odd = "<b>" + "überlang/&?#+%41" * 12
        self.call("run", odd, "--holder", "h" * 200, "--", "false", code=1)
        self.world.insert_held(999)
        self.world.sql(
            f"update {self.world.table} set holder_id = 'node-' || "
            "(fencing_token % 20), acquired_at = acquired_at - 3600000000 - "
            "fencing_token * 3000000, updated_at = updated_at - 3660000000, "
            "expires_at = expires_at - 3630000000 * (fencing_token % 9 = 0) "
            "where work_id like 'shard-%'")
        address = self.serve()
        for name, size, screens in (("thousand", DESKTOP, 4),
                                    ("thousand-phone", PHONE, 9)):
            self.assertLess(self.visit(address, name, size), size[1] * screens)
            self.find(".tiles", "1000 ?units.*1 ?✗ failing.*111 ?✗ uncovered")
            self.find("#attention", "and 109 more")
            self.assertEqual(len(self.look(".map a")), 1000)
            self.visit(self.target("überlang"), name + "-unit", size)
            self.assertEqual(self.look("#unit h2")[0]["text"], odd)
        self.open(address)
        self.open(self.target("last"))
        self.find(".unit", "^shard-00998 ")
        self.visit(self.target("Find a unit"), "search", PHONE)
        self.browser.switch_to.active_element.send_keys("77\n")
        worlds.wait_for(lambda: "q=77" in self.browser.current_url, 5, "form")
        self.open(self.browser.current_url)
        self.find("#timeline h2", "19 of 1000 units")


if __name__ == "__main__":
    worlds.PROGRAM, Page.screenshots = map(os.path.abspath, sys.argv[1:3])
    os.makedirs(Page.screenshots, exist_ok=True)
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
