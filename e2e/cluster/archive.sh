# shellcheck shell=bash
# Creates single-layer image archives, without a builder, that Docker and
# containerd load. Source after lib.sh.

# image_archive FILE NAME DIR CONFIG: writes a single-layer image of the directory, with the
# given configuration (JSON as in the OCI image specification's `config`).
image_archive() {
  local file=$1 name=$2 dir=$3 config=$4 work layer
  work=$(mktemp -d "$CLUSTER_CACHE/archive.XXXXXX")
  tar --create --directory "$dir" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner \
    --file "$work/layer.tar" .
  layer=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
  jq --null-input --arg layer "sha256:$layer" --argjson config "$config" '{
    architecture: "amd64", os: "linux", created: "1970-01-01T00:00:00Z", config: $config,
    rootfs: {type: "layers", diff_ids: [$layer]}, history: [{created: "1970-01-01T00:00:00Z"}]
  }' | sed "s/\"amd64\"/\"$(dpkg --print-architecture)\"/" >"$work/config.json"
  jq --null-input --arg name "$name" \
    '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' >"$work/manifest.json"
  tar --create --directory "$work" --file "$file.new" manifest.json config.json layer.tar
  mv "$file.new" "$file"
  rm -rf "$work"
}

# copy_programs ROOT DIR PATH…: copies files out of a Debian file system together with the shared
# libraries they need. Plugins loaded at run time must be listed explicitly.
copy_programs() {
  local root=$1 dir=$2 path library
  shift 2
  for path in "$@"; do
    mkdir -p "$dir$(dirname "$path")"
    cp -a "$root$path" "$dir$path"
    [ -L "$root$path" ] && continue
    chroot "$root" ldd "$path" 2>/dev/null | grep -o '/[^ ]*' | while read -r library; do
      [ -e "$dir$library" ] && continue
      mkdir -p "$dir$(dirname "$library")"
      cp -L "$root$library" "$dir$library"
    done || true
  done
}

# The C runtime, root certificates, and MIT Kerberos for the HDFS sink.
BASE_PACKAGES=(ca-certificates libc6 libgcc-s1 libcom-err2 libgssapi-krb5-2 libk5crypto3 libkeyutils1 libkrb5-3 libkrb5support0)

# base_files DIR: builds a distroless file system from the packages installed on this machine.
base_files() {
  local root=$1 package path
  mkdir -p "$root"/{etc/ssl/certs,home/nonroot,tmp,var/lib/dpkg/status.d,run}
  for package in "${BASE_PACKAGES[@]}"; do
    # Vulnerability scanners read this directory.
    dpkg-query --status "$package" >"$root/var/lib/dpkg/status.d/$package"
    install -D -m 644 "/usr/share/doc/$package/copyright" "$root/usr/share/doc/$package/copyright"
  done
  dpkg-query --listfiles "${BASE_PACKAGES[@]}" | grep -E '^(/usr)?/lib(64)?/.*\.so(\.|$)' | while read -r path; do
    mkdir -p "$root$(dirname "$path")"
    cp -a "$path" "$root$path"
  done
  for path in lib lib64; do
    [ -e "$root/$path" ] || ln -s "usr/$path" "$root/$path"
  done
  # Not /etc/ssl/certs, which can include this machine's private authorities.
  cat /usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
  cp -L /etc/os-release "$root/etc/"
  printf 'root:x:0:0:root:/:/sbin/nologin\nnonroot:x:65532:65532:nonroot:/home/nonroot:/sbin/nologin\n' >"$root/etc/passwd"
  printf 'root:x:0:\nnonroot:x:65532:\n' >"$root/etc/group"
  printf 'hosts: files dns\n' >"$root/etc/nsswitch.conf"
  chmod 1777 "$root/tmp"
}
