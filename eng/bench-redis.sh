#!/usr/bin/env bash
# Measures Quorate beside a Redis that syncs each write (appendfsync always), on this machine and in turns, with Redis' own
# redis-benchmark: 50 clients, values of 64 bytes, keys drawn from 100,000. Prints the tables of docs/benchmarks/redis.md.
# Needs redis-server, redis-benchmark, python3 and the .NET SDK. Takes 6 minutes; let nothing else run meanwhile.
#   eng/bench-redis.sh [requests a round: 300000] [rounds: 5] [parts: "1 3 memory"]
# The parts 1 and 3 use that many members. So do programs-1 and programs-3, which run real programs and need
# tests/redis-programs/install.sh. The part "groups" compares 16 shards with one on three members, and "shards" compares
# pipelined with plain requests on one member with eight shards.
# REDIS and REDIS_BENCHMARK name the programs (see eng/bench-peers.sh); MEMORY_KEYS changes the last part.
set -euo pipefail
cd "$(dirname "$0")/.."
requests=${1:-300000} rounds=${2:-5} parts=${3:-1 3 memory}
memory_keys=${MEMORY_KEYS:-1000000}
. eng/bench-lib.sh
. eng/bench-peers.sh
ours=$((port + 4)) theirs=$((port + 14)) spread=$((port + 20))

start_redis() { start_redis_server redis "$theirs"; }

# Nodes whose Redis ports begin at $ours.
start_ours() {
  local i cluster=""
  for ((i = 0; i < $1; i++)); do cluster+="${cluster:+,}n$i=http://127.0.0.1:$((port + 10 + i))"; done
  for ((i = 0; i < $1; i++)); do
    local client="http://127.0.0.1:$((port + i))" peer="http://127.0.0.1:$((port + 10 + i))"
    "${quorate[@]}" start --name "n$i" --data-dir "$work/ours-$1-$i" --listen-client-urls "$client" --listen-peer-urls "$peer" \
      --initial-advertise-peer-urls "$peer" --initial-cluster "$cluster" --redis-listen "127.0.0.1:$((ours + i))" --keyspace-listen "big=${scheme:-redis+cluster}://127.0.0.1:$((spread + i))" >>"$work/ours-$1-$i.log" 2>&1 &
    pids+=($!)
  done
}

wait_answer() {
  local i
  for ((i = 0; i < 600; i++)); do
    [ "$(redis-cli -p "$1" set ready 1 2>/dev/null)" = OK ] && return 0
    sleep 0.1
  done
  echo "port $1 does not answer" >&2
  return 1
}

# count PIPELINE: the requests of a round.
count() { echo $(($1 == 1 ? requests : requests * 5)); }

# run PORT TEST PIPELINE [FLAG]: requests a second, p50 and p99 in ms.
run() {
  "${REDIS_BENCHMARK:-redis-benchmark}" -p "$1" -c 50 -d 64 -r 100000 -n "$(count "$3")" -t "$2" -P "$3" ${4:-} --csv | tail -1 | tr -d '"' | cut -d, -f2,5,7
}

# row MEMBERS NAME OUR_ROUNDS THEIR_ROUNDS [REQUESTS OUR_TICKS THEIR_TICKS]
row() {
  python3 - "$@" <<'PYTHON'
import statistics, sys
nodes, name, ours, theirs, *used = sys.argv[1:]
cpu = ""
if used:
    our_cpu, their_cpu = (int(ticks) * 10_000 / int(used[0]) for ticks in used[1:])
    cpu = f" {our_cpu:.1f}, {their_cpu:.1f} | " + (f"**{our_cpu / their_cpu:.2f}** |" if their_cpu else "|")
a, b = ([tuple(map(float, line.split(","))) for line in text.split()] for text in (ours, theirs))
median = lambda rounds, i: statistics.median(r[i] for r in rounds)
ratios = [x[0] / y[0] for x, y in zip(a, b)]
print(f"| {nodes} | {name} | {median(a, 0):,.0f} | {median(a, 1):.2f}, {median(a, 2):.2f} | {median(b, 0):,.0f} | {median(b, 1):.2f}, {median(b, 2):.2f} "
      f"| **{statistics.median(ratios):.2f}** | {min(ratios):.2f} to {max(ratios):.2f} | {median(a, 2) / max(1e-9, median(b, 2)):.2f} |{cpu}", flush=True)
PYTHON
}

# start_both MEMBERS: starts the servers, and sets $leader to the Redis port of Quorate's leader.
start_both() {
  local i
  start_ours "$1"; start_redis
  for ((i = 0; i < $1; i++)); do wait_answer $((ours + i)); done
  wait_answer "$theirs"
  leader=$ours
  for ((i = 0; i < $1; i++)); do
    if [[ $(redis-cli -p $((ours + i)) info replication) == *quorate_raft_role:leader* ]]; then leader=$((ours + i)); fi
  done
}

# compare MEMBERS NAME REQUESTS COMMAND ARGUMENTS...: prints a row. The command gets a port as its first argument.
# CPU time counts for the whole row, so that it includes work that a server does after its round.
compare() {
  local round a="" b="" our_ticks their_ticks
  our_ticks=$(ticks "${pids[@]:0:$1}") their_ticks=$(ticks "${pids[-1]}")
  for ((round = 0; round < rounds; round++)); do
    a+=" $("$4" "$leader" "${@:5}")"; b+=" $("$4" "$theirs" "${@:5}")"
  done
  row "$1" "$2" "$a" "$b" $(($3 * rounds)) $(($(ticks "${pids[@]:0:$1}") - our_ticks)) \
    $(($(ticks "${pids[-1]}") - their_ticks))
}

