name: Release

on:
  workflow_run:
    workflows: [CI]
    types: [completed]
    branches: [main]

permissions:
  contents: read

concurrency: release

jobs:
  build:
    # A pull request from a fork can also have a branch named main.
    if: github.event.workflow_run.event == 'push' && github.event.workflow_run.conclusion == 'success'
    runs-on: ubuntu-24.04
    # A program that is linked on the runner needs a newer glibc than scripts/dist accepts.
    container:
      image: debian:12
      options: --privileged # for the mounts with which scripts/image installs Debian
    timeout-minutes: 90
    outputs:
      version: ${{ steps.pending.outputs.version }}
    steps:
      - run: | # without git, the checkout would have no history
          apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          ref: ${{ github.event.workflow_run.head_sha }}
          persist-credentials: false
          fetch-depth: 0 # for the tags, and for the packages' revision
      - id: pending
        run: |
          version=$(scripts/publish --pending)
          echo "version=$version" >>"$GITHUB_OUTPUT"
      - if: steps.pending.outputs.version
        uses: ./.github/actions/setup
      - if: steps.pending.outputs.version
        run: make dist
      - if: steps.pending.outputs.version
        uses: actions/upload-artifact@v7
        with:
          name: dist
          path: dist
          retention-days: 7

  # Only this job can write to the repository, and it runs none of the build's tools.
  publish:
    needs: build
    if: needs.build.outputs.version
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          ref: ${{ github.event.workflow_run.head_sha }}
          persist-credentials: false
          fetch-depth: 0 # for the tags
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - run: scripts/publish
        env:
          # The job's own token cannot tag a commit whose workflows differ from those on main.
          GH_TOKEN: ${{ secrets.RELEASE_TOKEN || github.token }}
