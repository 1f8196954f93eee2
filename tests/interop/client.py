"""Speaks to a cluster with TLS through the stubs that protoc makes of the .proto files, and prints what it was told as JSON.

    PYTHONPATH=STUBS python3 client.py ENDPOINT CA CERTIFICATE KEY
"""

import json
import os
import pathlib
import sys

import grpc
from proto import admin_pb2, admin_pb2_grpc, kv_pb2, kv_pb2_grpc

SECONDS = 10
ATTEMPTS = 3
WORTH_A_RETRY = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.UNKNOWN, grpc.StatusCode.DEADLINE_EXCEEDED)


def put(kv, key, value, **fields):
    """Written once, however often it is sent: all attempts carry one write id, and the later ones say that they are retries."""
    request = kv_pb2.PutRequest(key=key, value=value, write_id=os.urandom(16), **fields)
    for _ in range(ATTEMPTS - 1):
        try:
            return kv.Put(request, timeout=SECONDS)
        except grpc.RpcError as error:
            if error.code() not in WORTH_A_RETRY:
                raise
            request.retry = True
    return kv.Put(request, timeout=SECONDS)


def get(kv, key, **fields):
    """All siblings, and the context by which a write replaces them."""
    reply = kv.Get(kv_pb2.GetRequest(key=key, **fields), timeout=SECONDS)
    return sorted(value.value.decode() for value in reply.values), reply.context


def scan(kv, prefix):
    """A page may be empty; the end is where there is no cursor."""
    request = kv_pb2.ScanRequest(prefix=prefix)
    while True:
        page = kv.Scan(request, timeout=SECONDS)
        yield from (row.key.decode() for row in page.rows)
        if not page.next_cursor:
            return
        request.cursor = page.next_cursor


def main(endpoint, ca, certificate, key):
    credentials = grpc.ssl_channel_credentials(*(pathlib.Path(name).read_bytes() for name in (ca, key, certificate)))
    with grpc.secure_channel(endpoint, credentials) as channel:
        kv = kv_pb2_grpc.KvStub(channel)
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
        kv.Delete(kv_pb2.DeleteRequest(key=cart, context=context), timeout=SECONDS)
        told["deleted"], _ = get(kv, cart)
        told["left"] = list(scan(kv, b"python/"))
        status = admin_pb2_grpc.AdminStub(channel).ClusterStatus(admin_pb2.ClusterStatusRequest(), timeout=SECONDS)
        told["nodes"] = [[node.id, kv_pb2.Node.State.Name(node.state)] for node in status.topology.nodes]
    print(json.dumps(told))


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
