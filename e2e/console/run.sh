#!/usr/bin/env bash
# Type-checks the console's scripts and runs its browser tests. Arguments go to `playwright test`.
#
#   VLTAVA                 the binary, built with the features `oidc`, `registry`, `sql` and `tools`
#   CONNECT_CLASSPATH      the jars of Apache Kafka, for its Connect worker
#   CHROMIUM               the browser; defaults to /usr/bin/chromium
#   NGINX_BINARY           nginx; defaults to the one in PATH
#   OAUTH2_PROXY           oauth2-proxy; defaults to the one in PATH
#   UPDATE_SCREENSHOTS=1   rewrites the manual's pictures in docs/images
#   REVIEW_DIR=DIR         saves each audited page in the light, dark and narrow layouts
#   VLTAVA_CONSOLE_SOURCE  the absolute path of services/console/src, to test edited templates,
#                          styles and scripts without rebuilding a debug binary
set -euo pipefail
VLTAVA=$(realpath "${VLTAVA:?set VLTAVA to the binary}")
cd "$(dirname "$0")"
[[ node_modules/.package-lock.json -nt package-lock.json ]] || npm ci --no-audit --no-fund
node_modules/.bin/tsc
exec node_modules/.bin/playwright test "$@"
