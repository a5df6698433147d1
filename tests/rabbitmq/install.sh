#!/usr/bin/env bash
# Installs RabbitMQ, the reference of the differential test, under /usr/local/lib/rabbitmq4. It is conda-forge's build,
# because Debian's is older. Run it as root. The exit code is 0 if RabbitMQ is installed.
set -uo pipefail
version=4.2.5
prefix=/usr/local/lib/rabbitmq4
ls "$prefix/conda-meta/rabbitmq-server-$version-"* >/dev/null 2>&1 && exit 0
command -v micromamba >/dev/null || { echo "not installed: RabbitMQ $version; install micromamba"; exit 1; }
rm -rf "$prefix"
micromamba create -q -y --no-pyc -p "$prefix" -c conda-forge "rabbitmq-server=$version" >&2
