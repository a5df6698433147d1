#!/usr/bin/env bash
# Puts to 1, 10 and 100 keyspaces with three copies each, on 3, 5 and 7 members of one machine. 64 clients ask all members in turn, also those that hold none of the data. Medians of rounds.
# A second table compares the CPU time per put of the last and the first number of keyspaces, in alternating rounds.
# Needs curl, python3 and the .NET SDK. Let nothing else run meanwhile.
#   eng/bench-nodes.sh [seconds: 3] [rounds: 3] [numbers of members: "3 5 7"] [numbers of keyspaces, rising: "1 10 100"]
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-3} rounds=${2:-3} clusters=${3:-3 5 7} numbers=${4:-1 10 100}
. eng/bench-lib.sh

used() { for pid in "${pids[@]}"; do ticks "$pid"; done | awk '{sum += $1} END {print sum}'; }

put() { quorate bench put --keyspaces "$number" --clients 64 --seconds "$seconds" --warm-up 0 --endpoints "$urls" --format json; }

# cpu_per_put KEYSPACES: runs one round, and prints the microseconds of CPU time that all members take for a put.
cpu_per_put() {
  local number=$1 before
  sleep 2 # The shards of the last round fall asleep, so this round does not pay for their heartbeats.
  before=$(used)
  put >"$work/round.json"
  python3 - "$work/round.json" $(($(used) - before)) <<'PYTHON'
import json, sys
result = json.load(open(sys.argv[1]))
if errors := sum(result["errors"].values()):
    print(f"An alternating round had {errors} errors.", file=sys.stderr)
print(int(sys.argv[2]) * 10_000 / max(1, result["requests"]))
PYTHON
}

read -ra counts <<<"$numbers"
fewest=${counts[0]} most=${counts[-1]}

echo "| members | shards | puts /s | p50, p99 ms | us CPU per put, all members |"
echo "| --- | --- | --- | --- | --- |"
for members in $clusters; do
  start_cluster quorate "$port" $((port + 10)) "$members"
  made=0
  for number in $numbers; do
    create_placed $((made + 1)) "$number"
    made=$number
    put >/dev/null # Connections between members are made, and what is compiled for puts is.
    wait_settled "$members" >/dev/null
    before=$(used)
    for ((round = 0; round < rounds; round++)); do put; done >"$work/rounds.jsonl"
    python3 - "$work/rounds.jsonl" "$members" "$number" $(($(used) - before)) <<'PYTHON'
import json, statistics, sys
path, members, number, busy = sys.argv[1:]
rounds = [json.loads(line) for line in open(path)]
errors = sum(sum(r["errors"].values()) for r in rounds)
rate, p50, p99 = (statistics.median(map(of, rounds)) for of in (lambda r: r["requestsPerSecond"], lambda r: r["latencyMilliseconds"]["p50"], lambda r: r["latencyMilliseconds"]["p99"]))
print(f"| {members} | {number} | {rate:,.0f}{f' ({errors} errors)' if errors else ''} | {p50:.1f}, {p99:.1f} | {int(busy) * 10_000 / max(1, sum(r['requests'] for r in rounds)):.0f} |", flush=True)
PYTHON
  done
  if ((most > fewest)); then
    with_few="" with_many=""
    for ((round = 0; round < rounds; round++)); do
      with_few+=" $(cpu_per_put "$fewest")"
      with_many+=" $(cpu_per_put "$most")"
    done
    ratio_row "| $members | $most beside $fewest" "$with_many" "$with_few" >>"$work/ratios"
  fi
  stop_servers
done

if ((most > fewest)); then
  echo
  echo "| members | shards | us CPU per put with $most | with $fewest | ratio |"
  echo "| --- | --- | --- | --- | --- |"
  cat "$work/ratios"
fi
