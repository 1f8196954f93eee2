"""gyre-http does what its manual and its OpenAPI file say."""

import base64
import concurrent.futures
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import sys
import unittest
import urllib.parse
import urllib.request

import grpc
import yaml

from cases import ClusterTest
from cluster import CALL_SECONDS, free_ports, kv_pb2, kv_pb2_grpc, run, wait_until
from http_gateway import PROGRAM, Gateway, receive, send, uuid7
from pages import blocks, read

API = yaml.safe_load(read("client/gateways/http/openapi.yaml"))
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


def described_path(url):
    """`url` begins with the keyspace, or with a slash."""
    path, _, query = url.partition("?")
    route, *names = (path if path.startswith("/") else "/v1/kv/" + path).split("/", 4)[2:]
    names_key = route in ("kv", "touch") and (len(names) == 2 or "key=" in query)
    return f"/v1/{route}" + "/{keyspace}" * bool(names) + "/{key}" * names_key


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
        if "type" not in schema or (value is None and schema.get("nullable")):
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
        responses = API["paths"][described_path(path)][method.lower()]["responses"]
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
        self.cluster.create_keyspace("ordered", n=3, partition_until=b"/")
        for url in ("exact/described", "ordered", "/v1/touch/exact/described", "/v1/batch/exact", "/v1/watch/exact"):
            path = described_path(url)
            for method in {"get", "put", "delete", "post"} & set(API["paths"][path]):
                described = list(map(resolved, API["paths"][path].get("parameters", []) + API["paths"][path][method]["parameters"]))
                query = {each["name"]: str(each.get("example", each["schema"].get("default"))).lower()
                         for each in described if each["in"] == "query"}
                headers = {each["name"].lower() for each in described if each["in"] == "header"}
                full = f"{url}?{urllib.parse.urlencode(query)}"
                with self.subTest(path=path, method=method):
                    self.ask(200, "PUT", "exact/described", b"1")
                    if "watch" not in url:
                        self.ask(200, method.upper(), full, b"[]" if "batch" in url else None)

                    def taken(response):
                        return set(re.findall(r"[\w-]+", response.json()["error"]["message"].partition("; it takes ")[2]))
                    self.assertEqual(taken(self.ask(400, method.upper(), full + "&unknown=1")) - {"key"}, set(query) - {"key"})
                    self.assertEqual(taken(self.ask(400, method.upper(), full, Gyre_Unknown="1")), headers)

    def test_the_openapi_file_has_no_aliases(self):
        events = yaml.parse(read("client/gateways/http/openapi.yaml"))
        self.assertEqual([event for event in events if isinstance(event, yaml.AliasEvent)], [])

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
        for method in ("PUT", "DELETE"):
            for tags in (first, "*", '""'):
                self.assertIn(b"--conflict linearizable", self.ask(400, method, "default/leader", If_Match=tags).body)
        self.assertIn(b"linearizable", self.ask(412, "GET", "default/leader", If_Match=first).body)
        self.assertEqual(self.ask(200, "GET", "default/leader", If_None_Match='""').body, b"ada")

    def test_lists_of_tags_weak_tags_and_the_asterisk(self):
        self.ask(412, "PUT", "exact/tagged", b"early", If_Match="*")
        tag = self.ask(200, "PUT", "exact/tagged", b"first", If_None_Match='"1", "2"').headers["ETag"]
        for tags in (f"W/{tag}", f'"a,b", {tag}', "*"):
            self.ask(304, "GET", "exact/tagged", If_None_Match=tags)
            self.ask(412, "PUT", "exact/tagged", If_None_Match=tags)
        self.ask(412, "PUT", "exact/tagged", If_Match=f"W/{tag}")
        self.assertEqual(self.ask(200, "GET", "exact/tagged", If_None_Match='""').body, b"first")
        for headers in ({"If_Match": f'"1", {tag}'}, {"If_Match": "*"}, {"If_None_Match": tag}):
            self.ask(200, "PUT", "exact/tagged", repr(headers), **headers)
            self.assertEqual(self.ask(200, "GET", "exact/tagged").body.decode(), repr(headers))
        self.ask(200, "DELETE", "exact/tagged", If_Match="*")
        self.ask(412, "DELETE", "exact/tagged", If_Match="*")

    def test_ranges(self):
        self.cluster.create_keyspace("history", n=3, partition_until=b"/")
        self.gateway.batch("history", [{"op": "put", "key": f"{user}/{day}", "value": ""} for user in ("ada", "bob") for day in range(6)])

        def page(query):
            reply = self.ask(200, "GET", "history?" + query).json()
            return [row["key"] for row in reply["rows"]], reply.get("cursor")
        keys, cursor = page("prefix=ada/&reverse=true&limit=2")
        self.assertEqual(keys, ["ada/5", "ada/4"])
        self.assertEqual(page("prefix=ada/&reverse=true&limit=2&cursor=" + cursor)[0], ["ada/3", "ada/2"])
        self.assertEqual(page("from=bob/2&to=bob/4"), (["bob/2", "bob/3"], None))
        self.assertIn(b"partition", self.ask(400, "GET", "default?reverse=true").body)

    def test_a_batch_has_a_result_for_each_key(self):
        version = self.ask(200, "PUT", "exact/b-old", b"old").json()["version"]
        self.ask(200, "PUT", "exact/b-taken", b"\xff")
        operations = [{"op": "put", "key": "b-new", "value_base64": "/w==", "ttl": "1h", "if_version": 0},
                      {"op": "put", "key": "b-taken", "value": "mine", "if_version": 0},
                      {"op": "delete", "key": "b-old", "if_version": version}, {"op": "get", "key": "b-absent"},
                      {"op": "put", "key": "b-large", "value": "x" * ((1 << 20) + 1)}]
        results = self.ask(200, "POST", "/v1/batch/exact", json.dumps(operations)).json()["results"]
        self.assertEqual([result["status"] for result in results], [200, 412, 200, 200, 400])
        gets = [{"op": "get", "key": each["key"]} for each in operations]
        results = self.ask(200, "POST", "/v1/batch/exact", json.dumps(gets)).json()["results"]
        self.assertEqual([[each["value_base64"] for each in result["values"]] for result in results], [["/w=="], ["/w=="], [], [], []])

    def test_the_limits_of_a_batch(self):
        puts = [{"op": "put", "key": f"many{number}", "value": "v"} for number in range(1001)]
        self.assertIn(b"1000 operations", self.ask(400, "POST", "/v1/batch/default", json.dumps(puts)).body)
        self.ask(404, "GET", "default/many0")
        self.assertEqual([result["status"] for result in self.gateway.batch("default", puts[:1000])], [200] * 1000)
        self.ask(200, "PUT", "default/megabyte", b"v" * 1_000_000)
        statuses = [result["status"] for result in self.gateway.batch("default", [{"op": "get", "key": "megabyte"}] * 40)]
        self.assertCountEqual(statuses, [200] * 16 + [429] * 24)

    def test_batches_and_watches_stay_within_the_memory(self):
        """The gateway cannot map more than 2 GiB. The batches ask for 20 GB, and the watch's reader takes nothing."""
        gateway = self.enterContext(Gateway(self.cluster, "--memory-mib", "128", "--threads", "1", through=["prlimit", f"--as={2 << 30}"]))
        self.cluster.create_keyspace("heavy", n=3)
        self.assertEqual(gateway.ask("PUT", "heavy/big", b"v" * 1_000_000).status, 200)
        for body in (b"[" * (16 << 20), b"[" + b"0," * (7 << 20) + b"0]", b"[{" + b'"op":"get",' * 1_000_000):
            self.assertEqual(gateway.ask("POST", "/v1/batch/heavy", body).status, 400)
        gets = json.dumps([{"op": "get", "key": "big"}] * 1000)
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            self.assertLessEqual(set(pool.map(lambda _: gateway.ask("POST", "/v1/batch/heavy", gets).status, range(20))), {200, 429})
        mixed = json.dumps([{"op": "put", "key": "small", "value": ""}] + [{"op": "get", "key": "big"}] * 16)
        for _ in range(60):  # These responses cannot be dropped, and nobody reads them.
            connection = self.enterContext(contextlib.closing(gateway.connect()))
            send(connection, "POST", "/v1/batch/heavy", mixed)
            self.assertEqual(self.enterContext(connection.getresponse()).status, 200)
        self.assertLess(gateway.metric("buffer_bytes"), 64 << 20)
        with gateway.watch("heavy?from_now=true") as events:
            self.assertEqual(next(events), {"event": "started"})
            for number in range(100):
                self.assertEqual(self.gateway.ask("PUT", f"heavy/{number}", b"v" * 500_000).status, 200)
            wait_until("the gateway has given the reader up", lambda: gateway.metric("watches") == 0)
        self.assertLess(gateway.peak_mib(), 512)
        self.cluster.drop_keyspace("heavy")

    def test_a_watch(self):
        self.cluster.create_keyspace("watched", n=3)
        self.ask(200, "PUT", "watched/a/1", b"old")
        with self.gateway.watch("watched?prefix=a/") as events, self.gateway.watch("watched/b?from_now=true") as of_key:
            listing = [next(events) for _ in range(3)]
            self.assertEqual([event["event"] for event in listing], ["reset", "put", "listed"])
            self.assert_conforms(listing[1], API["components"]["schemas"]["Event"])
            self.assertEqual(next(of_key), {"event": "started"})
            self.ask(200, "PUT", "watched/b", b"line\nbreak")
            self.assertEqual(next(of_key)["values"][0]["value"], "line\nbreak")
            self.ask(200, "DELETE", "watched/a/1")
            self.assertEqual([(event["event"], event["key"]) for event in [next(events)]], [("delete", "a/1")])
            self.cluster.drop_keyspace("watched")
            self.assertEqual([(event["event"], event["code"]) for event in events][-1], ("error", "INVALID_ARGUMENT"))
        self.assertIn(b"does not exist", self.ask(400, "GET", "/v1/watch/watched").body)

    def test_a_watch_ends_with_its_reader_or_its_gateway(self):
        with Gateway(self.cluster) as gateway:
            with gateway.watch("default/quiet?from_now=true"):
                self.assertEqual(gateway.metric("watches"), 1)
            wait_until("the watch has ended", lambda: gateway.metric("watches") == 0)
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(gateway.url + "/v1/watch/default/quiet?from_now=true", timeout=30) as lines:
                self.assertEqual([json.loads(next(lines))["event"] for _ in range(2)], ["started", "heartbeat"])
                gateway.process.send_signal(signal.SIGTERM)
                self.assertEqual(list(lines), [])
            self.assertEqual(gateway.process.wait(CALL_SECONDS), 0)

    def test_a_touch_renews_a_key_but_does_not_revive_it(self):
        before = self.ask(200, "PUT", "exact/session?ttl=1m", b"ada").json()["expires_at"]
        touched = self.ask(200, "POST", "/v1/touch/exact/session?ttl=1h")
        self.assertEqual(touched.body, b"ada")
        self.assertGreaterEqual(int(touched.headers["Gyre-Expires-At"]), before + 59 * 60_000)
        read_again = self.ask(200, "GET", "exact/session")
        for name in ("ETag", "Gyre-Expires-At", "Gyre-Context"):
            self.assertEqual(read_again.headers[name], touched.headers[name])
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            self.assertEqual(set(pool.map(lambda _: self.gateway.ask("POST", "/v1/touch/exact/session?ttl=1h").body, range(320))), {b"ada"})
        self.ask(200, "DELETE", "exact/session")
        self.ask(404, "POST", "/v1/touch/exact/session?ttl=1h")
        self.ask(404, "GET", "exact/session")
        self.ask(200, "PUT", "default/session", b"ada")
        for key in ("session", "absent"):
            self.assertIn(b"--conflict linearizable", self.ask(400, "POST", f"/v1/touch/default/{key}?ttl=1h").body)

    def test_an_add_with_a_key_counts_once_through_any_gateway(self):
        key = uuid7()
        with Gateway(self.cluster) as other:
            sums = [gateway.ask("POST", "exact/once?add=5", headers={"Idempotency-Key": key}).json()["value"]
                    for gateway in (self.gateway, other) * 2]
        self.assertEqual(sums, [5] * 4)
        self.assertEqual(self.ask(200, "POST", "exact/once?add=-1", Idempotency_Key=key).json()["value"], 4)
        self.assertEqual(self.ask(200, "POST", "exact/other?add=5", Idempotency_Key=key).json()["value"], 5)
        for _ in range(70):  # The replicas remember 64 writes.
            self.ask(200, "POST", "exact/once?add=0")
        for unusable in (uuid7(seconds_ago=5), uuid7(seconds_ago=-3600)):
            self.assertEqual(self.ask(504, "POST", "exact/once?add=1", Idempotency_Key=unusable).json()["error"]["outcome"], "unknown")
        self.assertIn(self.gateway.ask("POST", "exact/once?add=5", headers={"Idempotency-Key": key}).status, (200, 504))
        self.assertEqual(self.ask(200, "GET", "exact/once").body, b"4")

    def test_a_refused_add_has_the_counter_and_its_expiry(self):
        expires_at = self.ask(200, "POST", "exact/limit?add=2&ttl=1m").json()["expires_at"]
        error = self.ask(409, "POST", "exact/limit?add=1&highest=2&ttl=1m", Idempotency_Key=uuid7()).json()["error"]
        self.assertEqual((error["value"], error["expires_at"], error["outcome"]), (2, expires_at, "unchanged"))
        self.assertEqual(self.ask(409, "POST", "exact/no-stock?add=-1&lowest=0").json()["error"]["value"], 0)

    def test_the_keyspaces_are_those_of_the_command_line(self):
        self.assertEqual(self.ask(200, "GET", "/v1/kv").json()["keyspaces"],
                         json.loads(self.cluster.cli("-o", "json", "keyspace", "list").stdout))

    def test_a_target_in_absolute_form(self):
        for host, status in ((self.gateway.url, 404), ("http://shop.example", 403)):
            with socket.create_connection(("127.0.0.1", self.gateway.port)) as client:
                client.sendall(f"GET {host}/v1/kv/default/absent HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
                self.assertEqual(client.recv(12), b"HTTP/1.1 %d" % status)

    def test_the_metrics_listener_serves_no_keys(self):
        port, = free_ports(1)
        self.ask(200, "PUT", "default/secret", b"v")
        with Gateway(self.cluster, "--metrics-listen", f"127.0.0.1:{port}") as gateway:
            refused = run([PROGRAM, "--listen", f"127.0.0.1:{free_ports(1)[0]}", "--metrics-listen", f"127.0.0.1:{port}"])
            self.assertIn("--metrics-listen", refused.stderr)
            gateway.port = port
            statuses = [gateway.ask(method, path, headers={"Host": "app-1.example"}).status
                        for method, path in (("GET", "/metrics"), ("OPTIONS", "/"), ("GET", "default/secret"), ("GET", "/v1/kv"))]
        self.assertEqual(statuses, [200, 200, 404, 404])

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
        self.assertLess(gateway.peak_mib(), 256)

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
        self.cluster.create_keyspace("settings", n=3)
        self.ask(200, "PUT", "settings/theme", b"dark")
        self.assertEqual([run([sys.executable, "-c", code]).stdout for code in blocks(page, "python")], [b"milk\n", b"theme dark\n"])
        sidecar, = yaml.safe_load(*blocks(page, "yaml"))["initContainers"]
        self.assertEqual(run([PROGRAM, *sidecar["command"][1:], "--help"]).code, 0)
        if not shutil.which("node"):
            self.skipTest("there is no Node here")
        self.assertEqual([run(["node", "--input-type=module", "-e", code]).stdout for code in blocks(page, "js")],
                         [b"milk\n", b"theme dark\n"])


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
