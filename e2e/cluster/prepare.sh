#!/usr/bin/env bash
# Builds the cluster's prerequisites and caches them by content: Kubernetes' programs, and the
# node's file system where no registry serves kind's own node image. No daemon is needed.
# shellcheck source=lib.sh
source "$(dirname "$0")/lib.sh"

if external_docker; then
  "$HERE/binaries.sh" kind kubectl helm
  exit
fi

if [ "$(id -u)" != 0 ] || [ ! -f /etc/debian_version ]; then
  die "a node image can be made on Debian as root only; elsewhere start Docker, and kind's own is used"
fi
"$HERE/binaries.sh"
lock node
hash=$(hash_of versions.sh rootfs.sh images.sh archive.sh node-image.sh node modules)
stamp=$CLUSTER_CACHE/node.hash
if [ "$(cat "$stamp" 2>/dev/null)" != "$hash" ]; then
  "$HERE/rootfs.sh"
  "$HERE/images.sh"
  "$HERE/node-image.sh"
  say "packing the node's file system"
  tar --create --numeric-owner --xattrs --directory "$ROOTFS" --file "$CLUSTER_CACHE/node.tar.new" .
  mv "$CLUSTER_CACHE/node.tar.new" "$CLUSTER_CACHE/node.tar"
  rm -rf "$ROOTFS" "$IMAGES"
  echo "$hash" >"$stamp"
fi
