#!/usr/bin/env bash
# stored-data.sh COMMIT: records what the release built from COMMIT stores, for StoredDataTests: data directories, a
# snapshot, backups, and that build's own answers to questions about them. It adds the parts that are missing to
# tests/Quorate.Conformance.Tests/Data/COMMIT.tar.br. It needs curl, brotli, jq and the clients that .ci/install
# installs, and free ports from PORT=23700 on.
set -euo pipefail
cd "$(dirname "$0")/.."
build="$(eng/released-build.sh "$1")"
archive="$PWD/tests/Quorate.Conformance.Tests/Data/${1:0:7}.tar.br"
port="${PORT:-23700}"
work="$(mktemp -d)"
data="$work/data"
declare -A process
trap 'kill -9 "${process[@]}" 2>/dev/null || true; rm -rf "$work"' EXIT
mkdir "$data"
[ ! -e "$archive" ] || brotli -dc "$archive" | tar -xC "$data"

# save QUALITY writes the archive. Each finished part is saved quickly, so a run that fails can be continued.
save() {
  find "$data" -name LOCK -delete
  tar -C "$data" --owner=0 --group=0 --sort=name -cf - . | brotli -q "$1" -w 24 -c >"$work/archive"
  mv "$work/archive" "$archive"
}

quorate() { dotnet "$build/quorate.dll" "$@"; }
client() { echo "http://127.0.0.1:$((port + 2 * $1))"; }
peer() { echo "http://127.0.0.1:$((port + 2 * $1 + 1))"; }
# listener KEYSPACE NUMBER prints the port of that keyspace at a member.
declare -A first_port=([redis]=8 [sharded]=12 [kafka]=16 [cache]=20 [single]=24 [topics]=28 [s3]=32 [coded]=36
  [dynamodb]=40 [tables]=44 [sites]=48 [regions]=52 [amqp]=56 [aws]=59 [schema-registry]=60)
listener() { echo $((port + first_port[$1] + $2)); }

# start DIRECTORY NUMBER new|existing NUMBERS [FLAG...]: starts member m0, m1, ... of those members.
# Its files are small, so that there are several.
start() {
  local cluster="" i
  for i in $4; do cluster+="${cluster:+,}m$i=$(peer "$i")"; done
  rm -f "$work/m$2.log"
  dotnet "$build/quorate.dll" start --name "m$2" --data-dir "$1/m$2" --listen-client-urls "$(client "$2")" --listen-peer-urls "$(peer "$2")" \
    --initial-cluster "$cluster" --initial-cluster-state "$3" --mem-table-bytes 65536 --wal-segment-bytes 262144 \
    "${@:5}" >"$work/m$2.log" 2>&1 &
  process[$2]=$!
  disown
}

ready() {
  local i
  for i in "$@"; do
    until grep -qs "ready to serve" "$work/m$i.log"; do
      kill -0 "${process[$i]}" || { cat "$work/m$i.log" >&2; exit 1; }
      sleep 0.1
    done
  done
}

# end SIGNAL NUMBER...
end() {
  local signal="$1" i
  shift
  for i in "$@"; do kill "-$signal" "${process[$i]}" 2>/dev/null || true; done
  for i in "$@"; do
    while kill -0 "${process[$i]}" 2>/dev/null; do sleep 0.1; done
    unset "process[$i]"
  done
}

# call PATH BODY: asks the first member, as whoever has the token.
token=""
call() { curl -sS -m 20 --fail-with-body -H "Authorization: $token" "$(client 0)$1" -d "$2"; }
change() {
  local answer
  answer="$(call "$@")" || { echo "$1 $2: $answer" >&2; exit 1; }
}
ask() { printf '{"path":"%s","body":%s,"answer":%s}\n' "$1" "$2" "$(call "$1" "$2")"; }
text() { printf %s "$1" | base64 -w 0; }
put() { change "${4:-}/v3/kv/put" "{\"key\":\"$(text "$1")\",\"value\":\"$(text "$2")\",\"lease\":\"${3:-0}\"}"; }
everything='{"key":"AA==","range_end":"AA=="}'

