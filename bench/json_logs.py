# SPDX-License-Identifier: Apache-2.0
"""Generates log lines like those of a few web services: recurring words and paths, and random IDs, addresses and numbers."""
import datetime
import json
import random
import uuid

SERVICES = ("checkout", "catalog", "payments", "search", "accounts", "shipping", "gateway", "notifications")
PATHS = ("/api/v2/orders/{}", "/api/v2/orders/{}/items", "/api/v2/products/{}", "/api/v2/users/{}/addresses", "/api/v2/carts/{}",
         "/api/v2/search?page={}", "/static/img/{}.webp")
AGENTS = ("Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{}.0.0.0 Safari/537.36",
          "Mozilla/5.0 (X11; Linux x86_64; rv:{0}.0) Gecko/20100101 Firefox/{0}.0", "shop-ios/7.{} CFNetwork/1568 Darwin/24.1.0",
          "shop-android/7.{} okhttp/4.12.0")
PROBLEMS = ("timeout after {} ms while calling the inventory", "card declined with code {}", "retry {} of the connection to the database",
            "cache miss for {} keys, loading them from the primary")


def line(rng: random.Random, at: datetime.datetime) -> str:
    service = rng.choice(SERVICES)
    entry: dict[str, object] = {
        "time": at.isoformat(timespec="milliseconds") + "Z", "level": "info", "service": service,
        "pod": f"{service}-7d9f8c-{rng.randrange(12)}", "trace_id": f"{rng.getrandbits(128):032x}"}
    kind = rng.random()
    if kind < 0.7:
        entry |= {
            "message": "request completed", "method": rng.choices(("GET", "POST", "PUT", "DELETE"), (14, 4, 1, 1))[0],
            "path": rng.choice(PATHS).format(rng.randrange(1_000_000)), "status": rng.choices((200, 201, 304, 404, 500), (80, 8, 6, 5, 1))[0],
            "duration_ms": round(rng.lognormvariate(3, 1), 2), "bytes": int(rng.lognormvariate(8, 1.5)),
            "client_ip": ".".join(str(rng.randrange(1, 255)) for _ in range(4)), "user_agent": rng.choice(AGENTS).format(rng.randrange(120, 135))}
    elif kind < 0.9:
        entry |= {
            "message": rng.choice(("order placed", "payment captured", "parcel sent", "refund issued")),
            "order_id": str(uuid.UUID(int=rng.getrandbits(128), version=4)), "customer_id": rng.randrange(5_000_000),
            "amount": round(rng.lognormvariate(3.5, 1), 2), "currency": rng.choice(("EUR", "USD", "GBP"))}
    else:
        entry |= {"level": rng.choice(("warn", "error")), "message": rng.choice(PROBLEMS).format(rng.randrange(1, 5000))}
    return json.dumps(entry, separators=(",", ":"))


def batches(count: int, lines_each: int) -> list[list[str]]:
    """The same for every call; no line occurs twice."""
    rng = random.Random(7)
    at = datetime.datetime.fromisoformat("2026-03-02T09:00:00")
    result: list[list[str]] = [[] for _ in range(count)]
    for batch in result:
        for _ in range(lines_each):
            at += datetime.timedelta(milliseconds=rng.expovariate(0.2))
            batch.append(line(rng, at))
    return result
