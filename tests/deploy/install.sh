#!/usr/bin/env bash
# Installs conda-forge's actionlint and docker-compose, which check the workflow and the Compose file. Neither needs a
# container engine. Run it as root. The exit code is 0 if both are installed.
set -uo pipefail
[ -x /usr/local/bin/actionlint ] && [ -x /usr/local/bin/docker-compose ] && exit 0
command -v micromamba >/dev/null || { echo "not installed: actionlint, docker-compose; install micromamba"; exit 1; }
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
micromamba create -q -y -p "$work/tools" -c conda-forge actionlint=1.7.12 docker-compose=5.5.1 >&2 &&
  install "$work/tools/bin/actionlint" "$work/tools/bin/docker-compose" /usr/local/bin
