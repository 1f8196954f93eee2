"""Clients of all kinds at once, each over session streams to any node; all that they do is noted in a History.

set         unique keys, each put once
strict set  the same where only replicas count, and read back while nodes come and go: R + W > N must hold at any moment
register    keys that all clients share: read, then put on the context of what was read, or of one's own last put
delete      the same with deletes between the puts, so that keys are made again
short, long unique keys that expire within seconds, put over a value that does not; and keys that outlive the test
"""

import random
import threading
import time
import traceback

import grpc

from cluster import kv_pb2
from history import ACKNOWLEDGED, DELETE, PUT, REFUSED, UNKNOWN, value_of

ATTEMPTS = 4
BATCH = 40
CALL_SECONDS = 4.0
LIMIT_MS = 1500  # how long an attempt has to get its timestamp
SHARED_KEYS = 400
LONG_MS = 2 * 3600 * 1000
# Of these the protocol says that nothing changed. All other failures, and no answer at all, leave the outcome open.
WITHOUT_EFFECT = {grpc.StatusCode.UNAVAILABLE.value[0], grpc.StatusCode.RESOURCE_EXHAUSTED.value[0],
                  grpc.StatusCode.INVALID_ARGUMENT.value[0], grpc.StatusCode.FAILED_PRECONDITION.value[0]}
MIX = {"set": 30, "strict set": 20, "register": 20, "delete": 15, "short": 8, "long": 7}


class Attempt:
    """A write that is being made, by the rules of docs/using/other-languages.md.

    Without them, a delayed attempt may undo a later write.
    """

    def __init__(self, key, name, request):
        self.key = key
        self.name = name
        self.request = request
        self.reply = None  # once it is acknowledged

    def call(self, retry):
        """The next attempt. A retry follows an unknown outcome, after that attempt's limit has passed."""
        request = self.request
        now_ms = int(time.time() * 1000)  # At most one node's clock is wrong, so this is the cluster's time.
        request.retry = retry
        request.stamp_ms = request.stamp_ms or now_ms
        request.timestamp_floor_ms = request.timestamp_limit_ms
        request.timestamp_limit_ms = now_ms + LIMIT_MS
        if isinstance(request, kv_pb2.DeleteRequest):
            return {"delete": request}
        request.begun_ms = request.stamp_ms if retry else 0
        return {"put": request}


