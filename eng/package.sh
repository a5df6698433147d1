#!/usr/bin/env bash
# Builds what is released into one folder: all packages, with their symbols, and the native binary `quorate` for this machine's system, which needs gcc or clang and some
# minutes of two cores. The binary comes with its bill of materials, quorate.cdx.json.
# On Linux with glibc, a run without --only also packs it as a wheel, an npm package and a .NET tool.
# usage: eng/package.sh [--version VERSION] [--repository-url URL] [--only packages|native] [--work FOLDER | --built] FOLDER
#   --version         of all of it; default: that of Directory.Build.props. A feed never changes a version that it gave: take a new one each time.
#   --repository-url  where the sources are; default: git's remote, if there is one
#   --work            keeps what is built on the way in that folder, so that the next run there is short; default: nothing is kept
#   --built           takes the assemblies of the last "dotnet build" in place of compiling them again. The gate uses it; a release does not.
set -euo pipefail

usage() {
  sed -n '2,/^set/{/^set/!s/^# \{0,1\}//p}' "$0" >&2
  exit 2
}

only=all
work=
built=
properties=(-p:ContinuousIntegrationBuild=true -p:RunAnalyzers=false)
while [ $# -gt 1 ]; do
  case "$1" in
    --version) properties+=("-p:Version=$2") ;;
    --repository-url) properties+=("-p:RepositoryUrl=$2" "-p:PackageProjectUrl=$2") ;;
    --only) only=$2 ;;
    --work) work=$2 ;;
    --built) built=yes; shift; continue ;;
    *) usage ;;
  esac
  shift 2
done
[ $# -eq 1 ] && [[ "$1" != -* ]] && [[ "$only" =~ ^(all|packages|native)$ ]] || usage

# Debug symbols of the binary take time, and stay in the work folder, so they are made only if that folder is kept.
symbols=()
[ -n "$work" ] || symbols=(-p:NativeDebugSymbols=false)

# Apart from the usual output, which somebody may be running, and from other runs of this script.
if [ -z "$work" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
fi
mkdir -p "$1" "$work"
folder=$(realpath "$1")
work=$(realpath "$work")
scripts=$(realpath "$(dirname "$0")")
cd "$scripts/.."
if [ -z "$built" ]; then
  assets=$work/obj/Quorate/project.assets.json
  build() { dotnet "$@" -c Release --artifacts-path "$work" -v quiet -nologo "${properties[@]}"; }
else
  # Packing and publishing restore the projects with other settings. They work on a copy, so that the next build of
  # this tree compiles nothing again. Debug builds are optimized, and no code depends on the configuration.
  cp -a Directory.* Quorate.slnx global.json eng src "$work"
  properties+=(-p:NoBuild=true -p:BuildProjectReferences=false -p:SkipCompilerExecution=true -p:AppendRuntimeIdentifierToOutputPath=false)
  cd "$work"
  assets=src/Quorate/obj/project.assets.json
  build() { dotnet "$@" -c Debug -v quiet -nologo -m:1 -restore "${properties[@]}"; }
fi

if [ "$only" != native ]; then
  # Every project of src/ that says it is a package, and all others there, since what is in no solution is built as for debugging.
  { echo '<Solution>'; sed -n "s|Path=\"src/|Path=\"$PWD/src/|p" Quorate.slnx; echo '</Solution>'; } >"$work/packages.slnx"
  build pack "$work/packages.slnx" -o "$folder" -p:MakesPackages=true
fi
if [ "$only" != packages ]; then
  build publish src/Quorate --use-current-runtime -p:PublishAot=true -o "$work/native" "${symbols[@]}"
  cp "$work/native/quorate" "$folder/quorate"
  eng/sbom.sh "$folder/quorate" "$assets" >"$folder/quorate.cdx.json"
fi
if [ "$only" = all ] && getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
  "$scripts/package-binary.py" "$folder/quorate" "$folder"
fi
ls -l "$folder"
