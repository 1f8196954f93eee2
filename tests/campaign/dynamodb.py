"""Load through three DynamoDB fronts, while nodes and fronts are killed; tests/campaign/run dynamodb runs it.

Each write of a counter raises it by one and leaves its own name there. So the value says where in the item's history an operation
belongs, and linearizability can be checked without a search.
"""

import argparse
import bisect
import collections
import contextlib
import http.client
import itertools
import json
import os
import random
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "harness"))
from cluster import Cluster, wait_until  # noqa: E402
from fronts import Front, Unsigned, key_schema, table  # noqa: E402

COUNTERS, CHURNED, COLORS, CLIENTS = 12, 300, 5, 12
INDEXES = {"by-color": ("color", "id"), "by-shade": ("shade",)}  # the second is added under load
# `outcome`: "done", "refused" or "unknown". `name`: of a write. `n`, `last`: the counter that it saw or made.
Operation = collections.namedtuple("Operation", "begun ended outcome name n last")


def faults_in(operations, final):
    """Sentences about what no linearizable counter can have done. `final`: its value at the end."""
    faults = []
    writes = {each.name: each for each in operations if each.name}
    seen = sorted((each for each in operations if each.outcome == "done"), key=lambda each: each.ended)
    writer_of, place_of = {}, {}
    for each in seen:
        if writer_of.setdefault(each.n, each.last) != each.last or place_of.setdefault(each.last, each.n) != each.n:
            faults.append(f"two writes made the same value, or one made two: {each}")
        if each.n > 0 and (each.last not in writes or writes[each.last].outcome == "refused" or writes[each.last].begun > each.ended):
            faults.append(f"it saw a write that was refused or not yet sent: {each}")
    ends, highest = [each.ended for each in seen], list(itertools.accumulate((each.n for each in seen), max))
    for each in seen:
        earlier = bisect.bisect_left(ends, each.begun)
        if earlier > 0 and each.n < highest[earlier - 1] + bool(each.name):
            faults.append(f"the counter was {highest[earlier - 1]} before it began: {each}")
    outcomes = collections.Counter(each.outcome for each in writes.values())
    if not outcomes["done"] <= final <= outcomes["done"] + outcomes["unknown"]:
        faults.append(f"the counter is {final} after {dict(outcomes)}")
    return faults


class Client(threading.Thread):
    def __init__(self, number, seed, fronts, ended):
        super().__init__()
        self.number, self.ended, self.chance = number, ended, random.Random(f"{seed} {number}")
        self.fronts = [Unsigned(front.port) for front in fronts]
        self.history = collections.defaultdict(list)
        self.answers = collections.Counter()
        self.last_seen = collections.Counter()

    def ask(self, operation, **parameters):
        try:
            status, reply = self.chance.choice(self.fronts).ask(operation, TableName="things", **parameters)
        except ConnectionRefusedError:
            status, reply = "down", {}
        except (OSError, http.client.HTTPException):
            status, reply = "lost", {}
        self.answers[reply.get("__type", f"#{status}").split("#")[1]] += 1
        return "done" if status == 200 else "unknown" if status in (500, "lost") else "refused", reply

    def colors(self):
        return {name: {"S": f"c{self.chance.randrange(COLORS)}"} for name in ("color", "shade")}

    def use_counter(self, name):
        number = self.chance.randrange(COUNTERS)
        key, kind, begun = {"kind": {"S": "counter"}, "id": {"N": str(number)}}, self.chance.randrange(5), time.monotonic()
        if kind == 0:
            outcome, reply = self.ask("GetItem", Key=key)
            item, name = reply.get("Item"), None
        elif kind == 1:
            outcome, reply = self.ask("Query", KeyConditionExpression="kind = :k AND id = :i",
                                      ExpressionAttributeValues={":k": key["kind"], ":i": key["id"]})
            item, name = next(iter(reply.get("Items", ())), None), None
        elif kind == 2:
            item = {**key, **self.colors(), "n": {"N": str(self.last_seen[number] + 1)}, "writer": {"S": name}}
            outcome, _ = self.ask("PutItem", Item=item, ConditionExpression="n = :n",
                                  ExpressionAttributeValues={":n": {"N": str(self.last_seen[number])}})
        else:
            outcome, reply = self.ask("UpdateItem", Key=key, UpdateExpression="ADD n :one SET writer = :w, color = :c",
                                      ExpressionAttributeValues={":one": {"N": "1"}, ":w": {"S": name}, ":c": self.colors()["color"]},
                                      ReturnValues="ALL_NEW")
            item = reply.get("Attributes")
        n, last = (int(item["n"]["N"]), item["writer"]["S"]) if item and outcome == "done" else (0, None)
        self.last_seen[number] = max(self.last_seen[number], n)
        self.history[number].append(Operation(begun, time.monotonic(), outcome, name, n, last))

    def churn(self):
        key = {"kind": {"S": f"churn{self.chance.randrange(10)}"}, "id": {"N": str(self.chance.randrange(CHURNED))}}
        if self.chance.random() < 0.3:
            self.ask("DeleteItem", Key=key)
        else:
            self.ask("PutItem", Item={**key, **(self.colors() if self.chance.random() < 0.9 else {})})

    def run(self):
        for count in itertools.count():
            if self.ended.wait(0.01):
                return
            self.use_counter(f"{self.number}.{count}") if count % 3 else self.churn()


