"""A write that a client of gyre-dynamodb abandons undoes no later one.

With HTTP_AT_SIZE=1, 1,000 writes are abandoned in each case.
"""

import concurrent.futures
import os
import unittest

from cluster import Cluster, wait_until
from fronts import Front, Unsigned, table

WRITES = 1000 if "HTTP_AT_SIZE" in os.environ else 40


def item(number, value):
    return {"id": {"N": str(number)}, "v": {"S": value}}


def old_write(number):
    """Returns the operation and its parameters. The four kinds take different paths through the gateway."""
    key = {"TableName": "shop", "Key": {"id": {"N": str(number)}}}
    put = {"TableName": "shop", "Item": item(number, "old")}
    update = {**key, "UpdateExpression": "SET v = :v", "ExpressionAttributeValues": {":v": {"S": "old"}}}
    return [("PutItem", put), ("DeleteItem", key), ("UpdateItem", update),
            ("TransactWriteItems", {"TransactItems": [{"Put": put}]})][number % 4]


def status_within_500_ms(front, operation, parameters):
    try:
        return Unsigned(front.port, seconds=0.5).ask(operation, **parameters)[0]
    except TimeoutError:
        return None


class AbandonedWrites(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.front = self.enterContext(Front(self.cluster))
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(200))
        Unsigned(self.front.port).must("CreateTable", **table("shop", ("id",), id="N"))
        self.write_all(self.front, "first")

    def write_all(self, front, value):
        def write(number):
            put = {"TableName": "shop", "Item": item(number, value)}
            wait_until("the write succeeds", lambda: status_within_500_ms(front, "PutItem", put) == 200)

        list(self.pool.map(write, range(WRITES)))

    def abandon_old_writes(self):
        """Returns how many got no answer in time."""
        return list(self.pool.map(lambda number: status_within_500_ms(self.front, *old_write(number)), range(WRITES))).count(None)

    def assert_none_is_undone(self):
        # Only the request for the metrics is left.
        wait_until("the gateway has answered all requests", lambda: self.front.metric("gyre_dynamodb_connections") == 1)
        items = Unsigned(self.front.port).all_items("Scan", TableName="shop")
        self.assertEqual(sorted(items, key=lambda each: int(each["id"]["N"])), [item(number, "new") for number in range(WRITES)])

    def test_while_nodes_are_paused(self):
        """The SDK gets past one node in time. Without a quorum, the callers do give up."""
        late, early = self.cluster.nodes[:2]
        late.pause()
        early.pause()
        self.assertGreater(self.abandon_old_writes(), WRITES / 2)
        early.resume()
        self.write_all(self.front, "new")
        late.resume()
        self.cluster.wait_connected()
        self.assert_none_is_undone()

    def test_while_the_gateway_is_paused_and_another_serves(self):
        other = self.enterContext(Front(self.cluster))
        self.front.pause()
        os.waitpid(self.front.process.pid, os.WUNTRACED)
        self.assertEqual(self.abandon_old_writes(), WRITES)
        self.write_all(other, "new")
        self.front.resume()
        wait_until("it has dropped the old writes", lambda: self.front.metric("gyre_dynamodb_abandoned_writes_total") == WRITES)
        self.assert_none_is_undone()


if __name__ == "__main__":
    unittest.main()
