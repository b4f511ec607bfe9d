name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suite:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        # Hosted runners cannot run releases, regress and console (Debian 12's packages), or data (not in the repository).
        name: [long, matrix, partitions, upgrades, fuzz, migration-tools, clients, monitoring, patroni, storage, soak,
          queries, limits, fixes, outages, schedules, mutants, accuracy, kubernetes, demo-check, client-builds, dist-check]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # for earlier releases
      - uses: ./.github/actions/setup
      - if: matrix.name == 'kubernetes'
        run: sudo apt-get update && sudo apt-get install -y containernetworking-plugins dnsmasq-base
      # Network partitions and small disks need root. MAJOR selects the images for Kubernetes.
      - run: sudo env "PATH=$PATH" "EXPECTED_SKIPS=$PWD/.ci/expected-skips" MAJOR=17 make suite NAME=${{ matrix.name }}
