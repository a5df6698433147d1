#!/usr/bin/env bash
# Installs the clients that the conformance tests run against the Kafka port: from Debian, and from npm the versions of package-lock.json. As root.
# Exit code 0 if all are there; otherwise the last line says what is missing.
set -uo pipefail
cd "$(dirname "$0")"

# Where the tests look for npm's packages.
home=/usr/local/lib/kafka-clients

# Debian's kafka-python is too old for transactions, and its librdkafka for KIP-848, so conda-forge's are added.
newer="python=3.12 kafka-python=2.3 python-confluent-kafka=2.14"
has_newer_kafka_python() { [ "$(cat "$home/python/installed" 2>/dev/null)" = "$newer" ]; }

install_newer_kafka_python() {
  rm -rf "$home/python"
  micromamba create -q -y --no-pyc -p "$home/python" -c conda-forge $newer && echo "$newer" >"$home/python/installed"
}

has_npm_packages() { cmp -s package-lock.json "$home/node_modules/installed-lock.json"; }

missing() {
  command -v kcat >/dev/null || echo kcat
  [ -d /usr/lib/python3/dist-packages/kafka ] || echo python3-kafka
  [ -d /usr/lib/python3/dist-packages/confluent_kafka ] || echo python3-confluent-kafka
  has_npm_packages || echo npm-packages
}

install_packages() {
  local package
  export DEBIAN_FRONTEND=noninteractive
  apt-get update -q
  # Together, which is quicker; one by one if there is one that cannot be had.
  apt-get install -y -q --no-install-recommends $(missing | grep -v npm-packages) \
    || for package in $(missing | grep -v npm-packages); do apt-get install -y -q --no-install-recommends "$package"; done
  has_npm_packages && return
  mkdir -p "$home"
  cp package.json package-lock.json "$home"
  # No program of theirs runs, and nothing that they can do without is built.
  npm ci --prefix "$home" --ignore-scripts --omit=optional --omit=peer --no-audit --no-fund \
    && cp package-lock.json "$home/node_modules/installed-lock.json"
}

if [ -n "$(missing)" ] && [ "$(id -u)" -eq 0 ]; then install_packages >&2; fi
if ! has_newer_kafka_python && [ "$(id -u)" -eq 0 ]; then install_newer_kafka_python >&2; fi
wanted="$(missing | tr '\n' ' ')"
has_newer_kafka_python || wanted+="kafka-python-2.3 (needs micromamba)"
[ -z "$wanted" ] || { echo "not installed: $wanted"; exit 1; }
