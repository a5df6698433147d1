#!/usr/bin/env bash
# Installs pytest and Vitest for the examples of docs/testing.md. Run it as root.
set -euo pipefail
cd "$(dirname "$0")"
home=/usr/local/lib/testing-guide
cmp -s package.json "$home/installed" && exit 0
rm -rf "$home"
micromamba create -q -y -p "$home" -c conda-forge python=3.12 boto3=1.43 pytest=8 >&2
cp package.json "$home"
npm install --prefix "$home" --ignore-scripts --no-audit --no-fund >&2
cp package.json "$home/installed"
