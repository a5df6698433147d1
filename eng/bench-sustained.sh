#!/usr/bin/env bash
# Runs each protocol's main write load on Quorate and then on its peers, with more data than a member may hold in
# memory. It then measures latency at half of the slowest system's rate. docs/benchmarks/sustained.md has the method.
# It needs the peers, openssl, python3, the .NET SDK and 30 GB of disk space. Let nothing else run meanwhile.
#   eng/bench-sustained.sh [seconds: 600] [loads: "etcd etcd-tls redis kafka s3 dynamodb amqp"] [members: 1 or 3]
# ETCD, REDIS, KAFKA_HOME, DYNALITE and RABBITMQ name the peers. The table says so if a peer is not installed.
# MEMORY_MIB (512) is a member's limit, DATA_MIB (2048) the size of the live data, and FIXED_SECONDS (a tenth of the
# run) the time at the fixed rate. With LIMIT=container the page cache counts toward the limit, which needs root.
# DETAILS names a directory that receives the servers' logs, and each result with the writes of every second.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-600} loads=${2:-etcd etcd-tls redis kafka s3 dynamodb amqp} members=${3:-1}
fixed_seconds=${FIXED_SECONDS:-$(awk "BEGIN { print $seconds / 10 }")}
warm_up_seconds=$(awk "BEGIN { print $fixed_seconds / 4 }")
memory_mib=${MEMORY_MIB:-512} data_bytes=$((${DATA_MIB:-2048} << 20)) limit=${LIMIT:-process} min_free_mib=3072

# For each load: its title, the generator's protocol, the clients, the bytes of a value, and the peers.
declare -A plans=(
  [etcd]="etcd put,etcd,64,1024,etcd"
  [etcd-tls]="etcd put with TLS,etcd,64,1024,etcd"
  [redis]="Redis SET,redis,50,1024,redis"
  [kafka]="Kafka produce,kafka,8,1024,kafka kafka-fsync"
  [s3]="S3 PUT,s3,16,4096,minio"
  [dynamodb]="DynamoDB PutItem,dynamodb,64,1024,dynalite"
  [amqp]="AMQP publish,rabbitmq,8,1024,rabbitmq"
)
for name in $loads; do
  [ -n "${plans[$name]:-}" ] || { echo "there is no load '$name'; choose from: ${!plans[*]}" >&2; exit 2; }
done
[[ $members == [13] ]] || { echo "the number of members must be 1 or 3" >&2; exit 2; }
. eng/bench-brokers.sh
. eng/bench-peers.sh
[[ $members = 1 || $loads != *s3* ]] || prepare_distributed_minio "$@"
first=$((port + 14)) failed=0

# Without compaction, the history of the etcd API would fill the disk.
etcd_flags="--quota-backend-bytes $((32 << 30)) --auto-compaction-retention 1m"
tls_flags="--cert-file $work/cert.pem --key-file $work/key.pem"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=bench \
  -addext subjectAltName=IP:127.0.0.1 -keyout "$work/key.pem" -out "$work/cert.pem" 2>/dev/null

program_of() {
  case $1 in
    quorate) echo "${quorate[0]}" ;;
    etcd) echo "${ETCD:-etcd}" ;;
    redis) echo "$redis_server" ;;
    kafka*) echo "${KAFKA_HOME:-KAFKA_HOME}/bin/kafka-server-start.sh" ;;
    minio) echo minio ;;
    dynalite) echo "$dynalite" ;;
    rabbitmq) echo "$rabbitmq_server" ;;
  esac
}

# servers_of SYSTEM: Redis, Kafka and dynalite always run as one server.
servers_of() { case $1 in redis | kafka* | dynalite) echo 1 ;; *) echo "$members" ;; esac; }

# start_members KIND: Quorate or etcd.
start_members() {
  local i cluster="" client=$first flags=$etcd_flags client_scheme=http
  [ "$name" != etcd-tls ] || flags+=" $tls_flags" client_scheme=https
  for ((i = 0; i < members; i++)); do cluster+="${cluster:+,}n$i=http://127.0.0.1:$((port + 10 + i))"; done
  for ((i = 0; i < members; i++)); do
    [ "$protocol" = etcd ] || client=$port flags="--$name-listen 127.0.0.1:$((first + i))"
    server_command=start BENCH_QUORATE_FLAGS="$flags ${BENCH_QUORATE_FLAGS:-}" \
      BENCH_ETCD_FLAGS="$flags ${BENCH_ETCD_FLAGS:-}" \
      start_node "$1" "$1-$i" $((client + i)) $((port + 10 + i)) "$i" "$cluster"
  done
}

