"""A stand-in for the kubelets of all hosts. It runs each pod's commands, probes and hooks, and reports its status."""

import contextlib
import datetime
import os
import pathlib
import signal
import ssl
import subprocess
import threading
import time
import traceback
import urllib.request

from cluster import run
from names import Names
from network import Network
from sandbox import Sandbox

PODS_MAX = 240  # in a whole run, because each gets a new address
RESTART_SECONDS = 10  # a kubelet's first back-off

_TRUST_ALL = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # as a kubelet's probes do
_TRUST_ALL.check_hostname = False
_TRUST_ALL.verify_mode = ssl.CERT_NONE


def _signal(process, number):
    """To process 1 of that sandbox."""
    if process.poll() is None:
        with contextlib.suppress(ProcessLookupError, FileNotFoundError):
            for child in pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split():
                os.kill(int(child), number)


class Probe:
    def __init__(self, container, kind, address):
        self.spec = container.get(kind)
        self.holds = kind == "livenessProbe" or not self.spec
        self.failures = 0
        self.due = 0
        if self.spec:
            get = self.spec["httpGet"]
            port, = (port["containerPort"] for port in container["ports"] if port["name"] == get["port"])
            self.url = f"{get['scheme'].lower()}://{address}:{port}{get['path']}"

    def look(self):
        if self.spec and time.monotonic() >= self.due:
            self.due = time.monotonic() + self.spec["periodSeconds"]
            try:
                urllib.request.urlopen(self.url, timeout=self.spec["timeoutSeconds"], context=_TRUST_ALL).close()
                self.holds, self.failures = True, 0
            except OSError:
                self.failures += 1
                self.holds &= self.failures < self.spec["failureThreshold"]
        return self.holds


class Pod:
    """One pod with one container. As in Kubernetes, its init containers do not run again when that restarts."""

    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.spec = sandbox.pod["spec"]
        self.name = sandbox.pod["metadata"]["name"]
        self.path = f"{sandbox.namespace}/pods/{self.name}"
        self.container, = self.spec["containers"]
        self.address = Network.address(sandbox.number)
        self.log = sandbox.directory / "log"
        self.deleted = threading.Event()
        self.gone = False
        self.restarts = 0
        self.reported = None

    def exec(self, *words):
        return run(self.sandbox.command(self.container, self.variables, words), seconds=600)

    def kill(self):
        _signal(self.process, signal.SIGKILL)

    def live(self):
        self._report("Pending")
        succeeded = all(self._run_until_done(container) for container in [*self.spec.get("initContainers", []), self.container])
        self._report("Succeeded" if succeeded else "Failed")
        subprocess.run(["ip", "link", "delete", f"host{self.sandbox.number}"], check=True)
        self.deleted.wait()
        self.sandbox.api.call("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.sandbox.pod["metadata"]["uid"]}})
        self.gone = True

    def _report(self, phase, ready=False):
        if self.reported != (phase, ready):
            self.reported = (phase, ready)
            now = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="seconds")
            self.sandbox.api.call("PATCH", self.path + "/status", {"status": {
                "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}],
                "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]}})

    def _spawn(self, container, words=None):
        with open(self.log, "ab") as log:
            return subprocess.Popen(self.sandbox.command(container, self.variables, words), stdin=subprocess.DEVNULL,
                                    stdout=log, stderr=log)

    def _run_until_done(self, container):
        while not self.deleted.is_set():
            succeeded = self._run_once(container)
            if self.deleted.is_set() or self.spec["restartPolicy"] == "Never" or (succeeded and container is not self.container):
                return succeeded
            self.restarts += 1
            self._report(self.reported[0])
            self.deleted.wait(RESTART_SECONDS)
        return False

    def _run_once(self, container):
        self.variables = self.sandbox.variables(container)
        self.process = self._spawn(container)
        alive, ready = (Probe(container, kind, self.address) for kind in ("livenessProbe", "readinessProbe"))
        while self.process.poll() is None:
            if self.deleted.wait(0.3):
                self._stop(container)
            elif container is self.container:
                assert alive.look(), f"a kubelet would have killed {self.name}"
                self._report("Running", ready.look())
        return self.process.returncode == 0

    def _stop(self, container):
        end = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        if "lifecycle" in container:
            hook = self._spawn(container, container["lifecycle"]["preStop"]["exec"]["command"])
            while hook.poll() is None:
                if self.process.poll() is not None or time.monotonic() > end:
                    _signal(hook, signal.SIGKILL)
                time.sleep(0.1)
        _signal(self.process, signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(max(2, end - time.monotonic()))
        self.kill()
        self.process.wait(30)


class Kubelet:
    """Its threads end with the process. What goes wrong in them is added to `errors`."""

    def __init__(self, api, directory, programs):
        self.api, self.directory, self.programs = api, directory, programs
        self.names = Names()
        self.pods = {}  # all that ever ran, by uid
        self.errors = []
        self._start(self._follow)

    def newest(self, prefix):
        return [pod for pod in list(self.pods.values()) if pod.name.startswith(prefix)][-1]

    def present(self):
        return [pod for pod in list(self.pods.values()) if not pod.gone]

    def _start(self, work):
        def guarded():
            try:
                work()
            except Exception as error:
                traceback.print_exc()
                self.errors.append(error)

        threading.Thread(target=guarded, daemon=True).start()

    def _follow(self):
        while True:
            self.names.update(self.api.get("/apis/discovery.k8s.io/v1/endpointslices")["items"])
            listed = {pod["metadata"]["uid"]: pod for pod in self.api.get("/api/v1/pods?fieldSelector=spec.nodeName!=")["items"]}
            for uid in listed.keys() - self.pods.keys():
                number = len(self.pods) + 1
                assert number <= PODS_MAX
                directory = self.directory / f"{number:03}-{listed[uid]['metadata']['name']}"
                self.pods[uid] = Pod(Sandbox(self.api, listed[uid], number, directory, self.programs))
                self._start(self.pods[uid].live)
            for uid, pod in self.pods.items():
                if uid not in listed or "deletionTimestamp" in listed[uid]["metadata"]:
                    pod.deleted.set()
            time.sleep(1)
