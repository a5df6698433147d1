#!/usr/bin/env bash
# Installs conda-forge's kube-apiserver and kube-controller-manager under /usr/local/lib/kubernetes, for the part
# "kubernetes" of .ci/soak. The gate does not need them. The exit code is 0 if they are installed.
set -uo pipefail
version=1.34
prefix=/usr/local/lib/kubernetes
"$prefix/bin/kube-apiserver" --version 2>/dev/null | grep -qF "v$version." && exit 0
[ "$(id -u)" -eq 0 ] || exec sudo -n "$0"
command -v micromamba >/dev/null || { echo "not installed: Kubernetes $version; install micromamba"; exit 1; }
rm -rf "$prefix"
micromamba create -q -y -p "$prefix" -c conda-forge "kubernetes-server=$version" >&2
