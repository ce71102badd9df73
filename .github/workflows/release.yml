# Builds and tests the artifacts of a tag, and attaches them to the run. It publishes nothing.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: The tag matches package.json
        run: test "$GITHUB_REF_NAME" = "v$(jq --raw-output .version package.json)"

  artifacts:
    needs: version
    uses: ./.github/workflows/ci.yml
    with:
      release: true
