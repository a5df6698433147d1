#!/usr/bin/env bash
# Measures one load on Quorate and on its peers in alternating turns, and prints its rows for docs/benchmarks.md.
# docs/benchmark-method.md has the method. It needs the peers, python3, the .NET SDK and 30 GB of disk space.
# Let nothing else run meanwhile.
#   eng/bench-compare.sh LOAD [members: 1 or 3] [seconds of a round: 35, or 15 for s3-large] [rounds: 4]
# The loads are etcd, redis, redis-get, kafka, amqp, dynamodb, s3 and s3-large. eng/bench-peers.sh names the peers.
# BENCH_PEERS replaces a load's list of peers, and BENCH_RECORD names a file that gets the rows as JSON.
set -euo pipefail
cd "$(dirname "$0")/.."
name=${1:-none} members=${2:-1} rounds=${4:-4}
memory_mib=512 data_bytes=$((2048 << 20)) min_free_mib=3072

# For each load: its title, its protocol, the clients, the bytes of a value, the seconds of a round, and the peers.
declare -A plans=(
  [etcd]="etcd put,etcd,64,1024,35,etcd"
  [redis]="Redis SET,redis,50,1024,35,redis"
  [redis-get]="Redis GET (pipelined),redis,50,64,35,redis"
  [kafka]="Kafka produce,kafka,8,1024,35,kafka-fsync kafka"
  [amqp]="AMQP publish,amqp,8,1024,35,rabbitmq"
  [dynamodb]="DynamoDB PutItem,dynamodb,64,1024,35,dynalite"
  [s3]="S3 PUT (4 KiB),s3,16,4096,35,minio"
  [s3-large]="S3 PUT (16 MiB),s3,4,$((16 << 20)),15,minio"
)
[ -n "${plans[$name]:-}" ] || { echo "there is no load '$name'; choose from: ${!plans[*]}" >&2; exit 2; }
[[ $members == [13] ]] || { echo "the number of members must be 1 or 3" >&2; exit 2; }
IFS=, read -r title protocol clients bytes seconds peers <<<"${plans[$name]}"
seconds=${3:-$seconds} peers=${BENCH_PEERS-$peers}
. eng/bench-lib.sh
. eng/bench-peers.sh
build_stream_load
[ "$members $peers" != "3 minio" ] || prepare_distributed_minio "$@"
first=$((port + 14))

# label SYSTEM: prints a peer's name and version, and fails if it is not installed.
label() {
  local version
  case $1 in
    etcd) version=$("${ETCD:-etcd}" --version) && echo "etcd $(grep -m1 -oP 'Version: \K.*' <<<"$version")" ;;
    redis) version=$("$redis_server" --version | grep -oP ' v=\K\S+') && echo "Redis $version" ;;
    kafka*)
      version=$(ls "${KAFKA_HOME:?}"/libs | grep -m1 -oP '^kafka_[0-9.]+-\K.*(?=\.jar$)') &&
        echo "Kafka $version $([ "$1" = kafka ] && echo without || echo with) fsync"
      ;;
    rabbitmq) version=$(ls "$rabbitmq"/conda-meta | grep -oP '^rabbitmq-server-\K[^-]+') && echo "RabbitMQ $version" ;;
    dynalite) version=$(jq -r .version "$dynalite/package.json") && echo "dynalite $version" ;;
    minio) version=$(minio --version) && echo "MinIO $(grep -m1 -oP '\d{4}-\d\d-\d\d' <<<"$version")" ;;
  esac
}

# start_members KIND: Quorate or etcd. Without compaction, the history of the etcd API would fill the disk.
start_members() {
  local i cluster="" client=$first flags="--quota-backend-bytes $((32 << 30)) --auto-compaction-retention 1m"
  for ((i = 0; i < members; i++)); do cluster+="${cluster:+,}n$i=http://127.0.0.1:$((port + 10 + i))"; done
  for ((i = 0; i < members; i++)); do
    [ "$protocol" = etcd ] || client=$port flags="--$protocol-listen 127.0.0.1:$((first + i))"
    server_command=start BENCH_QUORATE_FLAGS="$flags ${BENCH_QUORATE_FLAGS:-}" \
      BENCH_ETCD_FLAGS="$flags ${BENCH_ETCD_FLAGS:-}" \
      start_node "$1" "$1-$i" $((client + i)) $((port + 10 + i)) "$i" "$cluster"
  done
}

