# Shared by .ci/run and .ci/soak: the parts of the soak, the build, and how tests are run and counted.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
exec </dev/null
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
# No process runs long enough to gain from the JIT's profiles, or has cores to spare for the server garbage collector.
export DOTNET_TieredPGO=0 DOTNET_gcServer=0

# The parts of the soak. Each lists fragments of test names; the gate runs every test that matches none of them.
declare -A soak=(
  [planted]='Every_planted_bug_is_caught'
  [faults]='Promises_hold_under_faults_of A_planted_bug_is_found Random_faults'
  [seven-nodes]='SevenNodesTests'
  [kafka-shards]='Sharded_transactions_are_whole'
  [kafka-clients]='Platformatic_loses_nothing Groups_read_every_record_whoever_is_killed Librdkafka_sends_offsets'
  [kafka-migration]='MigrateFromKafkaTests'
  [regions]='Sites.RegionTests Sites.SiteDisasterTests'
  [transfers]='TransferKillTests'
  [scenarios]='ScenarioCoverageTests'
  [patroni]='PatroniTests'
  [kubernetes]='Tests.ControlPlane.'
  [backups]='Conformance.Tests.Backups.'
  [redis-programs]='Programs.ProgramTests Programs.SentinelClientTests'
  [dynamodb-clients]='DynamoDbClientTests'
  [s3-clients]='A_further_S3_client'
  [samples]='Quorate.Apps.Tests Clients.SampleTests'
  [installs]='InstallTests'
  [bench-scripts]='BenchScriptTests'
)
parts=$(printf '%s\n' "${!soak[@]}" seeds redis8 | sort | xargs) # These two run fresh seeds.

results="$(mktemp -d)"
chmod 755 "$results" # One test starts the binary as another user.
trap 'rm -rf "$results"' EXIT
native=artifacts/ci/quorate
times=()

# any FRAGMENT... and none FRAGMENT... print filters for "dotnet test".
any() { printf '|FullyQualifiedName~%s' "$@" | cut -c2-; }
none() { printf '&FullyQualifiedName!~%s' "$@" | cut -c2-; }

# step COMMAND... runs a command and records its failure, also from a background job.
step() {
  local began=$SECONDS
  "$@" && { echo "== $((SECONDS - began)) s: $*"; return 0; }
  echo "FAILED: $*" | tee -a "$results/failed-steps"
  return 1
}

# stage NAME [ARGUMENT...] calls the function of that name and records its time.
stage() {
  local began=$SECONDS
  echo "== stage: $*"
  "$@"
  local status=$?
  times+=("$*: $((SECONDS - began)) s")
  return $status
}

# Compilers fill large heaps, so they are faster if they collect garbage seldom.
compiling() { DOTNET_gcConcurrent=0 DOTNET_GCgen0size=0x10000000 "$@"; }

# install_and_compile [COMMAND] installs what the tests need beside the build, which needs none of it. The command runs
# in the background beside the native compiler, which leaves a core idle at times.
install_and_compile() {
  step .ci/install &
  local install=$! status=0
  step compiling dotnet build -warnaserror -v quiet || status=1
  if [ $status -eq 0 ] && [ $# -gt 0 ]; then step compiling "$@" & fi
  [ $status -ne 0 ] || step compiling eng/package.sh --only native --work artifacts/ci/work artifacts/ci || status=1
  wait $install
  return $status
}

# tests native|managed [ARGUMENT...] runs "dotnet test". Tests start thousands of servers, and the native binary is
# ready in a tenth of the time. A test that makes no progress for $hang_timeout ends its run.
tests() {
  local binary=
  if [ "$1" = native ]; then
    binary="$results/quorate"
    [ -e "$binary" ] || cp "$native" "$binary"
  fi
  shift
  TESTED_BINARY="$binary" dotnet test "$@" --no-build --logger trx --results-directory "${trx:-$results}" \
    --blame-hang-timeout "$hang_timeout" --blame-hang-dump-type none
}

# run_tests is the same, and records a failure that no test reports, such as a crash.
run_tests() {
  local began=$SECONDS
  tests "$@" || touch "$results/failed-run"
  echo "== $((SECONDS - began)) s: dotnet test ${*:2}" | cut -c1-200
}

# outcomes OUTCOME prints the names of the tests that ended so, without the arguments of theories.
outcomes() {
  grep -ho '<UnitTestResult [^>]*' "$results"/*.trx 2>/dev/null | grep " outcome=\"$1\"" |
    sed 's/.* testName="\([^"(]*\).*/\1/'
}

# Repeats the start of each failure's message, so that the end of a long log explains the result.
failure_messages() {
  grep -h -A 8 '<ErrorInfo>' "$results"/*.trx 2>/dev/null | grep -v '<ErrorInfo>' | cut -c1-300 | head -n 60
}

# Runs each failed test once more, alone. This only labels the failure: a test that fails sometimes may show a real bug.
label_failures() {
  local name binary
  for name in $(outcomes Failed | sort -u | head -n 10); do
    binary=native
    [[ $name != *MemoryLimit* ]] || binary=managed
    if trx="$results/again" tests $binary "tests/$(grep -oP '^Quorate(\.\w+)??\.Tests' <<<"$name")" \
      --filter "FullyQualifiedName=$name" >/dev/null 2>&1; then
      echo "FAILED, but passes alone: $name"
    else
      echo "FAILED, also alone: $name"
    fi
  done
}

# Prints the times and the last line, "N passed, N failed". Succeeds only if something passed and nothing failed.
finish() {
  local passed failed skipped=0 name
  echo "== the slowest tests, in hours:minutes:seconds"
  grep -ho '<UnitTestResult [^>]*' "$results"/*.trx 2>/dev/null |
    sed -n 's/.* testName="\([^"]*\)".* duration="\([0-9:]*\).*/\2 \1/p' | sort -r | head -n 10
  grep -ho 'Measured: [^<]*' "$results"/*.trx 2>/dev/null
  failure_messages
  label_failures
  passed=$({ outcomes Passed; cat "$results/passed-steps" 2>/dev/null; } | wc -l)
  failed=$(outcomes '\(Failed\|Error\|Timeout\|Aborted\)' | wc -l)
  [ "$failed" -eq 0 ] && [ -e "$results/failed-run" ] && failed=1
  for name in $(outcomes NotExecuted); do
    if grep -qxF "$name" .ci/allowed-skips; then
      skipped=$((skipped + 1))
    else
      echo "FAILED: $name was skipped, and .ci/allowed-skips does not name it"
      failed=$((failed + 1))
    fi
  done
  if [ -e "$results/failed-steps" ]; then
    cat "$results/failed-steps"
    failed=$((failed + $(wc -l <"$results/failed-steps")))
  fi
  [ "$passed" -eq 0 ] && [ "$failed" -eq 0 ] && failed=1
  printf '== %s\n' "${times[@]}" "in all: $SECONDS s"
  echo "$passed passed, $failed failed$([ $skipped -eq 0 ] || echo ", $skipped skipped")"
  [ "$failed" -eq 0 ]
}
