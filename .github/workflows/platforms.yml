# Runs the tests on real macOS, Windows and ARM machines, and builds the wheels with cibuildwheel.
# `make check-platforms` only lints this file, so the README's table of platforms does not rely on it.
name: platforms

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The single source file, and the Python package's folder with Debian's sources of cJSON and libyaml.
  sources:
    runs-on: ubuntu-24.04
    container: debian:12
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && apt-get install -y --no-install-recommends dpkg-dev make pkg-config python3
      - run: make single wheel-source && mv build/single/lambdainvoke-single-* build/single/source
      - uses: actions/upload-artifact@v4
        with:
          name: sources
          path: |
            build/single/source
            build/wheel-source

  arm:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: make test-deps check

  library:
    needs: sources
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, windows-2022]
    runs-on: ${{ matrix.os }}
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: sources
          path: build
      - name: Build the CMake project
        run: |
          cmake -S build/single/source -B build/cmake -G Ninja -DCMAKE_C_COMPILER=gcc -DCMAKE_BUILD_TYPE=Release
          cmake --build build/cmake
      - name: Run the simulation
        run: |
          for name in sim mappings; do
            gcc -O2 -Iinclude "tests/sim/$name.c" build/cmake/liblambdainvoke.a -pthread -lm -o "build/$name.exe"
            "build/$name.exe" 1..40
          done | tr -d '\r' | tee "hash-$RUNNER_OS-$RUNNER_ARCH"
      - uses: actions/upload-artifact@v4
        with:
          name: hash-${{ matrix.os }}
          path: hash-*

  one-hash:
    needs: library
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: hash-*
          merge-multiple: true
      - run: diff --from-file hash-Linux-X64 hash-*

  wheels:
    needs: sources
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel, windows-2022]
    runs-on: ${{ matrix.os }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: sources
          path: build
      - uses: pypa/cibuildwheel@v3.1.4
        with:
          package-dir: build/wheel-source
        env:
          CIBW_BUILD: cp311-*
          CIBW_ARCHS: auto64
          CIBW_TEST_REQUIRES: pytest boto3 moto[dynamodb,s3] aws-lambda-powertools[parser] aws-durable-execution-sdk-python
          CIBW_TEST_COMMAND: python -m pytest {package}/tests
      - uses: actions/upload-artifact@v4
        with:
          name: wheels-${{ matrix.os }}
          path: wheelhouse/*.whl

  npm-package:
    runs-on: ubuntu-24.04
    container: node:20-bookworm
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && make platform-deps node
      - uses: actions/upload-artifact@v4
        with:
          name: npm-package
          path: build/lambdainvoke-*.tgz

  node:
    needs: npm-package
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04-arm, macos-15, windows-2022]
    runs-on: ${{ matrix.os }}
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/download-artifact@v4
        with:
          name: npm-package
          path: app
      - run: |
          cp -R examples/node/tests/. app
          cd app
          npm init -y
          npm install ./lambdainvoke-*.tgz
          node --test orders.test.js orders.test.mjs package.test.js responses.test.js
