"""The references of commands, metrics and JSON fields say what the programs do, and every diagram renders.

With REWRITE=1 in the environment the generated pages are written again.
"""

import re
import unittest

from browser import BUILD, Browser
from cluster import GYRE, run
from npm import install
from pages import ROOT, GeneratedPages, blocks, manual, read
from secured import SecuredCluster

# These hold tables of words, or write files that only `gyre` reads.
PRINT_NO_JSON = {"completion.cc", "import_place.cc", "meant.cc", "shell_command.cc"}
# Pairs of texts in the other files that only look like the fields of an object.
NO_FIELDS = {"a", "bash", "completion", "siblings", "uniform", "put"}
RENDER = """const done = arguments[1];
            mermaid.render("diagram", arguments[0]).then(({ svg }) => done(svg), (error) => done(String(error)))"""


def entries(help_text, title):
    """(name, description) of the lines below `title`. A long name has its description on the next line."""
    section = re.search(rf"^{title}:\n(.*?)(?:\n\n|\Z)", help_text, re.MULTILINE | re.DOTALL)
    found = []
    for line in section[1].splitlines() if section else []:
        if line.startswith("   "):
            found[-1][1] = f"{found[-1][1]} {line.strip()}".strip()
        else:
            name, _, description = line.strip().partition("  ")
            found.append([name, description.strip()])
    return found


def command_sections(path=()):
    text = run([GYRE, *path, "--help"]).stdout.decode()
    rows = [(re.split(" (?:Excludes|Needs):|:{", name)[0], meaning.replace("|", "\\|"))
            for name, meaning in entries(text, "Positionals") + entries(text, "Options") if not name.startswith("-h,")]
    section = f"## {' '.join(['gyre', *path])}\n\n{text.splitlines()[0]}\n"
    if rows:
        section += "\n| argument | meaning |\n|---|---|\n" + "".join(f"| `{name}` | {meaning} |\n" for name, meaning in rows)
    return [section, *(below for name, _ in entries(text, "Subcommands") for below in command_sections((*path, name)))]


def metric_table(text):
    kinds = dict(re.findall(r"^# TYPE (\w+) (\w+)$", text, re.MULTILINE))
    rows = sorted(re.findall(r"^# HELP (\w+) (.*)$", text, re.MULTILINE))
    return "| metric | type | meaning |\n|---|---|---|\n" + "".join(f"| `{name}` | {kinds[name]} | {meaning} |\n" for name, meaning in rows)


class References(GeneratedPages):
    def test_commands(self):
        self.assert_made("docs/using/commands.md", "\n".join(command_sections()))

    def test_metrics(self):
        with SecuredCluster(1) as cluster:  # some exist only with certificates
            node = cluster.nodes[0]
            node.put(b"key", b"value")
            node.get(b"key")
            table = metric_table(node.http("/metrics")[1])
        named = {name for source in (ROOT / "server").rglob("*.cc") for name in re.findall(r'"(gyre_\w+)"', read(source))}
        self.assertEqual({name for name in named if f"`{name}`" not in table}, set())
        self.assert_made("docs/operating/metrics.md", table)

    def test_json_fields(self):
        """Many fields appear only in an incident, so the page is compared with the sources and not with a run."""
        sources = "".join(read(source) for source in (ROOT / "client/cli").rglob("*.cc") if source.name not in PRINT_NO_JSON)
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
