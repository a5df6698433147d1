"""The Redis and Kafka requests of eng/largest-requests.sh.

usage: largest.py REDIS_PORT KAFKA_PORT MEMBERS (list | fill | run NAME CLIENTS)
"run" prints the outcomes in one line, and in a second line what is wrong with them.
"""
import collections
import functools
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

from clients import Kafka, Redis, Refused, Word, command, fetch_all, pack, record_batch

REDIS, KAFKA, MEMBERS = map(int, sys.argv[1:4])
LARGE = b"x" * 16_700_000
PARTITIONS = 16
ORDINARY = 50
SECOND_REDIS = REDIS + 2
NAMES_A_LIMIT = re.compile(r"limit|at most")
Request = Callable[[], None]


def redis(*words: Word) -> Callable[[], Request]:
    return lambda: functools.partial(lambda encoded: Redis(REDIS).send(encoded), command(*words))


def many_sets(count: int, is_transaction: bool) -> Request:
    sets = [command("SET", f"key:{i % 30_000}", b"v" * 1000) for i in range(count)]
    commands = [command("MULTI"), *sets, command("EXEC")] if is_transaction else sets
    encoded = b"".join(commands)
    return lambda: Redis(REDIS).send(encoded, len(commands))


def trim_a_copy() -> None:
    Redis(REDIS).send(command("COPY", "scores", "result", "REPLACE") + command("ZREMRANGEBYRANK", "result", 1, -1), 2)


def never_read(send: Callable[[], object]) -> Request:
    def request() -> None:
        connection = send()
        time.sleep(3)
        del connection
    return request


def unread_gets() -> Redis:
    client = Redis(REDIS)
    client.socket.sendall(command("GET", "string") * 100)
    return client


def unread_fetches() -> Kafka:
    client = Kafka(KAFKA)
    for _ in range(100):
        client.send(1, 4, fetch_all("large", PARTITIONS))
    return client


def publish_to_stalled_subscribers() -> None:
    subscribers = [Redis(REDIS) for _ in range(3)]
    for subscriber in subscribers:
        subscriber("SUBSCRIBE", "large")
    Redis(REDIS)("PUBLISH", "large", LARGE)


def publish_much() -> None:
    client = Redis(REDIS)
    for _ in range(200):
        client("PUBLISH", "unheard", b"m" * 500_000)


def produce(values: list[bytes], is_compressed: bool, partitions: int) -> Request:
    batch = record_batch(values, is_compressed)
    return lambda: Kafka(KAFKA).produce("large", batch, partitions)


def kafka(api: int, version: int, body: bytes) -> Callable[[], Request]:
    def request() -> None:
        Kafka(KAFKA).call(api, version, body)
    return lambda: request


def kcat(*options: str, lines: bytes = b"") -> int:
    """Runs kcat with its default settings, and returns the number of records that it has printed."""
    arguments = ["kcat", "-q", "-b", f"127.0.0.1:{KAFKA}", "-t", "ordinary", *options]
    result = subprocess.run(arguments, input=lines, capture_output=True, timeout=300, check=False)
    if result.returncode != 0 or result.stderr:
        raise OSError(f"kcat failed: {result.stderr[:200]!r}")
    return result.stdout.count(b"\n")


def producer() -> Request:
    lines = b"".join(os.urandom(500).hex().encode() + b"\n" for _ in range(10_000))

    def request() -> None:
        kcat("-P", lines=lines)
    return request


def consumer() -> None:
    if kcat("-C", "-o", "beginning", "-c", "10000", "-f", "%o\n") != 10_000:
        raise OSError("kcat got too few records")


def subscriber() -> None:
    client, publisher = Redis(REDIS), Redis(REDIS)
    client("SUBSCRIBE", "news")
    for _ in range(200):
        publisher("PUBLISH", "news", b"n" * 1000)
        client.send(b"")


def pipelines() -> None:
    encoded = b"".join(command("SET", f"page:{i}", b"p" * 50_000) for i in range(16))
    with ThreadPoolExecutor(10) as threads:
        list(threads.map(lambda client: client.send(encoded, 16), [Redis(REDIS) for _ in range(10)]))


def sort_and_store() -> None:
    """Runs a read and a write that each use all the memory of a command, in two keyspaces."""
    with ThreadPoolExecutor(2) as threads:
        read = threads.submit(Redis(REDIS), "SORT_RO", "list", "ALPHA", "LIMIT", 0, 1)
        write = threads.submit(Redis(SECOND_REDIS), "SORT", "list", "ALPHA", "STORE", "sorted")
    errors = [error for error in (read.exception(), write.exception()) if error is not None]
    if errors:
        raise min(errors, key=lambda error: isinstance(error, Refused))


def script(source: str) -> Callable[[], Request]:
    return redis("EVAL", source, 0)


