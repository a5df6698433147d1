"""Takes the samples of eng/bench-cpu.sh and formats its rows.

usage: cpu.py idle|wakeups|sample|shares|tags|row ARGUMENT...
"""
import binascii
import http.client
import itertools
import json
import sys
import time
from pathlib import Path
from statistics import median
from typing import Iterator

MAX_CORES = 16
SLOTS = 16384
Sample = dict[str, float]


def cpu_seconds(pid: str) -> float:
    return time.clock_gettime(~int(pid) << 3 | 2)  # Linux's CPU clock of another process.


def threads(pid: str, *files: str) -> Iterator[list[str]]:
    """Yields the id of each thread, and the text of its files in /proc."""
    for thread in Path(f"/proc/{pid}/task").iterdir():
        try:
            yield [thread.name, *((thread / file).read_text() for file in files)]
        except (FileNotFoundError, ProcessLookupError):
            pass  # The thread has ended.


def print_row(*cells: str) -> None:
    print("| " + " | ".join(cells) + " |")


def idle(start: str, seconds: str, *pids: str) -> None:
    before = sum(map(cpu_seconds, pids))
    time.sleep(float(seconds))
    print_row(start, f"{(sum(map(cpu_seconds, pids)) - before) / float(seconds) / len(pids) * 100:.2f} %")


def wakeups(seconds: str, rounds: str, *pids: str) -> None:
    """Prints a line for each process, with its wake-ups per second in each round."""
    def count(pid: str) -> dict[str, int]:
        return {
            thread: int(status.split("\nvoluntary_ctxt_switches:")[1].split()[0])
            for thread, status in threads(pid, "status")}

    rates: dict[str, list[float]] = {pid: [] for pid in pids}
    for _ in range(int(rounds)):
        before = {pid: count(pid) for pid in pids}
        time.sleep(float(seconds))
        for pid in pids:
            woken = sum(now - before[pid].get(thread, 0) for thread, now in count(pid).items())
            rates[pid].append(woken / float(seconds))
    for pid in pids:
        print(*rates[pid])


def sample(first_port: str, *pids: str) -> None:
    """Prints a line of JSON with the counters of each member, in seconds."""
    members = []
    for number, pid in enumerate(pids):
        connection = http.client.HTTPConnection("127.0.0.1", int(first_port) + number, timeout=60)
        connection.request("GET", "/metrics")
        lines = (line.rpartition(" ") for line in connection.getresponse().read().decode().splitlines())
        member = {name: float(value) for name, _, value in lines if "_seconds_total" in name and name[0] != "#"}
        member["process"] = cpu_seconds(pid)
        for thread, name, times in threads(pid, "comm", "schedstat"):
            if name.startswith(("quorate-send", "quorate-peer")):
                member[f"peer {thread}"] = int(times.split()[0]) / 1e9
        members.append(member)
    print(json.dumps(members))


def shares(start: str) -> None:
    """Reads the samples around the rounds, and prints the shares of the member that has used the most CPU time."""
    members: list[tuple[Sample, ...]] = list(zip(*map(json.loads, sys.stdin)))
    samples = max(members, key=lambda member: member[-1]["process"] - member[0]["process"])

    def share(name: str) -> float:
        return median(
            (after[name] - before[name]) / (after["process"] - before["process"])
            for before, after in zip(samples, samples[1:]))

    def each(prefix: str) -> list[float]:
        return [share(name) for name in samples[0] if name.startswith(prefix) and all(name in s for s in samples)]

    def percent(*values: float) -> str:
        return " ".join(f"{100 * value:.1f}" for value in values) or "none"

    log = share("quorate_log_sync_cpu_seconds_total")
    loops, peers = each("quorate_loop_busy_seconds_total"), each("peer ")
    control, pauses = share("quorate_control_turn_seconds_total"), share("dotnet_gc_pause_seconds_total")
    largest = max(log, *loops, *peers)
    ceilings = (1 / max(part, 1 / MAX_CORES) for part in (max(largest, control, pauses), largest + control + pauses))
    print_row(
        start, percent(loops[0]), percent(*loops[1:]), percent(log), percent(*peers), percent(control), percent(pauses),
        *(f"{ceiling:.1f}" for ceiling in ceilings))


def tags(shards: str) -> None:
    """Reads the reply of CLUSTER NODES. Prints the leader's port and a hash tag for each of so many equal shards."""
    ports = {}
    for fields in map(str.split, sys.stdin):
        for slots in fields[8:]:
            first, _, last = slots.partition("-")
            for slot in range(int(first), int(last or first) + 1):
                ports[slot] = fields[1].partition("@")[0].rpartition(":")[2]
    for shard in range(int(shards)):
        slots_of_tags = ((tag, binascii.crc_hqx(str(tag).encode(), 0) % SLOTS) for tag in itertools.count())
        print(*next((ports[slot], tag) for tag, slot in slots_of_tags if slot * int(shards) // SLOTS == shard))


def row(start: str, *cells: str) -> None:
    """A cell is DIGITS:ROUNDS for a median, DIGITS:ROUNDS:ROUNDS for two of them, or ROUNDS/ROUNDS for a ratio."""
    def numbers(text: str) -> list[float]:
        return [float(number) for number in text.split()]

    def format_cell(cell: str) -> str:
        if "/" in cell:
            ratios = [a / b for a, b in zip(*map(numbers, cell.split("/"))) if b > 0]
            return f"**{median(ratios):.2f}** ({min(ratios):.2f} to {max(ratios):.2f})" if ratios else "no requests"
        digits, *series = cell.split(":")
        first, *others = (f"{median(numbers(rounds)):,.{digits}f}" for rounds in series)
        return first + "".join(f" ({other})" for other in others)

    print_row(start, *map(format_cell, cells))


{command.__name__: command for command in (idle, wakeups, sample, shares, tags, row)}[sys.argv[1]](*sys.argv[2:])
