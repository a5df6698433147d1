#!/usr/bin/env bash
# Measures AMQP in turns with RabbitMQ's quorum queues, and then large keyspaces within 512 MiB. It prints the tables of
# docs/benchmarks/queues.md, and needs RabbitMQ, python3 and the .NET SDK. Let nothing else run meanwhile.
#   eng/bench-queues.sh [seconds a round: 2] [rounds: 3] [members: "1 3"] [backlog: 10000000]
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-2} rounds=${2:-3} sizes=${3-1 3} backlog=${4:-10000000}
. eng/bench-brokers.sh
amqp=$((port + 4)) rabbitmq=$((port + 14)) server_command=start flags=${BENCH_QUORATE_FLAGS:-}

start_ours() {
  local i cluster=""
  for ((i = 0; i < $1; i++)); do cluster+="${cluster:+,}n$i=http://127.0.0.1:$((port + 10 + i))"; done
  for ((i = 0; i < $1; i++)); do
    BENCH_QUORATE_FLAGS="$flags --amqp-listen 127.0.0.1:$((amqp + i))" \
      start_node quorate "$2-$i" $((port + i)) $((port + 10 + i)) "$i" "$cluster"
  done
  for ((i = 0; i < $1; i++)); do retry load rabbitmq $((amqp + i)) wait 1 0.1 128; done
}

# ports FIRST ROUND: the members' ports. Each round begins with another member, so a single client visits all of them.
ports() { for ((i = 0; i < members; i++)); do echo $(($1 + (i + $2) % members)); done | paste -sd,; }

# measure NAME LOAD CONNECTIONS BYTES
measure() {
  local round first ours="" theirs=""
  for first in $amqp $rabbitmq; do load rabbitmq "$(ports "$first" 0)" "$2" "$3" 0.5 "$4" >/dev/null; done
  for ((round = 0; round < rounds; round++)); do
    ours+=" $(load rabbitmq "$(ports $amqp $round)" "$2" "$3" "$seconds" "$4")"
    theirs+=" $(load rabbitmq "$(ports $rabbitmq $round)" "$2" "$3" "$seconds" "$4")"
  done
  row "$members | $1" "$4" "$ours" "$theirs"
}

echo "| members | load | bytes | Quorate /s | p50, p99 ms | RabbitMQ /s | p50, p99 ms | ratio |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- |"
for members in $sizes; do
  for ((node = 0; node < members; node++)); do start_rabbitmq_node $node $((rabbitmq + node)) "$members"; done
  for ((node = 0; node < members; node++)); do wait_port $((rabbitmq + node)); done
  start_ours "$members" "members-$members"
  measure "1 client publishes, one at a time" wait 1 128
  measure "1 client publishes and consumes, one at a time" echo 1 128
  measure "64 clients publish, one at a time" wait 64 128
  measure "64 clients publish and consume, one at a time" echo 64 128
  measure "8 clients publish and consume, 256 in flight" relay 8 1024
  measure "8 clients publish, 256 in flight" batches 8 1024
  stop_servers
done
[ "$backlog" -gt 0 ] || exit 0

# step NAME LOAD CONNECTIONS SECONDS BYTES [MESSAGES]: prints a row, with the server's peak memory so far.
step() {
  local name=$1 result
  result=$(load rabbitmq "$amqp" "${@:2}")
  printf '| %s | %s | %s |\n' "$name" "$(sed 's/,/ | /; s/,/, /' <<<"$result")" "$(peak "${pids[0]}")"
}

memory_limit=$((512 << 20)) start_ours 1 large
printf '\n%s\n%s\n' "| step | /s | p50, p99 ms | peak MiB |" "| --- | --- | --- | --- |"
step "publish, one at a time" wait 1 "$seconds" 1024
step "publish 100,000 messages" batches 1 3600 1024 100000
step "consume 90,000 of them" consume 1 3600 1024 90000
step "publish the backlog" batches 1 3600 1024 "$backlog"
step "publish, one at a time" wait 1 "$seconds" 1024
step "publish 100,000 messages" batches 1 3600 1024 100000
step "consume 90,000 of the oldest" consume 1 3600 1024 90000
step "delay a tenth as many messages as the backlog has" delays 4 3600 1024 $((backlog / 10))
step "declare 10,000 queues" declare 10 3600 0 10000
step "1,000 clients publish and consume, one at a time" echo 1000 "$seconds" 1024
[ "$(peak "${pids[0]}")" -le 512 ] || { echo "the server has used more than 512 MiB" >&2; exit 1; }
