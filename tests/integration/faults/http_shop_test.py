"""The example shop serves concurrent users while each node hangs and is killed."""

import collections
import concurrent.futures
import contextlib
import http.client
import json
import random
import subprocess
import sys
import threading
import unittest

from cluster import DIE_WITH_PARENT, Cluster, free_ports, wait_until
from http_gateway import Gateway, receive, send
from pages import ROOT

USERS = 6
STOCK = {f"product{number}": 100_000 for number in range(12)} | {"rare": 5}
VISITS_PER_FAULT = 60


class User:
    def __init__(self, number, port):
        self.name = f"user{number}"
        self.port = port
        self.random = random.Random(number)
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
        self.orders = []
        self.ended_sessions = []

    def ask(self, method, path, session="", statuses=(200,), connection=None):
        send(connection or self.connection, method, path, headers={"Session": session})
        response = receive(connection or self.connection)
        assert response.status in statuses, (method, path, response.status, response.body)
        return response.json() if response.status == 200 else None

    def visit(self, pool, other_device):
        session = self.ask("POST", "/login/" + self.name)
        products = self.ask("GET", "/products", session)
        assert set(products) == set(STOCK), products
        for product in self.random.sample(sorted(set(STOCK) - {"rare"}), 2):
            self.ask("PUT", f"/cart/{product}/{self.random.randint(1, 3)}", session)
        checkout = ("POST", f"/checkout/{len(self.orders)}", session, (200, 409))
        second_click = pool.submit(self.ask, *checkout, other_device)
        orders = list(filter(None, [self.ask(*checkout), second_click.result()]))
        assert len(orders) == 1, orders
        self.orders += orders
        assert self.ask("GET", "/orders", session) == self.orders[:-11:-1]
        racing = pool.submit(self.ask, "GET", "/products", session, (200, 401), other_device)
        self.ask("POST", "/logout", session)
        racing.result()
        self.ended_sessions.append(session)

    def keep_visiting(self, stop):
        other = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        with concurrent.futures.ThreadPoolExecutor(1) as pool, contextlib.closing(other):
            while not stop.wait(0.05):
                self.visit(pool, other)


class Shop(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        for command in ("carts", "prices", "orders --partition-until /", "exact --conflict linearizable"):
            self.assertEqual(self.cluster.cli("keyspace", "create", *command.split()).code, 0)
        self.gateway = self.enterContext(Gateway(self.cluster))
        self.gateway.batch("prices", [{"op": "put", "key": product, "value": "3"} for product in STOCK])
        self.gateway.batch("exact", [{"op": "put", "key": "stock/" + product, "value": str(count)} for product, count in STOCK.items()])
        port, = free_ports(1)
        command = [sys.executable, ROOT / "client/examples/shop.py", str(self.gateway.port), str(port)]
        shop = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, *command],
                                                  stdout=subprocess.PIPE))
        self.addCleanup(shop.kill)
        self.assertEqual(shop.stdout.readline(), b"the shop is open\n")
        self.users = [User(number, port) for number in range(USERS)]
        for user in self.users:
            self.addCleanup(user.connection.close)

    def run_faults(self, running):
        def serve():
            enough = sum(len(user.orders) for user in self.users) + VISITS_PER_FAULT
            wait_until("the users have shopped", lambda: [each.result() for each in running if each.done()] or
                       sum(len(user.orders) for user in self.users) >= enough)

        serve()
        for node in self.cluster.nodes:
            for begin, end in ((node.pause, node.resume), (node.kill, node.start)):
                begin()
                serve()
                end()
                node.wait_ready()
                self.cluster.wait_connected()
                serve()

    def sell_out(self):
        """Each user's cart has a plentiful product first, whose stock must be given back."""
        def buy(user):
            session = user.ask("POST", "/login/" + user.name)
            for product in ("product0", "rare"):
                user.ask("PUT", f"/cart/{product}/1", session)
            user.orders += filter(None, [user.ask("POST", "/checkout/last", session, (200, 409))])
        with concurrent.futures.ThreadPoolExecutor(USERS) as pool:
            list(pool.map(buy, self.users))

    def test_no_request_fails_and_the_books_agree(self):
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(USERS) as pool:
            running = [pool.submit(user.keep_visiting, stop) for user in self.users]
            try:
                self.run_faults(running)
            finally:
                stop.set()
        for each in running:
            each.result()
        self.sell_out()

        sold = collections.Counter()
        for user in self.users:
            stored = [json.loads(row["value"]) for row in self.gateway.ask("GET", f"orders?prefix={user.name}/&limit=1000").json()["rows"]]
            self.assertEqual(stored, user.orders)
            for order in stored:
                sold.update(order["items"])
            for session in user.ended_sessions:
                user.ask("GET", "/orders", session, (401,))
        user = self.users[0]
        session = user.ask("POST", "/login/" + user.name)
        self.assertEqual({product: each["stock"] for product, each in user.ask("GET", "/products", session).items()},
                         {product: count - sold[product] for product, count in STOCK.items()})
        self.assertEqual(sold["rare"], STOCK["rare"])

        self.gateway.ask("PUT", "prices/rare", b"99")
        wait_until("the shop has the new price", lambda: user.ask("GET", "/products", session)["rare"]["price"] == 99)
        self.gateway.ask("PUT", "exact/requests/" + user.name, b"6000")
        user.ask("GET", "/products", session, (429,))


if __name__ == "__main__":
    unittest.main()
