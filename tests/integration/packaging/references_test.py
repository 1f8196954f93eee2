"""The references of commands, metrics and JSON fields say what the programs do, and every diagram renders.

With REWRITE=1 in the environment the generated pages are written again.
"""

import collections
import json
import re
import unittest

from browser import BUILD, Browser
from cluster import GYRE, run
from npm import install
from pages import ROOT, GeneratedPages, blocks, manual, read
from regional import RegionalCluster
from secured import SecuredCluster

# These hold tables of words, or write files that only `gyre` reads.
PRINT_NO_JSON = {"completion.cc", "help_page.cc", "help_topics.cc", "import_place.cc", "meant.cc", "shell_command.cc", "status_output.cc"}
# Pairs of texts in the other files that only look like the fields of an object.
NO_FIELDS = {"a", "bash", "completion", "siblings", "uniform", "put", "get", "refilling"}
RENDER = """const done = arguments[1];
            mermaid.render("diagram", arguments[0]).then(({ svg }) => done(svg), (error) => done(String(error)))"""


def argument_table(rows):
    lines = []
    for name, meaning in rows:
        assert meaning.strip(), f"{name} has no description"
        escaped = re.sub(r"[|*]", r"\\\g<0>", meaning)
        lines.append(f"| `{name}` | {escaped} |\n")
    return "\n| argument | meaning |\n|---|---|\n" + "".join(lines) if lines else ""


def command_reference(commands):
    """An option that several commands describe alike is described once, if no other shared option has its name."""
    uses = collections.Counter(row for command in commands for row in command["parameters"].items())
    repeated = [row for row, count in uses.items() if count > 1 and row[0].startswith("-")]
    names = [name.split()[0] for name, _ in repeated]
    shared = sorted(row for row in repeated if names.count(row[0].split()[0]) == 1)
    sections = ["## Global options\n" + argument_table(commands[0]["parameters"].items())]
    for command in commands[1:]:
        assert command["summary"], f"{command['name']} has no description"
        if not command["runs"]:
            continue
        rows = command["parameters"].items()
        also = ", ".join(f"`{row[0].split()[0]}`" for row in rows if row in shared)
        sections.append(f"## {command['name']}\n\n{command['summary']}.\n" + (f"Shared options: {also}.\n" if also else "")
                        + argument_table(row for row in rows if row not in shared))
    return "\n".join([*sections, "## Shared options\n" + argument_table(shared)])


def metric_table(text):
    kinds = dict(re.findall(r"^# TYPE (\w+) (\w+)$", text, re.MULTILINE))
    rows = sorted(set(re.findall(r"^# HELP (\w+) (.*)$", text, re.MULTILINE)))
    return "| metric | type | meaning |\n|---|---|---|\n" + "".join(f"| `{name}` | {kinds[name]} | {meaning} |\n" for name, meaning in rows)


class References(GeneratedPages):
    def test_commands(self):
        commands = [json.loads(line) for line in run([GYRE, "__help"]).stdout.splitlines()]
        self.assert_made("docs/using/commands.md", command_reference(commands))
        page = read("docs/using/commands.md").replace("\\", "")
        self.assertEqual([row for command in commands for row in command["parameters"].items() if "| `%s` | %s |" % row not in page], [])

    def test_a_lost_description_is_refused(self):
        with self.assertRaisesRegex(AssertionError, "--prefix has no description"):
            command_reference([{"parameters": {"--prefix": ""}}])

    def test_metrics(self):
        with SecuredCluster(1) as cluster:  # some exist only with certificates
            node = cluster.nodes[0]
            node.put(b"key", b"value")
            node.get(b"key")
            text = node.http("/metrics")[1]
        with RegionalCluster({"east": 1, "west": 1}) as cluster:  # and others only with regions
            table = metric_table(text + cluster.nodes[0].http("/metrics")[1])
        sources = [*(ROOT / "server").rglob("*.cc"), *(ROOT / "client/console").glob("*.cc")]
        named = {name for source in sources for name in re.findall(r'"(gyre_\w+)"', read(source))}
        self.assertEqual({name for name in named if f"`{name}`" not in table}, set())
        self.assert_made("docs/operating/metrics.md", table)

    def test_json_fields(self):
        """Many fields appear only in an incident, so the page is compared with the sources and not with a run."""
        sources = "".join(read(source) for source in (ROOT / "client/cli").rglob("*.cc") if source.name not in PRINT_NO_JSON)
        sources += read("client/common/notation/notation.cc")
        printed = set(re.findall(r'(?:\{(?="\w+",)|\w\[|AddBytes\([^,]+, )"([a-z0-9_]+)"', sources)) - NO_FIELDS
        page = read("docs/using/json.md")
        self.assertEqual(printed - set(re.findall(r"\w+", " ".join(re.findall(r"`(.*?)`", page)))), set())
        listed = set(re.findall(r"\w+", " ".join(re.findall(r"^\| (`.*?`) \|", page, re.MULTILINE))))
        self.assertEqual({name for name in listed if f'"{name}"' not in sources + read("client/cli/profile.h")}, set())

    def test_every_diagram_renders(self):
        diagrams = [(page, diagram) for page in manual() for diagram in blocks(read(page), "mermaid")]
        self.assertGreater(len(diagrams), 1)
        with Browser() as browser:
            install(ROOT / "tests/integration/programs/mermaid", BUILD / "mermaid")
            script = (BUILD / "mermaid/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js").read_text(encoding="utf-8")
            browser.driver.execute_cdp_cmd("Runtime.evaluate", {"expression": script})
            for page, diagram in diagrams:
                with self.subTest(page=page, diagram=diagram):
                    self.assertRegex(browser.driver.execute_async_script(RENDER, diagram), "^<svg")
            self.assertIn("Parse error", browser.driver.execute_async_script(RENDER, "sequenceDiagram\n  A->>"))


if __name__ == "__main__":
    unittest.main()
