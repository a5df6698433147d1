"""The loads of s3-limits.sh. usage: s3_limits.py upload|slow|list PORT AMOUNT PID..."""

import hashlib
import os
import re
import selectors
import socket
import sys
import threading
import time
import zlib
from collections.abc import Callable
from http.client import HTTPConnection
from statistics import median
from urllib.parse import quote

MIB: int = 1 << 20
check: str = sys.argv[1]
port, amount, *pids = map(int, sys.argv[2:])
server = HTTPConnection("127.0.0.1", port, timeout=120)


def call(method: str, path: str, body: bytes | None = None) -> bytes:
    server.request(method, path, body)
    response = server.getresponse()
    content = response.read()
    if response.status != 200:
        raise OSError(f"{method} {path}: {response.status} {content[:300]!r}")
    return content


def create_bucket() -> None:
    for _ in range(300):
        try:
            call("PUT", f"/{check}")
            return
        except OSError:
            server.close()
            time.sleep(0.2)
    sys.exit("The server did not start.")


def memory(field: str) -> list[int]:
    return [int(open(f"/proc/{pid}/status").read().split(f"{field}:")[1].split()[0]) // 1024 for pid in pids]


def millis(action: Callable[[], object]) -> float:
    began = time.perf_counter()
    action()
    return 1000 * (time.perf_counter() - began)


def report(name: str, result: str) -> None:
    print(f"| {name} | {len(pids)} | {result}; peak {max(memory('VmHWM'))} MiB |", flush=True)


def upload() -> None:
    block, before = os.urandom(MIB), memory("VmRSS")
    server.putrequest("PUT", "/upload/large")
    server.putheader("Content-Length", str(amount * MIB))
    server.endheaders()
    sent = received = 0
    for i in range(amount):
        piece = i.to_bytes(8, "big") + block[8:]
        sent = zlib.crc32(piece, sent)
        server.send(piece)
    response = server.getresponse()
    assert (response.read(), response.status) == (b"", 200), response.status
    added = max(peak - idle for peak, idle in zip(memory("VmHWM"), before))
    server.request("GET", "/upload/large")
    response = server.getresponse()
    while piece := response.read(MIB):
        received = zlib.crc32(piece, received)
    assert received == sent, "The download differs from the upload."
    report(f"One PUT of {amount:,} MiB, and its GET", f"the PUT adds at most {added} MiB to a member")
    assert added < 64


def slow() -> None:
    body = os.urandom(3 * MIB)
    call("PUT", "/slow/large", body * 20)

    def measure() -> str:
        times = []
        for _ in range(40):
            times.append(millis(lambda: (call("PUT", "/slow/quick", body), call("GET", "/slow/quick"))))
            time.sleep(0.3)
        return f"{median(times):.0f} ms (at most {max(times):.0f})"

    alone = measure()
    clients = [socket.create_connection(("127.0.0.1", port), timeout=60) for _ in range(amount)]
    for i, client in enumerate(clients):
        head = f"PUT /slow/{i} HTTP/1.1\r\nContent-Length: {60 * MIB}" if i % 2 else "GET /slow/large HTTP/1.1"
        client.sendall(f"{head}\r\nHost: localhost\r\n\r\n".encode())
    done = threading.Event()

    def trickle() -> None:
        while not done.wait(0.25):
            for i, client in enumerate(clients):
                assert client.send(body[:8192]) if i % 2 else client.recv(8192)

    thread = threading.Thread(target=trickle, daemon=True)
    thread.start()
    beside = measure()
    assert thread.is_alive(), "The server disconnected a slow client."
    done.set()
    report(
        f"{amount} uploads and downloads at 32 KiB/s",
        f"another client's PUT and GET of 3 MiB take {beside}, against {alone} alone",
    )


def fill(first: int, end: int) -> None:
    """Each of 100 connections pipelines 20 requests at a time. The keys arrive in random order."""
    selector = selectors.DefaultSelector()
    batches = iter(range(first, end, 20))

    def send(client: socket.socket) -> None:
        if (start := next(batches, None)) is None:
            client.close()
            return
        keys = [hashlib.md5(b"%d" % i).hexdigest() for i in range(start, min(start + 20, end))]
        request = "PUT /list/{}/{} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 8\r\n\r\n12345678"
        client.sendall("".join(request.format(key[:2], key) for key in keys).encode())
        selector.register(client, selectors.EVENT_READ, (len(keys), bytearray()))

    for _ in range(100):
        send(socket.create_connection(("127.0.0.1", port), timeout=120))
    while selector.get_map():
        time.sleep(0.02)  # Responses collect meanwhile, which leaves the processors to the server.
        for ready, _ in selector.select(120) or sys.exit("The server does not respond."):
            count, responses = ready.data
            responses += ready.fileobj.recv(MIB) or sys.exit("The server closed a connection.")
            if responses.count(b"\r\n\r\n") == count:
                assert responses.count(b"HTTP/1.1 200") == count, responses[-600:]
                send(selector.unregister(ready.fileobj).fileobj)


def listing() -> None:
    for first, end in (0, amount // 100), (amount // 100, amount):
        fill(first, end)
        server.close()  # It may have been idle for too long.
        times, keys, query = [], 0, ""
        while True:
            began = time.perf_counter()
            page = call("GET", f"/list?list-type=2{query}")
            times.append(1000 * (time.perf_counter() - began))
            keys += page.count(b"<Key>")
            if not (token := re.search(b"<NextContinuationToken>([^<]+)", page)):
                break
            query = f"&continuation-token={quote(token[1], safe='')}"
        assert keys == end, keys
        folders = median(millis(lambda: call("GET", "/list?list-type=2&delimiter=/")) for _ in range(9))
        report(
            f"Listing {end:,} objects",
            f"a page of 1,000 keys takes {median(times[:100]):.1f} ms at the start and {median(times[-100:]):.1f} ms "
            f"at the end; 256 common prefixes take {folders:.1f} ms",
        )


create_bucket()
{"upload": upload, "slow": slow, "list": listing}[check]()