# start SYSTEM: its clients' ports begin at $first, and its data is in the directories $work/SYSTEM-NUMBER.
start() {
  local i
  case $1 in
    quorate) memory_limit=$((memory_mib << 20)) start_members quorate ;;
    etcd) start_members etcd ;;
    redis) start_redis_server redis-0 $first ;;
    kafka) start_kafka_broker kafka-0 $first ;;
    kafka-fsync) start_kafka_broker kafka-fsync-0 $first fsync ;;
    minio) start_minio_servers minio-0 $first "$members" ;;
    dynalite) start_dynalite dynalite-0 $first ;;
    rabbitmq) for ((i = 0; i < members; i++)); do start_rabbitmq_node $i $((first + i)) "$members"; done ;;
  esac
}

# generate SYSTEM SECONDS RATE: prints the generator's result. It stops the load before the disk is full.
generate() {
  local pid ports certificate=()
  ports=$(seq -s, $first $((first + $(servers_of "$1") - 1)))
  [ "$name" != etcd-tls ] || certificate=("$work/cert.pem")
  "$STREAM_LOAD" "$protocol" "$ports" sustained "$clients" "$2" "$bytes" $data_bytes "$3" "${certificate[@]}" &
  pid=$!
  pids+=($pid)
  while kill -0 $pid 2>/dev/null; do
    if (($(df -m --output=avail "$work" | tail -1) < min_free_mib)); then
      echo "The load was stopped, because less than $min_free_mib MiB of disk space are free." >&2
      kill $pid
    fi
    sleep 1
  done
  unset 'pids[-1]'
  wait $pid
}

# wait_for_writes SYSTEM: waits for up to five minutes, because a restart may replay a long log.
wait_for_writes() {
  local deadline=$((SECONDS + 300))
  until generate "$1" 0.1 0 >/dev/null 2>"$work/tried"; do
    kill -0 "${pids[@]}" 2>/dev/null && ((SECONDS < deadline)) || { cat "$work/tried" >&2; return 1; }
  done
}

# peaks PID...: the peak MiB of these processes and their descendants, one on each line.
peaks() { local pid; for pid; do echo "$(peak "$pid" 2>/dev/null)"; peaks $(pgrep -P "$pid"); done; }

# sustain SYSTEM RESULT
sustain() {
  start "$1"
  if [ "$1 $name" = "quorate s3" ]; then require_signatures s3 || return; fi
  wait_for_writes "$1" && sync || return
  python3 eng/load/sustained.py probe "$work/probe" "$seconds" >"$2.probe" &
  pids+=($!)
  generate "$1" "$seconds" 0 >"$2" && wait "${pids[-1]}" || return
  unset 'pids[-1]'
  peaks "${pids[@]}" | sort -n | tail -1 >"$2.memory"
  # The server may delete files while du counts them.
  { du -smc "$work/$1"-[0-9]/ 2>/dev/null || true; } | tail -1 | cut -f1 >"$2.disk"
}

# fixed SYSTEM RESULT RATE: restarts the system on the data of its sustained run.
fixed() {
  start "$1"
  wait_for_writes "$1" && sync && generate "$1" "$warm_up_seconds" "$3" >/dev/null &&
    generate "$1" "$fixed_seconds" "$3" >"$2"
}

# attempt STEP SYSTEM [RATE]: a failure is reported, and does not end the other measurements.
attempt() {
  local result=$work/$name-$2-$1.json
  "$1" "$2" "$result" "${@:3}" || : >"$result"
  stop_servers
  [ ! -s "$result" ] || return 0
  failed=1
  echo "$title failed on $2. The logs end with:" >&2
  find "$work" -maxdepth 2 -path "$work/$2-[0-9]*.log" -exec tail -n 10 {} + >&2
  rm -rf "$work/$2"-[0-9]/ # The next system needs the disk space.
}

report() { python3 eng/load/sustained.py "$@"; }

report header
: >"$work/fixed-rows"
for name in $loads; do
  IFS=, read -r title protocol clients bytes peers <<<"${plans[$name]}"
  measured=()
  for system in quorate $peers; do
    if command -v "$(program_of "$system")" >/dev/null; then attempt sustain "$system"; fi
    [ ! -s "$work/$name-$system-sustain.json" ] || measured+=("$system")
    report row "$title" "$system" "$(servers_of "$system")" "$work/$name-$system-sustain.json" \
      "$work/$name-quorate-sustain.json" "$bytes" $data_bytes "$memory_mib"
  done
  for system in "${measured[@]}"; do
    rate=$(report rate "$work"/*-sustain.json)
    attempt fixed "$system" "$rate"
    report fixed-row "$title" "$system" "$rate" "$work/$name-$system-fixed.json" >>"$work/fixed-rows"
  done
  if [ -n "${DETAILS:-}" ]; then
    mkdir -p "$DETAILS/$name-$members"
    # Both Kafka brokers give their logs the same names, so the copies are numbered.
    find "$work" -maxdepth 2 \( -name '*.log' -o -name "$name-*.json" \) \
      -exec cp --backup=numbered -t "$DETAILS/$name-$members" {} +
  fi
  rm -rf "$work"/*/ "$work"/*.log "$work"/*.json
done
report fixed-header
cat "$work/fixed-rows"
exit $failed
