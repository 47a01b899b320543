# Runs every step of .ci/nightly on the default branch each night, and keeps the logs.
name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-24.04
    container:
      # The tests need Debian 12 and Cargo. They create namespaces, and check that no process is left, which needs an init.
      image: rust:1-bookworm
      options: --privileged --init --shm-size 1g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the last release is built from the history
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # In a container, the checkout belongs to another user.
      - run: git config --global --add safe.directory "$PWD"
      # GitHub cancels a job after 360 minutes. This limit leaves time to upload the logs.
      - run: .ci/nightly
        timeout-minutes: 340
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs
          path: build/ci/nightly
