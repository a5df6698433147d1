#!/usr/bin/env bash
# Installs sqs-consumer, in the version of package-lock.json, under /usr/local/lib/sqs-clients, and Debian's boto3,
# which still speaks the form dialect. Today's boto3 comes from tests/s3-clients. Run it as root.
set -euo pipefail
cd "$(dirname "$0")"
home=/usr/local/lib/sqs-clients
if ! /usr/bin/python3 -c 'import boto3' 2>/dev/null; then
  apt-get update -q >&2
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends python3-boto3 >&2
fi
cmp -s package-lock.json "$home/node_modules/installed-lock.json" && exit 0
mkdir -p "$home"
cp package.json package-lock.json "$home"
npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund >&2
cp package-lock.json "$home/node_modules/installed-lock.json"
