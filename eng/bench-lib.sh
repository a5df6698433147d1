# What the scripts that start servers to measure them have in common; to be sourced. Servers listen on ports from $PORT (23600) on.
# BENCH_BINARY names a native binary to measure, BENCH_DLL a managed build; else this tree's native binary is built. ETCD names the etcd to compare with (eng/newest-etcd.sh), else it is the system's.
# BENCH_QUORATE_FLAGS and BENCH_ETCD_FLAGS are given to every server.
port=${PORT:-23600}
if [ -z "${BENCH_BINARY:-}${BENCH_DLL:-}" ]; then
  eng/package.sh --only native --work artifacts/bench/work artifacts/bench >&2
  export BENCH_BINARY=$PWD/artifacts/bench/quorate
fi
if [ -n "${BENCH_BINARY:-}" ]; then quorate=("$BENCH_BINARY"); else quorate=(dotnet "$BENCH_DLL"); fi
quorate() { "${quorate[@]}" "$@"; }
work=$(mktemp -d)
pids=()

stop_servers() {
  local pid
  for pid in "${pids[@]}"; do kill -"${1:-TERM}" "$pid" 2>/dev/null || true; done
  for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null || true; done
  pids=()
}

finish() {
  stop_servers
  rmdir /sys/fs/cgroup/quorate-bench-$$-* /sys/fs/cgroup/memory/quorate-bench-$$-* 2>/dev/null || true
  rm -rf "$work"
}
trap finish EXIT

# start_node KIND DATA_NAME CLIENT_PORT PEER_PORT NUMBER CLUSTER: starts one process; its id is the last of pids.
# $server_command is etcd by default; only start takes the flags of Redis and Kafka.
# With $memory_limit (bytes) set it may not hold more memory than that; with $limit=container files in the page cache count, too.
start_node() {
  local url="http://127.0.0.1:$3" peer="http://127.0.0.1:$4" program
  local flags=(--name "n$5" --data-dir "$work/$2" --listen-client-urls "$url" --advertise-client-urls "$url"
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "$6")
  if [ "$1" = etcd ]; then
    program=("${ETCD:-etcd}" "${flags[@]}" ${BENCH_ETCD_FLAGS:-})
  else
    program=("${quorate[@]}" "${server_command:-etcd}" "${flags[@]}" ${BENCH_QUORATE_FLAGS:-})
  fi
  (
    if [ -n "${memory_limit:-}" ]; then
      if [ "${limit:-process}" = container ]; then join_limited_group "$memory_limit" "$2"; else limit_process "$memory_limit"; fi
    fi
    exec "${program[@]}"
  ) >>"$work/$2.log" 2>&1 &
  pids+=($!)
}

# The calling process, and what it becomes, is told that it may have so much memory of its own: Linux has no limit that counts just what a process uses (ulimit
# counts what it may come to use). So whoever calls this looks at "peak" in the end.
limit_process() {
  export DOTNET_GCHeapHardLimit GOMEMLIMIT=$(($1 * 3 / 4))
  DOTNET_GCHeapHardLimit=$(printf '%x' $(($1 * 3 / 4)))
}

# The calling process, and what it becomes, in a control group of its own with a limit; needs root.
join_limited_group() {
  local dir
  for dir in /sys/fs/cgroup/memory /sys/fs/cgroup; do
    [ -e "$dir/memory.limit_in_bytes" ] || [ -e "$dir/cgroup.controllers" ] || continue
    mkdir -p "$dir/quorate-bench-$$-$2" 2>/dev/null || continue
    if { echo "$1" >"$dir/quorate-bench-$$-$2/memory.limit_in_bytes" || echo "$1" >"$dir/quorate-bench-$$-$2/memory.max"; } 2>/dev/null; then
      echo "$BASHPID" >"$dir/quorate-bench-$$-$2/cgroup.procs" && return 0
    fi
    rmdir "$dir/quorate-bench-$$-$2" 2>/dev/null || true
  done
  echo "no control groups here: try without LIMIT=container" >&2
  exit 1
}

# start_cluster KIND FIRST_CLIENT_PORT FIRST_PEER_PORT NODES: starts the nodes; their URLs are in $urls afterwards.
start_cluster() {
  local i cluster=""
  urls=""
  for ((i = 0; i < $4; i++)); do cluster+="${cluster:+,}n$i=http://127.0.0.1:$(($3 + i))"; done
  for ((i = 0; i < $4; i++)); do
    start_node "$1" "$1-$4-$i" $(($2 + i)) $(($3 + i)) "$i" "$cluster"
    urls+="${urls:+,}http://127.0.0.1:$(($2 + i))"
  done
}

# retry COMMAND...: repeats a command for up to a minute, and prints its output only if it never succeeds.
retry() {
  local i
  for ((i = 0; i < 300; i++)); do "$@" >"$work/tried" 2>&1 && return; sleep 0.2; done
  cat "$work/tried" >&2
  return 1
}

