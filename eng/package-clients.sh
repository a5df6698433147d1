#!/usr/bin/env bash
# Builds the Python wheel and the npm tarball of clients/ into one folder.
# usage: eng/package-clients.sh [--work FOLDER] FOLDER [python] [typescript]     The default is both.
#   --work  builds in that empty folder, and keeps it
# It uses the tools of tests/clients/install.sh if they are installed. Otherwise pip and npm download their own.
set -euo pipefail
work=
[ "${1:-}" != --work ] || { work=$(realpath -m "$2"); shift 2; }
[ $# -gt 0 ] && [[ $1 != -* ]] || { sed -n '2,5s/^# //p' "$0" >&2; exit 2; }
tools=/usr/local/lib/quorate-clients
mkdir -p "$1"
folder=$(realpath "$1")
shift
[ $# -gt 0 ] || set -- python typescript

# Both builds leave files beside their sources, so they work on a copy.
if [ -z "$work" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
fi
cd "$(dirname "$0")/.."
for language; do
  [[ $language =~ ^(python|typescript)$ ]] || { echo "There is no client '$language'." >&2; exit 2; }
  mkdir -p "$work/$language"
  tar -c -C "clients/$language" --exclude node_modules --exclude dist --exclude build . | tar -x -C "$work/$language"
  cp LICENSE "$work/$language"
done

python() {
  local pip=(python3 -m pip wheel)
  [ ! -e "$tools/python/installed" ] || pip=("$tools/python/bin/python" -m pip wheel --no-build-isolation --no-index)
  "${pip[@]}" --quiet --no-deps --wheel-dir "$folder" .
}

typescript() {
  if [ -e "$tools/node_modules/installed-lock.json" ]; then
    ln -s "$tools/node_modules" node_modules
  else
    npm install --ignore-scripts --no-audit --no-fund
  fi
  node_modules/.bin/tsc
  npm pkg delete scripts devDependencies # Only an installation from git needs them.
  npm pack --loglevel error --no-update-notifier --pack-destination "$folder"
}

for language; do (cd "$work/$language" && "$language"); done
