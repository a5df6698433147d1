# ".ci/run --changed [COMMIT]": a quick answer while you work. A change still needs the whole gate before it lands.
# The change is what differs from COMMIT, committed or not. The default is the last commit that the upstream branch has.
# If it touches only kinds, the Python and TypeScript clients and pages of the manual, this file runs their tests and
# exits. Otherwise the whole gate runs.
[ $# -le 2 ] || { echo "usage: .ci/run --changed [COMMIT]" >&2; exit 2; }
base=${2:-$(git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)}
git rev-parse --quiet --verify "$base^{commit}" >/dev/null || { echo "There is no commit '$base'." >&2; exit 2; }

# kind_of PATH prints the kind that a file belongs to, or fails if the file is shared.
kind_of() {
  [[ $1 =~ ^(src/Kinds/|tests/Quorate\.Tests/|tests/Quorate\.Conformance\.Tests/|tests/Quorate\.)([A-Za-z0-9]+)(\.Tests)?/ ]] &&
    [ -d "src/Kinds/${BASH_REMATCH[2]}" ] && echo "${BASH_REMATCH[2]}"
}

declare -A kinds=()
conformance=()
clients=
shared=
while IFS= read -r -d '' path; do
  [[ $path != *.md ]] || continue
  if [[ $path =~ ^(clients/(python|typescript)/|tests/clients/|tests/Quorate\.Tests/Clients/|eng/package-clients) ]]; then
    clients=yes
    continue
  fi
  kind=$(kind_of "$path") || { shared=$path; break; }
  kinds[$kind]=1
  [[ $path != tests/Quorate.Conformance.Tests/* ]] || conformance+=("Conformance.Tests.$kind.")
done < <(git diff -z --name-only --no-renames "$base" --; git ls-files -z --others --exclude-standard)

# Builds without the analyzers, as "dotnet test" does. The next "dotnet build" runs them.
quick_build() {
  local project
  { echo '<Solution>'; for project; do echo "<Project Path=\"$PWD/tests/$project/$project.csproj\" />"; done; echo '</Solution>'; } \
    >"$results/changed.slnx"
  compile "build without the analyzers" dotnet build "$results/changed.slnx" -warnaserror -v quiet \
    -p:IsImplicitlyTriggeredBuild=true -p:OptimizeImplicitlyTriggeredBuild=true -p:ShouldUnsetParentConfigurationAndPlatform=false
}

changed_kinds() {
  local kind units=(Tests.House.) seeds=() machines=()
  for kind in "${!kinds[@]}"; do
    units+=("Quorate.Tests.$kind." Kinds.KindContractTests)
    seeds+=("Sweeps.${kind}SeedTests")
    [ ! -d "tests/Quorate.$kind.Tests" ] || machines+=("Quorate.$kind.Tests")
  done
  quick_build Quorate.Tests "${machines[@]}" ${seeds:+Quorate.Simulation.Tests} ${conformance:+Quorate.Conformance.Tests} || return
  [ ${#seeds[@]} -eq 0 ] ||
    idly run_tests "seeds of the kinds' scenarios" managed "$(assembly Quorate.Simulation.Tests)" \
      --filter "$(any "${seeds[@]}" Every_planted_bug_finds_its_place)" &
  for kind in "${machines[@]}"; do
    idly run_tests "$kind" managed "$(assembly "$kind")" --filter 'Category!=Long' &
  done
  run_tests "unit tests, the kinds' contract and the house rules" managed "$(assembly Quorate.Tests)" \
    --filter "($(any "${units[@]}"))&Category!=Long"
  [ -z "$clients" ] || { step "install the clients' tools" tests/clients/install.sh &&
    run_tests "the Python and TypeScript clients" managed "$(assembly Quorate.Tests)" --filter "$(any Tests.Clients.)&$not_soak"; }
  [ ${#conformance[@]} -eq 0 ] ||
    run_tests "conformance tests" managed "$(assembly Quorate.Conformance.Tests)" --filter "($(any "${conformance[@]}"))&$not_soak"
  wait
}

if [ -n "$shared" ]; then
  echo "== $shared belongs to no single kind, so the whole gate runs"
else
  echo "== changed kinds: ${!kinds[*]}${clients:+ and the clients}"
  changed_kinds
  finish
  exit
fi
