#!/usr/bin/env bash
# Measures the S3 API beside MinIO and Garage on this machine, in turns, and prints the table of docs/benchmarks/s3.md.
# Each system flushes an object to disk before it answers. It needs minio, garage, chattr and python3, and about 25 GB
# of disk space. Let nothing else run meanwhile.
#   eng/bench-s3.sh [seconds a round: 2] [rounds: 3] [peers: "minio minio-distributed garage"]
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-2} rounds=${2:-3} peers=${3-minio minio-distributed garage}
. eng/bench-lib.sh
. eng/bench-peers.sh
[[ $peers != *minio-distributed* ]] || prepare_distributed_minio "$@"
declare -A endpoints

# Three members with two keyspaces: "replicated", and "coded" with the code that MinIO uses on three directories.
start_quorate() {
  local i name cluster="" flags=${BENCH_QUORATE_FLAGS:-}
  for i in 0 1 2; do cluster+="${cluster:+,}n$i=http://127.0.0.1:$((port + 10 + i))"; done
  for i in 0 1 2; do
    server_command=start BENCH_QUORATE_FLAGS="$flags --keyspace-listen replicated=s3://127.0.0.1:$((port + 20 + i))
      --keyspace-listen coded=s3://127.0.0.1:$((port + 25 + i))" \
      start_node quorate "quorate-$i" $((port + i)) $((port + 10 + i)) $i "$cluster"
    endpoints[replicated]+="${endpoints[replicated]:+,}127.0.0.1:$((port + 20 + i))"
    endpoints[coded]+="${endpoints[coded]:+,}127.0.0.1:$((port + 25 + i))"
  done
  admin() { retry quorate "$@" --endpoints "127.0.0.1:$port"; }
  admin keyspace create replicated --kind s3
  admin keyspace create coded --kind s3 --erasure 2+1
  for name in replicated coded; do require_signatures $name; done
}

start_minio() {
  start_minio_servers minio $((port + 4)) 1
  endpoints[minio]=127.0.0.1:$((port + 4))
}

start_minio-distributed() {
  start_minio_servers minio-distributed $((port + 5)) 3
  endpoints[minio-distributed]=$(seq -s, -f 127.0.0.1:%.0f $((port + 5)) $((port + 7)))
}

start_garage() {
  local i id
  first() { retry garage -c "$work/garage-0.toml" "$@"; }
  for i in 0 1 2; do
    cat >"$work/garage-$i.toml" <<SETTINGS
metadata_dir = "$work/garage-$i/meta"
data_dir = "$work/garage-$i/data"
db_engine = "lmdb"
replication_factor = 3
data_fsync = true
metadata_fsync = true
compression_level = "none"
rpc_bind_addr = "127.0.0.1:$((port + 60 + i))"
rpc_public_addr = "127.0.0.1:$((port + 60 + i))"
rpc_secret = "$AWS_SECRET_ACCESS_KEY"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "127.0.0.1:$((port + 50 + i))"
SETTINGS
    RUST_LOG=error garage -c "$work/garage-$i.toml" server >"$work/garage-$i.log" 2>&1 &
    pids+=($!)
    endpoints[garage]+="${endpoints[garage]:+,}127.0.0.1:$((port + 50 + i))"
    retry garage -c "$work/garage-$i.toml" status
    id=$(garage -c "$work/garage-$i.toml" node id -q)
    first node connect "$id"
    first layout assign -z "zone$i" -c 100G "${id%@*}"
  done
  first layout apply --version 1
  first key import --yes $AWS_ACCESS_KEY_ID "$AWS_SECRET_ACCESS_KEY"
  first key allow --create-bucket $AWS_ACCESS_KEY_ID
}

# rate SYSTEM REQUEST SIZE CLIENTS SECONDS prints the requests per second.
rate() {
  quorate s3 bench "$2" --size "$3" --clients "$4" --duration "$5" --endpoints "${endpoints[$1]}" --format json |
    python3 -c 'import json, sys; print(json.load(sys.stdin)["per_second"])'
}

# measure KEYSPACES REQUEST SIZE CLIENTS prints a row for each keyspace. A ratio is the median of the rounds' ratios.
measure() {
  local round system peer
  local -A rates=()
  for ((round = 0; round < rounds; round++)); do
    for system in $1 $peers; do
      sync
      rates[$system]+=" $(rate "$system" "${@:2}" "$seconds")"
    done
  done
  for system in $1; do
    local sides=("${rates[$system]}")
    for peer in $peers; do sides+=("${rates[$peer]}"); done
    ratio_row "| ${2^^} $3 | $4 | $system" "${sides[@]}"
  done
}

for system in quorate $peers; do "start_$system"; done
for system in replicated coded $peers; do retry rate "$system" put 1MiB 2 0.5; done
header="| request | clients | keyspace | Quorate /s" line="| --- | --- | --- | ---"
for peer in $peers; do header+=" | $peer /s | ratio" line+=" | --- | ---"; done
printf '%s |\n' "$header" "$line"
for request in get put; do
  measure replicated $request 4KiB 16
  measure "replicated coded" $request 1MiB 8
  measure "replicated coded" $request 16MiB 4
done
