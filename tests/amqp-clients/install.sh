#!/usr/bin/env bash
# Installs the clients that the conformance tests run against the AMQP port: pika and Celery from Debian, and amqplib
# from npm. Run it as root. The exit code is 0 if all are there; otherwise the last line says what is missing.
set -uo pipefail
cd "$(dirname "$0")"

# The tests look here for npm's packages.
home=/usr/local/lib/amqp-clients

has_npm_packages() { cmp -s package-lock.json "$home/node_modules/installed-lock.json"; }

missing() {
  [ -d /usr/lib/python3/dist-packages/pika ] || echo python3-pika
  [ -d /usr/lib/python3/dist-packages/celery ] || echo python3-celery
}

install_npm_packages() {
  mkdir -p "$home"
  cp package.json package-lock.json "$home"
  npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund \
    && cp package-lock.json "$home/node_modules/installed-lock.json"
}

if [ "$(id -u)" -eq 0 ]; then
  export DEBIAN_FRONTEND=noninteractive
  [ -z "$(missing)" ] || { apt-get update -q; apt-get install -y -q --no-install-recommends $(missing); } >&2
  has_npm_packages || install_npm_packages >&2
fi
wanted="$(missing | tr '\n' ' ')"
has_npm_packages || wanted+="amqplib"
[ -z "$wanted" ] || { echo "not installed: $wanted"; exit 1; }
