"""Packages of npm that tests need."""

import fcntl
import os
import shutil
import subprocess
import unittest

INSTALL_SECONDS = 120


def install(source, installed):
    """What the lock file in `source` pins, in a folder of the build; once."""
    if shutil.which("node") is None or shutil.which("npm") is None:
        raise unittest.SkipTest("there is no Node.js here: deploy/install-toolchain installs it")
    os.makedirs(installed, exist_ok=True)
    with open(os.path.join(installed, "installing"), "w", encoding="utf-8") as turn:
        fcntl.flock(turn, fcntl.LOCK_EX)  # two tests may want the same packages; INSTALL_SECONDS bounds the wait
        _install_once(source, installed)


def _install_once(source, installed):
    lock = os.path.join(installed, "package-lock.json")
    with open(os.path.join(source, "package-lock.json"), encoding="utf-8") as file:
        wanted = file.read()
    if os.path.exists(os.path.join(installed, "done")):
        with open(lock, encoding="utf-8") as file:
            if file.read() == wanted:
                return
    for name in ("package.json", "package-lock.json"):
        shutil.copy(os.path.join(source, name), installed)
    command = ["npm", "ci", "--engine-strict", "--prefix", installed, "--ignore-scripts", "--no-audit", "--no-fund"]
    try:
        result = subprocess.run(command, capture_output=True, timeout=INSTALL_SECONDS, check=False)
        said = result.stderr.decode(errors="replace")
    except subprocess.TimeoutExpired:
        raise AssertionError("the registry did not answer in time") from None
    if result.returncode != 0:
        raise AssertionError("npm could not install: " + said[-500:])
    with open(os.path.join(installed, "done"), "w", encoding="utf-8"):
        pass