# Versions, deletions, a compaction, a transaction, a lease, a key that is no text, and a second keyspace.
fill() {
  local i round
  for round in 1 2 3; do
    for i in $(seq -w 100); do put "app/$i" "$round $(head -c $((10#$i % 7 * 30)) /dev/zero | tr '\0' x) $i"; done
  done
  change /v3/kv/deleterange "{\"key\":\"$(text app/010)\",\"range_end\":\"$(text app/020)\"}"
  change /v3/kv/compaction '{"revision":"150"}'
  change /v3/kv/txn '{"success":[{"requestPut":{"key":"AAEC/w==","value":"/w=="}},{"requestPut":{"key":"dA==","value":""}}]}'
  change /v3/lease/grant '{"ID":"4712","TTL":"1000000"}'
  put leased value 4712
  quorate keyspace create team-a --endpoints "$(client 0)"
  put t/1 one 0 /keyspaces/team-a
}

if [ ! -e "$data/store.jsonl" ]; then
  start "$data/one-killed" 0 new 0
  ready 0
  fill
  {
    ask /v3/kv/range "$everything"
    ask /v3/kv/range "${everything%\}},\"revision\":\"250\"}"
    ask /v3/maintenance/hashkv '{}'
    ask /v3/lease/leases '{}'
    ask /keyspaces/team-a/v3/kv/range "$everything"
  } >"$data/store.jsonl"
  quorate snapshot save "$data/snapshot.quorate" --endpoints "$(client 0)"
  quorate backup --to "$data/backup" --endpoints "$(client 0)"
  end KILL 0
  cp -r "$data/one-killed" "$data/one"
  start "$data/one" 0 new 0
  ready 0
  end TERM 0
  for i in 0 1 2; do start "$data/three" $i new "0 1 2"; done
  ready 0 1 2
  fill
  end TERM 0 1 2
  save 1
fi

