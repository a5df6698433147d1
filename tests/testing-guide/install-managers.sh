#!/usr/bin/env bash
# Installs uv and pnpm, which only the soak needs. Run it as root.
set -euo pipefail
home=/usr/local/lib/package-managers
pnpm=pnpm@12.31.0
[ "$(cat "$home/installed" 2>/dev/null)" != "uv $pnpm" ] || exit 0
rm -rf "$home"
micromamba create -q -y -p "$home" -c conda-forge uv >&2
npm install --global --prefix "$home" --no-audit --no-fund "$pnpm" >&2
echo "uv $pnpm" >"$home/installed"
