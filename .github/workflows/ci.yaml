name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x # go-version-file would select 1.26.0, without the later fixes
          check-latest: true
          cache-dependency-path: "**/go.sum"
      # scripts/majors installs the newest PostgreSQL with micromamba.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # Cached results would not notice a new PostgreSQL release.
      - run: go clean -testcache
      - run: .ci/run
