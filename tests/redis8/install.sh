#!/usr/bin/env bash
# Installs Redis 8, the reference of the differential test, under /usr/local/lib/redis8. It is conda-forge's build,
# because Debian has only Redis 7.0. Run it as root. The exit code is 0 if Redis 8 is installed.
set -uo pipefail
version=8.8.0
prefix=/usr/local/lib/redis8
"$prefix/bin/redis-server" --version 2>/dev/null | grep -qF "v=$version " && exit 0
command -v micromamba >/dev/null || { echo "not installed: Redis $version; install micromamba"; exit 1; }
rm -rf "$prefix"
micromamba create -q -y -p "$prefix" -c conda-forge "redis-server=$version" >&2
