#!/usr/bin/env bash
# What the eighth member costs: seven hold three copies of each of some keyspaces, all of the same size, and 16 clients put to all of them at a steady rate; then one more joins. Prints how
# many copies and bytes it got, whether anything else moved, how long that took, and p99 of the clients before and meanwhile (medians and worst of rounds of 2 s).
# Needs curl, python3 and the .NET SDK. Let nothing else run meanwhile.
#   eng/bench-scale.sh [puts of 4 KiB a keyspace: 2000] [keyspaces: 56] [puts a second: 300]
set -euo pipefail
cd "$(dirname "$0")/.."
puts=${1:-2000} keyspaces=${2:-56} rate=${3:-300}
. eng/bench-lib.sh
url="http://127.0.0.1:$port"

# load FILE: rounds until there is a file $work/stop; a line of results each.
load() {
  until [ -e "$work/stop" ]; do
    quorate bench put --keyspaces "$keyspaces" --clients 16 --value-size 4096 --rate "$rate" --seconds 2 --warm-up 0 --endpoints "$url" --format json >>"$1" 2>>"$work/load.log"
  done
}

start_cluster quorate "$port" $((port + 10)) 7
create_placed 1 "$keyspaces"
quorate bench put --keyspaces "$keyspaces" --clients 32 --value-size 4096 --distribution sequential --total $((puts * keyspaces)) --warm-up 0 --endpoints "$url" >/dev/null
wait_settled 7 >/dev/null
quorate keyspace list --format json --endpoints "$url" >"$work/before.json"

load "$work/before.jsonl" & loading=$!
sleep 20
touch "$work/stop"; wait "$loading"; rm "$work/stop"
load "$work/meanwhile.jsonl" & loading=$!
joined=$((port + 7)) peer=$((port + 17))
"${quorate[@]}" start --name n7 --data-dir "$work/n7" --join "$url" --listen-client-urls "http://127.0.0.1:$joined" --listen-peer-urls "http://127.0.0.1:$peer" >>"$work/n7.log" 2>&1 &
pids+=($!)
took=$(wait_settled 8)
touch "$work/stop"; wait "$loading"
quorate keyspace list --format json --endpoints "$url" >"$work/after.json"
status >"$work/status.json"

python3 - "$work" "$took" <<'PYTHON'
import json, statistics, sys
work, took = sys.argv[1], int(sys.argv[2]) / 1000
holders = lambda name: {k["name"]: set(k.get("members", [])) for k in json.load(open(f"{work}/{name}.json"))["keyspaces"] if k["name"].startswith("bench-")}
before, after = holders("before"), holders("after")
members = json.load(open(f"{work}/status.json"))["members"]
new = next(m for m in members if m["name"] == "n7")
got = sum(new["id"] in after[name] for name in after)
others = sum(len(after[name] - before[name] - {new["id"]}) for name in after)
copies = sum(map(len, after.values()))
size = lambda m: int(m.get("bytes", 0)) / 2**20
def p99(name):
    rounds = [json.loads(line) for line in open(f"{work}/{name}.jsonl")]
    failed = sum(sum(r["errors"].values()) for r in rounds)
    if name == "meanwhile": rounds = rounds[:max(1, int(took / 2))]
    all = [r["latencyMilliseconds"]["p99"] for r in rounds]
    return f"{statistics.median(all):.1f}, {max(all):.1f}{f' ({failed} errors)' if failed else ''}"
print("| replicas received | size | other replicas moved | time | p99 ms before: median, worst | p99 ms during |")
print("| --- | --- | --- | --- | --- | --- |")
print(f"| {got} of {copies}: {100 * got / copies:.1f} % | {size(new):.0f} of {sum(map(size, members)):.0f} MiB | {others} | {took:.1f} s | {p99('before')} | {p99('meanwhile')} |")
PYTHON
