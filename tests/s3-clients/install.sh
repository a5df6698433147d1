#!/usr/bin/env bash
# Installs the S3 clients of the conformance tests under /usr/local/lib/s3-clients. They are conda-forge's builds,
# because Debian's are too old to send today's checksums. Run it as root. The exit code is 0 if all are installed.
set -uo pipefail
prefix=/usr/local/lib/s3-clients
packages="python=3.12 awscli=2.34 boto3=1.43 pyarrow=24 rclone=1.73 restic=0.18 opentofu=1.11"
[ "$(cat "$prefix/installed" 2>/dev/null)" = "$packages" ] && exit 0
command -v micromamba >/dev/null || { echo "not installed: the S3 clients; install micromamba"; exit 1; }
rm -rf "$prefix"
micromamba create -q -y --no-pyc -p "$prefix" -c conda-forge $packages >&2 && echo "$packages" >"$prefix/installed"