if [ ! -e "$data/users.jsonl" ]; then
  start "$data/users" 0 new 0
  ready 0
  put open "for all"
  put secret "for root"
  for user in root alice; do change /v3/auth/user/add "{\"name\":\"$user\",\"password\":\"of $user\"}"; done
  for role in root reader; do change /v3/auth/role/add "{\"name\":\"$role\"}"; done
  change /v3/auth/role/grant "{\"name\":\"reader\",\"perm\":{\"permType\":\"READ\",\"key\":\"$(text open)\"}}"
  change /v3/auth/user/grant '{"user":"root","role":"root"}'
  change /v3/auth/user/grant '{"user":"alice","role":"reader"}'
  change /v3/auth/enable '{}'
  token="$(call /v3/auth/authenticate '{"name":"root","password":"of root"}' | sed 's/.*"token":"\([^"]*\)".*/\1/')"
  {
    ask /v3/auth/user/list '{}'
    ask /v3/auth/user/get '{"name":"alice"}'
    ask /v3/auth/role/get '{"role":"reader"}'
    ask /v3/kv/range "$everything"
  } >"$data/users.jsonl"
  token=""
  end KILL 0
  save 1
fi

# A voter and a learner joined, one member came and went, and another was added last; then all were killed. Nothing of it was flushed.
if [ ! -e "$data/members.jsonl" ]; then
  start "$data/members" 0 new 0
  ready 0
  put a 1
  change /v3/cluster/member/add "{\"peerURLs\":[\"$(peer 1)\"]}"
  start "$data/members" 1 existing "0 1"
  ready 1
  change /v3/cluster/member/add "{\"peerURLs\":[\"$(peer 2)\"],\"isLearner\":true}"
  start "$data/members" 2 existing "0 1 2"
  ready 2
  removed="$(call /v3/cluster/member/add "{\"peerURLs\":[\"$(peer 3)\"]}" | sed 's/.*"member":{"ID":"\([0-9]*\)".*/\1/')"
  start "$data/members" 3 existing "0 1 2 3"
  ready 3
  put b 2
  change /v3/cluster/member/remove "{\"ID\":\"$removed\"}"
  # The removed member ends once it has stored its removal. Later it cannot ask the others, whose addresses change.
  timeout 60 tail --pid="${process[3]}" -f /dev/null
  change /v3/cluster/member/add '{"peerURLs":["http://127.0.0.1:1"]}'
  end KILL 0 1 2 3
  cp -r "$data/members" "$work/asked"
  for i in 0 1; do start "$work/asked" $i existing "0 1 2"; done
  ready 0 1
  {
    ask /v3/cluster/member/list '{}'
    ask /v3/kv/range "$everything"
  } >"$data/members.jsonl"
  end KILL 0 1
  save 1
fi

# run KEYSPACE PROGRAM ARGUMENT... runs a client against the first member. PORT in an argument is the keyspace's port.
run() {
  local arguments=("${@:3}")
  "$2" "${arguments[@]//PORT/$(listener "$1" 0)}"
}

# record KEYSPACE PROGRAM ARGUMENT... prints a question for StoredData: the call, its input, and what it printed.
record() {
  cat >"$work/input"
  run "$@" <"$work/input" >"$work/answer"
  [ -s "$work/answer" ] && ! grep 'ERROR,' "$work/answer" >&2 || { echo "no valid answer to: $*" >&2; exit 1; }
  printf '%s\n' "${@:3}" | jq -cRn --arg keyspace "$1" --arg program "$2" \
    --rawfile input "$work/input" --rawfile answer "$work/answer" \
    '{$keyspace, $program, arguments: [inputs], $input, $answer}'
}

# serving KEYSPACE waits for at most a minute until that Redis keyspace answers.
serving() {
  for _ in $(seq 600); do
    [ "$(run "$1" redis-cli -p PORT DBSIZE 2>&1)" != 0 ] || return 0
    sleep 0.1
  done
  cat "$work/m0.log" >&2
  exit 1
}

python=/usr/local/lib/s3-clients/bin/python
redis_cli=(redis-cli -p PORT --csv) # The default format also prints the duration of a slow command.
script="return redis.call('get', KEYS[1])"
library='#!lua name=stored\nredis.register_function(\"peek\", function(keys) return redis.call(\"get\", keys[1]) end)'

# Prints commands that make a small and a large value of each type. The filler pushes earlier writes into tables.
redis_writes() {
  local size i
  for i in $(seq 100); do echo "SET string:$i value-$i"; done
  printf '%s\n' 'SET "binary\x00\xff" "\x00\xfe"' 'SET expiring late EXAT 4000000000' 'SETBIT bits 90001 1' \
    'GEOADD places 13.4 52.5 here' "PFADD visitors $(seq -s ' ' 3000)"
  for size in 5 700; do
    echo "RPUSH list:$size $(seq -s ' ' -f 'item-%g' $size)"
    echo "SADD set:$size $(seq -s ' ' -f 'member-%g' $size)"
    echo "HSET hash:$size $(seq $size | sed 's/.*/field-& value-&/' | xargs)"
    echo "ZADD zset:$size $(seq $size | sed 's/.*/&.5 member-&/' | xargs)"
  done
  for i in $(seq 150); do echo "XADD stream $i-1 number $i"; done
  for i in $(seq 12); do echo "SET filler:$i $(head -c 70000 /dev/zero | tr '\0' x)"; done
  for i in $(seq 20); do echo "DEL string:$i"; done
  printf '%s\n' 'LPOP list:700 3' 'HDEL hash:700 field-7' 'XDEL stream 100-1' 'XGROUP CREATE stream readers 0' \
    'XREADGROUP GROUP readers first COUNT 7 STREAMS stream >' 'XACK stream readers 2-1' \
    "SCRIPT LOAD \"$script\"" "FUNCTION LOAD \"$library\"" 'ACL SETUSER app on >secret ~string:* +@read' \
    'SELECT 3' 'SET other database'
}

# Prints commands that read all of it. No reply depends on the time or on an order that Redis leaves open.
redis_reads() {
  local size i
  for i in $(seq 100); do echo "GET string:$i"; done
  for size in 5 700; do
    printf '%s\n' "LRANGE list:$size 0 -1" "SORT_RO set:$size ALPHA" "ZRANGE zset:$size 0 -1 WITHSCORES" \
      "HLEN hash:$size" "HMGET hash:$size $(seq -s ' ' -f 'field-%g' $size)"
  done
  for i in $(seq 12); do printf '%s\n' "STRLEN filler:$i" "BITCOUNT filler:$i"; done
  printf '%s\n' DBSIZE 'GET "binary\x00\xff"' 'EXPIRETIME expiring' 'BITPOS bits 1' 'GEOHASH places here' \
    'PFCOUNT visitors' 'XRANGE stream - +' 'XPENDING stream readers' \
    "EVALSHA $(printf %s "$script" | sha1sum | cut -c1-40) 1 string:50" 'FCALL peek 1 string:60' \
    'SELECT 3' 'GET other' 'SELECT 0' 'AUTH app secret' 'GET string:70'
}

# Batches of every codec, a compacted topic, an aborted and a committed transaction, and a committed offset. Records
# and offsets expire after a week by default, so these are stored with a retention that outlasts the archive.
fill_kafka() {
  /usr/bin/python3 - "127.0.0.1:$(listener "$1" 0)" <<'PYTHON'
import sys
import kafka
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.commit import OffsetCommitRequest

broker = {"bootstrap.servers": sys.argv[1]}
admin = AdminClient(broker)
topics = [NewTopic("orders", 3, 1, config={"retention.ms": "-1"}),
          NewTopic("filler", 1, 1, config={"retention.ms": "-1"}),
          NewTopic("state", 1, 1, config={"cleanup.policy": "compact"})]
for created in admin.create_topics(topics).values():
    created.result(60)
for codec in ("none", "gzip", "lz4", "zstd", "snappy"):
    producer = Producer({**broker, "compression.type": codec, "enable.idempotence": True})
    for i in range(60):
        producer.produce("orders", f"{i} {'x' * 10 * i}", f"k{i}", partition=i % 3, headers={"codec": codec})
        producer.produce("state", f"value {i}", f"{codec}-{i}")
    assert producer.flush(60) == 0
producer = Producer(broker)
for i in range(12):  # The filler pushes earlier records into tables.
    producer.produce("filler", "x" * 70000, f"k{i}")
    assert producer.flush(60) == 0
producer = Producer({**broker, "transactional.id": "payments"})
producer.init_transactions(60)
for end, value in ((producer.abort_transaction, "aborted"), (producer.commit_transaction, "committed")):
    producer.begin_transaction()
    producer.produce("orders", value, partition=0)
    assert producer.flush(60) == 0
    end(60)
OffsetCommitRequest[2].DEFAULT_RETENTION_TIME = 100 * 365 * 24 * 3600 * 1000
consumer = kafka.KafkaConsumer(bootstrap_servers=sys.argv[1], group_id="billing", enable_auto_commit=False)
consumer.commit({kafka.TopicPartition("orders", 1): kafka.OffsetAndMetadata(17, "")})
PYTHON
}

# This program only reads the offset. kcat would commit a new one, with the default retention.
committed_offset='import sys
from confluent_kafka import Consumer, TopicPartition
consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "billing", "enable.auto.commit": False})
print(consumer.committed([TopicPartition("orders", 1)], 60)[0].offset)'

