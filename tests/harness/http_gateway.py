"""A process of gyre-http, and calls to it."""

import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import time
import typing

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRED, free_ports, wait_until

PROGRAM = os.path.join(os.path.dirname(GYRED), "gyre-http")


class Response(typing.NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def json(self):
        return json.loads(self.body)


def send(connection, method, path, body=None, headers=None):
    """`path` begins with the keyspace, or with a slash."""
    connection.request(method, path if path.startswith("/") else "/v1/kv/" + path, body, headers or {})


def receive(connection):
    response = connection.getresponse()
    return Response(response.status, response.headers, response.read())


class Gateway:
    """As a context, it is started and healthy."""

    def __init__(self, cluster, *flags, through=(), program=PROGRAM):
        self.port = free_ports(1)[0]
        self.url = f"http://127.0.0.1:{self.port}"
        self.log_path = pathlib.Path(cluster.directory, f"http-{self.port}.log")
        self.command = [*DIE_WITH_PARENT, *through, program, "--endpoints", cluster.endpoints(),
                        "--listen", f"127.0.0.1:{self.port}", *flags]

    def __enter__(self):
        with self.log_path.open("wb") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENVIRONMENT)
        wait_until("the gateway is healthy", lambda: self.check_running() or " is healthy" in self.log_path.read_text())
        return self

    def __exit__(self, *_):
        try:
            self.check_running()
        finally:
            self.process.kill()
            self.process.wait()

    def check_running(self):
        if self.process.poll():
            raise AssertionError(f"the gateway ended with {self.process.returncode}:\n{self.log_path.read_text()[-2000:]}")

    def connect(self, seconds=30):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds)

    def ask(self, method, path, body=None, headers=None, seconds=30):
        """On a connection of its own, which is closed also after a timeout."""
        connection = self.connect(seconds)
        try:
            send(connection, method, path, body, headers)
            return receive(connection)
        finally:
            connection.close()

    def batch(self, path, operations):
        """`path` begins with the keyspace. Returns the results."""
        response = self.ask("POST", "/v1/batch/" + path, json.dumps(operations))
        assert response.status == 200, response
        return response.json()["results"]

    @contextlib.contextmanager
    def watch(self, path):
        """Yields the events, without heartbeats."""
        with contextlib.closing(self.connect()) as connection:
            send(connection, "GET", "/v1/watch/" + path)
            with connection.getresponse() as response:
                assert response.status == 200, response.read()
                yield (event for event in map(json.loads, response) if event["event"] != "heartbeat")

    def metric(self, name):
        lines = self.ask("GET", "/metrics").body.decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("gyre_http_" + name))

    def peak_mib(self):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text(encoding="ascii")
        return int(status.partition("VmHWM:")[2].split()[0]) >> 10


def uuid7(seconds_ago=0):
    return f"{int((time.time() - seconds_ago) * 1000):012x}7{os.urandom(10).hex()[1:]}"
