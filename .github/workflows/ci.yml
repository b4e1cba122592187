name: CI

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    if: github.event_name != 'schedule' && github.ref_type != 'tag'
    uses: ./.github/workflows/suite.yml
    with:
      command: >-
        .ci/run --since ${{ github.event.pull_request.base.sha || github.event.before }}
        && cargo xtask dist --quick

  # Together, these suites exceed the time limit of one job.
  all:
    if: github.event_name == 'schedule' || github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        command:
          - cargo xtask test --all --skip archive,security,rollouts && cargo xtask dist --quick
          - cargo xtask test --only archive,security,rollouts
          - cargo xtask connectors
          - cargo xtask drill && cargo xtask drill --soak 30
          - cargo xtask faults
          - cargo xtask kubernetes
          - cargo xtask registry
          - cargo xtask sim --bugs --first 0
    uses: ./.github/workflows/suite.yml
    with:
      command: ${{ matrix.command }}

  simulation:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      # Each run takes new seeds from the clock. Short runs keep the job within its limit at any
      # speed of the runner.
      - name: Simulate new seeds for two hours
        shell: bash
        run: while ((SECONDS < 7200)); do cargo xtask sim --seeds 25; done

  advisories:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
