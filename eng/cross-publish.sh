#!/usr/bin/env bash
# Publishes the assemblies of the last "dotnet build" for other systems, with their .NET runtime, and compiles nothing.
# usage: eng/cross-publish.sh FOLDER RUNTIME[:PROJECT]...
#   RUNTIME  osx-arm64, osx-x64, win-arm64 or win-x64
#   PROJECT  default: src/Quorate. The result is in FOLDER/RUNTIME/NAME, where NAME is the project's directory name.
set -euo pipefail

[ $# -ge 2 ] || { sed -n '2,/^set/{/^set/!s/^# \{0,1\}//p}' "$0" >&2; exit 2; }
folder=$(mkdir -p "$1" && realpath "$1")
shift
cd "$(dirname "$0")/.."

# Publishing restores with other settings. It works on a copy, so that the next build of this tree has nothing to do.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -a Directory.* global.json eng src "$work"
mkdir "$work/tests"
cp -a tests/Directory.* tests/Quorate.TestKit $(printf '%s\n' "$@" | sed -n 's/.*:tests/tests/p' | sort -u) "$work/tests"
cd "$work"

for target; do
  runtime=${target%%:*} project=src/Quorate
  [[ $target != *:* ]] || project=${target#*:}
  out=$folder/$runtime/$(basename "$project")
  case $runtime in # The bytes with which a program for that processor begins, or begins its PE header.
    osx-arm64) header=cffaedfe0c000001 ;;
    osx-x64) header=cffaedfe07000001 ;;
    win-arm64) header=5045000064aa ;;
    win-x64) header=504500006486 ;;
    *) echo "There is no runtime '$runtime'." >&2; exit 2 ;;
  esac
  rm -rf "$out" "$project"/obj/Debug/*/apphost* "$project"/bin/Debug/*/*.json
  dotnet publish "$project" -c Debug -r "$runtime" --self-contained -o "$out" -v quiet -nologo -m:1 -nodeReuse:false \
    -p:BuildProjectReferences=false -p:SkipCompilerExecution=true -p:AppendRuntimeIdentifierToOutputPath=false \
    -p:GenerateDocumentationFile=false -p:NuGetAudit=false -p:ValidateExecutableReferencesMatchSelfContained=false
  program=$out/$([ "$project" = src/Quorate ] && echo quorate || basename "$project")
  [[ $runtime != win-* ]] || program+=.exe
  [[ $(od -An -v -tx1 -N 512 "$program" | tr -d ' \n') == *$header* ]] ||
    { echo "$program is not a program for $runtime." >&2; exit 1; }
  ls "$out"/*coreclr.* >/dev/null
  echo "$program"
done
