#!/usr/bin/env bash
# Installs Confluent's serializers for Python, and KafkaJS' registry client in the version of package-lock.json, under
# /usr/local/lib/registry-clients. Run it as root, after tests/kafka-clients/install.sh.
set -euo pipefail
cd "$(dirname "$0")"
home=/usr/local/lib/registry-clients
mkdir -p "$home"
wanted='python=3.12 python-confluent-kafka=2.14 attrs authlib cachetools certifi httpx'
wanted+=' fastavro googleapis-common-protos jsonschema orjson protobuf'
if [ "$(cat "$home/python/installed" 2>/dev/null)" != "$wanted" ]; then
  rm -rf "$home/python"
  micromamba create -q -y --no-pyc -p "$home/python" -c conda-forge $wanted >&2
  echo "$wanted" >"$home/python/installed"
fi
cmp -s package-lock.json "$home/node_modules/installed-lock.json" && exit 0
cp package.json package-lock.json "$home"
npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund >&2
cp package-lock.json "$home/node_modules/installed-lock.json"
