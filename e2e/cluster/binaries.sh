#!/usr/bin/env bash
# Installs Kubernetes and related tools into $CACHE/cluster/bin, one at a time.
#   binaries.sh [NAME…]     all of them, or only the named ones (kind helm kubectl … see the table)
# Uses conda-forge if micromamba is installed and the version is available (seconds instead of minutes).
# Other tools are built from Go modules, and rebuilt only when go.mod or go.sum changes.
# shellcheck source=lib.sh
source "$(dirname "$0")/lib.sh"

# name  module directory  package
TABLE="
kind                    kind                   sigs.k8s.io/kind
kubectl                 kubernetes             k8s.io/kubernetes/cmd/kubectl
helm                    helm                   helm.sh/helm/v3/cmd/helm
kubeadm                 kubernetes             k8s.io/kubernetes/cmd/kubeadm
kubelet                 kubernetes             k8s.io/kubernetes/cmd/kubelet
kube-apiserver          kubernetes             k8s.io/kubernetes/cmd/kube-apiserver
kube-controller-manager kubernetes             k8s.io/kubernetes/cmd/kube-controller-manager
kube-scheduler          kubernetes             k8s.io/kubernetes/cmd/kube-scheduler
kube-proxy              kubernetes             k8s.io/kubernetes/cmd/kube-proxy
etcd                    etcd                   go.etcd.io/etcd/server/v3
coredns                 coredns                .
local-path-provisioner  local-path-provisioner github.com/rancher/local-path-provisioner
"

# name  package on conda-forge (kubernetes-server depends on the node's programs)
PACKAGES="
kubectl                 kubernetes-client=${KUBERNETES_VERSION#v}
helm                    kubernetes-helm=3
kubeadm                 kubernetes-server=${KUBERNETES_VERSION#v}
kubelet                 kubernetes-server=${KUBERNETES_VERSION#v}
kube-proxy              kubernetes-server=${KUBERNETES_VERSION#v}
kube-apiserver          kubernetes-server=${KUBERNETES_VERSION#v}
kube-controller-manager kubernetes-server=${KUBERNETES_VERSION#v}
kube-scheduler          kubernetes-server=${KUBERNETES_VERSION#v}
"

# kubectl and the API server get their version from linker flags, and otherwise report v0.0.0.
link_flags() {
  local flags="-s -w"
  if [ "$1" = kubernetes ]; then
    local minor=${KUBERNETES_VERSION#v1.}
    for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
      flags+=" -X $package.gitVersion=$KUBERNETES_VERSION -X $package.gitMajor=1 -X $package.gitMinor=${minor%%.*}"
      flags+=" -X $package.gitTreeState=clean"
    done
  fi
  echo "$flags"
}

# Installs a program from conda-forge. Fails if it is unavailable.
download() {
  local name=$1 package
  package=$(awk -v name="$name" '$1 == name { print $2 }' <<<"$PACKAGES")
  [ -n "$package" ] && command -v micromamba >/dev/null || return 1
  local dir=$CLUSTER_CACHE/packages/$package
  if [ ! -x "$dir/bin/$name" ]; then
    rm -rf "$dir"
    micromamba create --yes --quiet --prefix "$dir" --override-channels --channel conda-forge "$package" \
      </dev/null &>"$CLUSTER_CACHE/packages.log" || return 1
  fi
  cp "$dir/bin/$name" "$BIN/$name.new"
}

build() {
  local name=$1 module=$2 package=$3
  command -v go >/dev/null || die "Go 1.27 or later is needed to build $name (https://go.dev/doc/install)"
  say "building $name"
  local start=$SECONDS compile_flags=("-gcflags=all=-dwarf=false")
  # Kubernetes' client libraries dominate the build of the add-ons, which rarely call them.
  [ "$module" = kubernetes ] || compile_flags+=("-gcflags=k8s.io/...=-N -l -dwarf=false")
  (cd "$HERE/modules/$module" &&
    CGO_ENABLED=0 GOWORK=off GOFLAGS="-mod=readonly -trimpath -buildvcs=false" nice -n 5 \
      go build "${compile_flags[@]}" -ldflags "$(link_flags "$module")" -o "$BIN/$name.new" "$package")
  say "built $name in $((SECONDS - start)) s"
}

install_program() {
  local name=$1 module=$2 package=$3
  local stamp=$BIN/.$name.hash hash
  hash=$(hash_of "modules/$module" binaries.sh)
  if [ -x "$BIN/$name" ] && [ "$(cat "$stamp" 2>/dev/null)" = "$hash" ]; then return; fi
  download "$name" || build "$name" "$module" "$package"
  mv "$BIN/$name.new" "$BIN/$name"
  echo "$hash" >"$stamp"
}

mkdir -p "$BIN"
lock binaries
while read -r name module package; do
  [ -n "$name" ] || continue
  if [ $# -eq 0 ] || [[ " $* " == *" $name "* ]]; then install_program "$name" "$module" "$package"; fi
done <<<"$TABLE"
