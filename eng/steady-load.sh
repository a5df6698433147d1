#!/usr/bin/env bash
# Runs all protocols on one node with a limit of memory, while the live data stays the same size. Fails if a request
# fails, or if memory, disk use or latency still grow at the end. Needs curl, python3 and the .NET SDK.
#   eng/steady-load.sh [seconds: 600] [memory, MiB: 512]
# LIMIT is as in eng/largest-requests.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-600} memory_limit=$((${2:-512} << 20))
limit=${LIMIT:-$([ "$(id -u)" = 0 ] && echo container || echo process)}
. eng/bench-lib.sh

server_command=start
BENCH_QUORATE_FLAGS="${BENCH_QUORATE_FLAGS:-} --auto-compaction-mode periodic --auto-compaction-retention 20s
  --redis-listen 127.0.0.1:$((port + 1)) --kafka-listen 127.0.0.1:$((port + 2))"
start_node quorate data "$port" $((port + 10)) 0 "n0=http://127.0.0.1:$((port + 10))"
wait_ready "http://127.0.0.1:$port" 60 >/dev/null
wait_for_log data event=ready
python3 -B eng/load/steady.py "$port" $((port + 1)) $((port + 2)) "${pids[-1]}" "$work/data" "$seconds"
