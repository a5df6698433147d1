#!/usr/bin/env bash
# Measures the Kafka API in turns with RabbitMQ's quorum queues ("rabbitmq") and streams ("streams"), or with NATS
# JetStream ("nats"), and prints the tables of docs/benchmarks/kafka.md. It needs the peers, python3 and the .NET SDK.
# RABBITMQ names RabbitMQ's start script, and SUSTAINED_MB changes the last part. Let nothing else run meanwhile.
#   eng/bench-kafka.sh [seconds a round: 3] [rounds: 5] [peers: "rabbitmq streams"]
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-3} rounds=${2:-5} peers=${3-rabbitmq streams}
. eng/bench-brokers.sh
kafka=$((port + 60)) nats=$((port + 70)) rabbitmq=$((port + 80)) streams=$((port + 80))

start_ours() {
  local peer="http://127.0.0.1:$((port + 10))"
  "${quorate[@]}" start --name n0 --data-dir "$work/kafka" --listen-client-urls "http://127.0.0.1:$port" --listen-peer-urls "$peer" \
    --initial-advertise-peer-urls "$peer" --initial-cluster "n0=$peer" --kafka-listen "127.0.0.1:$kafka" >"$work/kafka.log" 2>&1 &
  pids+=($!)
}

start_nats() {
  local sync=""
  grep -aq 'sync_interval: always' "$(command -v nats-server)" && sync="sync_interval: always"
  echo "jetstream { store_dir: \"$work/nats\" $sync }" >"$work/nats.conf"
  nats-server -a 127.0.0.1 -p "$nats" -c "$work/nats.conf" >"$work/nats.log" 2>&1 &
  pids+=($!)
}

start_rabbitmq() { start_rabbitmq_node 0 "$rabbitmq"; }
start_streams() { [[ $peers == *rabbitmq* ]] || start_rabbitmq; }

# Writes and syncs 4 KiB again and again, as the log does for a lone client; prints what the load prints.
sync_disk() {
  python3 - "$work/sync" "$seconds" <<'PYTHON'
import os, sys, time
size, block = 64 << 20, b"x" * 4096
file = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
for _ in range(size >> 20): os.write(file, bytes(1 << 20))
os.fsync(file)
times, place, end = [], 0, time.perf_counter() + float(sys.argv[2])
while (begun := time.perf_counter()) < end:
    os.pwrite(file, block, place)
    os.fdatasync(file)
    times.append(time.perf_counter() - begun)
    place = (place + len(block)) % size
times.sort()
print(f"{len(times) / float(sys.argv[2]):.0f},{times[len(times) // 2] * 1000:.3f},{times[len(times) * 99 // 100] * 1000:.3f}")
PYTHON
}

start_ours
for peer in $peers; do "start_$peer"; done
wait_port "$kafka"
for peer in $peers; do wait_port "${!peer}"; done
sleep 3 # Until the keyspace is there, and RabbitMQ has begun to serve.
header="| load | bytes | Quorate /s | p50, p99 ms" line="| --- | --- | --- | ---"
for peer in $peers; do header+=" | $peer /s | p50, p99 ms | ratio" line+=" | --- | --- | ---"; done
echo "$header |"
echo "$line |"
measure() {
  local name=$1 kind=$2 connections=$3 bytes=$4 round peer
  local -A results=()
  for peer in kafka $peers; do load "$peer" "${!peer}" "$kind" "$connections" 1 "$bytes" >/dev/null; done
  for ((round = 0; round < rounds; round++)); do
    for peer in kafka $peers; do results[$peer]+=" $(load "$peer" "${!peer}" "$kind" "$connections" "$seconds" "$bytes")"; done
  done
  local sides=()
  for peer in kafka $peers; do sides+=("${results[$peer]}"); done
  row "$name" "$bytes" "${sides[@]}"
}
measure "1 synchronous producer" wait 1 128
measure "8 synchronous producers" wait 8 128
measure "64 synchronous producers" wait 64 128
measure "8 pipelining producers" batches 8 1024
peers="" measure "8 consumers, batches of 64" consume 8 1024

# What an acknowledgement waits for at least.
ours="" disk=""
for ((round = 0; round < rounds; round++)); do ours+=" $(load kafka "$kafka" wait 1 "$seconds" 128)" disk+=" $(sync_disk)"; done
printf '\n%s\n%s\n' "| load | bytes | Quorate /s | p50, p99 ms | syncs of the disk alone /s | p50, p99 ms | ratio |" "| --- | --- | --- | --- | --- | --- | --- |"
row "1 synchronous producer" 128 "$ours" "$disk"

# A long run, between two in which the disk alone appends a fifth as much, with an fdatasync for each MiB.
megabytes=${SUSTAINED_MB:-5000}
written() { awk '/^write_bytes/ {print $2}' "/proc/${pids[0]}/io"; }
append() {
  local began=$(date +%s%N)
  dd if=/dev/zero of="$work/append-$1" bs=1M count=$((megabytes / 5)) oflag=dsync status=none
  echo $((megabytes / 5 * 1048576 * 1000 / ($(date +%s%N) - began)))
}
sync
first=$(append 1) before=$(written)
rate=$(load kafka "$kafka" batches 8 600 1000 $((megabytes * 1000)) | cut -d, -f1)
bytes=$(($(written) - before)) second=$(append 2)
printf '\n%s\n%s\n' "| produced MB | MB/s | disk alone, MB/s | share | bytes written per byte |" "| --- | --- | --- | --- | --- |"
awk "BEGIN { printf \"| $megabytes | %.0f | $first and $second | **%.2f** | **%.2f** |\\n\", \
  $rate / 1000, $rate / 500 / ($first + $second), $bytes / 1e6 / $megabytes }"
