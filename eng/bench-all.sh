#!/usr/bin/env bash
# Builds the native binary and prints the tables of all protocols in docs/benchmarks.md and its pages, with the
# arguments that those pages name. Each script lists the peers that it needs. Let nothing else run meanwhile.
# The sustained runs take two and a half hours, and the rest half an hour. KAFKA_HOME names Apache Kafka's installation.
#   eng/bench-all.sh [seconds of a sustained run: 600, or 0 for none]
set -euo pipefail
cd "$(dirname "$0")/.."
. eng/bench-lib.sh

page() { printf '\n## eng/bench-%s.sh %s\n\n' "$1" "${*:2}" && "eng/bench-$1.sh" "${@:2}"; }

page redis 30000 5 "programs-1 programs-3"
page redis-commands --only common --modes loads,pipelined --rounds 5 --worst 14
page redis 60000 5
page redis 20000 5 shards
CLIENTS="1 64" page etcd 1 3 "1 3"
page groups 4
[ -n "${KAFKA_HOME:-}" ] || printf '\n%s\n' "Apache Kafka is not measured, because KAFKA_HOME is not set."
page kafka 1 3 "${KAFKA_HOME:+kafka kafka-fsync }rabbitmq streams nats"
page queues 2 3
page cpu 2 3
page nodes 2 3 "3 7"
page nodes 2 6 3 "1 100"
page dynamodb 1.5 3
page s3 1.5 3
seconds=${1:-600}
[ "$seconds" != 0 ] || exit 0
export FIXED_SECONDS=${FIXED_SECONDS:-30}
page sustained "$seconds" "etcd redis kafka s3 dynamodb amqp"
page sustained "$(awk "BEGIN { print $seconds / 5 }")" etcd-tls
