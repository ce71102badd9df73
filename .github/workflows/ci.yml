name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      release:
        description: Build the artifacts with full compression, test them, and attach them to the run.
        type: boolean
        required: true

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The scripts install Debian packages, and the tests create namespaces and mount file systems.
    container:
      image: node:26-trixie
      options: --privileged --init
      # The image tests mount overlays, whose upper layer cannot be on the container's own overlay.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - name: Take ownership of the checkout, because Git rejects another user's repository
        run: chown -R root:root .
      - uses: actions/setup-go@v6
        with:
          go-version-file: packages/go/go.mod
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install Python, Java and Maven
        run: |
          micromamba create --yes --prefix /opt/toolchains --channel conda-forge python=3.15 openjdk=25 maven
          echo /opt/toolchains/bin >>"$GITHUB_PATH"
      - name: Build the release
        if: inputs.release
        run: |
          .ci/install
          export PATH="$PATH:$PWD/.build/tools/bin"
          npm ci
          npm run release
          echo "ODRADEK_RELEASE=$PWD/release" >>"$GITHUB_ENV"
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: inputs.release
        with:
          name: release
          path: release/
          compression-level: 0
          if-no-files-found: error
