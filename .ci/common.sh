# Shared by .ci/run and .ci/soak: the parts of the soak, the build, and how tests are run and counted.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
exec </dev/null
export DOTNET_CLI_TELEMETRY_OPTOUT=1 ASPIRE_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
# No process runs long enough to gain from the JIT's profiles, or has cores to spare for the server garbage collector.
export DOTNET_TieredPGO=0 DOTNET_gcServer=0
# MSBuild's workers end with their build. Otherwise they would stay, and no step would count their CPU time.
export MSBUILDDISABLENODEREUSE=1

# The parts of the soak. Each lists fragments of test names; the gate runs every test that matches none of them.
declare -A soak=(
  [planted]='Every_planted_bug_is_caught'
  [faults]='Promises_hold_under_faults_of A_planted_bug_is_found Random_faults'
  [overload]='Faults.OverloadTests.'
  [routines]='Tests.Routines.'
  [ageing]='Full_keyspaces_serve_reads_for_a_month'
  [upgrades]='.Older_releases_ Members_are_upgraded_one_after_the_other'
  [large-data]='LargeDataTests'
  [heap]='HeapReserveTests'
  [rights]='RightsMatrixTests'
  [dev]='DevSoakTests'
  [testing-guide]='TestingGuideTests CarelessProjectTests A_thousand_resets'
  [growth]='GrowthDrillTests'
  [seven-nodes]='SevenNodesTests'
  [kafka-shards]='Sharded_transactions_are_whole'
  [kafka-clients]='Platformatic_loses_nothing Groups_read_every_record_whoever_is_killed Librdkafka_sends_offsets'
  [registry]='RegistryClientTests'
  [kafka-migration]='MigrateFromKafkaTests'
  [regions]='Sites.RegionTests Sites.SiteDisasterTests Sites.StandbyDrillTests'
  [transfers]='DotnetConsumerKillTests'
  [scenarios]='ScenarioCoverageTests'
  [sweeps]='.The_seeds_that_found_bugs_hold .Thirty_nodes_hold .The_safety_verdict_holds .An_old_region_that_serves
    .A_standby_region_that_spreads .A_narrow_scenario_strikes .Faults_strike_by_the_rows .No_replica_is_found_to_differ
    .A_snapshot_that_takes_long .Shards_split_by_themselves .Every_command_on_busy_keys_ends
    .A_snapshot_replaces_an_engine .EtcdWorkloadTests.Every_seed .All_workloads_progress .A_state_that_changed_silently
    .Members_become_ready_in_time .Whoever_dies_in_the_move .EtcdModelTests.It_ .Changed_responses_of_random_watches
    .A_keyspace_becomes_sharded_under .A_keyspace_with_one_shard_grows .Two_processes_give_equal_traces'
  [costs]='Tests.RequestCostTests. Tests.WriteAmplificationTests. Tests.GarbageTests. .Ten_times_the_load_keeps_most
    .A_long_schedule_has_no_costly_backup'
  [console]='Browser.Tests.ItemEdit Browser.Tests.Limits Browser.Tests.Live Browser.Tests.Objects Browser.Tests.Queues
    Browser.Tests.Shell Browser.Tests.Streams Browser.Tests.Tables Browser.Tests.Traces Browser.Tests.Transactions
    Browser.Tests.Workflow'
  [patroni]='PatroniTests'
  [kubernetes]='Tests.ControlPlane.'
  [backups]='Conformance.Tests.Backups.'
  [redis-programs]='Programs.ProgramTests Programs.ShardedProgramTests Programs.SentinelClientTests'
  [redis-workers]='RedisWorkerTests'
  [client-libraries]='ClientLibrarySoakTests'
  [stand-in]='StandInTests'
  [dynamodb-clients]='DynamoDbClientTests'
  [sqs-clients]='SqsClientTests'
  [sns]='SnsClientTests'
  [queue-backlog]='QueueBacklogTests'
  [queue-clients]='A_messaging_framework'
  [s3-clients]='A_further_S3_client'
  [samples]='Quorate.Apps.Tests Conformance.Tests.SampleTests.'
  [lessons]='.LessonTests.A_lesson_keeps_its_word Browser.Tests.LessonsTests.'
  [lab]='Browser.Tests.LabTests. .LabLoadTests. .PictureTests. .LabReplayTests.A_file_is_done_again
    .LabRunTests.Only_with_a_model .LabTests.Load_is_judged
    .LabTests.The_load_deletes .LabTests.A_leader_that_is_cut_off_steps_down .LabTests.What_was_done_to_nodes'
  [accessibility]='.AccessibilityTests.'
  [benchmarks]='Conformance.Tests.BenchTests.A_ Conformance.Tests.BenchTests.Keys_ .MicrobenchmarkTests. .CheckerSizeTests.
    .A_hundred_thousand_transactions .A_hundred_thousand_operations_are_checked'
  [installs]='InstallTests'
  [bench-scripts]='BenchScriptTests'
)
# ".ci/run --changed" also runs the tests of these parts, if a Tested item of their project names a changed file.
by_folder=(samples lessons lab accessibility console benchmarks)
# .ci/soak defines the six further parts.
parts=$(printf '%s\n' "${!soak[@]}" seeds redis8 rabbitmq portable wine cross-publish | sort | xargs)

