"""The documents keep their form: links lead somewhere, pages are short, and what is made of the code is what the code says.

With REWRITE=1 in the environment the parts that are made are written anew.
"""

import graphlib
import os
import re
import unittest

from cluster import GYRED, run
from pages import BLOCK, ROOT, GeneratedPages, manual, read

GENERATED = re.compile("<!-- generated -->.*<!-- end -->", re.DOTALL)
FOLDERS = ["client", "proto", "ring", "server", "storage"]
# The boxes of the picture. Each source belongs to the deepest one that contains it.
BOXES = [*FOLDERS, *(f"server/{part}" for part in ("core", "entry", "lane", "rpc", "security")),
         *(f"client/{part}" for part in ("backup", "cli", "common", "console", "examples", "gateways", "include", "sdk"))]
PAGES = [*ROOT.glob("*.md"), *(page for folder in [*FOLDERS, "deploy", "docs", "tests"] for page in (ROOT / folder).rglob("*.md"))]


def prose(page):
    return BLOCK.sub("", read(page))


def anchors(page):
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)}


def folder_of(path):
    return "client/include" if path.startswith(("gyre/", "client/include/")) else os.path.dirname(path)


def box_of(path):
    return max((box for box in BOXES if f"{folder_of(path)}/".startswith(box + "/")), key=len)


def includes_by(group_of):
    """For each group of source files, the other groups that it includes."""
    includes = {}
    for source in (path for folder in FOLDERS for path in (ROOT / folder).rglob("*") if path.suffix in (".h", ".cc")):
        own = group_of(str(source.relative_to(ROOT)))
        named = re.findall(r'^#include (?:"|<(?=gyre/))([^">]+)', read(source), re.MULTILINE)
        includes.setdefault(own, set()).update(set(map(group_of, named)) - {own})
    return includes


def include_graph():
    """As Mermaid, without the arrows that follow from others. Raises where one leads upwards: that makes a cycle."""
    includes = includes_by(box_of)
    below = {}
    for folder in graphlib.TopologicalSorter(includes).static_order():
        below[folder] = includes[folder].union(*(below[each] for each in includes[folder]))
    lines = []
    for folder in sorted(includes, key=lambda folder: (not folder.startswith("server"), -len(below[folder]), folder)):
        direct = includes[folder].difference(*(below[each] for each in includes[folder]))
        if direct:
            lines.append(f"  {folder} --> {' & '.join(sorted(direct))}\n")
    return "```mermaid\nflowchart TD\n" + "".join(lines) + "```\n"


def settings_table():
    said = run([GYRED, "--help"]).stdout.decode()
    rows = re.findall(r"^  ([a-z]+\.[a-z_]+)\n +(.*)\n +(.*); default (.*)\n", said, re.MULTILINE)
    assert len(rows) == len(re.findall(rb" = | is unset ", run([GYRED, "--print-config"]).stdout)), said
    return "| setting | default | meaning | values |\n|---|---|---|---|\n" + "".join(
        f"| `{name}` | {default if default == 'unset' else f'`{default}`'} | {meaning} | {values} |\n"
        for name, meaning, values, default in rows)


class Manual(GeneratedPages):
    def test_the_picture_is_the_include_graph(self):
        self.assert_made("docs/architecture.md", include_graph())

    def test_no_folders_include_each_other(self):
        graphlib.TopologicalSorter(includes_by(folder_of)).prepare()  # raises CycleError, which names them

    def test_the_settings_are_those_of_gyred(self):
        self.assert_made("docs/operating/configuration.md", settings_table())

    def test_no_link_is_dead(self):
        for page in PAGES:
            for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", prose(page)):
                with self.subTest(page=page, link=path, anchor=anchor):
                    target = page.parent / path if path else page
                    self.assertTrue(target.exists())
                    if anchor:
                        self.assertIn(anchor, anchors(target))

    def test_users_and_operators_need_no_notes_in_source_folders(self):
        pages = {"README.md", "docs/operations.md", *(page for page in manual() if page.startswith(("docs/using/", "docs/operating/")))}
        for page in pages - {"docs/operating/performance.md"}:  # its methods stand beside the benchmarks
            with self.subTest(page=page):
                self.assertEqual(re.findall(rf"\]\([./]*((?:{'|'.join(FOLDERS)}|deploy|tests)/[^)]*\.md)", prose(page)), [])

    def test_files_that_are_named_exist(self):
        for page in PAGES:
            for path in re.findall(rf"`((?:{'|'.join(FOLDERS)}|deploy|docs|tests)/[a-z0-9_./-]+)[` ]", prose(page)):
                with self.subTest(page=page, path=path):
                    self.assertTrue(any((folder / (path + end)).exists() for folder in (ROOT, page.parent) for end in ("", ".h", ".cc")))

    def test_every_alert_leads_to_a_screen_and_a_runbook(self):
        operations = read("docs/operations.md")
        screens = re.search(r"SCREENS = { (.*) }", read("client/console/page/app.js"))[1].replace(", ", "|")
        led = " ".join(re.findall(rf"^\| (.*) \| (?:{screens}) \| \[.*\]\(.*\) \|$", operations, re.MULTILINE))
        self.assertCountEqual(re.findall(r"\w+", led), re.findall(r"- alert: (\w+)", read("deploy/prometheus/alerts.yaml")))
        for runbook in re.findall(r'runbook = "(.*?)"', "".join(map(read, ROOT.glob("client/console/*.cc")))):
            self.assertIn(f"\n## {runbook}\n", operations)

    def test_the_index_leads_to_every_page(self):
        self.assertIn("](docs/README.md)", read("README.md"))
        pages = {page.removeprefix("docs/") for page in manual()} - {"README.md"}
        self.assertEqual([page for page in pages if f"]({page})" not in read("docs/README.md")], [])


if __name__ == "__main__":
    unittest.main()
