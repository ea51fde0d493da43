# Repeats the integration tests with the newest release of each peer, which is what a new project installs, and looks
# for known vulnerabilities.
name: Newest peers

on:
  schedule:
    - cron: '43 5 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The packages that the build bundles are development dependencies, and a user's audit cannot see them.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm audit --include dev

  newest:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [test, unit, browsers, network]
    # Only the WAN rig needs privileges.
    container:
      image: node:26-bookworm
      options: --init --shm-size 2g ${{ matrix.part == 'network' && '--privileged' || '' }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/use-newest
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
