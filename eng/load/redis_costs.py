"""Measures the server CPU time of each Redis command in Quorate and in Redis, and lists the worst ratios.

eng/bench-redis-commands.sh starts the two servers and calls this script. The commands are in redis_commands.txt.
"""

import argparse
import itertools
import json
import random
import re
import socket
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import median

Command = list[bytes]
Operation = list[Command]

CLIENTS, DEPTH, SUBSCRIBERS = 50, 16, 100
ROUND_SECONDS = 0.01  # A costly command gets fewer clients, so that a round takes about this much of the slower server.
LIMITER = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 60) end return n"
LIBRARY = """#!lua name=costs
redis.register_function('increment', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function{function_name='length', flags={'no-writes'},
  callback=function(keys) return redis.call('STRLEN', keys[1]) end}"""

# These commands administer a server or a connection, so programs do not send them often.
UNMEASURED = """ACL ASKING AUTH BF.DEBUG BF.LOADCHUNK BF.SCANDUMP BGREWRITEAOF BGSAVE CLUSTER COMMAND FAILOVER FLUSHALL
    FLUSHDB HELLO JSON.DEBUG LASTSAVE LATENCY LOLWUT MODULE MONITOR PFDEBUG QUIT READONLY READWRITE REPLCONF REPLICAOF
    RESET SAVE SENTINEL SHUTDOWN SLAVEOF SLOWLOG SWAPDB SYNC WAITAOF"""


class RefusedError(Exception):
    """A server has sent an error reply."""


class Connection:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb", 1 << 16)

    def read(self, replies: int) -> list[bytes]:
        """Returns the bulk strings in the next replies."""
        strings, error = [], b""
        while replies:
            line = self.input.readline()
            replies -= 1
            if not line:
                raise ConnectionError("The server has closed the connection.")
            if line[:1] == b"*":
                replies += max(0, int(line[1:]))
            elif line[:1] == b"$" and line[1:2] != b"-":
                strings.append(self.input.read(int(line[1:]) + 2)[:-2])
            elif line[:1] == b"-":
                error = line
        if error:
            raise RefusedError(error.decode().strip())
        return strings

    def run(self, commands: list[Command]) -> list[bytes]:
        strings = []
        for start in range(0, len(commands), 200):
            self.socket.sendall(encode(commands[start : start + 200]))
            strings += self.read(len(commands[start : start + 200]))
        return strings


class Server:
    def __init__(self, address: str) -> None:
        self.port, self.pid = map(int, address.split(":"))
        self.clients = [Connection(self.port) for _ in range(CLIENTS)]
        self.run = self.clients[0].run
        self.commands = {name.decode().upper() for name in self.run([words("COMMAND LIST")]) if b"|" not in name}

    def cpu_seconds(self) -> float:
        return time.clock_gettime(~self.pid << 3 | 2)  # This is Linux's CPU clock of another process.

    def cost(self, pipelines: list[list[Command]], clients: int, listeners: Iterable[Connection] = ()) -> float:
        """Sends the pipelines from that many clients at a time, and returns the server's CPU seconds."""
        requests = [(encode(pipeline), len(pipeline)) for pipeline in pipelines]
        before = self.cpu_seconds()
        for start in range(0, len(requests), clients):
            turn = list(zip(self.clients, requests[start : start + clients], strict=False))
            for client, (request, _) in turn:
                client.socket.sendall(request)
            for client, (_, replies) in turn:
                client.read(replies)
            for listener in listeners:
                listener.read(sum(replies for _, (_, replies) in turn))
        return self.cpu_seconds() - before


def words(text: str) -> Command:
    return text.encode().split()


def encode(commands: list[Command]) -> bytes:
    return b"".join(
        b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in command)
        for command in commands
    )


def joined(operations: Iterable[Operation]) -> list[Command]:
    return [command for operation in operations for command in operation]


@dataclass
class Row:
    is_common: bool
    preparation: str
    command: str
    cleanup: str


