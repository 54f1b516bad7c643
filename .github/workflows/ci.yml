# Each change gets .ci/run. Each night, ".ci/run release" and ".ci/run nightly" get a machine each.
# A hosted job ends after six hours, so the nightly steps stop before that, and go on the next night.
# ".ci/run bench" needs a quiet machine, which a shared one is not.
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
      image: golang:1.26-bookworm
      # The tests make network namespaces and mounts, and keep data in /dev/shm.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build the releases
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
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
