# ".ci/run --changed [COMMIT]": a quick answer while you work. A change still needs the whole gate before it lands.
# The change is what differs from COMMIT, committed or not. The default is the last commit that the upstream branch has.
# .ci/select chooses the tests. A project does not run again while its selection, assemblies and data stay the same.
[ $# -le 2 ] || { echo "usage: .ci/run --changed [COMMIT]" >&2; exit 2; }
base=${2:-$(git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)}
git rev-parse --quiet --verify "$base^{commit}" >/dev/null || { echo "There is no commit '$base'." >&2; exit 2; }
passes=artifacts/ci/passes
not_soak=$(none $(fragments_of "${!soak[@]}" | grep -vxFf <(fragments_of "${by_folder[@]}")))

mapfile -d '' paths < <(git diff -z --name-only --no-renames "$base" --; git ls-files -z --others --exclude-standard)
.ci/select "${paths[@]}" >"$results/selected" || exit
declare -A filters=()
while read -r project filter; do filters[$project]+="|($filter)"; done <"$results/selected"

# Builds without the analyzers, as "dotnet test" does. The next "dotnet build" runs them.
quick_build() {
  local project
  { echo '<Solution>'; for project; do echo "<Project Path=\"$PWD/tests/$project/$project.csproj\" />"; done; echo '</Solution>'; } \
    >"$results/changed.slnx"
  compile "build without the analyzers" dotnet build "$results/changed.slnx" -warnaserror -v quiet \
    -p:Precompile=false -p:ShouldUnsetParentConfigurationAndPlatform=false
}

# inputs PROJECT prints a hash of the project's filter, its assemblies, and the files that its tests may read.
# Only the house rules read sources.
inputs() {
  local unread=(':!src/*.cs' ':!tests/*.cs')
  [[ "$1 ${filters[$1]}" != *.House.* ]] || unread=()
  {
    echo "$1 ${filters[$1]}"
    env | grep -E '^(QUORATE|TESTED|REDIS)_' | sort
    { find "tests/$1/bin/Debug" -name '*.dll' -print0; git ls-files -zco --exclude-standard . "${unread[@]}"; } |
      sort -z | xargs -0 sha256sum
  } 2>&1 | sha256sum | cut -c1-32
}

# run_selected PROJECT records a pass only if no test was skipped for a missing tool.
run_selected() {
  local hash
  hash=$(inputs "$1")
  if [ -e "$passes/$hash" ]; then
    echo "== $1 has passed with these assemblies and data"
  elif ! trx=tests-$1 timed "$1" tests managed "$(assembly "$1")" --filter "(${filters[$1]#|})&$not_soak"; then
    touch "$results/failed-run"
  elif ! trx=tests-$1 outcomes NotExecuted | grep -vxFf .ci/allowed-skips >/dev/null; then
    touch "$passes/$hash"
  fi
}

echo "== selected: ${!filters[*]}"
mkdir -p "$passes"
[[ ${filters[*]} != *.Clients.* ]] || step "install the clients' tools" tests/clients/install.sh
[[ ${filters[*]} != *.PluginTests* ]] ||
  step "install the test runners" sh -c 'tests/clients/install.sh && tests/testing-guide/install.sh'
if [ ${#filters[@]} -eq 0 ] || quick_build "${!filters[@]}"; then
  for project in "${!filters[@]}"; do run_selected "$project"; done
fi
may_run_nothing=yes finish
exit
