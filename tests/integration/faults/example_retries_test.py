"""The Python and Node examples follow the manual's retry rules: a killed node, a hung one, scripted errors."""

import base64
import collections
import itertools
import json
import os
import pathlib
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import grpc
from grpc import StatusCode

from cases import ClusterTest
from cluster import CALL_SECONDS, ENVIRONMENT, free_ports, kv_pb2, kv_pb2_grpc, open_channel, run
from npm import install
from secured import SecuredCluster

ROOT = pathlib.Path(__file__).resolve().parents[3]
SOURCE = ROOT / "tests" / "interop"
INSTALLED = pathlib.Path(os.environ["TEST_STUBS"]).parent / "interop"
PROTOS = INSTALLED.parents[1] / "made"
LANGUAGES = ("python", "node")
ATTEMPTS, LIMIT_MS = 8, 1000  # as in the examples

# Each case has its own key, which holds "old" at first.
Case = collections.namedtuple("Case", "operation keyspace with_context outcome values_after")
CASES = {
    # A new client asks for the time first, so its write never goes to the faulty node.
    "direct": [
        Case("get", "default", False, ["old"], [b"old"]),
        Case("put", "default", True, "ok", [b"new"]),
        Case("delete", "last-write-wins", True, "ok", []),
    ],
    "relayed": [
        Case("put", "default", False, "ok", [b"new"]),
        Case("put", "default", True, "ok", [b"new"]),
        Case("put", "last-write-wins", False, "ok", [b"new"]),
        Case("put", "linearizable", False, "ok", [b"new"]),
        Case("delete", "default", True, "ok", []),
        Case("delete", "linearizable", False, "ok", []),
        Case("delete", "default", False, "ok", []),
        Case("delete", "last-write-wins", True, "ok", []),
    ],
}

SERVER_MS = 1_000_000_000_000  # the scripted server's clock, decades behind the client's
REFUSAL_MS = SERVER_MS + 1_000_000
LOST = StatusCode.UNAVAILABLE, {}
FULL = StatusCode.RESOURCE_EXHAUSTED, {}
NO_QUORUM = StatusCode.UNAVAILABLE, {"gyre-acknowledgements-bin": kv_pb2.Acknowledgements(needed=2)}
PARTIAL = StatusCode.UNKNOWN, {"gyre-acknowledgements-bin": kv_pb2.Acknowledgements(got=1, needed=2)}
WRONG_STAMP = StatusCode.UNAVAILABLE, {"gyre-refusal-bin": kv_pb2.Refusal(stamp_ms=REFUSAL_MS)}
TOO_LATE = StatusCode.UNAVAILABLE, {**NO_QUORUM[1], **WRONG_STAMP[1], "gyre-reason": "REASON_TOO_LATE"}
FORGOTTEN = StatusCode.UNKNOWN, {"gyre-refusal-bin": kv_pb2.Refusal()}
CONFLICT = StatusCode.ABORTED, {"gyre-refusal-bin": kv_pb2.Refusal()}

# By key: the errors that a put gets before it would succeed, its outcome, and `retry` in each attempt.
Script = collections.namedtuple("Script", "errors outcome retry_flags")
SCRIPTS = {
    b"lost": Script([LOST, NO_QUORUM], "ok", [False, True, True]),
    b"reset": Script([(StatusCode.CANCELLED, {}), (StatusCode.INTERNAL, {})], "ok", [False, True, True]),
    b"partial": Script([PARTIAL], "ok", [False, True]),
    b"no quorum": Script([NO_QUORUM] * ATTEMPTS, StatusCode.UNAVAILABLE.value[0], [False] * ATTEMPTS),
    b"full": Script([FULL], StatusCode.RESOURCE_EXHAUSTED.value[0], [False]),
    b"lost, full": Script([LOST, FULL], "unknown", [False, True]),
    b"lost, forgotten": Script([LOST, FORGOTTEN], "unknown", [False, True]),
    b"lost, conflict": Script([LOST, CONFLICT], StatusCode.ABORTED.value[0], [False, True]),
    b"wrong stamp": Script([WRONG_STAMP], "ok", [False, False]),
    b"lost, wrong stamp": Script([LOST, WRONG_STAMP], "ok", [False, True, True]),
    b"too late": Script([TOO_LATE], "ok", [False, False]),
    b"lost, too late": Script([LOST, TOO_LATE], "ok", [False, True, True]),
    b"too late, lost": Script([TOO_LATE, LOST], "ok", [False, False, True]),
}