# consume KEYSPACE TOPIC PARTITION [FLAG...] records a question for the records of a partition.
consume() {
  record "$1" kcat -b 127.0.0.1:PORT -C -e -q -f '%o %T %k %h %s\n' -X fetch.wait.max.ms=10 -t "$2" -p "$3" \
    -o beginning "${@:4}" </dev/null
}

# kafka_reads KEYSPACE records questions for all that fill_kafka wrote.
kafka_reads() {
  local partition
  for partition in 0 1 2; do consume "$1" orders $partition; done
  consume "$1" orders 0 -X isolation.level=read_uncommitted
  record "$1" /usr/bin/python3 - 127.0.0.1:PORT <<<"$committed_offset"
  consume "$1" state 0
  consume "$1" filler 0 -f '%o %k %S\n'
}

# A Redis, a sharded Redis and a Kafka keyspace on three members that were killed, and a backup of each keyspace.
# The first release has none of these kinds.
if [ ! -e "$data/kinds.jsonl" ] && [[ $(quorate start --help) == *--kafka-listen* ]]; then
  for i in 0 1 2; do
    start "$data/kinds" $i new "0 1 2" --redis-listen "127.0.0.1:$(listener redis $i)" \
      --keyspace-listen "sharded=redis://127.0.0.1:$(listener sharded $i)" \
      --kafka-listen "127.0.0.1:$(listener kafka $i)"
  done
  ready 0 1 2
  serving redis
  quorate keyspace create sharded --kind redis --groups 3 --timeout 60 --endpoints "$(client 0)"
  serving sharded
  for keyspace in redis sharded; do redis_writes | record $keyspace "${redis_cli[@]}" >/dev/null; done
  shard="$(call /v3/keyspace/list '{}' | jq -r '.keyspaces[] | select(.name == "sharded") | .parts[-1].shard')"
  quorate shard split "$shard" --timeout 60 --endpoints "$(client 0)"
  fill_kafka kafka
  {
    for keyspace in redis sharded; do redis_reads | record $keyspace "${redis_cli[@]}"; done
    kafka_reads kafka
  } >"$data/kinds.jsonl"
  for keyspace in default redis sharded kafka; do
    quorate backup --keyspace $keyspace --to "$data/kinds-backups/$keyspace" --endpoints "$(client 0)"
  done
  end KILL 0 1 2
  save 1
