"""The load of eng/steady-load.sh: all protocols at a fixed rate, while the live data stays the same size.

usage: steady.py ETCD_PORT REDIS_PORT KAFKA_PORT SERVER_PID DATA_DIRECTORY SECONDS
"""
import http.client
import os
import random
import statistics
import subprocess
import sys
import time
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

from clients import Kafka, Redis, command, record_batch

ETCD, REDIS, KAFKA, PID = map(int, sys.argv[1:5])
DATA, SECONDS = sys.argv[5], int(sys.argv[6])
PERIODS = 10
RATE = 100  # Rounds per second of each protocol.
MAX_GROWTH = 1.3  # From the middle periods to the last ones.
BEGIN = time.monotonic()
Round = Callable[[int], None]


def etcd() -> Round:
    connection = http.client.HTTPConnection("127.0.0.1", ETCD, timeout=30)

    def put(number: int) -> None:
        key, value = b64encode(b"key%d" % (number % 1000)), b64encode(os.urandom(2000))
        connection.request("POST", "/v3/kv/put", b'{"key":"%s","value":"%s"}' % (key, value))
        response = connection.getresponse()
        if not response.read() or response.status != 200:
            raise OSError(f"a put failed with status {response.status}")
    return put


def redis() -> Round:
    client = Redis(REDIS)

    def churn(number: int) -> None:
        commands = [
            command("SET", f"session:{number}", os.urandom(2000), "EX", 10),
            command("SADD", "online", *(f"{number}-{i}" for i in range(10))),
            command("SREM", "online", *(f"{number - 20}-{i}" for i in range(10))),
            command("SMEMBERS", "online"),
            command("RPUSH", "jobs", os.urandom(1000)),
            command("LTRIM", "jobs", -1000, -1),
            command("XADD", "events", "MAXLEN", 1000, "*", "field", os.urandom(1000)),
            command("ZADD", "window", number, number),
            command("EVAL", "return redis.call('zremrangebyscore', 'window', 0, ARGV[1])", 0, number - 1000),
            command("SETBIT", "bitmap", random.randrange(80_000_000), 1),
        ]
        client.send(b"".join(commands), len(commands))
    return churn


def kafka() -> Round:
    client = Kafka(KAFKA)
    client.create("events", 1, {"retention.bytes": "20000000", "segment.bytes": "2000000"})
    batch = record_batch([os.urandom(1000) for _ in range(20)])
    return lambda _: client.produce("events", batch)


def latencies(one_round: Round) -> list[float]:
    """Runs the rounds, and returns the p99 of each period in milliseconds."""
    periods: list[list[float]] = [[] for _ in range(PERIODS)]
    for number in range(SECONDS * RATE):
        time.sleep(max(0.0, BEGIN + number / RATE - time.monotonic()))
        before = time.monotonic()
        one_round(number)
        periods[number * PERIODS // (SECONDS * RATE)].append((time.monotonic() - before) * 1000)
    return [statistics.quantiles(period, n=100)[-1] for period in periods]


def sizes() -> tuple[list[float], list[float]]:
    """Returns the largest anonymous memory and the largest data directory of each period in MiB."""
    memory, disk = [0.0] * PERIODS, [0.0] * PERIODS
    for second in range(SECONDS):
        time.sleep(max(0.0, BEGIN + second + 1 - time.monotonic()))
        period = second * PERIODS // SECONDS
        with open(f"/proc/{PID}/status", encoding="ascii") as status:
            resident = next(int(line.split()[1]) for line in status if line.startswith("RssAnon"))
        used = subprocess.run(["du", "-sk", DATA], capture_output=True, check=False).stdout.split()[0]
        memory[period], disk[period] = max(memory[period], resident / 1024), max(disk[period], int(used) / 1024)
    return memory, disk


with ThreadPoolExecutor(4) as threads:
    rounds = {"etcd": etcd(), "Redis": redis(), "Kafka": kafka()}
    loads = {name: threads.submit(latencies, one_round) for name, one_round in rounds.items()}
    columns = dict(zip(("memory, MiB", "disk, MiB"), sizes()))
    columns |= {f"{name} p99, ms": load.result() for name, load in loads.items()}

print("| second | " + " | ".join(columns) + " |\n" + "| --- " * (len(columns) + 1) + "|")
for row in range(PERIODS):
    print(f"| {(row + 1) * SECONDS // PERIODS} | " + " | ".join(f"{each[row]:.0f}" for each in columns.values()) + " |")

# Sizes rise and fall with flushes, so their peaks count. Latencies are noisy, so their medians count, with some slack.
grown = [name for name, values in columns.items() if (
    statistics.median(values[7:]) > 2 * statistics.median(values[3:7]) + 5 if "p99" in name
    else max(values[7:]) > MAX_GROWTH * max(values[3:7]))]
sys.exit(f"These still grow: {'; '.join(grown)}" if grown else 0)
