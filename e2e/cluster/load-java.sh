#!/usr/bin/env bash
# Builds an image from this machine's Java, and loads it into the cluster of kubectl's context.
#   load-java.sh IMAGE JARS
# The image has the directory JARS as /opt/kafka/libs, like apache/kafka. Its entry point is
# examples/java-app, so that one image serves both as a Connect worker and as an application.
# shellcheck source=lib.sh
source "$(dirname "$0")/lib.sh"
# shellcheck source=archive.sh
source "$HERE/archive.sh"
select_docker
image=${1:-} jars=${2:?usage: load-java.sh IMAGE JARS}
work=$(mktemp -d "$CLUSTER_CACHE/java.XXXXXX")
trap 'rm -rf "$work"' EXIT
root=$work/root

base_files "$root"
# apache/kafka has this user, and no entry for the pods' default user.
echo 'appuser:x:1000:1000::/:/sbin/nologin' >"$root/etc/passwd"
mkdir -p "$root"/{app,opt/java,opt/kafka,usr/bin}
java_home=$(dirname "$(dirname "$(readlink -f "$(command -v javac)")")")
# Debian's JDK links to optional packages, which may be missing.
tar --create --dereference --ignore-failed-read --directory "$java_home" bin/java conf lib |
  tar --extract --directory "$root/opt/java" || [ -x "$root/opt/java/bin/java" ]
ldd "$java_home"/lib/{libzip.so,server/libjvm.so} | grep -oE '/\S*/lib(z|stdc\+\+)\.so\S*' |
  xargs cp --dereference --target-directory "$root/usr/lib"
# Hadoop's local file system runs chmod and ls, and `kubectl cp` runs tar.
copy_programs / "$root" /usr/bin/{chmod,dash,ls,tar}
ln -s dash "$root/usr/bin/sh"
cp -r "$jars" "$root/opt/kafka/libs"
javac --release 25 -proc:none -cp "$jars/*" -d "$root/app" "$HERE"/../../examples/java-app/src/main/java/example/*.java

image_archive "$work/image.tar" "$image" "$root" '{
  "Env": ["PATH=/opt/java/bin:/usr/bin", "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"],
  "Entrypoint": ["java", "-cp", "/app:/opt/kafka/libs/*", "example.WordCount"]
}'
cluster=$(kubectl config current-context)
cluster=${cluster#kind-}
workers=$(kind get nodes --name "$cluster" | grep -v control-plane | paste -sd,)
kind load image-archive --name "$cluster" --nodes "$workers" "$work/image.tar"
