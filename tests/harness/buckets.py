"""Object storage on loopback: a MinIO of the test's own, and a proxy that makes it unreliable."""
import collections
import contextlib
import http.client
import http.server
import os
import random
import shutil
import subprocess
import tempfile
import threading
from unittest import mock

import boto3
import botocore.config

from cluster import DIE_WITH_PARENT, free_ports, skip, wait_until

BUCKET = "backups"
ACCESS_KEY = "dummyaccesskey"
SECRET_KEY = "dummy/secret+key"
SOCKET_SECONDS = 60


def need_minio():
    """Ends this process as a skipped test if there is no MinIO."""
    if shutil.which("minio") is None:
        skip("there is no minio here; conda-forge has it as minio-server")


def environment_for(port):
    """The variables that lead a program to this port. The empty ones hide the settings of whoever runs the test."""
    hidden = ("AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_ENDPOINT_URL_S3", "AWS_CA_BUNDLE", "AWS_MAX_ATTEMPTS",
              *(name for name in os.environ if name.startswith(("AWS_", "S3_"))))
    return {**dict.fromkeys(hidden, ""), "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
            "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
            "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "*"}


class Minio:
    """A server with the empty bucket "backups", whose data is in a temporary directory below `folder`.

    Add `environment` to that of a program. `s3` is a client of boto3.
    """

    def __init__(self, region="us-east-1", folder=None):
        self._folder = folder
        self.region = region
        self.port, = free_ports(1)
        self.environment = {**environment_for(self.port), "AWS_REGION": region}

    def __enter__(self):
        need_minio()
        with contextlib.ExitStack() as stack:
            home = stack.enter_context(tempfile.TemporaryDirectory(prefix="gyre-minio-", dir=self._folder))
            self._log = stack.enter_context(open(os.path.join(home, "log"), "a+"))
            settings = {"PATH": os.environ["PATH"], "HOME": home, "MINIO_SITE_REGION": self.region,
                        "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY,
                        "MINIO_DOMAIN": "s3.localhost", "MINIO_KMS_SECRET_KEY": "dummy:" + "A" * 43 + "=",
                        "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_BROWSER": "off"}
            self.process = stack.enter_context(subprocess.Popen(
                [*DIE_WITH_PARENT, "minio", "server", "--address", f"127.0.0.1:{self.port}", os.path.join(home, "data")],
                stdin=subprocess.DEVNULL, stdout=self._log, stderr=self._log, env=settings))
            stack.callback(self.process.kill)
            self.s3 = stack.enter_context(contextlib.closing(self.client("s3")))
            wait_until("MinIO is ready", self._ready)
            self.s3.create_bucket(Bucket=BUCKET)
            self._cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._cleanup.close()

    def client(self, service):
        """A client of boto3 that knows nothing but this server."""
        with mock.patch.dict(os.environ, {name: value for name, value in self.environment.items() if value}, clear=True):
            return boto3.Session().client(service, endpoint_url=self.environment["AWS_ENDPOINT_URL"], region_name=self.region,
                                          config=botocore.config.Config(s3={"addressing_style": "path"}))

    def _ready(self):
        if self.process.poll() is not None:
            self._log.seek(0)
            raise AssertionError("MinIO has ended: " + self._log.read())
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=5)) as connection:
            try:
                connection.request("GET", "/minio/health/cluster")
                return connection.getresponse().status == 200
            except OSError:
                return False


def reply(status, body=b"", headers=()):
    """The bytes of an HTTP reply."""
    lines = [f"HTTP/1.1 {status} Status", *(f"{name}: {value}" for name, value in headers), f"Content-Length: {len(body)}"]
    return "\r\n".join(lines).encode() + b"\r\n\r\n" + body


def error_reply(status, code, message=""):
    return reply(status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode())


class _Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    timeout = SOCKET_SECONDS

    def handle(self):
        with contextlib.suppress(OSError):  # tests kill clients and servers
            super().handle()

    def do_GET(self):
        length = int(self.headers.get("Content-Length", 0))
        self.body = self.rfile.read(length)
        if len(self.body) == length:
            self.wfile.write(self.server.answer(self))

    do_PUT = do_DELETE = do_GET

    def log_message(self, *_):
        pass


class Endpoint(http.server.ThreadingHTTPServer):
    """A server that sends the bytes which `answer(request)` returns. It counts its `connections`."""

    request_queue_size = 128

    def __init__(self, answer):
        super().__init__(("127.0.0.1", free_ports(1)[0]), _Request)
        self.answer = answer
        self.connections = 0
        self.environment = environment_for(self.server_port)

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def process_request(self, request, client_address):
        self.connections += 1
        super().process_request(request, client_address)


class FaultyProxy(Endpoint):
    """Passes requests on to `minio`, and spoils the share `rate` of them. A test may change `rate` at any time.

    `faults` counts them by kind. `bytes_put` counts the bodies of all PUT requests, also of spoiled and repeated ones.
    The seed fixes the sequence of faults; which request meets which depends on the client's threads.
    """

    # With their weights. MinIO has carried out the request in the last two. A hang is rare because it costs a second.
    KINDS = {"503": 3, "hang": 1, "lost request": 2, "lost reply": 2, "cut reply": 3}

    def __init__(self, minio, seed, rate):
        super().__init__(self._answer)
        self.environment.update(AWS_REGION=minio.region, S3_STALL_SECONDS="1")
        self.rate = rate
        self.faults = collections.Counter()
        self.bytes_put = 0
        self._minio = minio
        self._random = random.Random(seed)
        self._lock = threading.Lock()

    def _answer(self, request):
        fault = None
        with self._lock:
            self.bytes_put += len(request.body)
            if self._random.random() < self.rate:
                fault, = self._random.choices(list(self.KINDS), self.KINDS.values())
                self.faults[fault] += 1
                share = self._random.random()
        if fault is None:
            return self._pass_on(request)
        if fault == "503":
            return error_reply(503, "SlowDown")
        request.close_connection = True
        if fault == "hang":
            request.rfile.read(1)  # until the client gives up
        elif fault == "lost reply":
            self._pass_on(request)
        elif fault == "cut reply":
            whole = self._pass_on(request)
            return whole[:int(len(whole) * share)]
        return b""

    def _pass_on(self, request):
        # Host stays as it is, because it is signed.
        headers = {name: value for name, value in request.headers.items() if name.lower() != "expect"}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._minio.port, timeout=SOCKET_SECONDS)) as connection:
            connection.connect()
            with contextlib.suppress(ConnectionError):  # MinIO refuses a large write without reading it
                connection.request(request.command, request.path, request.body or None, headers)
            response = connection.getresponse()
            framing = ("connection", "content-length", "transfer-encoding")
            return reply(response.status, response.read(), [pair for pair in response.getheaders() if pair[0].lower() not in framing])
