#!/usr/bin/env bash
# Installs the JavaScript SDK and conda-forge's build of the AWS provider under /usr/local/lib/stand-in. boto3 and
# OpenTofu come from tests/s3-clients. Run it as root. Only the soak does so, because the provider is large.
set -euo pipefail
cd "$(dirname "$0")"
home=/usr/local/lib/stand-in
provider=terraform-provider-aws=6.46
mkdir -p "$home"
if [ "$(cat "$home/provider/installed" 2>/dev/null)" != "$provider" ]; then
  rm -rf "$home/provider"
  micromamba create -q -y --no-deps -p "$home/provider" -c conda-forge "$provider" >&2
  echo "$provider" >"$home/provider/installed"
fi
cmp -s package-lock.json "$home/node_modules/installed-lock.json" && exit 0
cp package.json package-lock.json "$home"
npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund >&2
cp package-lock.json "$home/node_modules/installed-lock.json"
