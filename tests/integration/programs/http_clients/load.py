"""Gets, puts and adds through gyre-http at a steady rate, until stdin ends. Prints what happened, as JSON.

Usage: load.py PORT CALLS_PER_SECOND
"""

import concurrent.futures
import http.client
import json
import select
import sys
import threading
import time

PORT, RATE = map(int, sys.argv[1:])
SECONDS_MAX = 900
own = threading.local()


def call(number):
    """Returns the error, if any."""
    key = f"default/python{number // 3 % 1000}"
    method, path, body = [("PUT", key, b"v" * 100), ("GET", key, None), ("POST", f"exact/{number // 3 % 100}?add=1", None)][number % 3]
    if time.monotonic() - getattr(own, "used", -60.0) >= 60:  # the gateway closes idle connections
        own.connection = http.client.HTTPConnection("127.0.0.1", PORT, timeout=30)
    own.used = time.monotonic()
    own.connection.request(method, "/v1/kv/" + path, body)
    response = own.connection.getresponse()
    text = response.read()
    return None if response.status == 200 or (method, response.status) == ("GET", 404) else f"{method}: {response.status} {text!r}"


with concurrent.futures.ThreadPoolExecutor(500) as pool:
    begin = time.monotonic()
    calls = []
    while len(calls) < SECONDS_MAX * RATE and not select.select([0], [], [], max(0.0, begin + len(calls) / RATE - time.monotonic()))[0]:
        calls.append(pool.submit(call, len(calls)))
    seconds = time.monotonic() - begin
print(json.dumps({"calls": len(calls), "seconds": seconds, "errors": [each.result() for each in calls if each.result()]}))
