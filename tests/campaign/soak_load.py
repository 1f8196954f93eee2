"""The soak test's clients of the two gateways. Each makes one step at a time, and notes its calls in the ledger."""
# mypy: allow-untyped-calls

import collections
import hashlib
import http.client
import itertools
import random
import time
from typing import Any

import dynamodb
from http_gateway import Gateway, receive, send
from plain_history import Call
from soak_verdict import Ledger

KEYSPACES = ("default", "linearizable")
HOT_KEYS = 200  # in each keyspace, shared with the SDK's clients
COLD_KEYS = 200  # in each keyspace; written once, so that no later write hides their loss
COUNTERS = 10
CHURN_BYTES, CHURN_BACKLOG = 256 << 10, 10


def keys(prefix: str, count: int) -> list[str]:
    return [f"{keyspace}/{prefix}-{number}" for keyspace in KEYSPACES for number in range(count)]


HOT, COLD = keys("key", HOT_KEYS), keys("cold", COLD_KEYS)


def value_of(name: str) -> str:
    """The churn's values are large, and compress badly. The ledger keeps only their names."""
    return f"{name} {hashlib.shake_128(name.encode()).hexdigest(CHURN_BYTES // 2)}" if name.startswith("churn") else name


def name_of(value: str) -> str:
    name = value.partition(" ")[0]
    return name if value == value_of(name) else f"damaged: {value[:40]}"


class HttpClient:
    def __init__(self, gateway: Gateway, ledger: Ledger, client: str, name: str, seed: int) -> None:
        """`client`: under which the ledger has its calls. `name`: begins each value, and is unique."""
        self.connection = gateway.connect()
        self.ledger, self.calls, self.chance = ledger, ledger.calls[client], random.Random(f"{seed} {name}")
        self.names = (f"{name}-{number}" for number in itertools.count())
        self.backlog: collections.deque[str] = collections.deque()

    def ask(self, method: str, key: str, body: str | None = None, headers: dict[str, str] | None = None) -> tuple[str, Any]:
        """The outcome, and the JSON."""
        try:
            send(self.connection, method, key + ("?format=json" if method == "GET" else ""), body, headers)
            response = receive(self.connection)
        except (OSError, http.client.HTTPException):
            self.connection.close()
            return "unknown", {}
        assert response.status in (200, 412, 429, 503, 504), f"{method} {key}: {response.status} {response.body[:500]!r}"
        return {200: "ok", 504: "unknown"}.get(response.status, "refused"), response.json()

    def plain(self, kind: str, key: str) -> bool:
        """A put, delete or get without a context. Returns whether it succeeded."""
        names = (next(self.names),) if kind == "put" else ()
        body = value_of(names[0]) if names else None
        start = time.monotonic()
        outcome, reply = self.ask(kind.upper(), key, body)
        call = Call(key, kind, outcome, start, time.monotonic(), names)
        if kind == "get" and outcome == "ok":
            call = call._replace(values=tuple(name_of(each["value"]) for each in reply["values"]),
                                 dots=tuple(each["dot"] for each in reply["values"]))
        self.calls.append(call)
        return outcome == "ok"

    def mix(self) -> None:
        kind, among = self.chance.choices([("put", HOT), ("delete", HOT), ("get", HOT), ("get", COLD)], (3, 1, 5, 1))[0]
        self.plain(kind, self.chance.choice(among))

    def churn(self) -> None:
        """Puts a new key, and deletes the oldest. So the live data is constant, and the nodes must free the rest."""
        self.backlog.append(f"{self.chance.choice(KEYSPACES)}/{next(self.names)}")
        if self.plain("put", self.backlog[-1]):
            self.ledger.churned_mib += CHURN_BYTES / (1 << 20)
        while len(self.backlog) > CHURN_BACKLOG and self.plain("get", self.backlog[0]) and self.plain("delete", self.backlog[0]):
            self.backlog.popleft()

    def read_counter(self, key: str) -> tuple[int, int] | None:
        """Its value and version. It holds the number, and the name of the write that made it."""
        start = time.monotonic()
        outcome, reply = self.ask("GET", key)
        self.calls.append(Call(key, "read", outcome, start, time.monotonic()))
        if outcome != "ok":
            return None
        n, last = reply["values"][0]["value"].split() if reply["found"] else (0, None)
        self.ledger.counters[key].append(dynamodb.Operation(start, time.monotonic(), "done", None, int(n), last))
        return int(n), int(reply.get("version", 0))

    def count(self) -> None:
        """Raises a counter by compare-and-set. The pause lets the other client win now and then."""
        key, name = f"linearizable/counter-{self.chance.randrange(COUNTERS)}", next(self.names)
        if not (found := self.read_counter(key)):
            return
        n, version = found
        time.sleep(self.chance.uniform(0, 0.2))
        start = time.monotonic()
        outcome, _ = self.ask("PUT", key, f"{n + 1} {name}", {"If-Match": f'"{version}"'} if n else {"If-None-Match": "*"})
        self.calls.append(Call(key, "compare-and-set", outcome, start, time.monotonic()))
        self.ledger.counters[key].append(
            dynamodb.Operation(start, time.monotonic(), "done" if outcome == "ok" else outcome, name, n + 1, name))


class DynamoDbClient(dynamodb.Client):
    """The client of the campaign `dynamodb`: counters, and items that come and go in two indexes."""

    def __init__(self, front: Any, ledger: Ledger, number: int, seed: int) -> None:
        super().__init__(number, seed, [front], None)
        self.calls = ledger.calls["DynamoDB"]
        self.history = collections.defaultdict(list, {n: ledger.counters[f"things/{n}"] for n in range(dynamodb.COUNTERS)})

    def ask(self, operation: str, **parameters: Any) -> tuple[str, Any]:
        start = time.monotonic()
        outcome, reply = super().ask(operation, **parameters)
        self.calls.append(Call("things", operation, "ok" if outcome == "done" else outcome, start, time.monotonic()))
        assert not reply.get("__type", "").endswith(("ValidationException", "ResourceNotFoundException")), reply
        return outcome, reply

    def mix(self) -> None:
        if self.chance.random() < 0.7:
            self.use_counter(f"{self.number}.{len(self.calls)}")
        else:
            self.churn()
