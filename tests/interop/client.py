"""An example client with TLS, failover and retries. It makes a few calls, and prints their results as JSON.

    PYTHONPATH=STUBS python3 client.py ENDPOINT[,ENDPOINT...] CA CERTIFICATE KEY

The endpoints must be in one region. docs/using/other-languages.md explains the rules for retries.
"""

import json
import os
import pathlib
import random
import sys
import time
import weakref

import grpc
from grpc import StatusCode
from gyre.v1 import admin_pb2, admin_pb2_grpc, kv_pb2, kv_pb2_grpc

ATTEMPTS = 8
ATTEMPT_SECONDS = 3
LIMIT_MS = 1000  # how long a write may take to get its timestamp; raise it for a slow link
TOPOLOGY_MAX_AGE_SECONDS = 10
RETRYABLE = (StatusCode.UNAVAILABLE, StatusCode.UNKNOWN, StatusCode.DEADLINE_EXCEEDED,
             StatusCode.CANCELLED, StatusCode.INTERNAL)  # gRPC reports a reset stream as one of these two


class OutcomeUnknown(grpc.RpcError):
    """The write may have been applied, or may still be. A write that raises another error had no effect."""

    def code(self):
        return StatusCode.UNKNOWN


class Failover:
    """A stub for unary calls. It uses one node until a call fails there, and then the next node."""

    def __init__(self, service, endpoints, credentials):
        options = [("grpc.max_receive_message_length", 32 << 20)]
        self.stubs = [service(grpc.secure_channel(endpoint, credentials, options)) for endpoint in endpoints]
        self.current = 0

    def __getattr__(self, method):
        def call(request, **options):
            index = self.current
            try:
                return getattr(self.stubs[index], method)(request, **options)
            except grpc.RpcError as error:
                if error.code() in RETRYABLE:
                    self.current = (index + 1) % len(self.stubs)
                raise
        return call


def back_off(attempt):
    if attempt > 0:
        time.sleep(min(0.02 * 2 ** attempt, 1) * random.uniform(0.5, 1))


def read(method, request):
    """A read is always safe to retry."""
    for attempt in range(ATTEMPTS):
        back_off(attempt)
        try:
            return method(request, timeout=ATTEMPT_SECONDS)
        except grpc.RpcError as error:
            if error.code() not in RETRYABLE or attempt == ATTEMPTS - 1:
                raise


topologies = weakref.WeakKeyDictionary()  # by stub: the last topology, and when it arrived


def topology_and_time(kv, refresh):
    """A recent topology, and the cluster's time in milliseconds. Our own wall clock may be wrong."""
    topology, arrived = topologies.get(kv, (None, 0))
    if refresh or topology is None or time.monotonic() - arrived > TOPOLOGY_MAX_AGE_SECONDS:
        topology = read(kv.Topology, kv_pb2.TopologyRequest(brief=True)).topology
        arrived = time.monotonic()
        topologies[kv] = topology, arrived
    return topology, topology.now_ms + int((time.monotonic() - arrived) * 1000)


