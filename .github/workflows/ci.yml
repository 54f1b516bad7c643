# Each change gets the plain .ci/run. Each night, every job of .ci/run gets its own machine, and so
# does the search. The job bench needs a quiet machine, which a shared one is not.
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
  list:
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: |
          case $GITHUB_EVENT_NAME in
          push | pull_request) jobs='["plain"]' ;;
          *) jobs=$(.ci/run list | awk '$3 == "all" || $3 == "always" { print $1 }' | uniq |
            jq -Rnc '[inputs, "vulnerabilities", "search 120"]') ;;
          esac
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  run:
    name: ${{ matrix.job }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - env:
          JOB: ${{ matrix.job }}
        run: |
          git config --global --add safe.directory "$PWD"
          read -ra words <<<"$JOB"
          .ci/run "${words[@]}"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.job }}
          path: |
            bin/ci
            **/testdata/fuzz
