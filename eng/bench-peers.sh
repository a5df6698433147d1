# Starts the servers that several benchmarks compare with; to be sourced after eng/bench-lib.sh.
# REDIS and DYNALITE name other programs than those of tests/redis8/install.sh and tests/dynamodb-clients/install.sh.
redis_server=${REDIS:-$(PATH=/usr/local/lib/redis8/bin:$PATH command -v redis-server || echo redis-server)}
dynalite=${DYNALITE:-/usr/local/lib/dynamodb-clients/node_modules/.bin/dynalite}
export AWS_ACCESS_KEY_ID=GK000000000000000000000001 AWS_SECRET_ACCESS_KEY=$(printf '%064d' 1)

# start_redis_server DATA_NAME PORT: a Redis that fsyncs each write.
start_redis_server() {
  mkdir -p "$work/$1"
  "$redis_server" --port "$2" --bind 127.0.0.1 --dir "$work/$1" --save "" --appendonly yes --appendfsync always \
    >>"$work/$1.log" &
  pids+=($!)
}

# start_dynalite DATA_NAME PORT
start_dynalite() {
  "$dynalite" --host 127.0.0.1 --port "$2" --path "$work/$1" >>"$work/$1.log" 2>&1 &
  pids+=($!)
}

# prepare_distributed_minio ARGUMENTS...: in a container, MinIO's processes need an address that is not a loopback
# address. The script then starts again in its own network namespace, which has such an address. That needs root.
prepare_distributed_minio() {
  [[ -z ${BENCH_NAMESPACE_ADDRESS:-} && (-e /.dockerenv || -e /run/.containerenv) ]] || return 0
  finish
  export BENCH_NAMESPACE_ADDRESS=10.99.0.1 STREAM_LOAD
  exec unshare --net sh -c 'ip link set lo up && ip address add "$BENCH_NAMESPACE_ADDRESS" dev lo && exec "$@"' - \
    bash "eng/${0##*/}" "$@"
}

# start_minio_servers DATA_NAME FIRST_PORT PROCESSES: three directories with the code 2+1, in one process or in three.
# MinIO never flushes directories, so the file system must do that (chattr +D).
start_minio_servers() {
  local i drives=() host=${BENCH_NAMESPACE_ADDRESS:-127.0.0.1} listen=127.0.0.1
  [ -z "${BENCH_NAMESPACE_ADDRESS:-}" ] || listen="" # Both addresses of the namespace.
  mkdir -p "$work/$1"/{0,1,2}
  chattr +D "$work/$1"/{0,1,2}
  for i in 0 1 2; do drives+=("http://$host:$(($2 + i))$work/$1/$i"); done
  [ "$3" = 3 ] || drives=("$work/$1/{0...2}")
  for ((i = 0; i < $3; i++)); do
    HOME=$work MINIO_CI_CD=on MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID \
      MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY minio server --address "$listen:$(($2 + i))" "${drives[@]}" \
      >>"$work/$1.log" 2>&1 &
    pids+=($!)
  done
}

# require_signatures KEYSPACE: MinIO and Garage check signatures, so Quorate's S3 keyspace must check them too.
require_signatures() {
  local target=(--keyspace "$1" --endpoints "127.0.0.1:$port")
  retry quorate user add root:bench "${target[@]}"
  retry quorate user grant-role root root "${target[@]}"
  quorate s3 key create root --id "$AWS_ACCESS_KEY_ID" "${target[@]}" <<<"$AWS_SECRET_ACCESS_KEY" >/dev/null
  retry quorate auth enable "${target[@]}"
}
