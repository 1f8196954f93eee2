"""Transactions and streams of the DynamoDB front on real nodes; tests/campaign/run transactions runs it.

faults       transfers, puts and deletes through three fronts, while fronts and nodes are killed and paused and a node is added.
             With FRONT_RELEASED, a front of the last release makes plain calls meanwhile
contention   16 clients on ten accounts, all of which check one more item
backups      backups of five nodes under transfers, with and without the hold, each restored whole and as one table.
             Each message of `gyre` is delayed, because on loopback all nodes would take their snapshots at almost the same time
"""

import argparse
import collections
import contextlib
import json
import os
import random
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "harness"))
from bank import BALANCE, STREAM, AnyFront, Consumer, add, at_work, by_id, key, open_accounts, total, transfer  # noqa: E402
from cluster import GYRE, Cluster, run, wait_until  # noqa: E402
from fronts import Front, Unsigned, table  # noqa: E402
from releases import programs_at_hand  # noqa: E402
from moving import add_node, id_of, plan, wait_converged  # noqa: E402

SCRATCH = {"TableName": "receipts", "Key": key("scratch")}  # transactions lock it, and blind writes replace it


class Bank:
    """Half of its accounts are in a table with a stream. Each transfer also raises a receipt that is named as its token."""

    def __init__(self, front):
        self.accounts = open_accounts(front, "accounts", 5) + open_accounts(front, "savings", 5, **STREAM)
        front.must("CreateTable", **table("receipts", ("id",), id="S"))
        self.answers, self.sums, self.old_answers = {}, [], []

    def pay(self, front, token):
        actions = transfer(front.chance, self.accounts) + [add({"TableName": "receipts", "Key": key(token)}, 1)]
        actions += [add(SCRATCH, 1)] * (front.chance.random() < 0.2)
        answers = self.answers[token] = []
        while len(answers) < 5 and ("OK" not in answers or front.chance.random() < 0.2):
            answers.append(front.ask("TransactWriteItems", TransactItems=actions, ClientRequestToken=token)[0])

    def audit(self, front, _):
        answer, reply = front.ask("TransactGetItems", TransactItems=[{"Get": account} for account in self.accounts])
        if answer == "OK":
            self.sums.append(total(each["Item"] for each in reply["Responses"]))

    def churn(self, front, name):
        item = key(f"other {front.chance.randrange(8)}")
        if front.chance.random() < 0.4:
            front.ask("DeleteItem", TableName="savings", Key=item)
        else:
            front.ask("PutItem", TableName="savings", Item={**item, "color": {"S": name}})

    def call_plainly(self, front, _):
        account = front.chance.choice(self.accounts[:5])
        calls = [("GetItem", account), ("UpdateItem", add(account, 0)["Update"]), ("DeleteItem", SCRATCH)]
        operation, parameters = front.chance.choice(calls)
        self.old_answers.append(front.ask(operation, **parameters)[0])

    def faults(self, front):
        receipts = {name: total([item]) for name, item in by_id(front.all_items("Scan", TableName="receipts")).items()}
        for token, answers in self.answers.items():
            allowed = [1] if "OK" in answers else [0, 1] if {"lost", "InternalServerError"} & set(answers) else [0]
            if receipts.get(token, 0) not in allowed:
                yield f"the token {token} counts {receipts.get(token, 0)} times after {answers}"
        if set(self.sums) != {10 * BALANCE}:
            yield f"the sums were {collections.Counter(self.sums)}"
        for name in ("accounts", "savings"):
            indexed = front.all_items("Scan", TableName=name, IndexName="by-color")
            wanted = by_id(item for item in front.all_items("Scan", TableName=name) if "color" in item)
            if by_id(indexed) != wanted or len(indexed) != len(wanted):
                yield f"the index of {name} differs from a scan"
        print("transfers:", dict(collections.Counter(answer for answers in self.answers.values() for answer in answers)))
        print(f"{len(receipts)} receipts, {len(self.sums)} sums; the last release:", dict(collections.Counter(self.old_answers)))


def disturb(cluster, fronts, chance, seconds):
    strikes, end = collections.Counter(), time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(chance.uniform(0.5, 3))
        kind, kills = chance.choice(["front", "front", "front", "node", "node", "two nodes"]), chance.random() < 0.5
        victims = chance.sample(fronts if kind == "front" else cluster.nodes, 1 + (kind == "two nodes"))
        for victim in victims:
            victim.check_running()
            victim.kill() if kills else victim.pause()
        time.sleep(chance.choice([0.2, 1, 1, 3, 3, 11]))
        for victim in victims:
            victim.start() if kills else victim.resume()
        strikes[f"{kind} {'killed' if kills else 'paused'}"] += 1
    cluster.wait_connected(seconds=120)
    for front in fronts:
        wait_until("the front answers", lambda: AnyFront([front], 0).ask("ListTables")[0] == "OK")
    return strikes


