#!/bin/sh
# A rustdoc that writes the JSON for the API check. Setting RUSTC_BOOTSTRAP here and not for all of
# Cargo keeps the dependencies from being rebuilt.
RUSTC_BOOTSTRAP=1 exec rustdoc "$@" -Z unstable-options --output-format json \
  --document-hidden-items --cap-lints allow
