#!/usr/bin/env bash
# What Raft groups cost: one node with 1, 10, 100 and 1,000 keyspaces besides the default one, each a group of its own: made, with puts of 64 clients spread over all of them, asleep, shown, woken, and
# started again. Needs curl, python3 and the .NET SDK.
#   eng/bench-groups.sh [seconds: 10] [numbers of keyspaces: "1 10 100 1000"]
# SETTLE: seconds that groups have at most to close their files. Default: 150.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-10} numbers=${2:-1 10 100 1000}
. eng/bench-lib.sh
url="http://127.0.0.1:$port" admin="http://127.0.0.1:$((port + 20))"
BENCH_QUORATE_FLAGS="--listen-admin-urls $admin ${BENCH_QUORATE_FLAGS:-}"

# files PID: how many it has open.
files() { ls "/proc/$1/fd" | wc -l; }

# each NUMBER CLIENTS PATH JSON: one call for each keyspace, whose number takes the place of %; again if it is not there yet. Prints p50 and p99 of the milliseconds.
each() {
  python3 - "$port" "$@" <<'PYTHON'
import concurrent.futures, http.client, sys, time
port, number, clients, path, body = sys.argv[1:]
def call(client):
    connection, times = http.client.HTTPConnection("127.0.0.1", int(port), timeout=60), []
    for i in range(client + 1, int(number) + 1, int(clients)):
        begin = time.perf_counter()
        for attempt in range(1000):
            connection.request("POST", path.replace("%", str(i)), body.replace("%", str(i)))
            answer = connection.getresponse()
            text = answer.read()
            if answer.status == 200: break
            time.sleep(0.01)
        else: sys.exit(f"keyspace {i}: {text.decode()}")
        times.append((time.perf_counter() - begin) * 1000)
    return times
with concurrent.futures.ThreadPoolExecutor(int(clients)) as pool:
    times = sorted(time for some in pool.map(call, range(int(clients))) for time in some)
print(f"{times[len(times) // 2]:.2f}, {times[len(times) * 99 // 100]:.2f}")
PYTHON
}

# page URL [OPTIONS]: the median of the milliseconds that five answers take.
page() { for _ in 1 2 3 4 5; do curl -fsS -m 60 -o /dev/null -w '%{time_total}\n' "$@"; done | sort -n | awk 'NR == 3 {printf "%.0f", $1 * 1000}'; }

# settle PID: until it has not opened or closed a file for 15 seconds.
settle() {
  local second quiet=0 now before=0
  for ((second = 0; second < ${SETTLE:-150} && quiet < 15; second++)); do
    sleep 1
    now=$(files "$1")
    if ((now == before)); then quiet=$((quiet + 1)); else quiet=0; fi
    before=$now
  done
}

put='{"key":"YQ==","value":"YQ=="}'
echo "| keyspaces | made in s, CPU ms each | 64 clients: puts /s | p50, p99 ms | us CPU per put, and its ratio to the first row | MiB resident, anonymous | asleep: CPU % | MiB resident, anonymous | open files | keyspace list, /metrics, console: ms | first put: p50, p99 ms | started again in s, CPU ms each |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |"
for number in $numbers; do
  start_node quorate "groups-$number" "$port" $((port + 10)) 0 "n0=http://127.0.0.1:$((port + 10))"
  pid=${pids[-1]}
  wait_ready "$url" 60 >/dev/null
  begin=$(date +%s%N) before=$(ticks "$pid")
  each "$number" 8 /v3/keyspace/create '{"name":"bench-%"}' >/dev/null
  each "$number" 8 /keyspaces/bench-%/v3/kv/put "$put" >/dev/null
  made="$((($(date +%s%N) - begin) / 100000000)) $(($(ticks "$pid") - before))"
  # What is compiled for puts is, before anything counts.
  quorate bench put --keyspaces "$number" --clients 64 --seconds 1 --warm-up 1 --endpoints "$url" >/dev/null
  before=$(ticks "$pid")
  quorate bench put --keyspaces "$number" --clients 64 --seconds "$seconds" --warm-up 0 --endpoints "$url" --format json >"$work/result.json"
  busy=$(($(ticks "$pid") - before)) busy_memory=$(memory "$pid" | sed 's/ /, /')
  # All goes to files now; by itself it would after ten minutes asleep.
  each "$number" 8 /keyspaces/bench-%/v3/maintenance/defragment '{}' >/dev/null
  settle "$pid"
  before=$(ticks "$pid")
  sleep "$seconds"
  idle=$(($(ticks "$pid") - before)) idle_memory=$(memory "$pid" | sed 's/ /, /') idle_files=$(files "$pid")
  listed=$(quorate keyspace list --endpoints "$url" | wc -l) # A head, the default one, and these.
  if ((listed != number + 2)); then echo "keyspace list has $listed lines, not $((number + 2))" >&2; exit 1; fi
  pages="$(page "$url/v3/keyspace/list" -d '{}'), $(page "$url/metrics"), $(page "$admin/api/state" -H "Authorization: Bearer $(cat "$work/groups-$number/admin-token")")"
  woken=$(each $((number < 500 ? number : 500)) 1 /keyspaces/bench-%/v3/kv/put "$put")
  stop_servers
  start_node quorate "groups-$number" "$port" $((port + 10)) 0 "n0=http://127.0.0.1:$((port + 10))"
  again=$(wait_ready "$url" 300)
  python3 - "$work/result.json" "$seconds" "$number" "$made" "$busy" "$busy_memory" "$idle" "$idle_memory" "$idle_files" "$pages" "$woken" "$again $(ticks "${pids[-1]}")" <<'PYTHON'
import json, os, sys
path, seconds, number, made, busy, busy_memory, idle, idle_memory, files, pages, woken, again = sys.argv[1:]
r = json.load(open(path))
l, errors = r["latencyMilliseconds"], sum(r["errors"].values())
(made, making), (again, opening) = made.split(), again.split()
cpu, first_path = int(busy) * 10_000 / max(1, r["requests"]), f"{path}.first-cpu"
if not os.path.exists(first_path): open(first_path, "w").write(str(cpu))
first_cpu = max(1e-9, float(open(first_path).read()))
print(f"| {int(number):,} | {int(made) / 10:.1f}, {int(making) * 10 / int(number):.1f} | {r['requestsPerSecond']:,.0f}{f' ({errors} errors)' if errors else ''} | {l['p50']:.2f}, {l['p99']:.2f} "
      f"| {cpu:.0f}, {cpu / first_cpu:.2f} | {busy_memory} | {int(idle) / float(seconds):.1f} | {idle_memory} | {files} | {pages} | {woken} | {int(again) / 1000:.1f}, {int(opening) * 10 / int(number):.1f} |", flush=True)
PYTHON
  stop_servers
done
