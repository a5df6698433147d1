#!/usr/bin/env bash
# Installs uv, pnpm and a Node.js that the newest Vitest accepts, which only the soak needs. Run it as root.
set -euo pipefail
home=/usr/local/lib/package-managers
packages="nodejs=24 pnpm=10 uv"
[ "$(cat "$home/installed" 2>/dev/null)" != "$packages" ] || exit 0
rm -rf "$home"
micromamba create -q -y -p "$home" -c conda-forge $packages >&2
echo "$packages" >"$home/installed"
