# Each change gets .ci/run. Each night, ".ci/run release" and ".ci/run nightly" get a machine each.
# A hosted job ends after six hours, so the nightly steps stop before that, and go on the next night.
# ".ci/run bench" needs a quiet machine, which a shared one is not.
# The job "platform" runs the package for Windows, macOS or arm64 on such a machine.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  run:
    name: ${{ matrix.job }}
    strategy:
      fail-fast: false
      matrix:
        job: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '["change"]' || '["release", "nightly 330", "vulnerabilities"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: golang:1.27-bookworm
      # The tests make network namespaces and mounts, and keep data in /dev/shm.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build the releases
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - if: matrix.job != 'change'
        uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - if: matrix.job != 'change'
        uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - if: matrix.job != 'change'
        uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - if: matrix.job != 'change'
        run: |
          rustup toolchain install 1.100 --profile minimal --component clippy,rustfmt
          rustup default 1.100
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cache/cairn/results
            ~/.cache/go-build
          key: ${{ matrix.job }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ${{ matrix.job }}-
      - env:
          JOB: ${{ matrix.job }}
        run: |
          git config --global --add safe.directory "$PWD"
          read -ra words <<<"$JOB"
          .ci/run "${words[@]}"
      - if: always() # a failed run has results, too
        uses: actions/cache/save@v4
        with:
          path: |
            ~/.cache/cairn/results
            ~/.cache/go-build
          key: ${{ matrix.job }}-${{ github.run_id }}-${{ github.run_attempt }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.job }}
          path: |
            bin/ci
            **/testdata/fuzz

  platform:
    name: ${{ matrix.platform }}
    strategy:
      fail-fast: false
      matrix:
        include:
          # Most unit tests need file modes, links or Unix sockets, which Windows has in other forms.
          - platform: windows/amd64
            machine: windows-2025
            packages: ./internal/base/errno ./internal/base/words ./internal/base/terminal
          - platform: darwin/arm64
            machine: macos-15
            packages: ./...
          - platform: linux/arm64
            machine: ubuntu-24.04-arm
            packages: ./...
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 60
    env:
      CGO_ENABLED: 0
      PLATFORM: ${{ matrix.platform }}
      PACKAGES: ${{ matrix.packages }}
    steps:
      - run: git config --global core.autocrlf false # tests compare the bytes of files
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go vet -tags e2e,long ./...
      - name: Run the unit tests
        run: |
          read -ra packages <<<"$PACKAGES"
          go test "${packages[@]}"
      - name: Run the program of the package
        run: |
          go run ./deploy/dist -platforms "$PLATFORM"
          if [ "$RUNNER_OS" = Windows ]; then
            unzip -q dist/*-windows-*.zip -d "$RUNNER_TEMP"
            CAIRN_BIN=$(cygpath -w "$(cygpath "$RUNNER_TEMP")"/cairn-*/cairn.exe)
          else
            tar -xzf dist/*.tar.gz -C "$RUNNER_TEMP"
            CAIRN_BIN=$(echo "$RUNNER_TEMP"/cairn-*/cairn)
          fi
          CAIRN_BIN=$CAIRN_BIN go test -tags e2e -v ./test/e2e/platforms
