# Runs what takes too long for each pull request, and what can begin to fail without a commit.
name: weekly
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests of `compat` break copies of a released commit.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      # The last one becomes the default. The wheel is tested with the other, too.
      - uses: actions/setup-python@v6
        with:
          python-version: |
            3.13
            3.11
      # For the newest CPython and the free-threaded one.
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo apt-get install --yes clang fish libfmt-dev libgrpc++-dev valgrind zsh
      # For AddressSanitizer, and for the new layout of cargo's build folder.
      - run: rustup toolchain install nightly --profile minimal --no-self-update
      - name: Choose and print the seeds of this run
        run: printf '%s\n' {PROPTEST_RNG_SEED,GOCORE_ETCD_SEED}="$GITHUB_RUN_ID" | tee --append "$GITHUB_ENV"
      - run: cargo xtask test --all

  # Each pull request runs only a part of this.
  without-go:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: GOCORE_ETCD_NO_RELEASE_DOWNLOAD=1 tools/test-without-go

  coverage:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      # CI=true would add the tests of packages and of the simulation, whose builds are not counted.
      - run: CI=false cargo xtask coverage
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: coverage
          path: target/coverage/html

  demo-on-macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - uses: ./.github/actions/setup
      # The demo leaves out C and C++ there, which is an error with CI=true.
      - run: CI=false cargo xtask demo

  compat:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          # The released commits too.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: sudo apt-get install --yes libasio-dev libgrpc++-dev libfmt-dev libuv1-dev
      - run: cargo xtask compat

  advisories-and-licences:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: cargo install --locked cargo-deny@0.19.0
      - run: cargo deny --workspace --locked check advisories licenses

  lowest-versions:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: rustup toolchain install nightly --profile minimal --no-self-update
      - run: tools/check-lowest-versions

  newest-rust:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
        with:
          rust: stable
      - run: .ci/run

  # The code for settings reads serde's messages and pydantic's internals, and users choose the versions of both.
  newest-serde:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
        with:
          rust: stable
      - run: cargo update serde serde_core serde_derive serde_json
        env:
          # Also versions that need a newer Rust than we do.
          CARGO_RESOLVER_INCOMPATIBLE_RUST_VERSIONS: allow
      - run: cargo xtask test --lib config
      - run: cargo xtask test --test config_manager

  newest-pydantic:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - uses: ./.github/actions/setup
      - run: go build -C tools/etcd -o "$RUNNER_TEMP/etcd" .
      - run: pip install -C build-args="--profile dev" ./python -r python/tools.txt
      - run: pip install --upgrade pydantic pydantic-settings
      - run: ETCD_BIN="$RUNNER_TEMP/etcd" pytest -n 4 python/tests/config
