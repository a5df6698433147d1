#!/usr/bin/env bash
# Installs conda-forge's moto and boto3 under /usr/local/lib/sns-clients. Run it as root.
set -uo pipefail
prefix=/usr/local/lib/sns-clients
packages="python=3.12 boto3=1.43 moto=5.1"
[ "$(cat "$prefix/installed" 2>/dev/null)" = "$packages" ] && exit 0
command -v micromamba >/dev/null || { echo "not installed: moto; install micromamba"; exit 1; }
rm -rf "$prefix"
micromamba create -q -y --no-pyc -p "$prefix" -c conda-forge $packages >&2 && echo "$packages" >"$prefix/installed"
