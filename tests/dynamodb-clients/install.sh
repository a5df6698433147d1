#!/usr/bin/env bash
# Installs the JavaScript SDK and dynalite, in the versions of package-lock.json, under /usr/local/lib/dynamodb-clients.
# boto3 and the AWS CLI come from tests/s3-clients. Run it as root. The exit code is 0 if all are installed.
set -euo pipefail
cd "$(dirname "$0")"
home=/usr/local/lib/dynamodb-clients
cmp -s package-lock.json "$home/node_modules/installed-lock.json" && exit 0
mkdir -p "$home"
cp package.json package-lock.json "$home"
npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund >&2
cp package-lock.json "$home/node_modules/installed-lock.json"
