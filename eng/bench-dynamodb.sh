#!/usr/bin/env bash
# Measures PutItem and consistent GetItem in turns with the etcd put and get of the same cluster, and with dynalite.
# docs/benchmarks/dynamodb.md has the method. Let nothing else run meanwhile.
#   [CLIENTS="1 64"] eng/bench-dynamodb.sh [seconds a round: 3] [rounds: 3] [members: "1 3"]
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-3} rounds=${2:-3} sizes=${3:-1 3}
. eng/bench-lib.sh
. eng/bench-peers.sh
[ -x "$dynalite" ] || { echo "dynalite is missing; run tests/dynamodb-clients/install.sh" >&2; exit 1; }
declare -A endpoints

start_systems() {
  local i cluster="" flags=${BENCH_QUORATE_FLAGS:-}
  endpoints=([dynalite]=127.0.0.1:$((port + 30)))
  for ((i = 0; i < $1; i++)); do cluster+="${cluster:+,}n$i=http://127.0.0.1:$((port + 10 + i))"; done
  for ((i = 0; i < $1; i++)); do
    server_command=start BENCH_QUORATE_FLAGS="$flags --dynamodb-listen 127.0.0.1:$((port + 20 + i))" \
      start_node quorate "quorate-$1-$i" $((port + i)) $((port + 10 + i)) $i "$cluster"
    endpoints[tables]+="${endpoints[tables]:+,}127.0.0.1:$((port + 20 + i))"
    endpoints[etcd]+="${endpoints[etcd]:+,}127.0.0.1:$((port + i))"
  done
  endpoints[multiplexed]=${endpoints[etcd]}
  start_dynalite "dynalite-$1" $((port + 30))
}

# rate SYSTEM REQUEST CLIENTS prints the requests per second. Each client has 100 keys with values of 256 bytes.
rate() {
  local command=(dynamodb bench "$2")
  case $1 in
    etcd) command=(bench "$2" --keys $(($3 * 100)) --warm-up 2 --connections "$3") ;;
    multiplexed) command=(bench "$2" --keys $(($3 * 100)) --warm-up 1) ;;
  esac
  quorate "${command[@]}" --clients "$3" --duration "$seconds" --endpoints "${endpoints[$1]}" --format json |
    python3 -c 'import json, sys; r = json.load(sys.stdin); print(r.get("per_second") or r["requestsPerSecond"])'
}

# measure MEMBERS REQUEST CLIENTS prints a row.
measure() {
  local round system
  local -A rates=()
  for ((round = 0; round < rounds; round++)); do
    for system in tables etcd multiplexed dynalite; do rates[$system]+=" $(rate $system "$2" "$3")"; done
  done
  ratio_row "| $1 | ${2^}Item | $3" "${rates[tables]}" "${rates[etcd]}" "${rates[multiplexed]}" "${rates[dynalite]}"
}

echo "| members | request | clients | Quorate /s | its etcd /s | ratio | multiplexed /s | ratio | dynalite /s | ratio |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |"
for members in $sizes; do
  start_systems "$members"
  for system in tables etcd dynalite; do retry rate $system get "$members"; done
  for request in put get; do
    for clients in ${CLIENTS:-1 64}; do measure "$members" $request "$clients"; done
  done
  stop_servers
done