def write(kv, method, request, prepare_retry):
    """After an unknown outcome, sends the write again only if prepare_retry(topology) returns true."""
    request.write_id = os.urandom(16)
    needed_ms = 0  # the next attempt's timestamp will be at least this
    for attempt in range(ATTEMPTS):
        back_off(attempt)
        try:
            topology, now_ms = topology_and_time(kv, refresh=attempt > 0)
        except grpc.RpcError as error:
            failure = error
            break
        if request.retry and not prepare_retry(topology):
            break
        request.stamp_ms = request.stamp_ms or now_ms
        # If this attempt is delayed, its limit keeps it from undoing a later write.
        request.timestamp_limit_ms = max(now_ms, needed_ms) + LIMIT_MS
        limit_passes = time.monotonic() + LIMIT_MS / 1000
        try:
            return method(request, timeout=ATTEMPT_SECONDS)
        except grpc.RpcError as error:
            failure = error
        code, trailers = failure.code(), dict(failure.trailing_metadata() or ())
        if "gyre-refusal-bin" in trailers:
            if code == StatusCode.UNKNOWN:
                raise OutcomeUnknown() from failure
            if code != StatusCode.UNAVAILABLE:
                raise failure  # no attempt had an effect
            stamp_ms = kv_pb2.Refusal.FromString(trailers["gyre-refusal-bin"]).stamp_ms
            if trailers.get("gyre-reason") == "REASON_TOO_LATE":  # this attempt had no effect
                needed_ms = stamp_ms
            elif not request.retry:  # a linearizable keyspace rejected our stamp
                request.stamp_ms = stamp_ms
        elif code not in RETRYABLE:
            break
        elif code != StatusCode.UNAVAILABLE or "gyre-acknowledgements-bin" not in trailers:
            # This attempt may still have an effect, so whatever follows must get a higher timestamp.
            request.retry = True
            request.timestamp_floor_ms = needed_ms = request.timestamp_limit_ms
            time.sleep(max(0, limit_passes - time.monotonic()))
    if request.retry:
        raise OutcomeUnknown() from failure
    raise failure


def put(kv, key, value, **fields):
    request = kv_pb2.PutRequest(key=key, value=value, **fields)

    def prepare_retry(_):
        request.begun_ms = request.stamp_ms  # Without it, the retry would replace nothing.
        return True

    return write(kv, kv.Put, request, prepare_retry)


def delete(kv, key, **fields):
    request = kv_pb2.DeleteRequest(key=key, **fields)

    def is_safe_to_retry(topology):
        # At a node that does not order writes, any other retry could delete a value that was written after the call.
        conflict = {k.name: k.conflict for k in topology.keyspaces}.get(request.keyspace or "default")
        return topology.orders_writes or conflict == "linearizable" or (conflict == "siblings" and request.HasField("context"))

    return write(kv, kv.Delete, request, is_safe_to_retry)


def get(kv, key, **fields):
    """All siblings, and the context by which a write replaces them."""
    reply = read(kv.Get, kv_pb2.GetRequest(key=key, **fields))
    return sorted(value.value.decode() for value in reply.values), reply.context


def scan(kv, prefix):
    """A page may be empty; the end is where there is no cursor."""
    request = kv_pb2.ScanRequest(prefix=prefix)
    while True:
        page = read(kv.Scan, request)
        yield from (row.key.decode() for row in page.rows)
        if not page.next_cursor:
            return
        request.cursor = page.next_cursor


def load_credentials(ca, certificate, key):
    return grpc.ssl_channel_credentials(*(pathlib.Path(name).read_bytes() for name in (ca, key, certificate)))


def main(endpoints, *files):
    credentials = load_credentials(*files)
    kv = Failover(kv_pb2_grpc.KvStub, endpoints.split(","), credentials)
    admin = Failover(admin_pb2_grpc.AdminStub, endpoints.split(","), credentials)
    cart = b"python/cart"
    first = put(kv, cart, b"milk", w=kv_pb2.Replicas(name=kv_pb2.Replicas.ALL))
    told = {"acks": first.acks}
    told["got"], _ = get(kv, cart, r=kv_pb2.Replicas(name=kv_pb2.Replicas.QUORUM))
    for value in (b"bread", b"eggs"):
        put(kv, cart, value, context=first.context)
    told["siblings"], context = get(kv, cart)
    put(kv, cart, b"bread,eggs", context=context)
    told["resolved"], context = get(kv, cart)
    told["scanned"] = list(scan(kv, b"python/"))
    delete(kv, cart, context=context)
    told["deleted"], _ = get(kv, cart)
    told["left"] = list(scan(kv, b"python/"))
    status = read(admin.ClusterStatus, admin_pb2.ClusterStatusRequest())
    told["nodes"] = [[node.id, kv_pb2.Node.State.Name(node.state)] for node in status.topology.nodes]
    print(json.dumps(told))


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