# Each value prepares a request, which several threads then send.
REQUESTS: dict[str, Callable[[], Request]] = {
    "Redis: SET of 16 MB": redis("SET", "string", LARGE),
    "Redis: GET of 16 MB": redis("GET", "string"),
    "Redis: 100 GETs of 16 MB, never read": lambda: never_read(unread_gets),
    "Redis: SADD of 200,000 members": lambda: redis("SADD", "added", *(f"{i:070}" for i in range(200_000)))(),
    "Redis: transaction of 24 MB": lambda: many_sets(24_000, is_transaction=True),
    "Redis: pipeline of 30 MB": lambda: many_sets(30_000, is_transaction=False),
    "Redis: LRANGE of 40 MB": redis("LRANGE", "list", 0, 39_999),
    "Redis: LRANGE of 140 MB": redis("LRANGE", "list", 0, -1),
    "Redis: LPOP of 140 MB": redis("LPOP", "list", 140_000),
    "Redis: DUMP of 140 MB": redis("DUMP", "list"),
    "Redis: SORT_RO of 140 MB": redis("SORT_RO", "list", "ALPHA", "LIMIT", 0, 1),
    "Redis: SORT_RO and SORT STORE of 140 MB together": lambda: sort_and_store,
    "Redis: SMEMBERS": redis("SMEMBERS", "set"),
    "Redis: SRANDMEMBER of a billion": redis("SRANDMEMBER", "set", -1_000_000_000),
    "Redis: ZUNION": redis("ZUNION", 2, "set", "scores"),
    "Redis: LCS of 5,000 bytes": redis("LCS", "text", "text", "LEN"),
    "Redis: script that reads 140 MB": script("return #redis.call('lrange', 'list', 0, -1)"),
    "Redis: script that returns 20 MB": script("return redis.call('lrange', 'list', 0, 19999)"),
    "Redis: script that allocates forever": script("local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 999) end"),
    "Redis: script that loops forever": script("while true do end"),
    "Redis: ZUNIONSTORE": redis("ZUNIONSTORE", "result", 2, "set", "scores"),
    "Redis: SUNIONSTORE": redis("SUNIONSTORE", "result", "set"),
    "Redis: SORT STORE": redis("SORT", "set", "ALPHA", "STORE", "result"),
    "Redis: COPY and ZREMRANGEBYRANK": lambda: trim_a_copy,
    "Redis: BITOP of 16 MB": redis("BITOP", "NOT", "result", "string"),
    "Redis: PUBLISH of 16 MB, never read": lambda: publish_to_stalled_subscribers,
    "Redis: 100 MB of messages": lambda: publish_much,
    "Redis: ordinary publishers and subscribers": lambda: subscriber,
    "Redis: ordinary pipelines of 800 KB, 10 connections each": lambda: pipelines,
    "Kafka: produce of 16 MB": lambda: produce([os.urandom(1_000_000)], False, PARTITIONS),
    "Kafka: produce of 240 MB in gzip": lambda: produce([bytes(1_000_000)] * 60, True, 4),
    "Kafka: fetch of 2 GiB": kafka(1, 4, fetch_all("large", PARTITIONS)),
    "Kafka: 100 fetches of 2 GiB, never read": lambda: never_read(unread_fetches),
    "Kafka: metadata of 50,000 partitions": kafka(3, 1, pack("i", -1)),
    "Kafka: ordinary producers, 10 MB each": producer,
    "Kafka: ordinary consumers": lambda: consumer,
}


def fill() -> None:
    client = Redis(REDIS)
    for first in range(0, MEMBERS, 5000):
        client("SADD", "set", *(f"{i:036}" for i in range(first, first + 5000)))
    client("ZUNIONSTORE", "scores", 1, "set")
    for _ in range(140):
        for each in (client, Redis(SECOND_REDIS)):
            each("RPUSH", "list", *[b"j" * 1000] * 1000)
    client("MSET", "string", LARGE, "text", b"t" * 5000)
    for topic, partitions in (("large", PARTITIONS), ("ordinary", 1), ("wide", 50_000)):
        Kafka(KAFKA).create(topic, partitions)
    large = produce([os.urandom(1_000_000)], False, PARTITIONS)
    for _ in range(5):
        large()
    producer()()


def outcome_of(request: Request, is_ordinary: bool) -> str:
    try:
        request()
        return "ok"
    except Refused as error:
        return "refused" if NAMES_A_LIMIT.search(str(error)) and not is_ordinary else f"!{error}"
    except OSError as error:
        return f"!{error}"


def run(name: str, clients: int) -> None:
    is_ordinary = "ordinary" in name
    count = ORDINARY if is_ordinary and clients > 1 else clients
    request = REQUESTS[name]()
    begin = time.monotonic()
    with ThreadPoolExecutor(count) as threads:
        outcomes = list(threads.map(lambda _: outcome_of(request, is_ordinary), range(count)))
    counts = collections.Counter("failed" if outcome[0] == "!" else outcome for outcome in outcomes)
    summary = ", ".join(f"{n} {outcome}" if count > 1 else outcome for outcome, n in counts.items())
    print(f"{summary}, {time.monotonic() - begin:.1f} s")
    print("; ".join(sorted({outcome[1:] for outcome in outcomes if outcome[0] == "!"})))


if sys.argv[4] == "list":
    print("\n".join(REQUESTS))
elif sys.argv[4] == "fill":
    fill()
else:
    run(sys.argv[5], int(sys.argv[6]))