speed() {
  local test round
  start_both "$1"
  for test in set get; do for round in 1 2; do run "$leader" $test 16 >/dev/null; run "$theirs" $test 16 >/dev/null; done; run "$leader" $test 1 >/dev/null; done
  for test in set get; do
    compare "$1" $test "$(count 1)" run $test 1
    compare "$1" "$test, 16 pipelined" "$(count 16)" run $test 16
  done
  stop_servers
}

# node_program PORT NAME OPERATIONS
node_program() { NODE_PATH=/usr/local/lib/redis-programs/node_modules node eng/load/redis_programs.cjs "$2" "$1" "$3"; }

# shared_connection PORT OPERATIONS
shared_connection() { "$STREAM_LOAD" redis "$1" shared 64 "$2"; }

programs() {
  build_stream_load
  start_both "$1"
  compare "$1" "BullMQ job" $((requests / 10)) node_program bullmq $((requests / 10))
  compare "$1" "session store" $((requests / 2)) node_program sessions $((requests / 2))
  compare "$1" "rate limiter" "$requests" node_program limiter "$requests"
  compare "$1" "StackExchange.Redis" $((requests / 4)) shared_connection $((requests / 4))
  stop_servers
}

shards() {
  local test round pipeline before
  local -A costs
  scheme=redis start_ours 1 # A cluster port would keep the order of a pipeline only within each slot.
  retry quorate keyspace create big --kind redis --groups 8 --auto-split off --endpoints "http://127.0.0.1:$port"
  wait_answer "$spread"
  run "$spread" set 16 >/dev/null
  echo "| eight shards | ns CPU per request, pipelined | unpipelined | ratio |"
  echo "| --- | --- | --- | --- |"
  for test in set get; do
    costs=()
    for ((round = 0; round < rounds; round++)); do
      for pipeline in 16 1; do
        before=$(ticks "${pids[0]}")
        run "$spread" $test $pipeline "-r 1000000" >/dev/null # Pipelines with common keys would cost less.
        costs[$pipeline]+=" $((($(ticks "${pids[0]}") - before) * 10000000 / $(count $pipeline)))"
      done
    done
    ratio_row "| $test" "${costs[16]}" "${costs[1]}"
  done
  stop_servers
}

# Writes of one keyspace, through its leader, beside those of another with 16 groups: by clients of a cluster, who go to each leader, and through one node.
groups() {
  local pipeline round one leaders node i leader
  start_ours 3
  for ((i = 0; i < 3; i++)); do wait_answer $((ours + i)); done
  "${quorate[@]}" keyspace create big --kind redis --groups 16 --auto-split off \
    --endpoints "http://127.0.0.1:$port" >/dev/null
  for ((i = 0; i < 3; i++)); do wait_answer $((spread + i)); done
  leader=$ours
  for ((i = 0; i < 3; i++)); do redis-cli -p $((ours + i)) info replication | grep -q quorate_raft_role:leader && leader=$((ours + i)); done
  until [ "$(redis-cli -p "$spread" cluster nodes | grep -c master)" = 3 ]; do sleep 0.2; done
  run "$leader" set 16 >/dev/null; run "$spread" set 16 >/dev/null
  for pipeline in 1 16; do
    one="" leaders="" node=""
    for ((round = 0; round < rounds; round++)); do
      one+=" $(run "$leader" set $pipeline)"; leaders+=" $(run "$spread" set $pipeline --cluster)"; node+=" $(run "$spread" set $pipeline)"
    done
    row "16, each leader asked" "set$([ $pipeline = 1 ] || echo ", $pipeline pipelined")" "$leaders" "$one"
    row "16, one member asked" "set$([ $pipeline = 1 ] || echo ", $pipeline pipelined")" "$node" "$one"
  done
  stop_servers
}

memory_after() {
  start_ours 1; start_redis
  wait_answer "$ours"; wait_answer "$theirs"
  local target
  for target in "$ours" "$theirs"; do
    python3 - "$memory_keys" <<'PYTHON' | redis-cli -p "$target" --pipe >/dev/null
import sys
for i in range(int(sys.argv[1])): sys.stdout.write("*3\r\n$3\r\nSET\r\n$11\r\nkey:%07d\r\n$16\r\n%016d\r\n" % (i, i))
PYTHON
  done
  sleep "${SETTLE:-30}"
  echo "After $memory_keys keys: Quorate $(memory "${pids[0]}"), Redis $(memory "${pids[1]}") MiB (resident, of it no mapped files)"
  stop_servers
}

printf '%s\n\n' "$("$redis_server" --version)"
if [[ $parts == *[13]* ]]; then
  echo "| members | command | Quorate /s | p50, p99 ms | Redis /s | p50, p99 ms | ratio | spread of rounds | ratio of p99 |" \
    "us CPU per request: Quorate, Redis | ratio of CPU |"
  echo "| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |"
fi
if [[ " $parts " == *" groups "* ]]; then
  echo "| shards | command | 16 shards /s | p50, p99 ms | 1 shard /s | p50, p99 ms | ratio | spread of rounds | ratio of p99 |"
  echo "| --- | --- | --- | --- | --- | --- | --- | --- | --- |"
fi
for part in $parts; do
  case $part in
    memory) memory_after ;;
    groups | shards) "$part" ;;
    programs-*) programs "${part#*-}" ;;
    *) speed "$part" ;;
  esac
done
