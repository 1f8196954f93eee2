"""Makes the calls listed as JSON on stdin through client.py, all at once, and prints their outcomes.

It takes the arguments of client.py. Each call starts at the first endpoint. Bytes are in base64.
"""

import base64
import json
import sys
from concurrent.futures import ThreadPoolExecutor

import client
import grpc
from gyre.v1 import kv_pb2_grpc


def outcome(call):
    operation, fields = call
    fields = {name: text if name == "keyspace" else base64.b64decode(text) for name, text in fields.items()}
    kv = client.Failover(kv_pb2_grpc.KvStub, sys.argv[1].split(","), client.load_credentials(*sys.argv[2:]))
    try:
        reply = getattr(client, operation)(kv, **fields)
        return reply[0] if operation == "get" else "ok"
    except client.OutcomeUnknown:
        return "unknown"
    except grpc.RpcError as error:
        return error.code().value[0]


if __name__ == "__main__":
    calls = json.load(sys.stdin)
    with ThreadPoolExecutor(len(calls)) as pool:
        print(json.dumps(list(pool.map(outcome, calls))))
