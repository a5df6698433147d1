#!/usr/bin/env bash
# Tries the build for Windows in Wine: the tests of its files; a node that is killed after 100 writes, starts anew as a service and must have them all; three nodes whose leader is killed.
# Then doctor, dev with all its protocols, and test clusters. It takes the assemblies of the last "dotnet build".
# Needs Debian's wine and wine64, curl and redis-cli. Wine keeps the files on Linux, so this does not show what a machine with Windows has on its disk after a power cut.
# usage: eng/try-windows.sh [--work FOLDER]
#   --work  keeps the Windows programs in that folder, and uses those that are there; default: nothing is kept
set -euo pipefail

work=
if [ "${1:-}" = --work ] && [ $# -eq 2 ]; then work=$2; elif [ $# -gt 0 ]; then sed -n '2,/^set/{/^set/!s/^# \{0,1\}//p}' "$0" >&2; exit 2; fi
scratch=$(mktemp -d)
work=$(mkdir -p "${work:=$scratch/build}" && realpath "$work")
export WINEPREFIX="$scratch/wine" WINEDEBUG=-all WINEDLLOVERRIDES=mshtml= DISPLAY=
export DOTNET_EnableWriteXorExecute=0 # Wine 8 lacks what the runtime protects its code with.
trap 'wineserver -k 2>/dev/null || true; kill $(jobs -p) 2>/dev/null || true; rm -rf "$scratch"' EXIT
cd "$(dirname "$0")/.."

[ -d "$work/win-x64" ] ||
  eng/cross-publish.sh "$work" win-x64 win-x64:tests/Quorate.Server.Tests win-x64:tests/Quorate.Embedding.Tests
quorate=$work/win-x64/Quorate/quorate.exe
tests() { timeout 600 wine "$work/win-x64/$1/$1.exe" -noColor "${@:2}"; }

WINEDLLOVERRIDES='mscoree,mshtml=' wineboot --init >/dev/null 2>&1 # Without its offer to install another .NET.
wine reg add 'HKCU\Software\Wine' /v Version /d win10 /f >/dev/null
wine reg add 'HKLM\System\CurrentControlSet\Control\Session Manager\Environment' /v DOTNET_EnableWriteXorExecute /d 0 /f >/dev/null # For services.
wineserver -w
sleep infinity | wine cmd >/dev/null & # Services end with the last program of a user.

# start LOG ARGUMENTS: a server in the background, as $!
start() { wine "$quorate" start "${@:2}" 2>>"$1" & }
end() { kill -9 "$1"; wait "$1" 2>/dev/null || true; }
# said LOG EVENT: waits until a server has written it there.
said() {
  for _ in $(seq 300); do
    if grep -q "event=$2" "$1" 2>/dev/null; then return; fi
    sleep 0.2
  done
  tail "$1" >&2
  return 1
}
# served LOG: waits until a server serves, and tells where.
served() { said "$1" ready && sed -n 's/.*event=ready.*client-urls=\([^ ]*\).*/\1/p' "$1" | tail -n 1; }
call() { curl -sSf -m 10 "$1/v3/$2" -d "$3"; }
text() { printf '%s' "$1" | base64; }
# write URL FROM TO: keys of these numbers.
write() { for i in $(seq "$2" "$3"); do call "$1" kv/put "{\"key\":\"$(text "key$i")\",\"value\":\"$(text "$i")\"}" >/dev/null; done; }
# has URL COUNT: so many keys are there.
has() { call "$1" kv/range "{\"key\":\"$(text key)\",\"range_end\":\"$(text kez)\",\"count_only\":true}" | tee "$scratch/answer"; echo; grep -q "\"count\":\"$2\"" "$scratch/answer"; }

echo "== the tests of files, but for two: Wine keeps the name of an open file until it is closed, and NTFS does not"
files=Quorate.Server.Tests.Node.RealFileSystemTests
# The test of file modes skips itself on Windows. After its exception, Wine 8 calls an outdated handler and hangs.
tests Quorate.Server.Tests -class $files -class Quorate.Server.Tests.Node.DataDirectoryLockTests \
  -method- "$files.Only_the_owner_can_read_*" \
  -method- $files.A_hard_link_and_an_open_handle_outlive_the_first_name -method- $files.A_file_takes_the_name_of_one_that_is_open

echo "== 100 writes, and a kill"
one=(--data-dir 'C:\one' --listen-client-urls http://127.0.0.1:0 --listen-peer-urls http://127.0.0.1:0)
start "$scratch/log" "${one[@]}"
write "$(served "$scratch/log")" 1 100
end $!

echo "== the same node as a service"
log="$scratch/service.log"
wine sc create quorate binPath= "\"$(winepath -w "$quorate")\" start ${one[*]} --service-log \"$(winepath -w "$log")\"" >/dev/null
wine net start quorate
has "$(served "$log")" 100
wine net stop quorate
said "$log" stopped # Wine does not wait for it.

echo "== three nodes, 100 writes, and a kill of the one that leads"
port=$((20000 + RANDOM % 10000))
members=$(for i in 0 1 2; do printf 'n%d=http://127.0.0.1:%d,' $i $((port + i)); done)
member() { start "$scratch/n$1.log" --name "n$1" --data-dir "C:\\n$1" --listen-peer-urls "http://127.0.0.1:$((port + $1))" --listen-client-urls "http://127.0.0.1:$((port + 3 + $1))" --initial-cluster "${members%,}"; }
nodes=()
for i in 0 1 2; do member $i; nodes+=($!); done
for i in 0 1 2; do urls[i]=$(served "$scratch/n$i.log"); done
write "${urls[0]}" 1 100
for leader in 0 1 2; do
  status=$(call "${urls[leader]}" maintenance/status '{}')
  if [ "$(sed 's/.*"member_id":"\([0-9]*\)".*/\1/' <<<"$status")" = "$(sed 's/.*"leader":"\([0-9]*\)".*/\1/' <<<"$status")" ]; then break; fi
done
end "${nodes[leader]}"
write "${urls[(leader + 1) % 3]}" 101 200
rm "$scratch/n$leader.log"
member $leader
nodes[leader]=$!
has "$(served "$scratch/n$leader.log")" 200
for node in "${nodes[@]}"; do end "$node"; done

echo "== doctor"
{ wine "$quorate" doctor --data-dir 'C:\doctor' || true; } | grep '^ok  *system-calls'

echo "== dev: a write in five protocols, and a kill of the leader"
mkfifo "$scratch/input"
wine "$quorate" dev --no-keys --stop-with-stdin --data-dir 'C:\dev' --port-offset $((100 + RANDOM % 1000)) \
  <"$scratch/input" >"$scratch/dev.log" 2>&1 &
dev=$!
exec 3>"$scratch/input"
for _ in $(seq 600); do grep -q Ctrl-C "$scratch/dev.log" && break || sleep 0.2; done
link=$(grep -o 'http://localhost:[0-9]*/login?t=[0-9a-zA-Z]*' "$scratch/dev.log") || { cat "$scratch/dev.log"; exit 1; }
# at MEMBER PROTOCOL: the address of that port.
at() { echo "127.0.0.1:$(grep -o "\"$2\":[0-9]*" "$WINEPREFIX/drive_c/dev/dev.json" | sed -n "$1s/.*://p")"; }
http() { curl -sSf -m 60 --retry 10 --retry-all-errors "$@"; }
write "http://$(at 1 client)" 1 10
redis-cli -u "redis://$(at 1 redis)" set greeting hello
echo hello | wine "$quorate" stream produce events --endpoints "$(at 1 kafka)"
http -X PUT "http://$(at 1 s3)/bucket"
http -X PUT "http://$(at 1 s3)/bucket/greeting" -H 'Content-Type: text/plain' -d hello
http "http://$(at 1 amqp)/" -d 'Action=CreateQueue&QueueName=jobs' >/dev/null
http "${link%/login*}/api/lab/do" -H "Authorization: Bearer ${link#*t=}" -H "Origin: ${link%/login*}" \
  -H 'X-Quorate: 1' -H 'Content-Type: application/json' -d '{"do":"kill","node":"leader"}'
echo
for alive in 1 2 3; do curl -sf -m 10 "http://$(at $alive client)/version" >/dev/null && break; done
http "http://$(at $alive s3)/bucket/greeting" | grep hello
http "http://$(at $alive amqp)/" -d 'Action=ListQueues' | grep -o /jobs
wine "$quorate" stream consume events --from-beginning --until-end --endpoints "$(at $alive kafka)" | grep hello
redis-cli -u "redis://$(at $alive redis)" get greeting | grep hello
write "http://$(at $alive client)" 11 20
has "http://$(at $alive client)" 20
exec 3>&-
wait $dev

echo "== test clusters"
tests Quorate.Embedding.Tests -method '*.Writes_go_on_without_a_leader_that_is_cut_off' \
  -method '*.Killed_nodes_come_back_with_their_data'
echo "all passed"
