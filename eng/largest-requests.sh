#!/usr/bin/env bash
# Sends the largest requests of every protocol to one node with a limit of memory, alone and from many clients at once,
# beside a small etcd put and get every 20 ms. The Redis and Kafka requests are in eng/load/largest.py.
# Fails if the server ends, if a small request waits for more than a second, or if a request fails without saying which limit it met.
# Needs curl, kcat, python3, the .NET SDK.
#   eng/largest-requests.sh [keys: 1000000] [memory, MiB: 512] [clients: 16] [only requests that match this: all]
# LIMIT=container (the default for root): files that the system keeps in memory count, too, as in a container with that limit. LIMIT=process: only the process' own.
# PATIENCE (60) is how many seconds a large request may take.
set -euo pipefail
cd "$(dirname "$0")/.."
keys=${1:-1000000} memory_limit=$((${2:-512} << 20)) clients=${3:-16} only=${4:-.}
limit=${LIMIT:-$([ "$(id -u)" = 0 ] && echo container || echo process)}
most_wait=1 # Seconds.
. eng/bench-lib.sh
url="http://127.0.0.1:$port"
server_command=start
BENCH_QUORATE_FLAGS="${BENCH_QUORATE_FLAGS:-}
  --redis-listen 127.0.0.1:$((port + 1)) --kafka-listen 127.0.0.1:$((port + 2))
  --keyspace-listen second=redis://127.0.0.1:$((port + 3))"

# A Redis collection has a quarter as many members as etcd has keys, because 16 clients rewrite it one after the other.
# The clients run at a low priority: 50 of them on two cores would starve both the server and the probes.
others() { nice -n 15 python3 -B eng/load/largest.py $((port + 1)) $((port + 2)) "${MEMBERS:-$((keys / 4))}" "$@"; }

# Requests as protobuf, a file for each, and the list of them: name | RPC | file.
python3 - "$work" <<'PYTHON'
import sys

def number(n):
    out = b""
    while n > 127: out, n = out + bytes([n & 127 | 128]), n >> 7
    return out + bytes([n])

def message(*fields):  # (field, value): a number, or bytes, which a message is, too.
    return b"".join(number(f << 3) + number(v) if isinstance(v, int) else number(f << 3 | 2) + number(len(v)) + v for f, v in fields)

work = sys.argv[1]
every = [(1, b"\0"), (2, b"\0")]
LIMIT, ORDER, TARGET, KEYS_ONLY, COUNT_ONLY, DESCENDING = 3, 5, 6, 8, 9, 2
big = (1, b"~big")
small = message((1, b"~small"), (2, b"v"))
large = message(big, (2, b"x" * 1_400_000), (4, 1))
in_range = lambda *query: (1, message(*query))
txn = lambda compares, *operations: message(*[(1, c) for c in compares], *[(2, message(o)) for o in operations])
a_put = (2, small)
part = every + [(LIMIT, 100_000)]
requests = [
    ("count of all keys", "KV/Range", message(*every, (COUNT_ONLY, 1))),
    ("all keys", "KV/Range", message(*every)),
    ("all keys, as a stream", "KV/RangeStream", message(*every)),
    ("the newest key (sorted, limit 1)", "KV/Range", message(*every, (LIMIT, 1), (ORDER, DESCENDING), (TARGET, 3))),
    ("all keys, sorted by value", "KV/Range", message(*every, (ORDER, DESCENDING), (TARGET, 4))),
    ("a value of 1.4 MB", "KV/Range", message(big)),
    ("transaction: 128 gets of 1.4 MB", "KV/Txn", txn([], *[in_range(big)] * 128)),
    ("transaction: 128 ranges of 100,000 keys", "KV/Txn", txn([], *[in_range(*part)] * 128)),
    ("transaction: 128 conditions over all keys", "KV/Txn", txn([message((1, 1), (2, 0), (3, b"\0"), (64, b"\0"))] * 128, in_range(big))),
    ("leases", "Lease/LeaseLeases", b""),
    ("a lease's keys", "Lease/LeaseTimeToLive", message((1, 7), (2, 1))),
    ("hash of history", "Maintenance/HashKV", b""),
    ("hash of everything", "Maintenance/Hash", b""),
    ("snapshot", "Maintenance/Snapshot", b""),
    ("watch from the first revision on", "Watch/Watch", message((1, message(*every, (3, 1), (6, 1))))),
    ("put of 1.4 MB, with the one before", "KV/Put", large),
    ("transaction: put, 127 gets of 1.4 MB", "KV/Txn", txn([], a_put, *[in_range(big)] * 127)),
    ("transaction: put, 59 ranges of 100,000 keys", "KV/Txn", txn([], a_put, *[in_range(*part)] * 59)),
    ("transaction: 128 puts", "KV/Txn", txn([], *[(2, message((1, b"~%d" % i), (2, b"x" * 11_000))) for i in range(128)])),
    ("delete of all keys, with what they were", "KV/DeleteRange", message(*every, (3, 1))),
    ("delete of all keys", "KV/DeleteRange", message(*every)),
    ("compaction", "KV/Compact", message((1, 2))),
    ("defragmentation", "Maintenance/Defragment", b""),
]
files = {"large": large, "lease": message((1, 3600), (2, 7))}
for i in range(100): files[f"attach{i}"] = txn([], *[(2, message((1, b"~lease %d %d" % (i, k)), (2, b"v"), (3, 7))) for k in range(128)])
for i, (name, rpc, body) in enumerate(requests): files[f"request{i}"] = body
for name, body in files.items(): open(f"{work}/{name}.bin", "wb").write(b"\0" + len(body).to_bytes(4, "big") + body)
open(f"{work}/half.json", "w").write('{"key":"fg==","value":"%s"}' % ("eHh4" * 166_000))
open(f"{work}/requests", "w").writelines(f"{name}|{rpc}|request{i}.bin\n" for i, (name, rpc, body) in enumerate(requests))
PYTHON

