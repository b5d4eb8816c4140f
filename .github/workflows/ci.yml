# The suites of .ci/run, side by side. `./dev qualify` has all other checks (CONTRIBUTING.md).
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  dev:
    name: ./dev ${{ matrix.command }}
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --init --privileged  # the fault tests mount loop devices and create network namespaces
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        command:
          - test
          - test faults
          - test clients
          - test fuzzers
    env:
      CCACHE_DIR: /var/cache/ccache
    steps:
      - name: Install what the base image lacks
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl git procps
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.command == 'test clients'
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ strategy.job-index }}-${{ github.sha }}
          restore-keys: ccache-${{ strategy.job-index }}-
      - run: ./dev ${{ matrix.command }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-results-${{ strategy.job-index }}
          path: build/test-results
          if-no-files-found: ignore
