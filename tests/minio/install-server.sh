#!/usr/bin/env bash
# Installs MinIO, the S3 server of the backup tests. It is conda-forge's build, because Debian has none. Run it as root.
# The exit code is 0 if MinIO is installed.
set -uo pipefail
command -v minio >/dev/null && exit 0
command -v micromamba >/dev/null || { echo "not installed: minio; install it, or micromamba"; exit 1; }
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
micromamba create -q -y -p "$work/minio" -c conda-forge minio-server=2025.01.20.14.49.07 >&2 &&
  install "$work/minio/bin/minio" /usr/local/bin/minio