results="$(mktemp -d)"
chmod 755 "$results" # One test starts the binary as another user.
trap 'rm -rf "$results"' EXIT
: >"$results/times"
native=artifacts/ci/quorate
built= installing=
compiler=quorate-$(pwd | cksum | cut -d' ' -f1)

# any FRAGMENT... and none FRAGMENT... print filters for "dotnet test".
any() { printf '|FullyQualifiedName~%s' "$@" | cut -c2-; }
none() { printf '&FullyQualifiedName!~%s' "$@" | cut -c2-; }

# fragments_of PART... prints the fragments of those parts of the soak, one on each line.
fragments_of() { local part; for part; do printf '%s\n' ${soak[$part]}; done; }

# The CPU seconds of the compiler server, which is no child of the builds that it serves.
compiler_seconds() { ps -o cputimes= -p "$(pgrep -f -- "-pipename:$compiler\$" | paste -sd,)" 2>/dev/null || echo 0; }

# timed NAME COMMAND... runs a command and prints its wall time and the CPU time of all its processes.
timed() (
  local name=$1 began=$SECONDS compiled=0 status
  shift
  [ -z "${SharedCompilationId:-}" ] || compiled=$(compiler_seconds)
  "$@"
  status=$?
  [ -z "${SharedCompilationId:-}" ] || compiled=$(($(compiler_seconds) - compiled))
  times >"$results/cpu-$BASHPID"
  local used=$results/cpu-$BASHPID
  awk -F '[ms ]+' -v wall=$((SECONDS - began)) -v cpu=$compiled -v name="$name" '{ cpu += 60 * ($1 + $3) + $2 + $4 }
    END { printf "== %5d s wall %5d s CPU  %s\n", wall, cpu, name }' "$used" | tee -a "$results/times"
  return $status
)

# step NAME COMMAND... is the same, and records a failure, also from a background job.
step() { timed "$@" || { echo "FAILED: $1" | tee -a "$results/failed-steps"; return 1; }; }

# stage NAME [ARGUMENT...] calls the function of that name. It repeats the times so far, because CI shows only the end
# of a run that it has stopped.
stage() {
  cat "$results/times"
  echo "== stage: $*, after $SECONDS s"
  local began=$SECONDS status
  "$@"
  status=$?
  printf '== %5d s wall              the stage %s\n' $((SECONDS - began)) "$*" >>"$results/times"
  return $status
}

# idly COMMAND... runs a command only while no other process needs a core. It suits work that never reads a clock.
idly() (chrt --idle --pid 0 $BASHPID; hang_timeout=30m "$@")

# Compilers fill large heaps, so they are faster if they collect garbage seldom.
large_heap() { DOTNET_gcConcurrent=0 DOTNET_GCgen0size=0x10000000 "$@"; }

# compile NAME COMMAND... is a step that uses the C# compiler. One server compiles for all such steps of a clone.
compile() { SharedCompilationId=$compiler large_heap step "$@"; }

# The sources of the product, as arguments for git.
product=('Directory.*' global.json eng/package.sh src ':!*.md')

hash_sources() {
  {
    dotnet --version
    git ls-files -zco --exclude-standard "${product[@]}" | xargs -0 sha256sum
  } 2>&1 | sha256sum | cut -c1-32
}

analyzed_build() {
  dotnet build eng/StyleRules -warnaserror -v quiet -p:Analyze=true &&
    dotnet build -warnaserror -v quiet "-p:StyleRules=$PWD/eng/StyleRules/bin/Debug/net11.0/StyleRules.dll"
}

# begin_install_and_compile [--soak] installs what the tests need beside the build, which needs none of it. It returns
# after the build, and sets $installing to the installation's job and $built to the hash of what it compiled.
begin_install_and_compile() {
  built=$(hash_sources)
  step "install the tests' programs" .ci/install "$@" &
  installing=$!
  compile "build with the analyzers" analyzed_build || return
  [ "$built" = "$(hash_sources)" ] || built=
}

install_and_compile() {
  begin_install_and_compile "$@"
  local status=$?
  wait
  return $status
}