fi

# The kinds and shapes of keyspaces that the third release added, on three members that were killed, and a backup of that
# cluster. KindPorts.OfShapes lists the same keyspaces.
if [ ! -e "$data/shapes.jsonl" ] && [[ $(quorate start --help) == *--dynamodb-listen* ]]; then
  shapes=(
    'cache redis --maxmemory 64mb' 'single redis --replicas 1' 'topics kafka --shards 3' 'coded s3 --erasure 2+1'
    'tables dynamodb --shards 3' 'sites dynamodb --sites 3' 'regions dynamodb --regions r0,r1,r2 --replicas 1')
  for i in 0 1 2; do
    flags=(--zone "r$i")
    for kind in redis s3 dynamodb; do flags+=("--$kind-listen" "127.0.0.1:$(listener $kind $i)"); done
    for shape in "${shapes[@]}"; do
      read -r keyspace kind _ <<<"$shape"
      flags+=(--keyspace-listen "$keyspace=$kind://127.0.0.1:$(listener "$keyspace" $i)")
    done
    start "$data/shapes" $i new "0 1 2" --election-timeout 5000 "${flags[@]}"
  done
  ready 0 1 2
  serving redis
  for shape in "${shapes[@]}"; do
    read -r keyspace kind options <<<"$shape"
    quorate keyspace create "$keyspace" --kind "$kind" $options --timeout 60 --endpoints "$(client 0)"
  done
  for keyspace in redis cache single; do
    serving $keyspace
    printf '%s\n' 'SET plain value' 'SET expiring late EXAT 4000000000' 'HSET hash f v' \
      'HEXPIREAT hash 4000000000 FIELDS 1 f' 'JSON.SET document $ [1,2.5,null]' 'BF.ADD filter a' \
      'SETBIT chunked 20000000 1' | record $keyspace "${redis_cli[@]}" >/dev/null
  done
  change /v1/transactions '{"id":"stored","parts":[{"keyspace":"redis","then":[["INCR","moved"]]},
    {"keyspace":"single","then":[["DECR","moved"]]}]}'
  fill_kafka topics
  aws=('s3 s3' 'coded s3' 'dynamodb dynamodb' 'tables dynamodb' 'sites dynamodb' 'regions dynamodb')
  for pair in "${aws[@]}"; do run "${pair% *}" $python eng/stored-aws.py fill "${pair#* }" PORT; done
  sleep 10 # Global indexes and regions are updated asynchronously.
  {
    for keyspace in redis cache single; do
      printf '%s\n' 'MGET plain moved' 'EXPIRETIME expiring' 'HEXPIRETIME hash FIELDS 1 f' 'JSON.GET document' \
        'BF.MEXISTS filter a b' 'BITPOS chunked 1' | record $keyspace "${redis_cli[@]}"
    done
    kafka_reads topics
    for pair in "${aws[@]}"; do record "${pair% *}" $python - read "${pair#* }" PORT <eng/stored-aws.py; done
  } >"$data/shapes.jsonl"
  quorate backup --all --to "$data/shapes-backup" --endpoints "$(client 0)"
  end KILL 0 1 2
  save 1
fi

