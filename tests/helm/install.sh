#!/usr/bin/env bash
# Installs Helm, which renders the chart in deploy/helm for a test: conda-forge's build, by micromamba, since Debian has none. As root. Exit code 0 if it is there.
set -uo pipefail
command -v helm >/dev/null && exit 0
command -v micromamba >/dev/null || { echo "not installed: helm; install it, or micromamba"; exit 1; }
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
micromamba create -q -y -p "$work/helm" -c conda-forge kubernetes-helm=4.2.0 >&2 && install "$work/helm/bin/helm" /usr/local/bin/helm