# Makes the native binary from the last build. The user's cache keeps the last three, by a hash of their sources.
native_binary() {
  local cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/quorate/native
  mkdir -p "$cache" artifacts/ci
  rm -f "$native"
  if [ -n "$built" ] && [ -e "$cache/$built" ]; then
    echo "The native binary of these sources is in $cache."
    touch "$cache/$built" && cp "$cache/$built" "$native"
    return
  fi
  large_heap eng/package.sh --only native --built artifacts/ci || return
  [ -n "$built" ] || return 0
  cp "$native" "$cache/$built.$$" && mv "$cache/$built.$$" "$cache/$built"
  ls -td "$cache"/* | tail -n +4 | xargs -r -d '\n' rm
}

# tests native|managed [ARGUMENT...] runs "dotnet test". Tests start thousands of servers, and the native binary is
# ready in a tenth of the time. A test that makes no progress for $hang_timeout ends its run.
tests() {
  local binary= folder
  if [ "$1" = native ]; then
    binary="$results/quorate"
    [ -e "$binary" ] || cp "$native" "$binary"
  fi
  shift
  # The runner names its file after the second in which it ends, so runs beside each other need folders of their own.
  folder=$(mktemp -d "$results/${trx:-tests}-XXXXXX")
  TESTED_BINARY="$binary" TESTED_CPU_TIMES="$folder" dotnet test "$@" --no-build --logger trx --results-directory "$folder" \
    --blame-hang-timeout "$hang_timeout" --blame-hang-dump-type none
}

# run_tests NAME native|managed [ARGUMENT...] is such a step. It records a failure that no test reports, such as a crash.
run_tests() { timed "$1" tests "${@:2}" || touch "$results/failed-run"; }

# assembly NAME prints the path of the tests' assembly. "dotnet test" starts faster with it than with its project.
assembly() { echo "tests/$1/bin/Debug/net11.0/$1.dll"; }

all_results() { grep -ho '<UnitTestResult [^>]*' "$results/${trx:-tests}"-*/*.trx 2>/dev/null; }

# outcomes OUTCOME prints the names of the tests that ended so, without the arguments of theories.
outcomes() { all_results | grep " outcome=\"$1\"" | sed 's/.* testName="\([^"(]*\).*/\1/'; }

# Prints the CPU seconds of each test class, its seconds of wall time, and its name. RecordsCpuTimeAttribute measures.
class_times() {
  {
    cat "$results"/tests-*/*.cpu 2>/dev/null | awk '{ print $2, $1, 0 }'
    all_results | sed -n 's/.* testName="\([^"(]*\)\.[^."(]*[("].* duration="\([0-9:.]*\)".*/\1:\2/p' |
      awk -F: '{ print $1, 0, 3600 * $2 + 60 * $3 + $4 }'
  } | awk '{ cpu[$1] += $2; wall[$1] += $3 } END { for (name in cpu) printf "%.0f %.0f %s\n", cpu[name], wall[name], name }' |
    LC_ALL=C sort -k3
}

# Prints the times of all steps and stages, and their sum.
step_times() {
  awk -v wall=$SECONDS '{ print } $7 == "CPU" { cpu += $5 } END { printf "== %5d s wall %5d s CPU  in all\n", wall, cpu }' \
    "$results/times"
}

# Repeats the start of each failure's message, so that the end of a long log explains the result.
failure_messages() {
  grep -h -A 8 '<ErrorInfo>' "$results"/tests-*/*.trx 2>/dev/null | grep -v '<ErrorInfo>' | cut -c1-300 | head -n 60
}

# Runs each failed test once more, alone. This only labels the failure: a test that fails sometimes may show a real bug.
# The search for the planted bugs is deterministic and takes too long for that.
label_failures() {
  local name binary
  for name in $(outcomes Failed | grep -vF "${soak[planted]}" | sort -u | head -n 10); do
    binary=managed
    [[ $name == *MemoryLimit* || ! -e $results/quorate ]] || binary=native
    if trx=again tests $binary "$(assembly "$(grep -oP '^Quorate\.\w+\.Tests' <<<"$name")")" \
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
  all_results | sed -n 's/.* testName="\([^"]*\)".* duration="\([0-9:]*\).*/\2 \1/p' | sort -r | head -n 10
  echo "== the costliest test classes, in seconds of CPU and wall time"
  class_times | sort -rn | head -n 10
  grep -ho 'Measured: [^<]*' "$results"/tests-*/*.trx 2>/dev/null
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
  [ "$passed" -eq 0 ] && [ "$failed" -eq 0 ] && [ -z "${may_run_nothing:-}" ] && failed=1
  step_times
  echo "$passed passed, $failed failed$([ $skipped -eq 0 ] || echo ", $skipped skipped")"
  [ "$failed" -eq 0 ]
}