# Message queues, a Redis key and an object on an encrypted member that was killed, and an encrypted backup of it.
# Encrypted files do not compress, so there is one member with little data. The keys are public test values.
if [ ! -e "$data/encrypted.jsonl" ] && [[ $(quorate start --help) == *--amqp-listen* ]]; then
  for key in master backup; do (umask 077 && printf '%-32s' "public test $key key" | base64 >"$data/$key.key"); done
  start "$data/encrypted" 0 new 0 --encryption-key-file "$data/master.key" \
    --amqp-listen "127.0.0.1:$(listener amqp 0)" --redis-listen "127.0.0.1:$(listener redis 0)" \
    --s3-listen "127.0.0.1:$(listener s3 0)"
  ready 0
  serving redis
  echo 'SET secret value' | record redis "${redis_cli[@]}" >/dev/null
  run amqp /usr/bin/python3 eng/stored-queues.py fill PORT
  run s3 curl -sSf -X PUT http://127.0.0.1:PORT/files
  seq 9000 | run s3 curl -sSf -X PUT --data-binary @- -H Content-Type:text/plain http://127.0.0.1:PORT/files/chunked
  {
    echo 'GET secret' | record redis "${redis_cli[@]}"
    record amqp /usr/bin/python3 - read PORT <eng/stored-queues.py
    record s3 curl -sSf http://127.0.0.1:PORT/files/chunked </dev/null
  } >"$data/encrypted.jsonl"
  quorate backup --all --to "$data/encrypted-backup" --backup-key-file "$data/backup.key" --endpoints "$(client 0)"
  end KILL 0
  save 1
fi

# large_values ROUND COUNT overwrites values that are large enough for value files, in etcd and Redis. It deletes some.
large_values() {
  local i value
  for i in $(seq "$2"); do
    value="$(seq -s, -f "$1-$i-%g" $((i % 4 * 90 + 60)))"
    [ "$i" -gt 30 ] || put "large/$i" "$value"
    printf '%s\n' "SET large:$i $value" "HSET large field-$((i % 40)) $value" "DEL large:$((i * 7 + $1))"
  done | record redis "${redis_cli[@]}" >/dev/null
}

