#!/usr/bin/env bash
# Measures the CPU time of an idle member, and the share of each protocol's requests that runs on the member's loop.
# It prints the tables of docs/benchmarks/cpu.md, and needs redis-benchmark, curl, python3 and the .NET SDK.
#   [SETTLE=15] eng/bench-cpu.sh [seconds a load: 5]
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-5}
. eng/bench-lib.sh
build_stream_load
export AWS_ACCESS_KEY_ID=bench AWS_SECRET_ACCESS_KEY=bench AWS_EC2_METADATA_DISABLED=true
server_command=start
declare -A ports=([redis]=$((port + 20)) [kafka]=$((port + 21)) [s3]=$((port + 22)) [dynamodb]=$((port + 23)))

# idle NAME prints a row with the mean of the running members.
idle() {
  sleep "${SETTLE:-15}"
  python3 - "$1" "$seconds" "${pids[@]}" <<'PYTHON'
import sys, time
name, seconds, *pids = sys.argv[1:]
used = lambda: sum(time.clock_gettime(~int(pid) << 3 | 2) for pid in pids)  # Linux's CPU clock of another process.
before, period = used(), 2 * float(seconds)
time.sleep(period)
print(f"| {len(pids)} | {name} | {(used() - before) / period / len(pids) * 100:.2f} % |", flush=True)
PYTHON
}

cpu() { curl -fsS "$urls/metrics" | grep -E '^(process|quorate_loop)_cpu_seconds_total' | sort | cut -d' ' -f2 | xargs; }

# share NAME COMMAND... runs a load and prints its row.
share() {
  local before=$(cpu)
  "${@:2}" >/dev/null
  awk -v name="$1" '{ share = ($4 - $2) / ($3 - $1)
    printf "| %s | %.0f %% | %.1f |\n", name, 100 * share, share < 1 / 16 ? 16 : 1 / share }' <<<"$before $(cpu)"
}

redis() {
  "${REDIS_BENCHMARK:-redis-benchmark}" -p "${ports[redis]}" -c 50 -d 64 -r 100000 -t "$1" -P "$2" -n $((seconds * $3))
}

printf '%s\n' "| members | keyspaces | share of a core, per member |" "| --- | --- | --- |"
start_cluster quorate "$port" $((port + 10)) 3
for kind in redis kafka; do retry quorate keyspace create $kind --kind $kind --endpoints "$urls"; done
idle "etcd, Redis, Kafka"
stop_servers
for kind in "${!ports[@]}"; do BENCH_QUORATE_FLAGS+=" --$kind-listen 127.0.0.1:${ports[$kind]}"; done
start_cluster quorate "$port" $((port + 10)) 1
for kind in "${!ports[@]}"; do retry quorate keyspace status --keyspace $kind --endpoints "$urls"; done
idle "all five kinds"

printf '%s\n' "" "| load | share on the loop | ceiling, in cores |" "| --- | --- | --- |"
share "etcd put" quorate bench put --clients 64 --seconds "$seconds" --keys 10000 --endpoints "$urls"
share "etcd get" quorate bench get --clients 64 --seconds "$seconds" --keys 10000 --skip-fill --endpoints "$urls"
for command in set get; do
  share "Redis ${command^^}" redis $command 1 30000
  share "Redis ${command^^}, 16 pipelined" redis $command 16 300000
done
share "Kafka produce, single records" "$STREAM_LOAD" kafka "${ports[kafka]}" wait 64 "$seconds" 128
share "Kafka produce, batches" "$STREAM_LOAD" kafka "${ports[kafka]}" batches 8 "$seconds" 1024
share "Kafka fetch" "$STREAM_LOAD" kafka "${ports[kafka]}" consume 8 "$seconds" 1024
for request in put get; do
  share "S3 ${request^^}, 4 KiB" \
    quorate s3 bench $request --size 4KiB --clients 16 --duration "$seconds" --endpoints "127.0.0.1:${ports[s3]}"
done
for request in put get; do
  share "DynamoDB ${request^}Item" \
    quorate dynamodb bench $request --clients 64 --duration "$seconds" --endpoints "127.0.0.1:${ports[dynamodb]}"
done
