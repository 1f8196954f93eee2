"""Reads the bugs of this folder, checks that they fit a tree, and plants them. README.md has the format."""

import contextlib
import functools
import pathlib
import re
import shlex
import tomllib
import typing

HERE = pathlib.Path(__file__).resolve().parent
SIMULATOR = "gyre_sim"


class Unfit(Exception):
    """A bug is malformed, or does not fit the tree."""


class Edit(typing.NamedTuple):
    file: str
    old: str
    new: str


class Bug(typing.NamedTuple):
    name: str
    test: tuple  # a name, and its arguments
    edits: list


@functools.cache
def sources_of_tests(root):
    """By the names that ctest has for them."""
    return {SIMULATOR: root / "tests/sim/main.cc",
            **{path.stem: path for path in root.glob("tests/**/*_test.cc")},
            **{"integration_" + path.stem: path for path in root.glob("tests/integration/*/*_test.py")}}


def check_test(test, root):
    name, *arguments = test or [""]
    if name not in sources_of_tests(root):
        raise Unfit(f"there is no test '{name}'")
    source = sources_of_tests(root)[name]
    if name == SIMULATOR:
        wanted = {each: f'"{each.split("=")[0]}"' for each in arguments if each.startswith("--")}
    elif source.suffix == ".py":
        wanted = {each: r"(?s)class {0}\(.*def {2}\(".format(*each.partition(".")) for each in arguments}
    else:
        wanted = {each: r"\({0},\s+{2}\b".format(*each.partition(".")) for each in arguments}
    for argument, pattern in wanted.items():
        if not re.search(pattern, source.read_text()):
            raise Unfit(f"{source.relative_to(root)} has no {argument}")


def edited(bug, root):
    """The text of each file that the bug changes, with the bug in it."""
    texts = {}
    for edit in bug.edits:
        path = root / edit.file
        text = texts[path] if path in texts else path.read_text()
        if text.count(edit.old) != 1:
            raise Unfit(f"{edit.file} must hold this text once, but holds it {text.count(edit.old)} times:\n{edit.old}")
        texts[path] = text.replace(edit.old, edit.new)
    if all(path.read_text() == text for path, text in texts.items()):
        raise Unfit("it changes nothing")
    return texts


def read(path, root):
    """Raises Unfit unless the bug can be planted below `root`, and its test is there."""
    try:
        fields = tomllib.loads(path.read_text())
        bug = Bug(path.stem, tuple(shlex.split(fields["test"])), [Edit(**each) for each in fields["edit"]])
        edited(bug, root)
    except KeyError as error:
        raise Unfit(f"it lacks {error}") from error
    except (OSError, TypeError, ValueError) as error:
        raise Unfit(error) from error
    check_test(bug.test, root)
    return bug


@contextlib.contextmanager
def planted(bug, root):
    texts = edited(bug, root)
    before = {path: path.read_text() for path in texts}
    try:
        for path, text in texts.items():
            path.write_text(text)
        yield
    finally:
        for path, text in before.items():
            path.write_text(text)
