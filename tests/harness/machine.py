"""Where the manual's commands run: a stand-in for the reader's checkout."""

import glob
import os
import shutil
import subprocess

from cluster import ENVIRONMENT, GYRED, run, skip
from pages import ROOT

COMMAND_SECONDS = 180


def need_machines():
    """Skips the whole test where no Machine can be made."""
    if os.path.realpath(GYRED) != os.path.realpath(os.path.join(ROOT, "build", "gyred")):
        skip("the documents name build/, and the tests here run " + GYRED)
    for tool in ("ip", "nsenter", "unshare"):
        if shutil.which(tool) is None:
            skip(f"there is no {tool} here")
    if os.geteuid() != 0:
        skip("only root may make a network")


class Machine:
    """A folder like the root of the tree, and a network of its own, in which the usual ports are free."""

    def __init__(self, directory):
        self.directory = directory
        os.symlink(os.path.join(ROOT, "build"), os.path.join(directory, "build"))
        os.mkdir(os.path.join(directory, "deploy"))
        os.symlink(os.path.join(ROOT, "deploy", "debian"), os.path.join(directory, "deploy", "debian"))
        for name in ("local", "rolling-restart", "certs", "install-packages"):
            path = os.path.join(directory, "deploy", name)
            with open(path, "w", encoding="utf-8") as file:
                file.write(f'#!/bin/sh\nexec "{ROOT}/deploy/{name}" "$@"\n')
            os.chmod(path, 0o755)
        self.holder = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "sh", "-c",
                                        "ip link set lo up && echo ready && exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if self.holder.stdout.readline() != b"ready\n":
            skip("networks of their own cannot be made here")
        self.environment = {**ENVIRONMENT, "PATH": os.path.join(ROOT, "build") + ":" + os.environ["PATH"],
                            "XDG_CONFIG_HOME": directory}
        self.inside = ["nsenter", "--net", f"--target={self.holder.pid}", "env", f"--chdir={directory}"]
        self.started = []

    def run(self, command):
        return run([*self.inside, "bash", "-o", "pipefail", "-c", command], seconds=COMMAND_SECONDS, environment=self.environment)

    def start(self, *arguments):
        """A program that runs until the machine is closed."""
        with open(os.path.join(self.directory, "log"), "ab") as log:
            self.started.append(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.inside, *arguments], stdout=log, stderr=log,
                                                 env=self.environment))

    def close(self):
        for made in glob.glob(os.path.join(self.directory, "*", "port"), include_hidden=True):
            self.run(f"deploy/local down --dir {os.path.dirname(made)}")
        for process in self.started:
            process.kill()
            process.wait(10)
        self.holder.stdin.close()
        self.holder.wait(10)
        self.holder.stdout.close()
