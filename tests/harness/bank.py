"""Transfers between accounts through DynamoDB fronts, and a consumer of a stream."""

import contextlib
import http.client
import itertools
import random
import threading

from fronts import Unsigned, table

BALANCE = 1000  # of each account at the start
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}


def key(name):
    return {"id": {"S": str(name)}}


def open_accounts(front, name, count, **more):
    """Creates the table, and returns its accounts."""
    front.must("CreateTable", **table(name, ("id",), {"by-color": ("color",)}, id="S", color="S"), **more)
    for number in range(count):
        front.must("PutItem", TableName=name, Item={**key(number), "n": {"N": str(BALANCE)}})
    return [{"TableName": name, "Key": key(number)} for number in range(count)]


def add(account, amount):
    return {"Update": {**account, "UpdateExpression": "ADD n :n SET color = :c",
                       "ExpressionAttributeValues": {":n": {"N": str(amount)}, ":c": {"S": f"c{amount % 3}"}}}}


def transfer(chance, accounts):
    (payer, payee), amount = chance.sample(accounts, 2), chance.randrange(1, 100)
    return [add(payer, -amount), add(payee, amount)]


def total(items):
    return sum(int(item["n"]["N"]) for item in items)


def with_length(text):
    assert len(text) < 128
    return bytes([len(text)]) + text


def leave_locks(node, front, name):
    """As dead fronts do, in the bytes of the manual: the deletion of account 0 is committed, and that of account 1 pending."""
    table_id = front.must("DescribeTable", TableName=name)["Table"]["TableId"]
    keyspace = f"dynamodb.{name}.{table_id[-12:]}"
    for row_key, state in ((b"0\xff", b"\x01"), (b"1\xff", b"\x00")):
        token, attempt, never_old = (name.encode() + row_key).ljust(16), b"a" * 16, b"\x80" * 7 + b"\x01"
        target = b"".join(map(with_length, (name.encode(), table_id.encode(), row_key)))
        node.put(b"t." + token.hex().encode(), b"\x01" + state + attempt + never_old + b"h" * 32 + target, keyspace="dynamodb")
        item = b"\x01\x00\x01\x02id\x01\x01" + row_key[:1]
        node.put(row_key, b"\x02" + token + attempt + b"\x00" + with_length(item) + b"\x00\x00", keyspace=keyspace)


class AnyFront:
    """Sends each request once, to one of the fronts."""

    def __init__(self, fronts, seed):
        self.chance, self.fronts = random.Random(seed), [Unsigned(front.port, seconds=8) for front in fronts]

    def ask(self, operation, **parameters):
        """"OK", "lost" or the type of the error; and the reply."""
        try:
            reply = self.chance.choice(self.fronts).ask(operation, **parameters)[1]
        except (OSError, http.client.HTTPException):
            return "lost", {}
        return reply.get("__type", "#OK").split("#")[1], reply


@contextlib.contextmanager
def at_work(fronts, jobs, seed=1, pause=0.0):
    """Meanwhile a thread for each job calls it again and again, with an AnyFront and a name that no other call gets."""
    ended, errors = threading.Event(), []

    def work(number, job):
        front, count = AnyFront(fronts, f"{seed} {number}"), itertools.count()
        try:
            while not ended.wait(pause):
                job(front, f"{number}.{next(count)}")
        except Exception as error:
            errors.append(error)

    threads = [threading.Thread(target=work, args=each) for each in enumerate(jobs)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        ended.set()
        for thread in threads:
            thread.join()
    if errors:
        raise errors[0]


class Consumer:
    """Follows all shards of a table's stream."""

    def __init__(self, front, name, start="TRIM_HORIZON"):
        arn = front.must("DescribeTable", TableName=name)["Table"]["LatestStreamArn"]
        shards = [each["ShardId"] for each in front.must("DescribeStream", StreamArn=arn)["StreamDescription"]["Shards"]]
        self.iterators = {shard: front.must("GetShardIterator", StreamArn=arn, ShardId=shard, ShardIteratorType=start)["ShardIterator"]
                          for shard in shards}
        self.records = {shard: [] for shard in shards}

    def poll(self, front, _=None):
        """`front` is an AnyFront."""
        for shard, iterator in self.iterators.items():
            answer, page = front.ask("GetRecords", ShardIterator=iterator, Limit=front.chance.choice([3, 1000]))
            if answer == "OK":
                self.records[shard] += [record["dynamodb"] for record in page["Records"]]
                self.iterators[shard] = page.get("NextShardIterator", iterator)

    def replay(self, items=()):
        """What the records make of these items, by id; and how many old images were not what the copy had."""
        copy, breaks = by_id(items), 0
        for record in itertools.chain(*self.records.values()):
            name = record["Keys"]["id"]["S"]
            breaks += copy.pop(name, None) != record.get("OldImage")
            if "NewImage" in record:
                copy[name] = record["NewImage"]
        return copy, breaks


def by_id(items):
    return {item["id"]["S"]: item for item in items}
