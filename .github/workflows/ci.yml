name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.95-bookworm
      # The tests create network namespaces and start a Docker daemon for kind, whose data cannot
      # be on the container's overlay file system.
      options: --privileged --init --volume /mnt/vltava:/cache
    env:
      VLTAVA_CACHE: /cache
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the API check reads the previous release
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      # A pull request runs the stages that it can affect. Other events run all of them.
      - run: .ci/run ${BASE:+--since "$BASE"}
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
      - run: cargo xtask dist --quick
        env: {CARGO_TARGET_DIR: /cache/target, CARGO_INCREMENTAL: "0"}
      - run: cargo xtask test --only rollouts
        if: github.event_name != 'pull_request'
        env: {CARGO_TARGET_DIR: /cache/target, CARGO_INCREMENTAL: "0"}
      - run: cargo xtask connectors
        if: github.ref_type == 'tag'
        env: {CARGO_TARGET_DIR: /cache/target, CARGO_INCREMENTAL: "0"}

  advisories:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
