#!/usr/bin/env bash
# Installs pytest, Vitest and Jest for the tests of plugins/, under /usr/local/lib/testing-guide. Run it as root.
set -euo pipefail
cd "$(dirname "$0")"
home=/usr/local/lib/testing-guide
packages="python=3.12 pip boto3=1.43 pytest=8 pytest-xdist=3 pytest-forked=1.6"
wanted=$(echo "$packages"; cat package.json package-lock.json | sha256sum)
[ "$(cat "$home/installed" 2>/dev/null)" != "$wanted" ] || exit 0
command -v micromamba >/dev/null || { echo "not installed: pytest; install micromamba"; exit 1; }
rm -rf "$home"
micromamba create -q -y -p "$home" -c conda-forge $packages >&2
cp package.json package-lock.json "$home"
npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund >&2
echo "$wanted" >"$home/installed"
