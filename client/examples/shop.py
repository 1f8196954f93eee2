#!/usr/bin/env python3
"""A shop's back end on gyre-http, with Python's standard library alone. Usage: shop.py GATEWAY_PORT OWN_PORT

It needs these keyspaces:

    gyre keyspace create carts
    gyre keyspace create prices
    gyre keyspace create orders --partition-until /
    gyre keyspace create exact --conflict linearizable    # sessions, rate limits, checkouts and stock

Its routes are POST /login/USER, POST /logout, GET /products, PUT /cart/PRODUCT/COUNT, POST /checkout/FORM
and GET /orders. All but the first need the header Session. FORM is a random id that the browser chooses when
it shows the checkout form, so that a double click sends the same id twice.
"""

import http.client
import http.server
import json
import secrets
import sys
import threading
import time
import urllib.parse
from typing import Any

PATIENCE_SECONDS = 8  # Replicas remember an add for ten seconds.
SESSION_TTL = "30m"
REQUESTS_PER_MINUTE = 6000

Cart = dict[str, int]
connections = threading.local()


class Refused(Exception):
    """Its arguments are the status and the text for the shop's own client."""


def connect(seconds: float) -> http.client.HTTPConnection:
    return http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=seconds)


def call(method: str, path: str, body: Any = None, headers: dict[str, str] | None = None, **query: Any) -> tuple[int, Any]:
    """Returns the status and the JSON. It repeats the request after an error, so use it only where that is safe."""
    url = f"/v1/{path}?{urllib.parse.urlencode({**query, 'timeout': '2s'})}"
    give_up = time.monotonic() + PATIENCE_SECONDS
    if not hasattr(connections, "gateway"):
        connections.gateway = connect(5)
    while True:
        try:
            connections.gateway.request(method, url, None if body is None else json.dumps(body), headers or {})
            response = connections.gateway.getresponse()
            status, reply = response.status, json.loads(response.read())
        except (OSError, http.client.HTTPException) as error:
            connections.gateway.close()  # tells the gateway that the request is abandoned
            status, reply = 504, str(error)
        if status in (200, 409):
            return status, reply
        if status not in (429, 503, 504) or time.monotonic() > give_up:
            raise Refused(500, f"{method} {path}: {reply}")
        time.sleep(0.05)


def new_uuid7() -> str:
    """Python 3.14 has uuid.uuid7. These sort by their time."""
    return f"{time.time_ns() // 1_000_000:012x}7{secrets.token_hex(2)[1:]}8{secrets.token_hex(8)[1:]}"


def add(key: str, amount: int, **query: Any) -> tuple[int, Any]:
    """Counts once, however often `call` repeats it."""
    return call("POST", "kv/exact", None, {"Idempotency-Key": new_uuid7()}, key=key, add=amount, **query)


class Prices:
    """A copy of the keyspace `prices`, which a watch keeps fresh."""

    def __init__(self) -> None:
        self.current: dict[str, int] = {}
        self.listed = threading.Event()
        threading.Thread(target=self.keep_watching, daemon=True).start()

    def keep_watching(self) -> None:
        while True:
            connection = connect(30)  # A heartbeat arrives every ten seconds.
            try:
                connection.request("GET", "/v1/watch/prices")
                self.follow(connection.getresponse())
            except (OSError, http.client.HTTPException, ValueError) as error:
                print("the watch has ended:", error, file=sys.stderr)
            connection.close()
            time.sleep(1)

    def follow(self, response: http.client.HTTPResponse) -> None:
        if response.status != 200:
            raise ValueError(response.read())
        copy: dict[str, int] = {}
        for line in response:
            event = json.loads(line)
            if event["event"] == "reset":
                copy = {}  # The old copy serves until the new one is complete.
            elif event["event"] == "put":
                copy[event["key"]] = int(event["values"][-1]["value"])
            elif event["event"] == "delete":
                copy.pop(event["key"], None)
            elif event["event"] == "listed":
                self.current = copy
                self.listed.set()