def faults(options):
    with Cluster(3) as cluster, contextlib.ExitStack() as running:
        fronts, chance = [running.enter_context(Front(cluster)) for _ in range(3)], random.Random(options.seed)
        old = [running.enter_context(Front(cluster, program=program)) for program in programs_at_hand("FRONT_RELEASED")]
        bank = Bank(Unsigned(fronts[0].port))
        consumers = [Consumer(Unsigned(fronts[0].port), "savings") for _ in range(2)]
        jobs = [bank.pay] * 6 + [bank.churn] * 3 + [bank.audit] + [each.poll for each in consumers]
        with at_work(fronts, jobs, options.seed, 0.05), at_work(old, [bank.call_plainly] * len(old), options.seed, 0.05):
            strikes = disturb(cluster, fronts, chance, 30 * options.minutes)
            late = Consumer(Unsigned(fronts[0].port), "savings", "LATEST")
            scanned = Unsigned(fronts[0].port).all_items("Scan", TableName="savings")
            applied = cluster.cli("cluster", "apply", plan(cluster, "--add", id_of(add_node(cluster)))[1])
            assert applied.code == 0, applied
            with at_work(fronts, [late.poll], options.seed, 1):
                strikes += disturb(cluster, fronts, chance, 30 * options.minutes)
            wait_converged(cluster)

        front, any_front = Unsigned(fronts[0].port), AnyFront(fronts, 0)
        bank.audit(any_front, None)
        yield from bank.faults(front)
        items = by_id(front.all_items("Scan", TableName="savings"))

        def caught_up():
            for consumer in (*consumers, late):
                consumer.poll(any_front)
            return consumers[0].replay()[0] == late.replay(scanned)[0] == items and consumers[0].records == consumers[1].records

        wait_until("both consumers have the same records, and all copies equal the table", caught_up, 60)
        if breaks := consumers[0].replay()[1]:
            yield f"{breaks} old images are not the new image before them"
        print(f"{sum(map(len, consumers[0].records.values()))} records;", dict(strikes))


def contention(options):
    with Cluster(3) as cluster, contextlib.ExitStack() as running:
        fronts, node, answers = [running.enter_context(Front(cluster)) for _ in range(3)], cluster.nodes[0], []
        *accounts, settings = open_accounts(Unsigned(fronts[0].port), "accounts", 11)
        check = {"ConditionCheck": {**settings, "ConditionExpression": "attribute_exists(id)"}}
        keyspace = min((each for each in node.topology().keyspaces if ".accounts." in each.name), key=lambda each: each.id).name
        before, = node.get(b"10\xff", keyspace=keyspace).values

        def pay(front, _):
            answers.append(front.ask("TransactWriteItems", TransactItems=[*transfer(front.chance, accounts), check])[0])

        with at_work(fronts, [pay] * 16, options.seed):
            wait_until("1,000 transfers are answered", lambda: len(answers) >= 1000, 300)
        attempts = sum(front.metric("gyre_dynamodb_transaction_attempts_total") for front in fronts) / answers.count("OK")
        print(f"{attempts:.2f} attempts for a transfer;", dict(collections.Counter(answers)))
        if attempts > 4:
            yield "a transfer needs more than 4 attempts"
        if node.get(b"10\xff", keyspace=keyspace).values[0].version != before.version:
            yield "the item that all check was written"


def restored_sums(target, repository, generation):
    def restore(*flags):
        restored = target.cli("cluster", "restore", repository, "--generation", str(generation), *flags)
        assert restored.code == 0, restored

    restore()
    restore("--table", "accounts", "--as", "alone")
    with Front(target) as front:
        sums = [total(Unsigned(front.port).all_items("Scan", TableName=name)) for name in ("accounts", "alone")]
    for keyspace in target.nodes[0].topology().keyspaces:
        if keyspace.name.startswith("dynamodb"):
            target.drop_keyspace(keyspace.name)
    return sums


def back_up(cluster, repository, flag):
    slowly = ["strace", "--follow-forks", "--seccomp-bpf", "--output=/dev/null", "--trace=sendmsg", "--inject=sendmsg:delay_enter=60ms"]
    taken = run([*slowly, GYRE, "--endpoints", cluster.endpoints(), "-o", "json", "cluster", "backup", repository, flag, "--keep", "1000"])
    assert taken.code == 0, taken
    return json.loads(taken.stdout)


def backups(options):
    with Cluster(3) as target:
        repository = os.path.join(target.directory, "repository")
        with Cluster(5) as cluster, Front(cluster) as front:
            accounts = open_accounts(Unsigned(front.port), "accounts", 100)
            jobs = [lambda front, _: front.ask("TransactWriteItems", TransactItems=transfer(front.chance, accounts))] * 16
            with at_work([front], jobs, options.seed):
                taken = [(flag, back_up(cluster, repository, flag)) for flag in ["--hold", "--no-hold"] * options.backups]
        wrong = collections.Counter(flag for flag, each in taken
                                    if restored_sums(target, repository, each["generation"]) != [100 * BALANCE] * 2)
    print(f"wrong sums in {options.backups} backups: {wrong['--hold']} with the hold, and {wrong['--no-hold']} without;",
          sum(each["held"] for _, each in taken), "held")
    if wrong["--hold"]:
        yield "a backup with the hold has half a transaction"
    if not wrong["--no-hold"]:
        yield "no backup without the hold was wrong, so this run shows nothing"


def main():
    parts = {part.__name__: part for part in (faults, contention, backups)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--backups", type=int, default=40)
    options = parser.parse_args()
    found = [fault for name, part in parts.items() if options.only in (None, name) for fault in part(options)]
    print(f"{len(found)} faults", *found[:20], sep="\n")
    sys.exit(bool(found))


if __name__ == "__main__":
    main()