class ScriptedKv(kv_pb2_grpc.KvServicer):
    def __init__(self):
        self.attempts = {key: [] for key in SCRIPTS}
        self.arrivals_ms = {key: [] for key in SCRIPTS}
        self.started = time.monotonic()

    def now_ms(self):
        return SERVER_MS + int((time.monotonic() - self.started) * 1000)

    def Topology(self, request, context):
        return kv_pb2.TopologyReply(topology=kv_pb2.Topology(now_ms=self.now_ms()))

    def Put(self, request, context):
        errors = SCRIPTS[request.key].errors[len(self.attempts[request.key]):]
        self.attempts[request.key].append(request)
        self.arrivals_ms[request.key].append(self.now_ms())
        if errors:
            code, trailers = errors[0]
            context.set_trailing_metadata([(name, each.SerializeToString() if name.endswith("-bin") else each)
                                           for name, each in trailers.items()])
            context.abort(code, "scripted")
        return kv_pb2.PutReply()


class Relay(kv_pb2_grpc.KvServicer):
    """Answers Topology from a healthy node, so that a client meets the fault only when it sends its write."""

    def __init__(self, healthy, on_write):
        self.healthy = healthy
        self.on_write = on_write

    def Topology(self, request, context):
        return kv_pb2.TopologyReply(topology=self.healthy.topology())

    def Put(self, request, context):
        return self.on_write("Put", request, context)

    def Delete(self, request, context):
        return self.on_write("Delete", request, context)


def in_parallel(function, arguments):
    with ThreadPoolExecutor(len(arguments)) as pool:
        return dict(zip(arguments, pool.map(function, arguments)))


