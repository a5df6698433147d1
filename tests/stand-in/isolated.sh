#!/usr/bin/env bash
# usage: isolated.sh SOCKET COMMAND...     Run it as root, in an empty directory.
# Runs an AWS client in a network of its own, which has only loopback. Its port 4566 leads to the Unix socket.
set -euo pipefail
[ $$ -eq 1 ] || exec unshare --net --mount --pid --fork --kill-child --mount-proc --propagation private "$0" "$@"
ip link set lo up

# Most systems resolve all names under localhost, but a container does not.
echo 127.0.0.1 localhost {000000000000,boto3,javascript,tofu}.localhost >hosts
mount --bind hosts /etc/hosts
printf '%s\n' global 'maxconn 100' 'listen aws' 'bind 127.0.0.1:4566' 'timeout connect 10s' 'timeout client 5m' \
  'timeout server 5m' "server outside unix@$1" >bridge.cfg
haproxy -D -f bridge.cfg
AWS_ENDPOINT_URL=http://localhost:4566 AWS_EC2_METADATA_DISABLED=true "${@:2}"