# call RPC BODY OPTION...: a call of gRPC.
call() {
  curl -sS --http2-prior-knowledge -H 'content-type: application/grpc' -H 'te: trailers' -o /dev/null --data-binary "@$work/$2" "${@:3}" "$url/etcdserverpb.$1"
}

# Fills what is missing of the keys: the requests before may have deleted them.
fill() {
  quorate bench put --distribution sequential --keys "$keys" --key-size 16 --value-size 16 --total "$keys" --warm-up 0 --clients 256 --connections 4 --endpoints "$url" >/dev/null
  call KV/Put large.bin
  call Lease/LeaseGrant lease.bin
  local i
  for ((i = 0; i < 100; i++)); do call KV/Txn "attach$i.bin"; done
  curl -sS -o /dev/null -d '{"TTL":3600}' "$url/v3/lease/grant#[1-1000]"
}

# probe PATH JSON OUTPUT: a small request every 20 ms on one connection, until it is killed; writes the seconds of each.
probe() {
  exec curl -s --rate 50/s -o /dev/null -d "$2" -w '%{stderr}%{time_total}\n' "$url$probed$1#[1-1000000]" 2>"$3"
}

# How many seconds a request may take. A watch is never over: what counts is that it goes on.
patience_for() { if [[ $1 = Watch/* ]]; then echo 10; else echo "${PATIENCE:-60}"; fi; }

# request RPC BODY OUTPUT: one large request; writes "status|seconds|message".
request() {
  local seconds status message
  seconds=$(call "$1" "$2" -m "$(patience_for "$1")" -D "$3.headers" -w '%{time_total}' 2>"$3.error") || true
  status=$(tr -d '\r' <"$3.headers" | awk 'tolower($1) == "grpc-status:" {s = $2} END {print s}')
  message=$(tr -d '\r' <"$3.headers" | awk 'tolower($1) == "grpc-message:" {$1 = ""; m = $0} END {print m}')
  echo "${status:-none}|${seconds:-0}|$message" >"$3"
}

# longest FILE: of the times that a probe wrote.
longest() { sort -g "$1" | tail -n 1; }

failures=()
server=
starts=0
start() {
  starts=$((starts + 1))
  start_node quorate "data-$starts" "$port" $((port + 10)) 0 "n0=http://127.0.0.1:$((port + 10))"
  server=${pids[-1]}
  wait_ready "$url" 60 >/dev/null
  wait_for_log "data-$starts" event=ready
  quorate keyspace create other --endpoints "$url" >/dev/null
  quorate keyspace create second --kind redis --endpoints "$url" >/dev/null
}

# call_etcd CLIENTS RPC BODY: prints the outcomes, as "judge" does.
call_etcd() {
  local i
  for ((i = 0; i < $1; i++)); do request "$2" "$3" "$work/outcome$i" & done
  wait
  for ((i = 0; i < $1; i++)); do cat "$work/outcome$i"; done | judge "$2"
}

# call_keyspaces CLIENTS: the same for puts that almost fill a memtable in each of 40 keyspaces.
call_keyspaces() {
  local i began=$SECONDS
  for ((i = 0; i < $1; i++)); do
    curl -s -o /dev/null -d "@$work/half.json" -w '%{http_code}\n' \
      "$url/keyspaces/many[1-40]/v3/kv/put#[1-$(((30 + $1) / $1))]" >"$work/outcome$i" &
  done
  wait
  for ((i = 0; i < $1; i++)); do
    echo "$(grep -vc ^200 "$work/outcome$i")|$((SECONDS - began))| puts failed"
  done | judge KV/Put
}

# call_others CLIENTS NAME: the same for a Redis or Kafka request.
call_others() { others run "$2" "$1"; }

# run CLIENTS CALL ARGUMENT...: sets $outcome, $put and $get (seconds of the longest wait).
run() {
  local probes=()
  probe /v3/kv/put '{"key":"fnNtYWxs","value":"dg=="}' "$work/puts" &
  probes+=($!)
  probe /v3/kv/range '{"key":"fnNtYWxs"}' "$work/gets" &
  probes+=($!)
  sleep 0.5
  outcome=$("$2" "$1" "${@:3}")
  sleep 0.5
  kill "${probes[@]}" 2>/dev/null || true
  wait "${probes[@]}" 2>/dev/null || true
  put=$(longest "$work/puts") get=$(longest "$work/gets")
}

# judge RPC: outcomes of requests in words; the last line is what is wrong with them.
judge() {
  python3 -c '
import collections, sys
names = {"0": "ok", "8": "refused", "none": "no answer"}
rows = [line.rstrip("\n").split("|", 2) for line in sys.stdin]
goes_on = lambda r: r[0] == "none" and float(r[1]) > float(sys.argv[1]) - 0.1  # It was given up by the client, and served until then.
wrong = {r[0] + r[2] for r in rows if not (r[0] == "0" or goes_on(r) or (r[0] == "8" and ("bytes" in r[2] or "max" in r[2] or "space" in r[2])) or r[0] == "11")}
counts = collections.Counter("goes on" if goes_on(r) else names.get(r[0], "status " + r[0]) for r in rows)
print(", ".join(f"{n} {what}" if len(rows) > 1 else what for what, n in counts.items()) + f", {max(float(r[1]) for r in rows):.1f} s")
print("; ".join(sorted(wrong)))' "$(patience_for "$1")"
}

check() { # NAME CLIENTS
  local wrong
  wrong=$(tail -n +2 <<<"$outcome")
  outcome=$(head -n 1 <<<"$outcome")
  [ -z "$wrong" ] || failures+=("$1, $2 at once: $wrong")
  if awk -v a="${put:-99}" -v b="${get:-99}" -v most="$most_wait" 'BEGIN {exit !(a > most || b > most)}'; then
    failures+=("$1, $2 at once: a small put waited for ${put:-?} s, a small get for ${get:-?} s")
  fi
}

# table_row NAME CALL ARGUMENT...: both runs, and what became of the server.
table_row() {
  local count row="| $1"
  for count in 1 "$clients"; do
    run "$count" "${@:2}"
    check "$1" "$count"
    row+=" | $outcome | $(awk -v a="$put" -v b="$get" 'BEGIN {printf "%d, %d", a * 1000, b * 1000}')"
    if ! kill -0 "$server" 2>/dev/null || grep -q event=fatal "$work/data-$starts.log"; then
      ((count > 1)) || row+=" | | "
      echo "$row | | has ended |"
      failures+=("$1, $count at once: the server has ended: $(tail -n 1 "$work/data-$starts.log" | cut -c1-200)")
      return 1
    fi
  done
  echo "$row | $(memory "$server" | cut -d' ' -f1) | alive |"
}

# is_filled: the server has the data for the next rows. Each protocol is filled only if one of its rows is wanted.
is_filled=
restart() {
  stop_servers KILL
  start
  is_filled=
}

start
echo "$keys keys, $((memory_limit >> 20)) MiB for the $limit, $clients clients at once."
echo
echo "| request | alone | longest put, get, ms | $clients at once | longest put, get, ms | MiB resident | server |"
echo "| --- | --- | --- | --- | --- | --- | --- |"
while IFS='|' read -r name rpc body <&3; do
  [[ $name =~ $only ]] || continue
  [ -n "$is_filled" ] || { fill; is_filled=yes; }
  # Small requests go to the same keyspace, except that a delete of all keys makes the requests of its keyspace wait.
  probed=$([ "$name" != "delete of all keys" ] || echo /keyspaces/other)
  table_row "$name" call_etcd "$rpc" "$body" || restart
  case $name in delete*) is_filled= ;; esac
done 3<"$work/requests"

is_filled= probed= name="puts of 500 KB into 40 keyspaces"
if [[ $name =~ $only ]]; then
  for i in {1..40}; do quorate keyspace create "many$i" --endpoints "$url" >/dev/null; done
  table_row "$name" call_keyspaces || restart
fi

while read -r name <&3; do
  [[ $name =~ $only ]] || continue
  [ -n "$is_filled" ] || { others fill; is_filled=yes; }
  table_row "$name" call_others "$name" || restart
done 3< <(others list)

echo
if ((${#failures[@]} > 0)); then
  printf '%s\n' "${failures[@]}" >&2
  grep -h level=error "$work"/data-*.log | cut -c1-400 >&2 || true
  exit 1
fi
echo "Nothing ended, and no small request waited for more than $most_wait s."
