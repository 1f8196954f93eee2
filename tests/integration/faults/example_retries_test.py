"""The Python and Node examples follow the manual's retry rules: a killed node, a hung one, scripted errors."""

import base64
import collections
import itertools
import json
import os
import pathlib
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

import grpc
from grpc import StatusCode

from cases import ClusterTest
from cluster import ENVIRONMENT, free_ports, kv_pb2, kv_pb2_grpc, run, wait_until
from npm import install
from secured import SecuredCluster

ROOT = pathlib.Path(__file__).resolve().parents[3]
SOURCE = ROOT / "tests" / "interop"
INSTALLED = pathlib.Path(os.environ["TEST_STUBS"]).parent / "interop"
LANGUAGES = ("python", "node")
ATTEMPTS, ATTEMPT_MS = 8, 3000  # as in the examples

# Each case has its own key, which holds "old" at first.
Case = collections.namedtuple("Case", "operation keyspace with_context outcome values_after")
CASES = [
    Case("get", "default", False, ["old"], [b"old"]),
    Case("put", "default", False, "ok", [b"new"]),
    Case("put", "default", True, "ok", [b"new"]),
    Case("put", "last-write-wins", False, "ok", [b"new"]),
    Case("put", "linearizable", False, "ok", [b"new"]),
    Case("delete", "default", True, "ok", []),
    Case("delete", "linearizable", False, "ok", []),
    Case("delete", "default", False, "unknown", [b"old"]),
    Case("delete", "last-write-wins", True, "unknown", [b"old"]),
]

SERVER_MS = 1_000_000_000_000  # the scripted server's clock, decades behind the client's
LOST = StatusCode.UNAVAILABLE, {}
FULL = StatusCode.RESOURCE_EXHAUSTED, {}
NO_QUORUM = StatusCode.UNAVAILABLE, {"gyre-acknowledgements-bin": kv_pb2.Acknowledgements(needed=2)}
PARTIAL = StatusCode.UNKNOWN, {"gyre-acknowledgements-bin": kv_pb2.Acknowledgements(got=1, needed=2)}
WRONG_STAMP = StatusCode.UNAVAILABLE, {"gyre-refusal-bin": kv_pb2.Refusal(stamp_ms=SERVER_MS)}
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
}


class ScriptedKv(kv_pb2_grpc.KvServicer):
    def __init__(self):
        self.attempts = {key: [] for key in SCRIPTS}

    def Topology(self, request, context):
        return kv_pb2.TopologyReply(topology=kv_pb2.Topology(now_ms=SERVER_MS))

    def Put(self, request, context):
        errors = SCRIPTS[request.key].errors[len(self.attempts[request.key]):]
        self.attempts[request.key].append(request)
        if errors:
            code, trailers = errors[0]
            context.set_trailing_metadata([(name, each.SerializeToString()) for name, each in trailers.items()])
            context.abort(code, "scripted")
        return kv_pb2.PutReply()


class ExampleRetries(ClusterTest):
    @classmethod
    def setUpClass(cls):
        install(SOURCE, INSTALLED)
        cls.cluster = cls.enterClassContext(SecuredCluster(3))
        cls.victim, cls.survivor, _ = cls.cluster.nodes
        for conflict in ("last-write-wins", "linearizable"):
            cls.cluster.create_keyspace(conflict, n=3, conflict=conflict)
        cls.calls = collections.defaultdict(list)
        for fault, language, case in itertools.product(("killed", "hung"), LANGUAGES, CASES):
            fields = {"keyspace": case.keyspace, "key": f"{fault} {language} {case}".encode()}
            context = cls.survivor.put(value=b"old", **fields).context
            if case.with_context:
                fields["context"] = context
            if case.operation == "put":
                fields["value"] = b"new"
            cls.calls[fault, language].append((case.operation, fields))
        # A retry replaces values that are a clock drift older than begun_ms, which a slow reply makes earlier.
        topology = cls.survivor.topology()
        old_at_ms = topology.now_ms + topology.clock_drift_ms + ATTEMPT_MS
        wait_until("a retry may replace the values", lambda: cls.survivor.topology().now_ms > old_at_ms)

    def outcomes(self, language, endpoints, calls):
        user = self.cluster.admin
        files = [self.cluster.authority.path(name) for name in ("ca.pem", f"{user}.pem", f"{user}-key.pem")]
        commands = {"python": [sys.executable, "-B", SOURCE / "driver.py", endpoints, *files],
                    "node": ["node", SOURCE / "driver.js", endpoints, ROOT, *files, INSTALLED / "node_modules"]}
        stdin = json.dumps(calls, default=lambda data: base64.b64encode(data).decode()).encode()
        result = run(commands[language], stdin, 90, {**ENVIRONMENT, "PYTHONPATH": os.environ["TEST_STUBS"]})
        self.assertEqual(result.code, 0, result)
        return json.loads(result.stdout)

    def check_cases(self, fault):
        # Both clients start at once, so that neither waits until the cluster has noticed the fault.
        with ThreadPoolExecutor() as pool:
            runs = {name: pool.submit(self.outcomes, name, self.cluster.endpoints(), self.calls[fault, name])
                    for name in LANGUAGES}
        for language in LANGUAGES:
            outcomes = runs[language].result()
            for case, (_, fields), outcome in zip(CASES, self.calls[fault, language], outcomes, strict=True):
                with self.subTest(language=language, case=case):
                    values = self.survivor.values(fields["key"], keyspace=case.keyspace)
                    self.assertEqual((outcome, values), (case.outcome, case.values_after))

    def test_the_first_endpoint_hangs(self):
        self.victim.pause()
        self.addCleanup(self.victim.resume)
        self.check_cases("hung")

    def test_the_first_endpoint_is_killed(self):
        self.victim.kill()
        self.check_cases("killed")

    def serve(self, kv):
        server = grpc.server(ThreadPoolExecutor())
        kv_pb2_grpc.add_KvServicer_to_server(kv, server)
        pair = [self.cluster.authority.read(f"node-{self.victim.id}{end}") for end in ("-key.pem", ".pem")]
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        server.add_secure_port(endpoint, grpc.ssl_server_credentials([pair]))
        server.start()
        self.addCleanup(server.stop, None)
        return endpoint

    def test_each_error_of_a_put(self):
        for language in LANGUAGES:
            kv = ScriptedKv()
            calls = [("put", {"key": key, "value": b"new"}) for key in SCRIPTS]
            outcomes = self.outcomes(language, self.serve(kv), calls)
            for (key, script), outcome in zip(SCRIPTS.items(), outcomes, strict=True):
                with self.subTest(language=language, key=key):
                    self.assertEqual(outcome, script.outcome)
                    self.assertEqual([each.retry for each in kv.attempts[key]], script.retry_flags)
                    first, *later = kv.attempts[key]
                    self.assertEqual(len(first.write_id), 16)
                    self.assertGreater(first.stamp_ms, SERVER_MS)
                    stamp_ms = SERVER_MS if key == b"wrong stamp" else first.stamp_ms
                    for each in later:
                        self.assertEqual((each.write_id, each.stamp_ms), (first.write_id, stamp_ms))
                        if each.retry:
                            self.assertIn(each.begun_ms, range(SERVER_MS - 90_000, SERVER_MS))


if __name__ == "__main__":
    unittest.main()
