"""gyre-http does what its manual and its OpenAPI file say."""

import base64
import concurrent.futures
import json
import os
import re
import shutil
import signal
import socket
import sys
import unittest
import urllib.parse

import grpc
import yaml

from cases import ClusterTest
from cluster import CALL_SECONDS, free_ports, kv_pb2, kv_pb2_grpc, run
from http_gateway import PROGRAM, Gateway, receive, send
from pages import blocks, read

API = yaml.safe_load(read("client/http/openapi.yaml"))
KEY_PATH, LIST_PATH = "/v1/kv/{keyspace}/{key}", "/v1/kv/{keyspace}"
TYPES = {"string": str, "integer": int, "boolean": bool, "array": list, "object": dict}
ALL_BYTES = bytes(range(256))


def resolved(node):
    if "allOf" in node:
        parts = [resolved(part) for part in node["allOf"]]
        return {"type": "object", "required": [name for part in parts for name in part.get("required", [])],
                "properties": {name: each for part in parts for name, each in part["properties"].items()}}
    if "$ref" not in node:
        return node
    _, _, section, name = node["$ref"].split("/")
    return API["components"][section][name]


def quoted(key):
    return urllib.parse.quote_from_bytes(key, safe="")


class Api(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        cls.gateway = cls.enterClassContext(Gateway(cls.cluster))

    def assert_conforms(self, value, schema):
        schema = resolved(schema)
        if value is None and schema.get("nullable"):
            return
        self.assertIs(type(value), TYPES[schema["type"]])
        self.assertIn(value, schema.get("enum", [value]))
        for each in value if schema["type"] == "array" else []:
            self.assert_conforms(each, schema["items"])
        if schema["type"] == "object":
            self.assertLessEqual(set(schema.get("required", [])), set(value))
            for name, each in value.items():
                self.assert_conforms(each, schema["properties"][name])

    def ask(self, status, method, path, body=None, **headers):
        """Checks the response against the OpenAPI file, too."""
        response = self.gateway.ask(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
        self.assertEqual(response.status, status, response.body)
        self.assertEqual(response.headers["X-Content-Type-Options"], "nosniff")
        is_list = method == "GET" and "/" not in path.split("?")[0] and "key=" not in path
        responses = API["paths"][LIST_PATH if is_list else KEY_PATH][method.lower()]["responses"]
        described = resolved(responses.get(str(status), responses["default"]))
        if str(status) not in responses:
            self.assertIn(str(status), described["description"])
        self.assertLessEqual({name for name in response.headers if re.match("Gyre-|ETag", name)},
                             set(described.get("headers", [])))
        if status != 304:
            content = described["content"][response.headers["Content-Type"]]
            if response.headers["Content-Type"] == "application/json":
                self.assert_conforms(response.json(), content["schema"])
        return response

    def test_the_parameters_are_those_of_the_openapi_file(self):
        for path, url in ((KEY_PATH, "exact/described"), (LIST_PATH, "exact")):
            for method in {"get", "put", "delete", "post"} & set(API["paths"][path]):
                described = list(map(resolved, API["paths"][path].get("parameters", []) + API["paths"][path][method]["parameters"]))
                query = {each["name"]: str(each.get("example", each["schema"].get("default"))).lower()
                         for each in described if each["in"] == "query"}
                headers = {each["name"].lower() for each in described if each["in"] == "header"}
                full = f"{url}?{urllib.parse.urlencode(query)}"
                with self.subTest(path=path, method=method):
                    self.ask(200, "PUT", "exact/described", b"1")
                    self.ask(200, method.upper(), full)

                    def taken(response):
                        return set(re.findall(r"[\w-]+", response.json()["error"]["message"].partition("; it takes ")[2]))
                    self.assertEqual(taken(self.ask(400, method.upper(), full + "&unknown=1")) - {"key"}, set(query))
                    self.assertEqual(taken(self.ask(400, method.upper(), full, Gyre_Unknown="1")), headers)

    def test_all_bytes_survive_in_keys_and_values(self):
        self.cluster.create_keyspace("bytes", n=3)
        keys = [ALL_BYTES, b"a/../b", b"a+b c", *(bytes([byte]) for byte in range(256))]
        for key in keys:
            self.ask(200, "PUT", "bytes/" + quoted(key), ALL_BYTES + key)
            self.assertEqual(self.ask(200, "GET", "bytes?" + urllib.parse.urlencode({"key": key})).body, ALL_BYTES + key)
            self.assertEqual(self.nodes[0].values(key, keyspace="bytes"), [ALL_BYTES + key])
        listed, cursor = [], ""
        for _ in keys:
            page = self.ask(200, "GET", f"bytes?limit=50&cursor={cursor}").json()
            self.assertLessEqual(len(page["rows"]), 50)
            listed += [(row["key"].encode() if "key" in row else base64.b64decode(row["key_base64"]), base64.b64decode(row["value_base64"]))
                       for row in page["rows"]]
            if not (cursor := page.get("cursor")):
                break
        self.assertCountEqual(listed, [(key, ALL_BYTES + key) for key in keys])
        self.assertEqual(self.ask(200, "GET", "bytes?prefix=a/&keys_only=true").json(), {"rows": [{"key": "a/../b"}]})

    def test_a_value_is_only_ever_bytes(self):
        self.ask(200, "PUT", "default/page?ttl=1h", b"<html>", Content_Type="text/html")
        response = self.ask(200, "GET", "default/page", Accept="text/html")
        self.assertEqual((response.body, response.headers["Content-Type"]), (b"<html>", "application/octet-stream"))
        self.assertEqual(int(response.headers["Gyre-Expires-At"]), self.nodes[0].get(b"page").values[0].expires_at_ms)
        head = self.gateway.ask("HEAD", "default/page")
        self.assertEqual((head.status, head.headers["Content-Length"]), (200, "6"))
        self.ask(200, "PUT", "default/page", b"")
        self.assertEqual(self.ask(200, "GET", "default/page").body, b"")
        self.ask(200, "DELETE", "default/page")
        self.ask(404, "GET", "default/page")

    def test_a_raw_get_of_siblings_has_no_context(self):
        nothing = self.ask(404, "GET", "default/cart").headers["Gyre-Context"]
        for value in (b"tea", b"milk"):
            self.ask(200, "PUT", "default/cart", value, Gyre_Context=nothing)
        state = self.ask(200, "GET", "default/cart?format=json").json()
        self.assertEqual(state, json.loads(self.cluster.cli("-o", "json", "get", "cart").stdout))
        conflict = self.ask(409, "GET", "default/cart")
        self.assertEqual(conflict.json(), {**state, "error": conflict.json()["error"]})
        self.assertEqual(([each["value"] for each in state["values"]], conflict.headers["Gyre-Siblings"]), (["tea", "milk"], "2"))
        self.ask(200, "PUT", "default/cart", b"both", Gyre_Context=conflict.headers["Gyre-Context"])
        self.assertEqual(self.nodes[0].values(b"cart"), [b"both"])

    def test_a_merge_keeps_the_expiry_if_it_says_so(self):
        expires_at = self.ask(200, "PUT", "default/basket?ttl=1h", b"milk").json()["expires_at"]
        for query, expected in (("?keep_expiry=true", str(expires_at)), ("", None)):
            context = self.ask(200, "GET", "default/basket").headers["Gyre-Context"]
            self.ask(200, "PUT", "default/basket" + query, b"milk,tea", Gyre_Context=context)
            self.assertEqual(self.ask(200, "GET", "default/basket").headers["Gyre-Expires-At"], expected)

    def test_too_many_siblings_are_a_conflict(self):
        nothing = self.ask(404, "GET", "default/crowded").headers["Gyre-Context"]
        for _ in range(32):
            self.ask(200, "PUT", "default/crowded", b"v", Gyre_Context=nothing)
        self.assertIn(b"PUT with Gyre-Context", self.ask(409, "PUT", "default/crowded", b"v", Gyre_Context=nothing).body)

    def test_conditions(self):
        first = self.ask(200, "PUT", "exact/leader", b"ada", If_None_Match="*").headers["ETag"]
        refused = self.ask(412, "PUT", "exact/leader", b"bob", If_None_Match="*")
        self.assertEqual((refused.headers["ETag"], f'"{refused.json()["error"]["version"]}"'), (first, first))
        self.ask(304, "GET", "exact/leader", If_None_Match=first)
        second = self.ask(200, "PUT", "exact/leader", b"eve", If_Match=first).headers["ETag"]
        for method in ("GET", "PUT", "DELETE"):
            self.ask(412, method, "exact/leader", If_Match=first)
        self.assertEqual(self.ask(200, "GET", "exact/leader", If_None_Match=first).body, b"eve")
        self.ask(200, "DELETE", "exact/leader", If_Match=second)
        self.assertEqual(self.ask(412, "PUT", "exact/leader", If_Match=second).json()["error"]["version"], 0)

        self.ask(200, "PUT", "default/leader", b"ada")
        for method in ("GET", "PUT", "DELETE"):
            self.assertIn(b"--conflict linearizable", self.ask(400, method, "default/leader", If_Match=first).body)
        self.assertEqual(self.nodes[0].values(b"leader"), [b"ada"])

    def test_counters(self):
        self.assertEqual(self.ask(200, "POST", "exact/stock?add=5").json()["value"], 5)
        self.assertIn(b"the counter is 5", self.ask(409, "POST", "exact/stock?add=-6&lowest=0").body)
        self.ask(409, "POST", f"exact/stock?add={2 ** 63 - 1}")
        self.assertEqual(self.ask(200, "GET", "exact/stock").body, b"5")
        self.ask(400, "POST", "default/stock?add=1")

    def test_a_missing_keyspace_is_not_a_missing_key(self):
        for method in ("GET", "PUT", "DELETE"):
            self.assertIn(b"does not exist", self.ask(400, method, "nowhere/cart").body)

    def test_a_keyspace_that_changes_its_kind(self):
        for conflict in ("linearizable", "siblings", "linearizable"):
            self.cluster.create_keyspace("changing", n=3, conflict=conflict)
            self.ask(200, "PUT", "changing/cart", b"milk", **({"If_None_Match": "*"} if conflict == "linearizable" else {}))
            self.cluster.drop_keyspace("changing")

    def test_web_pages_are_refused(self):
        self.ask(403, "PUT", "default/guarded", b"v", Origin="http://shop.example")
        self.ask(403, "PUT", "default/guarded", b"v", Host="shop.example")
        self.assertEqual(self.gateway.ask("GET", "/metrics", headers={"Host": "shop.example"}).status, 403)
        self.ask(404, "GET", "default/guarded")
        result = run([PROGRAM, "--listen", "0.0.0.0:7480"])
        self.assertEqual(result.code, 2)
        self.assertIn("--listen 127.0.0.1:7480", result.stderr)

    def test_oversized_requests_are_refused(self):
        self.ask(413, "PUT", "default/large", Content_Length=str((16 << 20) + 1))
        self.assertIn(b"limits.value_bytes", self.ask(400, "PUT", "default/large", bytes((1 << 20) + 1)).body)
        self.ask(400, "GET", "default/" + "k" * 4097)
        self.ask(400, "GET", "default/large", Padding="x" * 16384)
        self.ask(200, "PUT", "default/" + "%FF" * 4096, bytes(1 << 20))

    def test_many_large_requests_stay_within_the_memory(self):
        """The gateway cannot map more than 1 GiB. The clients would make it hold 1.6 GiB of requests, and 400 MiB of responses."""
        gateway = self.enterContext(Gateway(self.cluster, "--memory-mib", "128", "--threads", "1", through=["prlimit", f"--as={1 << 30}"]))
        self.assertEqual(gateway.ask("PUT", "default/big", b"\xff" * (1 << 20)).status, 200)
        connections = [gateway.connect() for _ in range(400)]
        for connection in connections:
            self.addCleanup(connection.close)
        for connection in connections[:100]:
            try:
                send(connection, "PUT", "default/unfinished", bytes((16 << 20) - 1), {"Content-Length": str(16 << 20)})
            except ConnectionError:
                pass  # refused
        for connection in connections[100:]:
            send(connection, "GET", "default/big?format=json")
        responses = map(receive, connections[100:])
        self.assertEqual({response.body for response in responses if response.status not in (200, 429)}, set())
        self.assertEqual(gateway.ask("PUT", "default/small", b"v").status, 200)
        with open(f"/proc/{gateway.process.pid}/status", encoding="ascii") as status:
            self.assertLess(int(re.search(r"VmHWM:\s*(\d+)", status.read())[1]) >> 10, 256)

    def test_a_unix_socket_outlives_a_kill(self):
        path = os.path.join(self.cluster.directory, "http.socket")
        for _ in range(2):
            with Gateway(self.cluster, "--listen", "unix:" + path), socket.socket(socket.AF_UNIX) as client:
                self.assertEqual(run([PROGRAM, "--endpoints", self.cluster.endpoints(), "--listen", "unix:" + path]).code, 1)
                client.connect(path)
                client.sendall(b"GET /v1/kv/default/absent HTTP/1.1\r\nHost: gyre\r\n\r\n")
                self.assertTrue(client.recv(4096).startswith(b"HTTP/1.1 404"))

    def test_probes_metrics_and_an_orderly_stop(self):
        with Gateway(self.cluster) as gateway:
            self.assertEqual(gateway.ask("GET", "/").status, 200)
            gateway.ask("GET", "default/absent")
            self.assertIn(b'gyre_http_requests_total{operation="get",status="404"} 1\n', gateway.ask("GET", "/metrics").body)
            gateway.process.send_signal(signal.SIGTERM)
            self.assertEqual(gateway.process.wait(CALL_SECONDS), 0)

    def test_the_examples_of_the_manual(self):
        page = read("docs/using/http.md").replace("7405", str(self.gateway.port))
        self.assertEqual(run([sys.executable, "-c", *blocks(page, "python")]).stdout, b"milk\n")
        sidecar, = yaml.safe_load(*blocks(page, "yaml"))["initContainers"]
        self.assertEqual(run([PROGRAM, *sidecar["command"][1:], "--help"]).code, 0)
        if not shutil.which("node"):
            self.skipTest("there is no Node here")
        self.assertEqual(run(["node", "--input-type=module", "-e", *blocks(page, "js")]).stdout, b"milk\n")


class ServiceConfig(unittest.TestCase):
    def test_grpc_retries_only_reads(self):
        attempts = []

        class Unavailable(grpc.GenericRpcHandler):
            def service(self, details):
                attempts.append(details.method.rpartition("/")[2])
                return grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(grpc.StatusCode.UNAVAILABLE, "down"))

        address = f"127.0.0.1:{free_ports(1)[0]}"
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [Unavailable()])
        server.add_insecure_port(address)
        server.start()
        self.addCleanup(server.stop, None)
        config, = blocks(read("docs/using/other-languages.md"), "json")
        stub = kv_pb2_grpc.KvStub(self.enterContext(grpc.insecure_channel(address, [("grpc.service_config", config)])))
        expected = {"Get": 4, "Scan": 4, "Range": 4, "Topology": 4, "Put": 1, "Delete": 1}
        for method in expected:
            with self.assertRaises(grpc.RpcError):
                getattr(stub, method)(getattr(kv_pb2, method + "Request")(), timeout=CALL_SECONDS)
        self.assertEqual({method: attempts.count(method) for method in expected}, expected)


if __name__ == "__main__":
    unittest.main()
