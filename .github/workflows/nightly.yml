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
    container:
      image: ${{ matrix.image || '' }} # without one, the job runs on the runner itself
      options: --privileged
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        # Hosted runners cannot run releases, regress and console (Debian 12's packages), or data (not in the repository).
        name: [long, matrix, partitions, upgrades, fuzz, migration-tools, clients, monitoring, patroni, storage, soak,
          queries, limits, fixes, outages, schedules, mutants, accuracy, kubernetes, demo-check, client-builds, dist-check]
        include:
          - name: dist-check # builds as release.yml does
            image: debian:12
    steps:
      - if: matrix.image
        run: |
          apt-get update && apt-get install -y --no-install-recommends ca-certificates git iproute2 make sudo
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # for earlier releases
      - uses: ./.github/actions/setup
      - if: matrix.name == 'kubernetes'
        run: sudo apt-get update && sudo apt-get install -y containernetworking-plugins dnsmasq-base
      # Network partitions and small disks need root. MAJOR selects the images for Kubernetes.
      - run: sudo env "PATH=$PATH" "EXPECTED_SKIPS=$PWD/.ci/expected-skips" MAJOR=17 make suite NAME=${{ matrix.name }}
