#!/usr/bin/env bash
# Installs the tools that build and check the clients in clients/, under /usr/local/lib/quorate-clients: conda-forge's
# Python with ruff and mypy, and the npm packages of package-lock.json. Run it as root.
set -euo pipefail
cd "$(dirname "$0")"
home=/usr/local/lib/quorate-clients
packages="python=3.11 ruff=0.16.9 mypy=2.3.0 setuptools=84.0.0 pip=26.2.1"
if [ "$(cat "$home/python/installed" 2>/dev/null)" != "$packages" ]; then
  command -v micromamba >/dev/null || { echo "not installed: ruff, mypy; install micromamba"; exit 1; }
  rm -rf "$home/python"
  mkdir -p "$home"
  micromamba create -q -y --no-pyc -p "$home/python" -c conda-forge $packages >&2
  echo "$packages" >"$home/python/installed"
fi
cmp -s package-lock.json "$home/node_modules/installed-lock.json" && exit 0
cp package.json package-lock.json "$home"
npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund >&2
cp package-lock.json "$home/node_modules/installed-lock.json"
