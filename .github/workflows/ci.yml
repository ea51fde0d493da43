name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The README's commands on each system.
  readme:
    name: README on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - run: npm test
      - name: Create, release, build, serve, back up and restore a project
        if: ${{ !cancelled() }}
        run: npx vitest run test/cli/portable.real.test.ts
      - name: npm start serves the demo
        shell: bash
        run: |
          npm start -- --port 5173 &
          curl --fail --silent --retry 60 --retry-delay 1 --retry-all-errors http://localhost:5173/ | grep Flotilla

  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: node:26-bookworm
      options: --init --shm-size 2g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Run .ci/run
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-results-gate
          path: test-results
          if-no-files-found: ignore

  full:
    name: full (${{ matrix.part }})
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [test, check, simulation, server-simulation, unit, mutants, browsers, network]
    # .ci/run installs Debian's packages as root. Only the WAN rig needs privileges, to create network namespaces.
    container:
      image: node:26-bookworm
      options: --init --shm-size 2g ${{ matrix.part == 'network' && '--privileged' || '' }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Run .ci/run
        env:
          # Firefox refuses to run as root in a home folder of another user.
          HOME: /root
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          .ci/run ${{ matrix.part }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-results-${{ matrix.part }}
          path: test-results
          if-no-files-found: ignore