# start SYSTEM: sets $ports to its clients' ports. Its data is in the directories $work/SYSTEM-NUMBER.
start() {
  local i is_new=yes
  [ ! -d "$work/$1-0" ] || is_new=
  ports=$(seq -s, $first $((first + members - 1)))
  case $1 in
    quorate)
      memory_limit=$((memory_mib << 20)) start_members quorate
      [ "$protocol $is_new" != "s3 yes" ] || require_signatures s3
      ;;
    etcd) start_members etcd ;;
    minio) start_minio_servers minio-0 $first "$members" ;;
    rabbitmq) for ((i = 0; i < members; i++)); do start_rabbitmq_node $i $((first + i)) "$members"; done ;;
    redis) ports=$first && start_redis_server redis-0 $first ;;
    kafka) ports=$first && start_kafka_broker kafka-0 $first ;;
    kafka-fsync) ports=$first && start_kafka_broker kafka-fsync-0 $first fsync ;;
    dynalite) ports=$first && start_dynalite dynalite-0 $first ;;
  esac
}

# write SECONDS: prints the generator's result. It stops the load before the disk is full.
write() {
  local pid
  "$STREAM_LOAD" "${protocol/amqp/rabbitmq}" "$ports" sustained "$clients" "$1" "$bytes" $data_bytes &
  pid=$!
  pids+=($pid)
  while kill -0 $pid 2>/dev/null; do
    if (($(df -m --output=avail "$work" | tail -1) < min_free_mib)); then
      echo "The load was stopped, because less than $min_free_mib MiB of disk space are free." >&2
      kill $pid
    fi
    sleep 0.5
  done
  unset 'pids[-1]'
  wait $pid
}

# wait_for_writes: waits for up to five minutes, because a restart may replay a long log.
wait_for_writes() {
  local deadline=$((SECONDS + 300))
  until write 0.1 >/dev/null 2>"$work/tried"; do
    kill -0 "${pids[@]}" 2>/dev/null && ((SECONDS < deadline)) || { cat "$work/tried" >&2; return 1; }
  done
}

# pipeline COMMAND REQUESTS: prints the result of redis-benchmark in the generator's form.
pipeline() {
  redis-benchmark -p "$leader" -c "$clients" -d "$bytes" -r 100000 -n "$2" -t "$1" -P 16 --csv | tail -1 | tr -d '"' |
    awk -F, '{ printf "{\"per_second\": %s, \"p99_ms\": %s, \"errors\": 0}\n", $2, $7 }'
}

# read_keys: redis-benchmark cannot stop after a time, so the warm-up finds the number of requests.
# The first run only sizes the warm-up, because it is too short for an exact rate.
read_keys() {
  local one leader=$first requests
  for one in ${ports//,/ }; do
    [[ $(redis-cli -p "$one" info replication) != *quorate_raft_role:leader* ]] || leader=$one
  done
  pipeline set 500000 >/dev/null
  requests=$(pipeline get 500000 | jq ".per_second * $seconds / 7 | ceil")
  requests=$(pipeline get "$requests" | jq ".per_second * $seconds | ceil")
  pipeline get "$requests"
}

# peaks PID...: the peak MiB of these processes and their descendants, one on each line.
peaks() { local pid; for pid; do echo "$(peak "$pid" 2>/dev/null)"; peaks $(pgrep -P "$pid"); done; }

# turn SYSTEM: only this system runs. It continues on the data of its last turn, with the work that it has deferred.
turn() {
  system=$1
  start "$1"
  wait_for_writes
  sync # No system pays for the writes that another one has left in the page cache.
  if [ "$name" = redis-get ]; then
    read_keys >>"$work/$1.rounds"
  else
    write "$(awk "BEGIN { print $seconds / 7 }")" >/dev/null
    write "$seconds" >>"$work/$1.rounds"
  fi
  peaks "${pids[@]}" | sort -n | tail -1 >>"$work/$1.peaks"
  stop_servers
  [ "$name" != s3-large ] || rm -rf "$work/$1"-[0-9]/ # Several such turns would fill the disk.
  system=
}

show_logs() {
  echo "$title failed on $system. The logs end with:" >&2
  find "$work" -maxdepth 2 -path "$work/$system-[0-9]*.log" -exec tail -n 10 {} + >&2
}

system=
trap '[ -z "$system" ] || show_logs || true; finish; [ "$peers" != rabbitmq ] || epmd -kill >/dev/null || true' EXIT
for peer in $peers; do label "$peer" >"$work/$peer.label" || { echo "$peer is not installed" >&2; exit 1; }; done
order="quorate $peers"
for ((round = 0; round < rounds; round++)); do
  for one in $order; do turn "$one"; done
  order=$(printf '%s\n' $order | tac)
done
python3 eng/load/compare.py "$work" "$title" "$members" "$seconds" $memory_mib $peers
