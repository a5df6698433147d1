# Three members on one machine, to try a cluster:
#   docker compose -f deploy/docker/compose.yaml up --build
#   quorate status --endpoints http://127.0.0.1:2379,http://127.0.0.1:22379,http://127.0.0.1:32379
x-member: &member
  image: quorate
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  restart: on-failure
  # It hands over what it leads and lets requests end.
  stop_grace_period: 60s
  environment: &environment
    QUORATE_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    QUORATE_LISTEN_PEER_URLS: http://0.0.0.0:2380
    QUORATE_AMQP_LISTEN: amqp://0.0.0.0:5672
    QUORATE_INITIAL_CLUSTER: a=http://a:2380,b=http://b:2380,c=http://c:2380
    # Beyond its own machine a server wants TLS. This network ends at this machine.
    QUORATE_ALLOW_PLAINTEXT: "true"

services:
  a:
    <<: *member
    environment: { <<: *environment, QUORATE_NAME: a, QUORATE_ADVERTISE_CLIENT_URLS: "http://127.0.0.1:2379" }
    ports: ["127.0.0.1:2379:2379", "127.0.0.1:5672:5672"]
    volumes: ["data-a:/data"]
  b:
    <<: *member
    environment: { <<: *environment, QUORATE_NAME: b, QUORATE_ADVERTISE_CLIENT_URLS: "http://127.0.0.1:22379" }
    ports: ["127.0.0.1:22379:2379", "127.0.0.1:25672:5672"]
    volumes: ["data-b:/data"]
  c:
    <<: *member
    environment: { <<: *environment, QUORATE_NAME: c, QUORATE_ADVERTISE_CLIENT_URLS: "http://127.0.0.1:32379" }
    ports: ["127.0.0.1:32379:2379", "127.0.0.1:35672:5672"]
    volumes: ["data-c:/data"]

# Compose reads a name of one letter as a Windows drive.
volumes:
  data-a:
  data-b:
  data-c:
