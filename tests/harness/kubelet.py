"""What a kubelet and the controller of a StatefulSet do with pods, by deploy/kubernetes/statefulset.yaml."""

import http.client
import os
import shutil
import threading
import time

import yaml

from cluster import ENVIRONMENT, GYRE, run, wait_until

MANIFEST = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "deploy", "kubernetes", "statefulset.yaml")

AWAY_SECONDS = 30  # from the end of a pod until the next of its name is scheduled, has its volume, and runs


class Probe(threading.Thread):
    """Asks a container what one probe of the manifest asks, period after period, until it is told to end."""

    def __init__(self, node, probe, speed, holds):
        """`holds`: what is taken for true before the first answer."""
        super().__init__(daemon=True)
        self.host = node.host
        self.port = {"client": node.client_port, "peer": node.peer_port, "http": node.http_port}[probe["httpGet"]["port"]]
        self.path = probe["httpGet"]["path"]
        self.period = probe.get("periodSeconds", 10) / speed
        self.timeout = probe.get("timeoutSeconds", 1) / speed
        self.threshold = probe.get("failureThreshold", 3)
        self.in_succession = 0 if holds else self.threshold  # that failed
        self.most_in_succession = 0
        self.asked = 0
        self.failed = 0
        self.slowest = 0.0
        self.end = threading.Event()

    def holds(self):
        return self.in_succession < self.threshold

    def run(self):
        while not self.end.is_set():
            begun = time.monotonic()
            passed = self.passes()
            took = time.monotonic() - begun
            self.asked += 1
            self.slowest = max(self.slowest, took)
            if passed:
                self.in_succession = 0
            else:
                self.failed += 1
                self.in_succession += 1
                self.most_in_succession = max(self.most_in_succession, self.in_succession)
            self.end.wait(max(0.0, self.period - took))

    def passes(self):
        connection = http.client.HTTPConnection(self.host, self.port, timeout=self.timeout)
        try:
            connection.request("GET", self.path)
            return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()


class Pod:
    """A node that runs, in the hands of a kubelet."""

    def __init__(self, node, template, speed):
        self.node = node
        self.speed = speed
        self.container = template["containers"][0]
        self.grace_seconds = template["terminationGracePeriodSeconds"] / speed
        self.ending = threading.Event()  # it was told to end
        self.watch()

    def watch(self):
        self.liveness = Probe(self.node, self.container["livenessProbe"], self.speed, holds=True)
        self.readiness = Probe(self.node, self.container["readinessProbe"], self.speed, holds=False)
        self.liveness.start()
        self.readiness.start()

    def leave(self):
        for probe in (self.liveness, self.readiness):
            probe.end.set()
        for probe in (self.liveness, self.readiness):
            probe.join(30)

    def is_ready(self):
        return self.readiness.holds()

    def check_alive(self):
        """A container that ends is an error here, and so is one that the kubelet would kill."""
        self.node.check_running()
        if self.liveness.most_in_succession >= self.liveness.threshold:
            raise AssertionError(f"a kubelet would have killed node {self.node.index}: {self.liveness.most_in_succession} probes "
                                 f"of {self.liveness.path} failed one after the other")

    def stop(self, seconds):
        """What the manifest wants done before, which must end within so many seconds, and SIGTERM, both in the grace period."""
        begun = time.monotonic()
        self.ending.set()
        environment = {**ENVIRONMENT, "PATH": os.path.dirname(GYRE) + os.pathsep + ENVIRONMENT["PATH"],
                       "GYRE_ENDPOINTS": self.node.address, "GYRE_LISTEN_ADVERTISE_CLIENT": self.node.address}
        run(self.container["lifecycle"]["preStop"]["exec"]["command"], seconds=min(seconds, self.grace_seconds),
            environment=environment)
        self.leave()
        self.node.stop(self.grace_seconds - (time.monotonic() - begun))

    def begin_anew(self):
        time.sleep(AWAY_SECONDS / self.speed)
        self.ending.clear()
        self.node.start()
        self.watch()

    def restart(self, seconds):
        self.stop(seconds)
        self.begin_anew()

    def lose_disk(self, *names):
        """It dies with all that its disk held, or with these parts of that. Returns when the next one serves, ready or not."""
        self.leave()
        self.node.kill()
        for name in names or os.listdir(self.node.data_dir):
            path = os.path.join(self.node.data_dir, name)
            shutil.rmtree(path) if os.path.isdir(path) else os.remove(path)
        self.begin_anew()
        self.node.wait_serving()


class StatefulSet:
    """Nodes that run, as pods. All times of the manifest pass `speed` times as fast."""

    def __init__(self, nodes, speed):
        with open(MANIFEST, encoding="utf-8") as file:
            spec = yaml.safe_load(file)["spec"]
        assert spec["updateStrategy"]["type"] == "RollingUpdate" and spec["replicas"] == len(nodes)
        self.pods = [Pod(node, spec["template"]["spec"], speed) for node in nodes]

    def close(self):
        for pod in self.pods:
            pod.leave()

    def wait_until(self, what, condition, seconds):
        """Meanwhile, no kubelet may kill anything."""

        def holds():
            for pod in self.pods:
                pod.check_alive()
            return condition()

        return wait_until(what, holds, seconds)

    def rolling_restart(self, seconds):
        """From the last to the first, each once the one before is ready. Nobody asks how the others are."""
        for pod in reversed(self.pods):
            pod.restart(seconds)
            self.wait_until(f"node {pod.node.index} is ready again", pod.is_ready, seconds)
