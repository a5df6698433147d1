#!/usr/bin/env bash
# Installs the programs that the conformance tests run against the Redis port: from Debian, and from npm the versions of package-lock.json. As root.
# Exit code 0 if all are there; otherwise the last line says what is missing.
set -uo pipefail
cd "$(dirname "$0")"

# Where the tests look for npm's packages.
home=/usr/local/lib/redis-programs

has_npm_packages() { cmp -s package-lock.json "$home/node_modules/installed-lock.json"; }

missing() {
  command -v redis-cli >/dev/null || echo redis-tools
  command -v rq >/dev/null || echo python3-rq
  command -v sidekiq >/dev/null || echo ruby-sidekiq
  [ -d /usr/lib/python3/dist-packages/redis ] || echo python3-redis
  [ -d /usr/lib/python3/dist-packages/celery ] || echo python3-celery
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
wanted="$(missing | tr '\n' ' ')"
[ -z "$wanted" ] || { echo "not installed: $wanted"; exit 1; }
