# The checks that no test falls between the gate's filters, its lanes and the soak.

# Writes the full name of every test method to $results/all-tests.
list_tests() {
  local project
  [ ! -e "$results/all-tests" ] || return 0
  for project in $(ls -d tests/*.Tests/*.csproj | cut -d/ -f2); do
    dotnet "$(assembly "$project")" -noLogo -noColor -list methods | grep '^Quorate\.' ||
      { echo "$project lists no tests." >&2; return 1; }
  done >"$results/listed"
  sort -u "$results/listed" >"$results/all-tests"
}

# Prints the tests that no part of the soak selects. Like the runner's filters, the comparison ignores case.
gate_tests() { grep -viFf <(printf '%s\n' ${soak[*]}) "$results/all-tests"; }

# expect_none MESSAGE fails if its input has a line, and prints each line with the message.
expect_none() { awk -v message="$1" '{ print message ": " $0 } END { exit NR > 0 }'; }

check_class_times() {
  list_tests || return
  comm -3 <(gate_tests | grep -E "^$in_lanes" | sed 's/\.[^.]*$//' | sort -u) \
    <(cut -d' ' -f3 .ci/class-times | grep -E "^$in_lanes" | sort) |
    expect_none ".ci/class-times lacks this class, or has it although the gate does not run it"
}

check_soak_parts() {
  local fragment
  list_tests || return
  for fragment in ${soak[*]}; do grep -qiF "$fragment" "$results/all-tests" || echo "$fragment"; done |
    expect_none "This fragment of the soak matches no test"
}

check_all_tests_ran() {
  list_tests || return
  sed -n 's/.*<TestMethod .* className="\([^"]*\)" name="\([^"]*\)".*/\1.\2/p' "$results"/tests-*/*.trx | sort -u |
    comm -13 - <(gate_tests) | expect_none "Neither the gate nor the soak runs this test"
}

# A Tested item names one fragment, which must select the test in its own project.
check_tested_items() {
  local project
  list_tests || return
  for project in tests/*.Tests/*.csproj; do
    grep -iFf <(fragments_of "${by_folder[@]}") "$results/all-tests" | grep -F "$(basename "$project" .csproj)." |
      grep -viFf <(sed -n 's/.*<Tested .* Tests="\([^"]*\)".*/\1/p' "$project") || true
  done | expect_none "No Tested item lets .ci/run --changed select this test"
}

# Prints each test that the gate leaves out, after the part of the soak that runs it.
soak_census() {
  local part
  list_tests || return
  for part in "${!soak[@]}"; do
    grep -iFf <(fragments_of "$part") "$results/all-tests" | sed "s/^/$part /"
  done | LC_ALL=C sort
}
