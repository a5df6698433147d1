# What the benchmarks of message brokers have in common; to be sourced. RABBITMQ names RabbitMQ's start script.
# KAFKA_HOME names an installation of Apache Kafka 3.8 or later, with its directories bin and libs.
. eng/bench-lib.sh
rabbitmq_server=${RABBITMQ:-/usr/lib/rabbitmq/bin/rabbitmq-server}
export PATH="$PATH:/usr/sbin:$(dirname "$rabbitmq_server")" ERL_EPMD_PORT=$((port + 31)) ERL_EPMD_ADDRESS=127.0.0.1
build_stream_load
trap 'finish; epmd -kill >/dev/null 2>&1 || true' EXIT
load() { "$STREAM_LOAD" "$@"; }

# start_rabbitmq_node NUMBER PORT [NODES]: starts one of so many nodes, with its own name, ports and files.
start_rabbitmq_node() {
  local i home="$work/rabbitmq-${3:-1}"
  mkdir -p "$home"
  echo "bench-$$" >"$home/cookie" && chmod 600 "$home/cookie" && mv "$home/cookie" "$home/.erlang.cookie"
  for ((i = 0; i < ${3:-1}; i++)); do
    echo "cluster_formation.classic_config.nodes.$((i + 1)) = bench$$-$i@localhost"
  done >"$home/node$1.conf"
  HOME="$home" RABBITMQ_MNESIA_BASE="$home/data" RABBITMQ_LOG_BASE="$home" RABBITMQ_NODENAME="bench$$-$1@localhost" \
    RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_NODE_PORT="$2" RABBITMQ_DIST_PORT=$(($2 + 10)) \
    RABBITMQ_CONFIG_FILE="$home/node$1.conf" RABBITMQ_ENABLED_PLUGINS_FILE=/dev/null \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-kernel inet_dist_use_interface {127,0,0,1}" \
    "$rabbitmq_server" >>"$home/node$1.log" 2>&1 &
  pids+=($!)
}

# start_kafka_broker DATA_NAME PORT [fsync]: one broker that is its own controller, on PORT and the next port.
# It checks the retention of topics every second, because five minutes of load would fill the disk.
start_kafka_broker() {
  local bin=${KAFKA_HOME:?set KAFKA_HOME to an installation of Apache Kafka}/bin settings=$work/$1.properties
  cat >"$settings" <<SETTINGS
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:$(($2 + 1))
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:$2,CONTROLLER://127.0.0.1:$(($2 + 1))
advertised.listeners=PLAINTEXT://127.0.0.1:$2
log.dirs=$work/$1
log.retention.check.interval.ms=1000
log.initial.task.delay.ms=1000
${3:+log.flush.interval.messages=1}
SETTINGS
  local -x KAFKA_JMX_OPTS=" " LOG_DIR=$work/$1-logs # Kafka's default JMX options can open a port on all interfaces.
  "$bin/kafka-storage.sh" format --ignore-formatted --cluster-id cXVvcmF0ZS1iZW5jaC0wMQ \
    --config "$settings" >>"$work/$1.log" 2>&1 || { cat "$work/$1.log" >&2; return 1; }
  "$bin/kafka-server-start.sh" "$settings" >>"$work/$1.log" 2>&1 &
  pids+=($!)
}

wait_port() {
  local i
  for ((i = 0; i < 600; i++)); do
    (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null && return 0
    sleep 0.1
  done
  echo "nothing listens on port $1 after a minute" >&2
  return 1
}

row() {
  python3 - "$@" <<'PYTHON'
import statistics, sys
name, size, *sides = sys.argv[1:]
cells = []
ours = None
for side in sides:
    if not side:
        cells.append(" | | ")
        continue
    rounds = [tuple(map(float, line.split(","))) for line in side.split()]
    median = [statistics.median(r[i] for r in rounds) for i in range(3)]
    # With many messages in flight, the generator measures the gaps between acknowledgements, which are no latencies.
    latency = "" if "pipelining" in name or "in flight" in name else f"{median[1]:.2f}, {median[2]:.2f}"
    cells.append(f"{median[0]:,.0f} | {latency}")
    if ours is None: ours = rounds
    else: cells[-1] += f" | **{statistics.median(a[0] / b[0] for a, b in zip(ours, rounds)):.1f}**"
print(f"| {name} | {size} | " + " | ".join(cells) + " |", flush=True)
PYTHON
}
