# Three members on one machine, with all protocols and the console:
#   docker compose -f deploy/docker/compose.yaml up --build --wait
#   docker compose -f deploy/docker/compose.yaml exec a quorate inspect token /data
# Open http://localhost:2378/login?t=TOKEN with the token that the second command prints.
#
# With SECURE=1 in the environment or in .env, a new cluster has TLS, a root login, the lock, encryption at rest and a
# backup key. Any value but an empty one counts. This copies its secrets, such as ca.crt and root.password:
#   docker compose -f deploy/docker/compose.yaml cp a:/cluster .
# Renew the certificates within a year, also those of b and c:
#   docker compose -f deploy/docker/compose.yaml run --rm init cert renew --dir /cluster /cluster/a/member.crt
#
# The host reaches member a at 127.0.0.1 on the usual ports, member b at 20000 more, and member c at 30000 more.
# Other services of this file use the names a, b and c with the usual ports, but port 19092 for Kafka.
x-image: &image
  image: quorate
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile

x-member: &member
  <<: *image
  depends_on:
    init:
      condition: service_completed_successfully
  restart: on-failure
  # A member transfers its leadership and lets requests finish.
  stop_grace_period: 60s
  environment: &environment
    QUORATE_LISTEN_CLIENT_URLS: http${SECURE:+s}://0.0.0.0:2379
    QUORATE_LISTEN_PEER_URLS: http${SECURE:+s}://0.0.0.0:2380
    QUORATE_LISTEN_ADMIN_URLS: http${SECURE:+s}://0.0.0.0:2378
    QUORATE_ADMIN_ACTIONS: "true"
    QUORATE_REDIS_LISTEN: redis${SECURE:+s}://0.0.0.0:6379
    QUORATE_KAFKA_LISTEN: kafka${SECURE:+s}://0.0.0.0:9092
    QUORATE_S3_LISTEN: s3${SECURE:+s}://0.0.0.0:9000
    QUORATE_DYNAMODB_LISTEN: dynamodb${SECURE:+s}://0.0.0.0:8000
    QUORATE_AMQP_LISTEN: amqp${SECURE:+s}://0.0.0.0:5672
    # Kafka clients connect to the addresses that their listener advertises, so containers need a second listener.
    QUORATE_KEYSPACE_LISTEN: kafka=kafka${SECURE:+s}://0.0.0.0:19092
    QUORATE_KAFKA_ENDPOINTS: kafka${SECURE:+s}://127.0.0.1:19092
    QUORATE_INITIAL_CLUSTER: a=http${SECURE:+s}://a:2380,b=http${SECURE:+s}://b:2380,c=http${SECURE:+s}://c:2380
    QUORATE_ENDPOINTS: http${SECURE:+s}://127.0.0.1:2379
    QUORATE_CACERT: ${SECURE:+/cluster/ca.crt}
    # Without SECURE there is no TLS and no login, so the ports are published only on the host's loopback address.
    QUORATE_ALLOW_PLAINTEXT: "true"
    # These two keep out the websites that are open in the host's browser.
    QUORATE_HOST_WHITELIST: localhost,127.0.0.1,a,b,c
    QUORATE_CORS: http://localhost:*,http://127.0.0.1:*

services:
  # Only its first run writes anything, and the members use its files only with SECURE.
  init:
    <<: *image
    command: [init, a=a, b=b, c=c, --hosts, "localhost,127.0.0.1", --dir, /cluster]
    volumes: ["cluster:/cluster"]
  a:
    <<: *member
    environment:
      <<: *environment
      QUORATE_NAME: a
      QUORATE_CONFIG: ${SECURE:+/cluster/a/quorate.json}
      QUORATE_ADVERTISE_CLIENT_URLS: http${SECURE:+s}://127.0.0.1:2379
      QUORATE_KEYSPACE_ADVERTISE: redis=127.0.0.1:6379,kafka=127.0.0.1:9092,kafka=kafka${SECURE:+s}://a:19092
    ports:
      - "127.0.0.1:2378:2378" # console
      - "127.0.0.1:2379:2379" # etcd
      - "127.0.0.1:6379:6379" # Redis
      - "127.0.0.1:9092:9092" # Kafka
      - "127.0.0.1:9000:9000" # S3
      - "127.0.0.1:8000:8000" # DynamoDB
      - "127.0.0.1:5672:5672" # AMQP and SQS
    volumes: ["data-a:/data", "cluster:/cluster:ro"]
  b:
    <<: *member
    environment:
      <<: *environment
      QUORATE_NAME: b
      QUORATE_CONFIG: ${SECURE:+/cluster/b/quorate.json}
      QUORATE_ADVERTISE_CLIENT_URLS: http${SECURE:+s}://127.0.0.1:22379
      QUORATE_KEYSPACE_ADVERTISE: redis=127.0.0.1:26379,kafka=127.0.0.1:29092,kafka=kafka${SECURE:+s}://b:19092
    ports:
      - "127.0.0.1:22378:2378" # console
      - "127.0.0.1:22379:2379" # etcd
      - "127.0.0.1:26379:6379" # Redis
      - "127.0.0.1:29092:9092" # Kafka
      - "127.0.0.1:29000:9000" # S3
      - "127.0.0.1:28000:8000" # DynamoDB
      - "127.0.0.1:25672:5672" # AMQP and SQS
    volumes: ["data-b:/data", "cluster:/cluster:ro"]
  c:
    <<: *member
    environment:
      <<: *environment
      QUORATE_NAME: c
      QUORATE_CONFIG: ${SECURE:+/cluster/c/quorate.json}
      QUORATE_ADVERTISE_CLIENT_URLS: http${SECURE:+s}://127.0.0.1:32379
      QUORATE_KEYSPACE_ADVERTISE: redis=127.0.0.1:36379,kafka=127.0.0.1:39092,kafka=kafka${SECURE:+s}://c:19092
    ports:
      - "127.0.0.1:32378:2378" # console
      - "127.0.0.1:32379:2379" # etcd
      - "127.0.0.1:36379:6379" # Redis
      - "127.0.0.1:39092:9092" # Kafka
      - "127.0.0.1:39000:9000" # S3
      - "127.0.0.1:38000:8000" # DynamoDB
      - "127.0.0.1:35672:5672" # AMQP and SQS
    volumes: ["data-c:/data", "cluster:/cluster:ro"]

# Compose reads a name of one letter as a Windows drive.
volumes:
  data-a:
  data-b:
  data-c:
  cluster:
