#!/usr/bin/env bash
# Deletes the cluster $CLUSTER_NAME, and stops the private Docker daemon if no cluster remains.
# shellcheck source=lib.sh
source "$(dirname "$0")/lib.sh"
select_docker

if docker info >/dev/null 2>&1; then
  kind delete cluster --name "$CLUSTER_NAME" --kubeconfig "$KUBECONFIG_FILE"
  remove_images localhost/vltava
fi
rm -f "$KUBECONFIG_FILE"
if private_docker && [ -z "$(docker ps --all --quiet 2>/dev/null)" ]; then
  docker network rm kind >/dev/null 2>&1 || true
  "$HERE/daemon.sh" stop
fi
