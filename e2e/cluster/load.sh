#!/usr/bin/env bash
# Builds our image and loads it into the nodes of $CLUSTER_NAME.
#   load.sh BINARY CARGO_ARGUMENT...    prints the image's name on standard output
# Where no registry can be reached, the image is the given binary on a base made from this system's own
# packages (so that its glibc is the one that the binary was linked with); elsewhere the Dockerfile
# builds all of it and the binary only names the image. $CHECKOUT selects other sources.
# shellcheck source=lib.sh
source "$(dirname "$0")/lib.sh"
# shellcheck source=archive.sh
source "$HERE/archive.sh"
select_docker
binary=${1:?usage: load.sh BINARY}
root=${CHECKOUT:-$(cd "$HERE/../.." && pwd)}
context=$(mktemp -d "$CLUSTER_CACHE/context.XXXXXX")
trap 'rm -rf "$context"' EXIT

base_image() {
  local name
  name=localhost/vltava-base:$(dpkg-query --show --showformat '${Package}${Version}' "${BASE_PACKAGES[@]}" |
    cat - "$HERE/archive.sh" | sha256sum | cut -c1-16)
  echo "$name"
  docker image inspect "$name" >/dev/null 2>&1 && return
  base_files "$context/base"
  image_archive "$context/base.tar" "$name" "$context/base" '{"User": "65532:65532", "WorkingDir": "/home/nonroot"}'
  docker load --quiet --input "$context/base.tar" >&2
}

if private_docker; then
  base=$(base_image)
  mkdir "$context/binary"
  cp "$binary" "$context/binary/vltava"
  "$binary" links "$context/binary/vltava-links" --target /vltava
  image=localhost/vltava:$(cat "$context/binary/vltava" "$root/Dockerfile" | sha256sum | cut -c1-12)
  DOCKER_BUILDKIT=1 docker build --quiet --tag "$image" --file "$root/Dockerfile" \
    --build-arg BINARY=prebuilt --build-arg RUNTIME_IMAGE="$base" "$context/binary" >&2
else
  image=localhost/vltava:$(sha256sum <"$binary" | cut -c1-12)
  docker build --tag "$image" --build-arg CARGO_ARGUMENTS="${*:2}" "$root" >&2
fi
say "image $image: $(docker image inspect --format '{{.Size}}' "$image") bytes"
# The chart's default image name.
default=vltava:$(sed -n 's/^appVersion: *//p' "$root/charts/vltava/Chart.yaml")
docker tag "$image" "$default"
kind load docker-image --name "$CLUSTER_NAME" "$image" "$default" >&2
echo "$image"