class Load:
    """As a context: the clients run, `rate` writes a second between them. `reachable`: the nodes that are asked now."""

    def __init__(self, history, reachable, rate, clients, seed):
        self.history = history
        self.reachable = reachable
        self.ended = threading.Event()
        self.failures = []  # of the clients themselves
        self.stale = []  # strict reads that missed what was acknowledged before them
        self.refusals = {}  # code: how many
        self.examples = {}  # code: the message of one
        self.reads = 0
        self.reads_failed = 0
        self.strict_keys = []  # acknowledged
        self.threads = [threading.Thread(target=_Client(self, i, rate / clients, seed).run, daemon=True)
                        for i in range(clients)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.end()

    def end(self):
        self.ended.set()
        for thread in self.threads:
            thread.join(ATTEMPTS * CALL_SECONDS * 4)
            if thread.is_alive():
                raise AssertionError("a client hangs")


class _Client:
    def __init__(self, load, number, rate, seed):
        self.load = load
        self.history = load.history
        self.number = number
        self.rate = rate
        self.chance = random.Random(seed * 1000 + number)
        self.keys = 0

    def run(self):
        rounds = {"set": self.put_set, "strict set": self.put_strict_set, "register": self.change_registers,
                  "delete": self.change_deleted, "short": self.put_short, "long": self.put_long}
        due = time.monotonic()
        try:
            while not self.load.ended.is_set():
                written = rounds[self.chance.choices(list(MIX), MIX.values())[0]]()
                due = max(due + written / self.rate, time.monotonic() - 1)  # what was missed is not made up for
                self.load.ended.wait(max(0.0, due - time.monotonic()))
        except BaseException:
            self.load.failures.append(traceback.format_exc())

    # --- calls

    def ask(self, calls):
        """The replies, in the order of the calls; None for what was not answered."""
        node = self.chance.choice(self.load.reachable())
        replies = [None] * len(calls)
        batch = kv_pb2.SessionBatch(requests=[
            kv_pb2.SessionRequest(id=i, timeout_ms=int(CALL_SECONDS * 900), **call) for i, call in enumerate(calls)])
        try:
            for message in node.kv.Session(iter([batch]), timeout=CALL_SECONDS):
                for reply in message.replies:
                    replies[reply.id] = reply
        except grpc.RpcError:
            pass  # the node ended, or stands still
        return replies

    def make(self, attempts):
        """Makes these writes; as the SDK does, those with an open outcome again, elsewhere. Those that were acknowledged."""
        left = attempts
        for number in range(ATTEMPTS):
            if not left:
                break
            limit_ms = max(attempt.request.timestamp_limit_ms for attempt in left)
            if number > 0 and self.load.ended.wait(max(0.0, limit_ms / 1000 - time.time())):
                break
            replies = self.ask([attempt.call(retry=number > 0) for attempt in left])
            again = []
            for attempt, reply in zip(left, replies):
                if reply is None or (reply.code and reply.code not in WITHOUT_EFFECT):
                    self.history.answer(attempt.key, attempt.name, UNKNOWN)
                    again.append(attempt)
                elif reply.code:
                    self.history.answer(attempt.key, attempt.name, REFUSED)
                    self.load.refusals[reply.code] = self.load.refusals.get(reply.code, 0) + 1
                    self.load.examples[reply.code] = reply.message
                else:
                    self.history.answer(attempt.key, attempt.name, ACKNOWLEDGED)
                    attempt.reply = reply.delete if isinstance(attempt.request, kv_pb2.DeleteRequest) else reply.put
            left = again
        for attempt in attempts:
            self.history.end(attempt.key, attempt.name)
        return [attempt for attempt in attempts if attempt.reply is not None]

    def read(self, keys, strict):
        """By key the reply, of those that were answered."""
        replies = self.ask([{"get": kv_pb2.GetRequest(key=key, strict=strict)} for key in keys])
        found = {key: reply.get for key, reply in zip(keys, replies) if reply is not None and reply.code == 0}
        self.load.reads += len(found)
        self.load.reads_failed += len(keys) - len(found)
        return found

    def put(self, key, workload, superseded=(), expires_at_ms=None, **fields):
        name = self.history.begin(key, PUT, workload, superseded, expires_at_ms)
        if expires_at_ms:
            fields["expires_at_ms"] = expires_at_ms
        value = value_of(key, name, self.chance.choice((20, 100, 100, 400)))
        return Attempt(key, name, kv_pb2.PutRequest(key=key, value=value, write_id=self.chance.randbytes(16), **fields))

    def delete(self, key, superseded, **fields):
        name = self.history.begin(key, DELETE, "delete", superseded)
        return Attempt(key, name, kv_pb2.DeleteRequest(key=key, **fields))

    def new_keys(self, prefix, count=BATCH):
        self.keys += count
        return [b"%s-%d-%d" % (prefix, self.number, self.keys - i) for i in range(count)]

    # --- the workloads: each round returns how many writes it tried

    def put_set(self):
        self.make([self.put(key, "set") for key in self.new_keys(b"set")])
        return BATCH

    def put_strict_set(self):
        made = self.make([self.put(key, "strict set", strict=True) for key in self.new_keys(b"strict")])
        self.load.strict_keys += [(attempt.key, attempt.name) for attempt in made]
        if self.load.strict_keys:
            # Old ones, and those that not all replicas may have yet.
            self.read_back(dict(self.chance.choices(self.load.strict_keys, k=BATCH // 2)
                                + self.chance.choices(self.load.strict_keys[-500:], k=BATCH // 2)))
        return BATCH

    def read_back(self, expected):
        for key, reply in self.read(list(expected), strict=True).items():
            names = self.history.saw(key, [value.value for value in reply.values])
            if names != [expected[key]]:
                self.load.stale.append(f"{key}: {names} where {expected[key]} was acknowledged")

    def change_registers(self):
        return self.change_shared(b"register", "register", deletes=0.0)

    def change_deleted(self):
        return self.change_shared(b"deleted", "delete", deletes=0.5)

    def change_shared(self, prefix, workload, deletes):
        keys = {b"%s-%d" % (prefix, self.chance.randrange(SHARED_KEYS)) for _ in range(BATCH)}
        strict = self.chance.random() < 0.5
        attempts = []
        for key, reply in self.read(sorted(keys), strict).items():
            seen = self.history.saw(key, [value.value for value in reply.values])
            if seen and self.chance.random() < deletes:
                attempts.append(self.delete(key, seen, context=reply.context, strict=strict))
            else:
                attempts.append(self.put(key, workload, seen, context=reply.context, strict=strict))
        made = self.make(attempts)
        # Some go on with what they were answered, without reading what others did meanwhile.
        on = [attempt for attempt in made if self.chance.random() < 0.3]
        self.make([self.put(attempt.key, workload, [attempt.name], context=attempt.reply.context) for attempt in on])
        return max(BATCH // 2, len(attempts) + len(on))  # where nobody answers, not at once again

    def put_short(self):
        made = self.make([self.put(key, "short") for key in self.new_keys(b"short", BATCH // 2)])
        expires = int(time.time() * 1000) + self.chance.randrange(2000, 8000)
        self.make([self.put(attempt.key, "short", [attempt.name], expires, context=attempt.reply.context)
                   for attempt in made])
        return BATCH

    def put_long(self):
        self.make([self.put(key, "long", ttl_ms=LONG_MS) for key in self.new_keys(b"long")])
        return BATCH