def disturb(cluster, fronts, chance, seconds):
    kills, end = collections.Counter(), time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(chance.uniform(0.5, 3))
        kind = chance.choice(["front", "front", "node", "node", "two nodes"])
        victims = chance.sample(fronts if kind == "front" else cluster.nodes, 1 + (kind == "two nodes"))
        for victim in victims:
            victim.check_running()
            victim.kill() if kind == "front" else victim.close()
        time.sleep(chance.uniform(0, 2))
        for victim in victims:
            victim.start()
        kills[kind] += 1
    return kills


def index_faults(front):
    def texts(items):
        return sorted(json.dumps(item, sort_keys=True) for item in items)

    items, faults = front.all_items("Scan", TableName="things"), []
    for index, (attribute, *_) in INDEXES.items():
        wanted = texts(item for item in items if attribute in item)
        queried = [item for color in range(COLORS) for item in front.all_items(
            "Query", TableName="things", IndexName=index, Limit=50, KeyConditionExpression=f"{attribute} = :c",
            ExpressionAttributeValues={":c": {"S": f"c{color}"}})]
        if texts(front.all_items("Scan", TableName="things", IndexName=index)) != wanted or texts(queried) != wanted:
            faults.append(f"the index {index} differs from a scan of its table")
        print(f"{index}: {len(queried)} items; a scan of the table has {len(wanted)} for it")
    return faults


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=10)
    options = parser.parse_args()
    with Cluster(3) as cluster, contextlib.ExitStack() as running:
        fronts = [running.enter_context(Front(cluster)) for _ in range(3)]
        Unsigned(fronts[0].port).must("CreateTable", **table("things", ("kind", "id"), {"by-color": INDEXES["by-color"]},
                                                             kind="S", id="N", color="S"))
        ended = threading.Event()
        running.callback(ended.set)
        clients = [Client(number, options.seed, fronts, ended) for number in range(CLIENTS)]
        for client in clients:
            client.start()
        chance = random.Random(options.seed)
        kills = disturb(cluster, fronts, chance, 30 * options.minutes)
        shade = {"IndexName": "by-shade", "KeySchema": key_schema("shade"), "Projection": {"ProjectionType": "ALL"}}

        def shown():
            return Client(0, 0, fronts, ended).ask("DescribeTable")[1].get("Table", {}).get("GlobalSecondaryIndexes", [])

        def add_index():
            Client(0, 0, fronts, ended).ask("UpdateTable", AttributeDefinitions=[{"AttributeName": "shade", "AttributeType": "S"}],
                                            GlobalSecondaryIndexUpdates=[{"Create": shade}])
            return len(shown()) == 2

        wait_until("the second index is begun", add_index, 120)
        kills += disturb(cluster, fronts, chance, 30 * options.minutes)
        cluster.wait_connected(seconds=120)
        wait_until("both indexes are active", lambda: [each["IndexStatus"] for each in shown()] == ["ACTIVE"] * 2, 120)
        ended.set()
        for client in clients:
            client.join()

        front = Unsigned(fronts[0].port)
        faults = index_faults(front)
        for number in range(COUNTERS):
            final = front.must("GetItem", TableName="things", Key={"kind": {"S": "counter"}, "id": {"N": str(number)}})["Item"]["n"]["N"]
            faults += faults_in([each for client in clients for each in client.history[number]], int(final))
    answers = sum((client.answers for client in clients), collections.Counter())
    if answers["ValidationException"] or answers["ResourceNotFoundException"]:
        faults.append("valid requests were called wrong")
    print(f"killed: {dict(kills)}\nanswers: {dict(answers)}\n{len(faults)} faults", *faults[:20], sep="\n")
    sys.exit(bool(faults))


if __name__ == "__main__":
    main()