# registry PATH BODY changes the schema registry; with a body of null it deletes.
registry() {
  local method=POST
  [[ $1 != /config/* ]] || method=PUT
  [ "$2" != null ] || method=DELETE
  run schema-registry curl -sSf -o /dev/null -X $method -H Content-Type:application/json "http://127.0.0.1:PORT$1" -d "$2"
}

# schema SUBJECT TYPE TEXT [REFERENCES] registers a version.
schema() {
  registry "/subjects/$1/versions" \
    "$(jq -cn --arg schemaType "$2" --arg schema "$3" --argjson references "${4:-[]}" '$ARGS.named')"
}

# Schemas of each type, a reference, a compatibility level and a deleted version.
fill_registry() {
  local order='{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}'
  schema orders-value AVRO "$order]}"
  schema orders-value AVRO "$order"',{"name":"note","type":"string","default":"größe"}]}'
  schema orders-value AVRO "$order"',{"name":"units","type":"int","default":1}]}'
  registry /subjects/orders-value/versions/2 null
  schema money PROTOBUF 'syntax = "proto3"; message Money { int64 cents = 1; }'
  schema prices-value PROTOBUF 'syntax = "proto3"; import "money.proto"; message Price { Money net = 1; }' \
    '[{"name":"money.proto","subject":"money","version":1}]'
  schema people-value JSON '{"type":"object","properties":{"name":{"type":"string"}}}'
  registry /config/prices-value '{"compatibility":"FULL"}'
}

# Value files, keyspaces that were converted to shards, SNS topics and schemas, on a member that was killed. Its place of
# backups has a first backup, and an incremental one after the conversions and further changes.
if [ ! -e "$data/values.jsonl" ] && [[ $(quorate start --help) == *--schema-registry-listen* ]]; then
  flags=()
  for kind in redis kafka dynamodb s3 aws schema-registry; do flags+=("--$kind-listen" "127.0.0.1:$(listener $kind 0)"); done
  start "$data/values" 0 new 0 "${flags[@]}"
  ready 0
  serving redis
  for round in 1 2; do large_values $round 200; done
  fill_kafka kafka
  fill_registry
  for pair in 'dynamodb dynamodb' 's3 s3' 'aws sns'; do run "${pair% *}" $python eng/stored-aws.py fill "${pair#* }" PORT; done
  for keyspace in redis kafka dynamodb; do quorate keyspace update $keyspace --shards 2 --endpoints "$(client 0)"; done
  incremental=() # In release 5, every new place is incremental.
  [[ $(quorate backup --help) != *--incremental* ]] || incremental=(--incremental)
  quorate backup --all "${incremental[@]}" --to "$data/values-backups" --endpoints "$(client 0)"
  large_values 3 20
  ask /v3/kv/range "$everything" >"$data/values-store.jsonl"
  {
    printf '%s\n' DBSIZE "MGET $(seq -s ' ' -f large:%g 200)" "HMGET large $(seq -s ' ' -f field-%g 0 39)" |
      record redis "${redis_cli[@]}"
    kafka_reads kafka
    for pair in 'dynamodb dynamodb' 's3 s3' 'aws sns'; do
      record "${pair% *}" $python - read "${pair#* }" PORT <eng/stored-aws.py
    done
    ids=$(run schema-registry curl -sSf http://127.0.0.1:PORT/schemas | jq -r '.[] | "schemas/ids/\(.id)"')
    paths=(subjects config/prices-value subjects/orders-value/versions{,/3,?deleted=true} $ids)
    paths+=(subjects/money/versions/1/referencedby)
    record schema-registry curl -sSf --fail-early -w '\n' "${paths[@]/#/http://127.0.0.1:PORT/}" </dev/null
  } >"$data/values.jsonl"
  quorate backup --all --to "$data/values-backups" --endpoints "$(client 0)"
  end KILL 0
  compgen -G "$data/values-backups/*/keyspace-redis.rowmap" >/dev/null || { echo "no backup is incremental" >&2; exit 1; }
  [ -n "$(find "$data/values" -name '*.val')" ] || { echo "there is no value file" >&2; exit 1; }
  save 1
fi

# Three members that "init" prepared and that were killed, with a user, its rights and its access key, and a backup.
# Their certificates are replaced by some that outlast the archive. The keys and passwords are public test values.
if [ ! -e "$data/secure" ] && [[ $(quorate help) == *" init "* ]]; then
  files=$data/secure/cluster
  quorate init $(for i in 0 1 2; do echo "m$i=127.0.0.1:$((port + 1 + 100 * i))"; done) --dir "$files" >/dev/null
  rm "$files"/ca.{crt,key}
  quorate cert ca --dir "$files" --days 36500
  for i in 0 1 2; do
    quorate cert member m$i --hosts 127.0.0.1 --dir "$files" --days 36000 >/dev/null
    for type in crt key; do mv "$files/m$i.$type" "$files/m$i/member.$type"; done
    cp "$files/ca.crt" "$files/m$i"
    dotnet "$build/quorate.dll" start --config "$files/m$i/quorate.json" --data-dir "$data/secure/m$i" \
      --mem-table-bytes 65536 --wal-segment-bytes 65536 >"$work/m$i.log" 2>&1 &
    process[$i]=$!
    disown
  done
  ready 0 1 2
  password=$(cat "$files/root.password")
  root() { quorate "$@" --endpoints "https://127.0.0.1:$((port + 1))" --cacert "$files/ca.crt" --user "root:$password"; }
  root kv put greeting hello
  root role create shop
  root role grant-keyspace shop read,write redis --prefix cart:
  root role grant-keyspace shop read,write,manage s3 --exact photos
  echo 'of alice' | root user create alice
  root user grant-role alice shop
  echo secret-of-the-photo-app | root user key create alice --id photo-app
  setting() { jq -r ".$1" "$files/m0/quorate.json"; }
  redis-cli -u "$(setting redisListen)" --cacert "$files/ca.crt" --user root --pass "$password" --no-auth-warning -e \
    MSET cart:1 book other secret
  for path in photos photos/cat; do
    curl -sSf --cacert "$files/ca.crt" --aws-sigv4 aws:amz:us-east-1:s3 -u photo-app:secret-of-the-photo-app \
      -H x-amz-content-sha256:UNSIGNED-PAYLOAD -X PUT "$(setting s3Listen | sed s/^s3s/https/)/$path" \
      -d "$([ $path = photos ] || echo purr)"
  done
  root backup --all --to "$data/secure-backup" --backup-key-file "$files/backup.key"
  end KILL 0 1 2
  save 1
fi

save 11
ls -l "$archive"