# ratio_row START OUR_RATES PEER_RATES...: prints a row with medians. A ratio is the median of the rounds' ratios.
ratio_row() {
  python3 - "$@" <<'PYTHON'
import sys
from statistics import median
ours, *peers = [[float(rate) for rate in side.split()] for side in sys.argv[2:]]
cells = [f"{median(peer):,.1f} | **{median(a / b for a, b in zip(ours, peer)):.2f}**" for peer in peers]
print(" | ".join([sys.argv[1], f"{median(ours):,.1f}", *cells]) + " |", flush=True)
PYTHON
}

# api URL PATH JSON: a call of the JSON gateway; prints the answer, fails if there is none.
api() { curl -fsS -m 20 "$1$2" -d "$3"; }

# wait_ready URL SECONDS: until a linearizable read is answered; prints the milliseconds that took.
wait_ready() {
  local begin now
  begin=$(date +%s%N)
  until curl -fs -m 1 "$1/v3/kv/range" -d '{"key":"AA=="}' >/dev/null 2>&1; do
    now=$(date +%s%N)
    if ((now - begin > $2 * 1000000000)); then echo "$1 is not ready after $2 s" >&2; return 1; fi
    sleep 0.02
  done
  echo $((($(date +%s%N) - begin) / 1000000))
}

# wait_for_log DATA_NAME TEXT: waits for up to a minute until the server's log has the text.
wait_for_log() {
  local i
  for ((i = 0; i < 600; i++)); do grep -q "$2" "$work/$1.log" && return; sleep 0.1; done
  echo "the log of $1 has no line with $2" >&2
  return 1
}

# Builds the load generator, unless STREAM_LOAD names it.
build_stream_load() {
  [ -n "${STREAM_LOAD:-}" ] || dotnet build bench/Quorate.StreamLoad -c Release -v quiet >&2
  : "${STREAM_LOAD:=bench/Quorate.StreamLoad/bin/Release/net11.0/Quorate.StreamLoad}"
}

# peak PID: the most MiB that were ever resident.
peak() { awk '/^VmHWM/ {printf "%d", $2 / 1024}' "/proc/$1/status"; }

# memory PID: resident MiB, and of it MiB that are no mapped files.
memory() { awk '/^VmRSS/ {rss = $2} /^RssAnon/ {anon = $2} END {printf "%d %d\n", rss / 1024, anon / 1024}' "/proc/$1/status"; }

# ticks PID...: hundredths of a second of CPU that the processes and their finished children have used.
# The name of a process, in brackets, may have spaces.
ticks() { sed 's/.*) //' $(printf '/proc/%s/stat ' "$@") | awk '{sum += $12 + $13 + $14 + $15} END {print sum + 0}'; }

# create_placed FIRST LAST: keyspaces bench-FIRST to bench-LAST, with three copies each, in the cluster of $urls.
create_placed() {
  local i attempt one
  for one in ${urls//,/ }; do wait_ready "$one" 60 >/dev/null; done
  for ((i = $1; i <= $2; i++)); do
    # Refused until all members have told what they can do.
    for ((attempt = 0; ; attempt++)); do
      quorate keyspace create "bench-$i" --copies 3 --endpoints "$urls" >/dev/null 2>"$work/refusal" && break
      if ((attempt == 300)); then cat "$work/refusal" >&2; return 1; fi
      sleep 0.2
    done
  done
}

# status: where copies are, as JSON, in the cluster that begins at $port.
status() { quorate cluster status --format json --endpoints "http://127.0.0.1:$port" || true; }

# is_settled MEMBERS: every copy is where it should be, and so many members hold their part.
is_settled() {
  status | python3 -c '
import json, sys
s = json.load(sys.stdin)
lacking = [k for k in ("moving", "under_replicated", "without_majority") if int(s.get(k, 0))]
holding = [m for m in s.get("members", []) if int(m.get("bytes", 0)) and not m.get("is_learner")]
steps = [step for step in s.get("next", []) if step["reason"] != "leader"]  # A group that has just got a leader keeps it for a minute.
sys.exit(bool(lacking or steps) or len(holding) < int(sys.argv[1]))' "$1"
}

# wait_settled MEMBERS: until that is so for as long as members need to tell each other what they hold ($SETTLE seconds, 7). Prints the milliseconds to the beginning of that time.
wait_settled() {
  local begin since now
  begin=$(date +%s%N) since=0
  while :; do
    now=$(date +%s%N)
    if is_settled "$1"; then ((since > 0)) || since=$now; else since=0; fi
    if ((since > 0 && now - since > ${SETTLE:-7} * 1000000000)); then echo $(((since - begin) / 1000000)); return 0; fi
    if ((now - begin > 600000000000)); then echo "copies do not come to rest" >&2; return 1; fi
    sleep 0.2
  done
}
