#!/usr/bin/env bash
# Builds an earlier release and loads it into the current kind cluster as its chart's default image.
# Needs the repository's full history.
#   load-release.sh COMMIT    prints the directory of the release's sources on standard output
# shellcheck source=lib.sh
source "$(dirname "$0")/lib.sh"
select_docker
commit=${1:?usage: load-release.sh COMMIT}
release=$CLUSTER_CACHE/release-$commit

lock release
if [ ! -x "$release/vltava" ]; then
  rm -rf "$release"
  mkdir -p "$release"
  git -C "$HERE/../.." archive "$commit" | tar -x -C "$release"
  (cd "$release" && cargo build --locked --package vltava --features kubernetes --target-dir target)
  strip -o "$release/vltava" "$release/target/debug/vltava"
  rm -r "$release/target"
fi
context=$(kubectl config current-context)
CLUSTER_NAME=${context#kind-} CHECKOUT=$release "$HERE/load.sh" "$release/vltava" >&2
echo "$release"
