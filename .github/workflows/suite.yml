name: Test suite

on:
  workflow_call:
    inputs:
      command:
        description: The shell command that runs the suite
        required: true
        type: string

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:1.100-bookworm
      # The tests create network namespaces and start a Docker daemon for kind, whose data cannot
      # be on the container's overlay file system.
      options: --privileged --init --volume /mnt/vltava:/cache
    env:
      VLTAVA_CACHE: /cache
      CARGO_TARGET_DIR: /cache/target
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the API check reads the previous release
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: e2e/tests/clients/go/go.mod
          cache: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install Python
        run: |
          micromamba create --yes --channel conda-forge --prefix /opt/python "python=$(cat .python-version)"
          echo /opt/python/bin >>"$GITHUB_PATH"
      - run: git config --global --add safe.directory "$PWD"
      - run: ${{ inputs.command }}