def user_of(session: str) -> str:
    """Extends the session, and counts the request."""
    _, state = call("POST", "touch/exact", key="session/" + session, ttl=SESSION_TTL, format="json")
    if not state["found"]:
        raise Refused(401, "please log in")
    user = str(json.loads(state["values"][0]["value"]))
    status, reply = add("requests/" + user, 1, highest=REQUESTS_PER_MINUTE, ttl="1m")
    if status == 409:
        raise Refused(429, f"too many requests until {reply['error'].get('expires_at')}")
    return user


def read_cart(user: str) -> tuple[Cart, dict[str, str]]:
    """Also returns the header for the next write. If two devices have changed the cart, the higher count wins."""
    _, state = call("GET", "kv/carts", key=user, format="json")
    cart: Cart = {}
    for sibling in state["values"]:
        for product, count in json.loads(sibling["value"]).items():
            cart[product] = max(count, cart.get(product, 0))
    return cart, {"Gyre-Context": state["context"]}


def put_in_cart(user: str, product: str, count: int) -> Cart:
    if product not in prices.current or count < 1:
        raise Refused(400, "there is no such product, or the count is not positive")
    cart, context = read_cart(user)
    cart[product] = count
    if call("PUT", "kv/carts", cart, context, key=user)[0] == 409:
        raise Refused(409, "too many devices have changed the cart; try again")
    return cart


def list_products() -> Any:
    known = dict(prices.current)
    _, reply = call("POST", "batch/exact", [{"op": "get", "key": "stock/" + product} for product in known])
    # Each result has its own status. A stock that could not be read is shown as null.
    return {product: {"price": price, "stock": int(result["values"][0]["value"]) if result.get("found") else None}
            for (product, price), result in zip(known.items(), reply["results"])}


def check_out(user: str, form: str) -> Any:
    """Takes the stock first, so that a crash can lose some stock, but never sells what is not there."""
    if add(f"checkout/{user}/{form}", 1, highest=1, ttl="1h")[0] == 409:
        raise Refused(409, "this order was already submitted")
    cart, context = read_cart(user)
    if not cart:
        raise Refused(409, "the cart is empty")
    total = sum(prices.current[product] * count for product, count in cart.items())
    taken: Cart = {}
    for product, count in cart.items():
        if add("stock/" + product, -count, lowest=0)[0] == 409:
            for each, amount in taken.items():
                add("stock/" + each, amount)
            raise Refused(409, product + " is sold out")
        taken[product] = count
    order = {"id": new_uuid7(), "items": cart, "total": total}
    call("PUT", "kv/orders", order, key=f"{user}/{order['id']}")
    call("DELETE", "kv/carts", None, context, key=user)
    return order


def last_orders(user: str) -> Any:
    rows: list[Any] = []
    cursor = ""
    while cursor is not None and len(rows) < 10:
        _, page = call("GET", "kv/orders", prefix=user + "/", reverse="true", limit=10, cursor=cursor)
        rows += page["rows"]
        cursor = page.get("cursor")
    return [json.loads(row["value"]) for row in rows[:10]]


def route(method: str, path: list[str], session: str) -> Any:
    match method, path:
        case "POST", ["login", user]:
            session = secrets.token_hex(16)
            call("PUT", "kv/exact", user, key="session/" + session, ttl=SESSION_TTL)
            return session
        case "POST", ["logout"]:
            return call("DELETE", "kv/exact", key="session/" + session)[0] == 200
        case "GET", ["products"]:
            user_of(session)
            return list_products()
        case "PUT", ["cart", product, count] if count.isdecimal():
            return put_in_cart(user_of(session), product, int(count))
        case "POST", ["checkout", form]:
            return check_out(user_of(session), form)
        case "GET", ["orders"]:
            return last_orders(user_of(session))
    raise Refused(404, "there is no such route")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1  # sends the head and the body together

    def serve(self) -> None:
        try:
            status, reply = 200, route(self.command, self.path.split("/")[1:], self.headers.get("Session", ""))
        except Refused as refused:
            status, reply = refused.args
        body = json.dumps(reply).encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = serve


if __name__ == "__main__":
    prices = Prices()
    if not prices.listed.wait(30):
        sys.exit("the prices could not be read; is gyre-http running, and does the keyspace exist?")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Handler)
    print("the shop is open", flush=True)
    server.serve_forever()