class ExampleRetries(ClusterTest):
    @classmethod
    def setUpClass(cls):
        install(SOURCE, INSTALLED)
        cls.cluster = cls.enterClassContext(SecuredCluster(3))
        cls.victim, cls.survivor, _ = cls.cluster.nodes
        for conflict in ("last-write-wins", "linearizable"):
            cls.cluster.create_keyspace(conflict, n=3, conflict=conflict)
        cls.calls = collections.defaultdict(list)
        for fault, language, route in itertools.product(("killed", "hung"), LANGUAGES, CASES):
            for case in CASES[route]:
                fields = {"keyspace": case.keyspace, "key": f"{fault} {language} {route} {case}".encode()}
                context = cls.survivor.put(value=b"old", **fields).context
                if case.with_context:
                    fields["context"] = context
                if case.operation == "put":
                    fields["value"] = b"new"
                cls.calls[fault, language, route].append((case.operation, fields))

    def outcomes(self, language, endpoints, calls):
        user = self.cluster.admin
        files = [self.cluster.authority.path(name) for name in ("ca.pem", f"{user}.pem", f"{user}-key.pem")]
        commands = {"python": [sys.executable, "-B", SOURCE / "driver.py", endpoints, *files],
                    "node": ["node", SOURCE / "driver.js", endpoints, PROTOS, *files, INSTALLED / "node_modules"]}
        stdin = json.dumps(calls, default=lambda data: base64.b64encode(data).decode()).encode()
        result = run(commands[language], stdin, 90, {**ENVIRONMENT, "PYTHONPATH": os.environ["TEST_STUBS"]})
        self.assertEqual(result.code, 0, result)
        return json.loads(result.stdout)

    def relayed_endpoints(self, on_write):
        relay = self.serve(Relay(self.survivor, on_write))
        return ",".join([relay, *(node.address for node in self.cluster.nodes[1:])])

    def check_cases(self, fault):
        channel = self.enterContext(open_channel(self.victim.client_port, self.victim.credentials))

        def forward(method, request, context):
            try:
                return getattr(kv_pb2_grpc.KvStub(channel), method)(request, timeout=context.time_remaining())
            except grpc.RpcError as error:
                context.abort(error.code(), error.details())

        def run_client(client):
            language, route = client
            return self.outcomes(language, endpoints[route], self.calls[fault, language, route])

        endpoints = {"direct": self.cluster.endpoints(), "relayed": self.relayed_endpoints(forward)}
        # All clients start at once, so that none waits until the cluster has noticed the fault.
        runs = in_parallel(run_client, list(itertools.product(LANGUAGES, CASES)))
        for (language, route), outcomes in runs.items():
            calls = self.calls[fault, language, route]
            for case, (_, fields), outcome in zip(CASES[route], calls, outcomes, strict=True):
                with self.subTest(language=language, route=route, case=case):
                    values = self.survivor.values(fields["key"], keyspace=case.keyspace)
                    self.assertEqual((outcome, values), (case.outcome, case.values_after))

    def test_the_first_endpoint_hangs(self):
        self.victim.pause()
        self.addCleanup(self.victim.resume)
        self.check_cases("hung")

    def test_the_first_endpoint_is_killed(self):
        self.victim.kill()
        self.check_cases("killed")

    def test_a_late_first_attempt_does_not_undo_a_later_put(self):
        keyspace, held = "last-write-wins", {}

        def hold(method, request, context):
            held.setdefault(request.key, (method, request))
            context.abort(StatusCode.UNAVAILABLE, "the connection broke")

        def run_client(language):
            return self.outcomes(language, endpoints, [
                ("put", {"keyspace": keyspace, "key": f"late {language} put".encode(), "value": b"first"}),
                ("delete", {"keyspace": keyspace, "key": f"late {language} delete".encode()})])

        endpoints = self.relayed_endpoints(hold)
        self.assertEqual(in_parallel(run_client, LANGUAGES), dict.fromkeys(LANGUAGES, ["ok", "ok"]))
        self.assertEqual(len(held), 2 * len(LANGUAGES))
        for key, (method, request) in held.items():
            with self.subTest(key=key):
                self.survivor.put(key, b"later", keyspace=keyspace)
                attempt = getattr(self.victim.kv, method).future(request, timeout=CALL_SECONDS)
                trailers = dict(attempt.trailing_metadata())  # waits for the reply
                self.assertEqual(self.survivor.values(key, keyspace=keyspace), [b"later"])
                self.assertEqual(attempt.code(), StatusCode.UNAVAILABLE)
                self.assertEqual(trailers["gyre-reason"], "REASON_TOO_LATE")
                refusal = kv_pb2.Refusal.FromString(trailers["gyre-refusal-bin"])
                self.assertGreater(refusal.stamp_ms, request.timestamp_limit_ms)

    def serve(self, kv):
        server = grpc.server(ThreadPoolExecutor(32))  # each call to a hung node occupies a thread
        kv_pb2_grpc.add_KvServicer_to_server(kv, server)
        pair = [self.cluster.authority.read(f"node-{self.victim.id}{end}") for end in ("-key.pem", ".pem")]
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        server.add_secure_port(endpoint, grpc.ssl_server_credentials([pair]))
        server.start()
        self.addCleanup(server.stop, None)
        return endpoint

    def check_limits(self, attempts, arrivals_ms, errors):
        floor_ms = refused_ms = 0
        for attempt, arrival_ms, error in itertools.zip_longest(attempts, arrivals_ms, errors):
            self.assertEqual(attempt.timestamp_floor_ms, floor_ms)
            base_ms = attempt.timestamp_limit_ms - LIMIT_MS
            self.assertGreaterEqual(base_ms, max(SERVER_MS, floor_ms, refused_ms))
            self.assertLessEqual(base_ms, max(arrival_ms, floor_ms, refused_ms))
            if not refused_ms:  # REFUSAL_MS is far ahead of the server's clock
                self.assertGreater(arrival_ms, floor_ms)
            if error == TOO_LATE:
                refused_ms = REFUSAL_MS
            elif error not in (NO_QUORUM, WRONG_STAMP):
                floor_ms = attempt.timestamp_limit_ms

    def test_each_error_of_a_put(self):
        servers = {language: ScriptedKv() for language in LANGUAGES}
        endpoints = {language: self.serve(kv) for language, kv in servers.items()}
        calls = [("put", {"key": key, "value": b"new"}) for key in SCRIPTS]
        runs = in_parallel(lambda language: self.outcomes(language, endpoints[language], calls), LANGUAGES)
        for language, outcomes in runs.items():
            kv = servers[language]
            for (key, script), outcome in zip(SCRIPTS.items(), outcomes, strict=True):
                with self.subTest(language=language, key=key):
                    self.assertEqual(outcome, script.outcome)
                    self.assertEqual([each.retry for each in kv.attempts[key]], script.retry_flags)
                    first, *later = kv.attempts[key]
                    self.assertEqual(len(first.write_id), 16)
                    self.assertIn(first.stamp_ms, range(SERVER_MS, kv.arrivals_ms[key][0] + 1))
                    stamp_ms = REFUSAL_MS if key == b"wrong stamp" else first.stamp_ms
                    for each in later:
                        self.assertEqual((each.write_id, each.stamp_ms), (first.write_id, stamp_ms))
                        if each.retry:
                            self.assertEqual(each.begun_ms, first.stamp_ms)
                    self.check_limits(kv.attempts[key], kv.arrivals_ms[key], script.errors)


if __name__ == "__main__":
    unittest.main()
