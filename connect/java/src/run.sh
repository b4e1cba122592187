# shellcheck shell=sh
# Starts Apache Kafka's Connect worker (`sh run.sh worker`), or lists the plugins that load in
# scan.txt (`sh run.sh scan`). It needs only Java and the JAR files in $KAFKA_HOME/libs.
set -eu

fail() {
  echo "$1" >&2
  exit 1
}

kafka() {
  java=${JAVA_HOME:+$JAVA_HOME/bin/}java
  command -v "$java" >/dev/null || fail "$java is not found; install Java 17 or later"
  libs=${KAFKA_HOME:-/opt/kafka}/libs
  classes=${CLASSPATH:-}
  has_connect=
  for jar in "$libs"/*.jar; do
    case ${jar##*/} in
      # The file connectors could read the worker's credentials. Kafka's scripts omit them too.
      connect-file-*) continue ;;
      # Earlier versions lack the Allowlist policy for client overrides.
      connect-runtime-[0-3].* | connect-runtime-4.[01].*) fail "$jar is too old; use Kafka 4.2 or later" ;;
      connect-runtime-*) has_connect=true ;;
    esac
    classes=${classes:+$classes:}$jar
  done
  [ "$has_connect" ] || fail "$libs has no connect-runtime JAR file; set KAFKA_HOME to Kafka's directory"
  export CLASSPATH="$classes"
  set -f
  # shellcheck disable=SC2086 # Each variable is a list of options.
  exec "$java" ${KAFKA_HEAP_OPTS:--XX:MaxRAMPercentage=60} -XX:+ExitOnOutOfMemoryError \
    -Djava.awt.headless=true -Dlog4j2.configurationFile=log4j2.properties ${KAFKA_OPTS:-} "$@"
}

# Iceberg's sink finds the worker's properties in the command line, so their path has no spaces.
cd -P "${0%/*}"
case ${1:-} in
  worker) kafka org.apache.kafka.connect.cli.ConnectDistributed worker.properties ;;
  # `vltava connect-java check` reports a failure, with its cause.
  scan) (kafka org.apache.kafka.tools.ConnectPluginPath list --plugin-path "$PWD/plugins") >scan.txt 2>&1 || true ;;
  *) fail "usage: sh $0 worker|scan" ;;
esac