def read_rows() -> Iterator[Row]:
    for line in Path(__file__).with_name("redis_commands.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            preparation, _, rest = line.removeprefix("* ").rpartition(" << ")
            command, _, cleanup = rest.partition(" >> ")
            yield Row(line.startswith("* "), preparation, command, cleanup)


class Data:
    """The keys that both servers hold, and the arguments that refer to them."""

    def __init__(self, servers: list[Server], name: str, value_bytes: int, elements: int, keys: int) -> None:
        self.name, self.elements, self.keys = name, elements, keys
        self.random = random.Random(1)
        self.numbers = itertools.count(1)
        self.fixed = {"v": self.random.randbytes(value_bytes)}
        for server in servers:
            server.run([words("FLUSHALL"), [*words("FUNCTION LOAD REPLACE"), LIBRARY.encode()]])
            server.run([command for command in self.contents() if command[0].decode() in server.commands])
            scripts = LIMITER.encode(), b"return redis.call('STRLEN', KEYS[1])"
            hashes = server.run([[b"SCRIPT", b"LOAD", script] for script in scripts])
            self.fixed.update(zip(("sha", "readsha"), hashes, strict=True))
        self.fixed["dump"] = servers[0].run([words("DUMP s:0")])[0]

    def contents(self) -> Iterator[Command]:
        for key in range(max(self.keys, CLIENTS)):
            yield from ([b"SET", b"%s:%d" % (name, key), self.fixed["v"]] for name in (b"s", b"s2"))
        document = {"visits": 0, "name": "x", "flag": True, "items": list(range(self.elements))}
        for key in range(self.keys):
            yield [*words(f"JSON.SET j:{key} $"), json.dumps(document).encode()]
            for i in range(self.elements):
                yield from map(words, (f"XADD x:{key} {i}-1 kind click", f"GEOADD g:{key} 13.{i} 52.{i} m{i}"))
            for start in range(0, self.elements, 500):
                indexes = range(start, min(start + 500, self.elements))
                for name in "RPUSH l", "SADD S", "SADD S2", "PFADD p", "BF.MADD b":
                    yield words(f"{name}:{key} " + " ".join(f"m{i}" for i in indexes))
                for name in "ZADD z", "ZADD z2":
                    yield words(f"{name}:{key} " + " ".join(f"{i} m{i}" for i in indexes))
                yield words(f"HSET h:{key} " + " ".join(f"m{i} value{i}" for i in indexes))

    def draw(self, row: Row) -> list[Operation]:
        """Returns the preparation, the command and the cleanup of one operation."""
        number, index = next(self.numbers), self.random.randrange(self.elements)
        values = {**self.fixed, "n": b"%d" % number, "i": b"%d" % index, "m": b"m%d" % index}

        def fill(match: re.Match[bytes]) -> bytes:
            name = match[1].decode()
            keys = max(self.keys, CLIENTS) if name[0] == "s" else self.keys
            return values.get(name) or b"%s:%d" % (match[1], number % keys)

        return [
            [[re.sub(rb"\$([a-zA-Z]+2?)", fill, word) for word in words(part)] for part in text.split(" ; ") if part]
            for text in (row.preparation, row.command, row.cleanup)
        ]


@dataclass
class Result:
    name: str
    rounds: list[list[float]]  # Each round has the CPU seconds of one operation in Quorate, and perhaps in Redis.
    is_common: bool = False

    def ratios(self) -> list[float]:
        return sorted(costs[0] / costs[1] for costs in self.rounds if len(costs) == 2)

    def ratio(self) -> float:
        return median(self.ratios() or [0])

    def __str__(self) -> str:
        costs = ", ".join(f"{median(side) * 1e6:,.1f}" for side in zip(*self.rounds, strict=True))
        ratios = self.ratios()
        comparison = f"**{self.ratio():.1f}** | {ratios[0]:.1f} to {ratios[-1]:.1f}" if ratios else "|"
        return f"| {self.name} | {costs} | {comparison} |"


def measure(servers: list[Server], data: Data, row: Row, mode: str, rounds: int) -> Result:
    """Alone, each client sends one operation at a time. Mixed, one client sends an INCR before each of 50."""
    name = row.command.split()[0]
    servers = [server for server in servers if name in server.commands]
    depth = {"alone": 1, "pipelined": DEPTH, "mixed": 50}[mode]
    write = [words("INCR mixed")] if mode == "mixed" else []

    def run(count: int) -> list[float]:
        preparations, operations, cleanups = zip(*(data.draw(row) for _ in range(count)), strict=True)
        pipelines = [joined(write + one for one in operations[at : at + depth]) for at in range(0, count, depth)]
        costs = []
        for server in servers:
            server.run([words("DEL jobs result"), words("XGROUP CREATE jobs all 0 MKSTREAM"), *joined(preparations)])
            costs.append(server.cost(pipelines, 1 if mode == "mixed" else CLIENTS) / count)
            server.run(joined(cleanups))
        return costs

    most = {"alone": 4 * CLIENTS, "pipelined": DEPTH * CLIENTS, "mixed": 250}[mode]
    count = 1
    for limit in DEPTH, most, most:  # These runs also warm the servers up.
        count = min(limit, max(1, round(ROUND_SECONDS / max(run(count)))))
        if count <= 2:
            break
    text = f"`{row.command.replace('$', '')[:40].strip()}`"
    return Result(f"{text} | {data.name} | {mode}", [run(count) for _ in range(rounds)], row.is_common)


def measure_loads(servers: list[Server], rounds: int) -> Iterator[Result]:
    def in_turns(name: str, operations: int, cost: Callable[[Server], float]) -> Result:
        return Result(name, [[cost(server) / operations for server in servers] for _ in range(rounds + 1)][1:])

    pairs = """HINCRBY cart apples 1; HGETALL cart; ZINCRBY board 1 ann; ZRANGE board 0 9; LPUSH recent page;
        LRANGE recent 0 0; XADD clicks * kind click; XREADGROUP GROUP all one COUNT 1 STREAMS clicks >"""
    pipeline = [words(text) for text in pairs.split(";")] * 12
    for server in servers:
        server.run([words("FLUSHALL"), words("XGROUP CREATE clicks all 0 MKSTREAM")])
    name = "writes and reads of collections, pipelined on one connection"
    yield in_turns(name, 200 * len(pipeline), lambda server: server.cost([pipeline] * 200, 1))

    listeners = {server: [Connection(server.port) for _ in range(SUBSCRIBERS)] for server in servers}
    for listener in itertools.chain(*listeners.values()):
        listener.run([words("SUBSCRIBE many")])
    messages = [[words("PUBLISH many " + "x" * 64)] * 100] * 10
    name = f"a message to {SUBSCRIBERS} subscribers, pipelined"
    yield in_turns(name, 1000, lambda server: server.cost(messages, 1, listeners[server]))

    page = random.Random(1).randbytes(100_000)
    sets = [[[b"SET", b"page:%d" % (i % 200), page]] for i in range(1000)]
    gets = [[[b"GET", b"page:%d" % (i % 200)]] for i in range(2000)]
    yield in_turns("`SET` of 100 kB", len(sets), lambda server: server.cost(sets, CLIENTS))
    yield in_turns("`GET` of 100 kB", len(gets), lambda server: server.cost(gets, CLIENTS))


def print_table(title: str, columns: str, results: Iterable[Result]) -> None:
    print(f"\n{title}\n\n| {columns} | µs of CPU: Quorate, Redis | ratio | spread of rounds |")
    print("| --- " * (columns.count("|") + 4) + "|")
    for result in results:
        print(result, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("servers", nargs=2, metavar="PORT:PID", help="Quorate, and then Redis")
    parser.add_argument("--only", default="", help="a regular expression for the commands; 'common' for the 60")
    parser.add_argument("--sizes", default="small,large", help="small: 64 bytes, 20 elements; large: 100 kB, 20,000")
    parser.add_argument("--modes", default="alone,pipelined,mixed", help="also 'loads', which are not single commands")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--worst", type=int, default=15, help="the number of rows in each table")
    options = parser.parse_args()
    servers = [Server(address) for address in options.servers]
    rows = list(read_rows())
    named = {part.split()[0] for row in rows for part in row.command.split(" ; ")}
    if missing := servers[0].commands - named - set(UNMEASURED.split()):
        raise SystemExit(f"redis_commands.txt lacks {', '.join(sorted(missing))}.")

    rows = [row for row in rows if re.match(options.only, row.command) or (options.only == "common" and row.is_common)]
    modes = options.modes.split(",")
    if "loads" in modes:
        modes.remove("loads")
        print_table("Loads", "load", measure_loads(servers, options.rounds))
    results: list[Result] = []
    for size in options.sizes.split(",") if modes else []:
        data = Data(servers, size, *{"small": (64, 20, 200), "large": (100_000, 20_000, 1)}[size])
        for row, mode in itertools.product(rows, modes):
            try:
                results.append(measure(servers, data, row, mode, options.rounds))
            except RefusedError as error:
                raise SystemExit(f"{row.command} has failed: {error}") from None
    results.sort(key=lambda result: (result.ratio(), result.rounds[0][0]), reverse=True)
    tables = {
        "The most used commands, pipelined": [one for one in results if one.is_common and "| pipelined" in one.name],
        "All commands": [one for one in results if one.ratios()],
        "Commands that this Redis lacks": [one for one in results if not one.ratios()],
    }
    for title, table in tables.items():
        if table:
            print_table(f"{title}: the worst of {len(table)}", "command | data | sent", table[: options.worst])


if __name__ == "__main__":
    main()
