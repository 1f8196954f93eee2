"""The manual as tests read it: its pages, the commands in their blocks, and the output that is written below them."""

import os
import pathlib
import re
import shlex
import subprocess
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
# The beginnings of commands that are not run, and why.
NOT_RUN = {"tests/run": "it runs these tests"}


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def manual():
    return ["README.md", *sorted(str(page.relative_to(ROOT)) for page in ROOT.glob("docs/**/*.md"))]


def blocks(text, *languages):
    return [body for language, body in BLOCK.findall(text) if language in languages]


def sections(page):
    """For each heading that has commands below it, their blocks with the fences."""
    found = {}
    for section in re.split(r"^##+ ", read(page), flags=re.MULTILINE):
        if fenced := [block[0] for block in BLOCK.finditer(section) if block[1] in ("sh", "console")]:
            found[section.partition("\n")[0]] = fenced
    return found


def _is_whole(command):
    return not command.endswith("\\") and subprocess.run(["bash", "-n", "-c", command], capture_output=True, check=False).stderr == b""


def commands(text):
    """(command, what it prints, if that is written) of all blocks, in order."""
    found = []
    for language, body in BLOCK.findall(text):
        lines = iter(body.splitlines() if language in ("sh", "console") else [])
        for line in lines:
            if language == "console" and not line.startswith("$ "):
                found[-1][1].append(line)
                continue
            command = line.removeprefix("$ ")
            while not _is_whole(command):
                command += "\n" + next(lines)
            found.append((command, []))
    return found


def _pattern(line):
    """What a line of written output stands for: ids and the numbers of layouts are examples, and "..." ends it early."""
    if line.endswith("..."):
        return _pattern(line.removesuffix("...")) + ".*"
    kinds = ["[0-9a-f]{16}", "layout [0-9]+", r"\s+"]
    parts = re.split(f"({'|'.join(kinds)})", line.strip())
    return "".join(next((kind for kind in kinds if re.fullmatch(kind, part)), re.escape(part)) for part in parts)


def _mismatch(result, written):
    if result.code != 0:
        return str(result)
    shown = [line.strip() for line in result.stdout.decode().splitlines()]
    for line in written:
        if line != "..." and not any(re.fullmatch(_pattern(line), one) for one in shown):
            return f"{line!r} is not among {shown}"
    return None


def play(text, run, repeated=()):
    """Gives each command to `run`: it must succeed, and print what is written. Those in `repeated` get a minute for that."""
    found = commands(text)
    assert found, "there are no commands"
    for command, written in found:
        if command.startswith(tuple(NOT_RUN)):
            continue
        deadline = time.monotonic() + (60 if command in repeated else 0)
        while mismatch := _mismatch(run(command), written):
            assert time.monotonic() < deadline, f"{command}: {mismatch}"
            time.sleep(0.3)


def play_runbook(text, run, repeated=()):
    """As an operator: on a terminal, confirming what is asked, and looking again until the cluster is in the written state."""
    def operate(command):
        if command.startswith(("gyre cluster give-up ", "gyre cluster take-over ")):
            command += " --yes"
        if command.startswith("gyre "):
            command = f"TERM=dumb NO_COLOR=1 script --quiet --return --command {shlex.quote(command)} /dev/null"
        return run("set -eo pipefail; " + command)

    play(text, operate, repeated=("gyre cluster status", "gyre cluster moves", *repeated))


class GeneratedPages(unittest.TestCase):
    """For tests of the part of a page that is generated from the code."""
    maxDiff = None

    def assert_made(self, page, made):
        before, written, after = re.split(r"(?<=<!-- generated -->\n)|(?=<!-- end -->)", read(page))
        if os.environ.get("REWRITE"):
            (ROOT / page).write_text(f"{before}\n{made}\n{after}", encoding="utf-8")
        else:
            self.assertEqual(written, f"\n{made}\n", "REWRITE=1 ctest --test-dir build -R 'manual|references' writes it again")
