"""The disk probe and the tables of eng/bench-sustained.sh. An empty result file means that a run failed."""
import json
import math
import os
import sys
import time


def read(path: str) -> dict | None:
    return json.load(open(path)) if os.path.exists(path) and os.path.getsize(path) else None


def cells(*values: object) -> None:
    print("| " + " | ".join(map(str, values)) + " |")


def columns(*names: str) -> None:
    cells(*names)
    cells(*["---"] * len(names))


def errors(result: dict) -> str:
    return f" ({result['errors']:,} errors)" if result["errors"] else ""


def probe(path: str, seconds: str) -> None:
    """Overwrites and syncs 4 KiB every 10 ms, and prints the most milliseconds that one round took beyond that."""
    file, longest = os.open(path, os.O_CREAT | os.O_WRONLY), 0.0
    os.write(file, bytes(4096))
    os.fsync(file)
    end = time.monotonic() + float(seconds)
    while (began := time.monotonic()) < end:
        time.sleep(0.01)
        os.pwrite(file, os.urandom(4096), 0)
        os.fdatasync(file)
        longest = max(longest, time.monotonic() - began - 0.01)
    print(round(longest * 1000))


def header() -> None:
    columns("load", "system", "servers", "first minute /s", "last minute /s", "whole run /s", "ratio", "p99.9 ms",
            "max ms", "longest stall ms", "probe ms", "data MiB", "disk MiB", "peak memory MiB")


def row(title: str, system: str, servers: str, path: str, our_path: str, size: str, data: str, limit: str) -> None:
    result, ours = read(path), read(our_path)
    if result is None:
        return cells(title, system, "failed" if os.path.exists(path) else "not installed", *[""] * 11)

    # Topics and queues keep the newest values. The other loads draw keys uniformly, so some keys repeat.
    share = result["writes"] * int(size) / int(data)
    is_log = title.startswith(("Kafka", "AMQP"))
    live = int(data) / 2**20 * (min(1, share) if is_log else 1 - math.exp(-share))
    disk, memory, pause = (int(open(f"{path}.{part}").read()) for part in ("disk", "memory", "probe"))
    is_ours, mean = system == "quorate", result["per_second"]
    cells(title, system + errors(result), servers, f"{result['first_minute_per_second']:,.0f}",
          f"{result['last_minute_per_second']:,.0f}", f"{mean:,.0f}",
          f"**{ours['per_second'] / mean:.2f}**" if ours and mean and not is_ours else "",
          f"{result['p999_ms']:,.1f}", f"{result['max_ms']:,.0f}", f"{result['stall_ms']:,.0f}", f"{pause:,}",
          f"{live:,.0f}" + (" (fits in memory)" if is_ours and live <= int(limit) else ""), f"{disk:,}",
          f"{memory:,}" + (" (above the limit)" if is_ours and memory > int(limit) else ""))


def rate(*paths: str) -> None:
    print(max(1, int(min(result["last_minute_per_second"] for result in map(read, paths) if result) / 2)))


def fixed_header() -> None:
    print()
    columns("load", "system", "fixed rate /s", "achieved /s", "p50 ms", "p99 ms", "p99.9 ms", "max ms")


def fixed_row(title: str, system: str, wanted: str, path: str) -> None:
    result = read(path)
    if result is None:
        return cells(title, system, f"{int(wanted):,}", "failed", *[""] * 4)
    cells(title, system + errors(result), f"{int(wanted):,}", f"{result['per_second']:,.0f}",
          *(f"{result[name]:,.2f}" for name in ("p50_ms", "p99_ms", "p999_ms", "max_ms")))


COMMANDS = {"probe": probe, "header": header, "row": row, "rate": rate, "fixed-header": fixed_header,
            "fixed-row": fixed_row}
COMMANDS[sys.argv[1]](*sys.argv[2:])
