"""Processes of gyre-dynamodb, and clients that reach nothing but them."""

import http.client
import json
import os
import pathlib
import re
import signal
import subprocess

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRED, free_ports, wait_until

PROGRAM = os.environ.get("GYRE_DYNAMODB", os.path.join(os.path.dirname(GYRED), "gyre-dynamodb"))


def aws_environment(endpoint):
    """With these, an AWS client reads no credentials of this machine, and asks no other address for any."""
    return {"AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy",
            "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1", "AWS_CONFIG_FILE": "/dev/null",
            "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "NO_PROXY": "127.0.0.1", "no_proxy": "127.0.0.1",
            "AWS_ENDPOINT_URL": endpoint, "AWS_ENDPOINT_URL_DYNAMODB": endpoint, "DYNAMODB_ENDPOINT": endpoint}


def key_schema(*names):
    return [{"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"))]


def table(name, keys, indexes=None, **types):
    """The parameters of CreateTable. `indexes`: the keys of each global index, by its name."""
    made = {"TableName": name, "BillingMode": "PAY_PER_REQUEST", "KeySchema": key_schema(*keys),
            "AttributeDefinitions": [{"AttributeName": attribute, "AttributeType": kind} for attribute, kind in types.items()]}
    if indexes:
        made["GlobalSecondaryIndexes"] = [{"IndexName": index, "KeySchema": key_schema(*names), "Projection": {"ProjectionType": "ALL"}}
                                          for index, names in indexes.items()]
    return made


class Unsigned:
    """One connection to a front that checks no signatures. It never sends a request twice."""

    def __init__(self, port, seconds=30):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=seconds)

    def __del__(self):
        self.connection.close()

    def ask(self, operation, **parameters):
        """The status and the JSON. Raises OSError or HTTPException if no answer came."""
        try:
            body = json.dumps(parameters, separators=(",", ":")).encode()
            self.connection.request("POST", "/", body, {"X-Amz-Target": "DynamoDB_20120810." + operation})
            response = self.connection.getresponse()
            return response.status, json.loads(response.read() or "{}")
        except (OSError, http.client.HTTPException):
            self.connection.close()
            raise

    def must(self, operation, **parameters):
        status, reply = self.ask(operation, **parameters)
        assert status == 200, reply
        return reply

    def all_items(self, operation, **parameters):
        items = []
        while True:
            page = self.must(operation, **parameters)
            items += page["Items"]
            if "LastEvaluatedKey" not in page:
                return items
            parameters["ExclusiveStartKey"] = page["LastEvaluatedKey"]


class Front:
    """As a context, it is started and healthy. `keys`: the text of its file of access keys."""

    def __init__(self, cluster, *flags, keys=None, through=(), program=PROGRAM):
        self.port = free_ports(1)[0]
        self.url = f"http://127.0.0.1:{self.port}"
        self.log_path = pathlib.Path(cluster.directory, f"front-{self.port}.log")
        self.keys_path = pathlib.Path(cluster.directory, f"front-{self.port}.keys")
        self.command = [*DIE_WITH_PARENT, *through, program, "--endpoints", cluster.endpoints(), "--listen", f"127.0.0.1:{self.port}"]
        self.command += flags
        if keys is not None:
            self.keys_path.write_text(keys)
            self.command += ["--access-keys", str(self.keys_path)]
        self.process = None

    def __enter__(self):
        self.start()
        wait_until("the gateway is healthy", lambda: self.check_running() or " is healthy" in self.log_path.read_text())
        return self

    def __exit__(self, *_):
        try:
            self.check_running()
        finally:
            self.kill()

    def start(self):
        with self.log_path.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENVIRONMENT)

    def check_running(self):
        if self.process is not None and self.process.poll() is not None:
            raise AssertionError(f"the front ended with {self.process.returncode}:\n{self.log_path.read_text()[-2000:]}")

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait(10)
            self.process = None

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def peak_bytes(self):
        return 1024 * int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text()).group(1))

    def get(self, path):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def metric(self, name):
        found = re.search(rf"^{re.escape(name)} (\S+)$", self.get("/metrics")[1], re.MULTILINE)
        return float(found.group(1)) if found else 0
