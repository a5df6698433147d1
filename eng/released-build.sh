#!/usr/bin/env bash
# released-build.sh COMMIT: prints the directory of quorate.dll as a release had it. Builds it from its commit the first time, in the user's cache.
# Exit code 3: the commit is not in this clone.
set -euo pipefail
cd "$(dirname "$0")/.."
commit="$(git rev-parse --verify "$1^{commit}")" || { echo "commit $1 is not in this clone; 'git fetch --unshallow' brings it" >&2; exit 3; }
cache="${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/quorate"
build="$cache/$commit"
if [ ! -d "$build" ]; then
  mkdir -p "$cache"
  work="$(mktemp -d "$cache/building.XXXXXX")"
  trap 'rm -rf "$work"' EXIT
  git archive "$commit" | tar -x -C "$work"
  # A release asks for the SDK of its time. The current one builds it too, and RollForward lets it use this runtime.
  rm -f "$work/global.json"
  # The caller may itself run under dotnet, whose variables point to the files of its own SDK.
  # The release was checked when it was made, so this build only emits code: it skips analyzers, nullable analysis,
  # warnings, documentation, symbols, reference assemblies and the package audit. One compiler process serves all
  # projects; 'dotnet build-server shutdown' ends it, and so does a period without work.
  env -u MSBuildSDKsPath -u MSBuildExtensionsPath -u MSBUILD_EXE_PATH DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 \
    dotnet build "$work/src/Quorate" -c Release -o "$work/out" -v quiet -m:1 -nodeReuse:false \
    -p:UseSharedCompilation=true -p:RunAnalyzers=false -p:EnforceCodeStyleInBuild=false -p:Nullable=annotations \
    -p:WarningLevel=0 -p:TreatWarningsAsErrors=false -p:GenerateDocumentationFile=false -p:DebugType=none \
    -p:EmbedAllSources=false -p:ProduceReferenceAssembly=false -p:NuGetAudit=false \
    -p:EnableSourceControlManagerQueries=false -p:RollForward=Major >&2
  mv -T "$work/out" "$build" 2>/dev/null || [ -d "$build" ] # Another run may have been first.
fi
echo "$build"
