"""A key leaves a node only through the client port: no log, metric or HTTP page of a node or gateway shows it."""

import base64
import json
import os
import pathlib
import unittest

import grpc

from backing_up import ALL, Repository
from cluster import Cluster, kv_pb2, wait_until
from fronts import Front, Unsigned, table
from http_gateway import Gateway

MARK = "login-5ecre7-marked"
KEY = f"{MARK}/cart".encode()
SETTINGS = {"log": {"level": "debug", "slow_request_ms": 1}, "limits": {"partition_rows": 1000}}


def spellings():
    """The mark as text, in hexadecimal, and in base64 at each alignment."""
    mark = MARK.encode()
    return [MARK, mark.hex(), mark.hex().upper(), *(base64.b64encode(mark[i:i + 15]).decode() for i in range(3))]


class PrivateKeys(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, SETTINGS))
        self.nodes = self.cluster.nodes
        self.assertEqual(self.cluster.cli("keyspace", "create", "carts", "--partition-until", "/").code, 0)
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        self.gateway = self.enterContext(Gateway(self.cluster, "--timeout", "300ms"))
        self.front = self.enterContext(Front(self.cluster))
        self.item = {"TableName": "shop", "Item": {"id": {"S": MARK}}}
        Unsigned(self.front.port).must("CreateTable", **table("shop", ("id",), id="S"))

    def make_hot_and_fill_its_partition(self):
        puts = [kv_pb2.PutRequest(keyspace="carts", key=KEY + b"%d" % i * (i % 2), value=b"v") for i in range(4000)]
        wait_until("the partition is full", lambda: any(reply.code for reply in self.nodes[0].session([{"put": put} for put in puts])))
        wait_until("the metrics show the partition", lambda: "gyre_partition_rows{" in self.nodes[0].http("/metrics")[1], 30)

    def fail_slowly(self):
        self.assertEqual(self.gateway.ask("PUT", f"default/{MARK}", b"v").status, 200)
        Unsigned(self.front.port).must("PutItem", **self.item)
        self.assertEqual(Unsigned(self.front.port).ask("PutItem", **self.item, ConditionExpression="attribute_not_exists(id)")[0], 400)
        for node in self.nodes[1:]:
            node.pause()
        for keyspace in ("default", "exact"):
            with self.assertRaises(grpc.RpcError):
                self.nodes[0].put(KEY, b"v", keyspace=keyspace, timeout=0.3)
            self.assertGreaterEqual(self.gateway.ask("PUT", f"{keyspace}/{MARK}", b"v").status, 500)
        self.assertEqual(Unsigned(self.front.port).ask("PutItem", **self.item)[0] // 100, 5)
        for node in self.nodes[1:]:
            node.resume()
        self.cluster.wait_connected()

    def repair_and_back_up(self):
        self.nodes[2].kill()
        self.cluster.wait_connected(self.nodes[:2])
        self.nodes[0].put(KEY, b"missed")
        self.cluster.start()
        self.assertEqual(self.nodes[2].values(KEY, r=ALL), [b"missed"])
        self.assertEqual(self.cluster.cli("cluster", "repair").code, 0)
        repository = Repository(os.path.join(self.cluster.directory, "backups"))
        repository.backup(self.cluster, "--no-hold")
        repository.restore(self.cluster, "--only", "default", "--yes")

    def pages(self):
        paths = ["/metrics", "/", "/readyz", "/api/cluster", "/api/keys", "/api/history", "/api/ring"]
        pages = {f"{node.address}{path}": node.http(path, 10)[1] for node in self.nodes for path in paths}
        pages["gyre-http"] = self.gateway.ask("GET", "/metrics").body.decode()
        pages["gyre-dynamodb"] = str(self.front.get("/metrics"))
        return pages

    def test_a_marked_key_shows_only_as_its_token(self):
        self.make_hot_and_fill_its_partition()
        self.assertIn(MARK.encode(), self.cluster.cli("node", "hotkeys", nodes=self.nodes[:1]).stdout)
        texts = self.pages()
        self.fail_slowly()
        self.repair_and_back_up()
        texts.update({f"{name}, later": page for name, page in self.pages().items()})
        logs = list(pathlib.Path(self.cluster.directory).rglob("*.log"))
        logs = [log for log in logs if not log.stem.isdigit()]  # RocksDB's write-ahead logs are part of the store.
        logs += pathlib.Path(self.cluster.directory).rglob("LOG*")
        self.assertGreaterEqual(len(logs), 5)
        texts.update({str(log): log.read_text(errors="replace") for log in logs})
        self.assertEqual([(name, spelling) for name, text in texts.items() for spelling in spellings() if spelling in text], [])
        token = json.loads(self.cluster.cli("-o", "json", "locate", KEY.decode()).stdout)["token"]
        self.assertIn(token, self.nodes[0].log())


if __name__ == "__main__":
    unittest.main()
