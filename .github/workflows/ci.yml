# Runs the checks and the tests for every pull request, and for a tag before anything of it is published.
name: ci
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      # Only this job has a cache. What is published is built from the sources alone.
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry
            ~/.cache/go-build
            ~/go/pkg/mod
            target/**/debug/.fingerprint
            target/**/debug/build
            target/**/debug/deps
          key: ci-${{ hashFiles('Cargo.lock', 'Cargo.toml', '.github/actions/setup/action.yml', 'tools/etcd/*.sum') }}
      - run: .ci/run
