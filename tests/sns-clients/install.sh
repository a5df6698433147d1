#!/usr/bin/env bash
# Installs moto under /usr/local/lib/sns-clients, on the Python and the boto3 of tests/s3-clients. Run it as root.
set -euo pipefail
home=/usr/local/lib/sns-clients
packages="moto==5.2.1"
"$(dirname "$0")/../s3-clients/install.sh"
[ "$(cat "$home/installed" 2>/dev/null)" = "$packages" ] && exit 0
/usr/local/lib/s3-clients/bin/python -m venv --clear --system-site-packages --without-pip "$home"
"$home/bin/python" -m pip install -q --no-compile $packages >&2
echo "$packages" >"$home/installed"
