#!/usr/bin/env bash
# Measures the Kafka API in turns with other brokers, and prints the tables of docs/benchmarks/kafka.md. The peers are
# Apache Kafka with its defaults ("kafka") and with an fsync for every batch ("kafka-fsync"), RabbitMQ's quorum queues
# ("rabbitmq") and streams ("streams"), and NATS JetStream ("nats"). It needs the peers, python3 and the .NET SDK.
# KAFKA_HOME names Kafka's installation, and RABBITMQ names RabbitMQ's start script. SUSTAINED_MB changes the last part.
# Let nothing else run meanwhile.
#   eng/bench-kafka.sh [seconds a round: 3] [rounds: 5] [peers: "rabbitmq streams"]
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-3} rounds=${2:-5} peers=${3-rabbitmq streams}
. eng/bench-brokers.sh
declare -A ports=([quorate]=$((port + 4)) [kafka]=$((port + 5)) [kafka-fsync]=$((port + 7)) [nats]=$((port + 9))
  [rabbitmq]=$((port + 14)) [streams]=$((port + 14)))
declare -A protocols=([quorate]=kafka [kafka-fsync]=kafka)

# run SYSTEM LOAD CONNECTIONS SECONDS BYTES [MESSAGES]
run() { load "${protocols[$1]:-$1}" "${ports[$1]}" "${@:2}"; }

start_ours() {
  local peer="http://127.0.0.1:$((port + 10))"
  "${quorate[@]}" start --name n0 --data-dir "$work/quorate" --listen-client-urls "http://127.0.0.1:$port" --listen-peer-urls "$peer" \
    --initial-advertise-peer-urls "$peer" --initial-cluster "n0=$peer" --kafka-listen "127.0.0.1:${ports[quorate]}" >"$work/quorate.log" 2>&1 &
  pids+=($!)
}

start_nats() {
  local sync=""
  grep -aq 'sync_interval: always' "$(command -v nats-server)" && sync="sync_interval: always"
  echo "jetstream { store_dir: \"$work/nats\" $sync }" >"$work/nats.conf"
  nats-server -a 127.0.0.1 -p "${ports[nats]}" -c "$work/nats.conf" >"$work/nats.log" 2>&1 &
  pids+=($!)
}

start_kafka() { start_kafka_broker kafka "${ports[kafka]}"; }
start_kafka-fsync() { start_kafka_broker kafka-fsync "${ports[kafka-fsync]}" fsync; }
start_rabbitmq() { start_rabbitmq_node 0 "${ports[rabbitmq]}"; }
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
for peer in quorate $peers; do wait_port "${ports[$peer]}"; retry run "$peer" wait 8 0.1 128; done
for peer in $peers; do # The JVM compiles its hot paths while it runs.
  [[ $peer != kafka* ]] || run "$peer" wait 8 "$(awk "BEGIN { print $seconds * 20 }")" 128 >/dev/null
done
header="| load | bytes | Quorate /s | p50, p99 ms" line="| --- | --- | --- | ---"
for peer in $peers; do header+=" | $peer /s | p50, p99 ms | ratio" line+=" | --- | --- | ---"; done
echo "$header |"
echo "$line |"
measure() {
  local name=$1 kind=$2 connections=$3 bytes=$4 round peer systems=() sides=()
  local -A results=()
  for peer in quorate $peers; do
    if [[ $kind != consume || ${protocols[$peer]:-$peer} == kafka ]]; then systems+=("$peer"); fi
  done
  # Kafka refuses requests for a new topic until its partitions have leaders.
  for peer in "${systems[@]}"; do retry run "$peer" "$kind" "$connections" 1 "$bytes"; done
  for ((round = 0; round < rounds; round++)); do
    for peer in "${systems[@]}"; do
      sync # No system pays for the writes that another one has left in the page cache.
      results[$peer]+=" $(run "$peer" "$kind" "$connections" "$seconds" "$bytes")"
    done
  done
  for peer in quorate $peers; do sides+=("${results[$peer]:-}"); done
  row "$name" "$bytes" "${sides[@]}"
}
measure "1 synchronous producer" wait 1 128
measure "8 synchronous producers" wait 8 128
measure "64 synchronous producers" wait 64 128
measure "8 pipelining producers" batches 8 1024
measure "8 consumers, batches of 64" consume 8 1024

# What an acknowledgement waits for at least.
ours="" disk=""
for ((round = 0; round < rounds; round++)); do ours+=" $(run quorate wait 1 "$seconds" 128)" disk+=" $(sync_disk)"; done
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
rate=$(run quorate batches 8 600 1000 $((megabytes * 1000)) | cut -d, -f1)
bytes=$(($(written) - before)) second=$(append 2)
printf '\n%s\n%s\n' "| produced MB | MB/s | disk alone, MB/s | share | bytes written per byte |" "| --- | --- | --- | --- | --- |"
awk "BEGIN { printf \"| $megabytes | %.0f | $first and $second | **%.2f** | **%.2f** |\\n\", \
  $rate / 1000, $rate / 500 / ($first + $second), $bytes / 1e6 / $megabytes }"
