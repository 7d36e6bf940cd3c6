name: setup
description: Installs Rust and Go, updates apt's lists, from which the tests download packages, and allows user namespaces.
inputs:
  rust:
    description: The toolchain. It is pinned, because CI denies warnings and each new Rust adds some.
    default: "1.95.0"

runs:
  using: composite
  steps:
    - run: |
        rustup toolchain install "$RUST" --profile minimal --component clippy,rustfmt --no-self-update
        rustup default "$RUST"
      shell: bash
      env:
        RUST: ${{ inputs.rust }}
    - uses: actions/setup-go@v6
      with:
        # The newest patch. `go-version-file` would install exactly the oldest Go that etcd accepts, but nfpm needs more.
        go-version: "1.26"
        check-latest: true
        cache: false
    - if: runner.os == 'Linux'
      run: sudo apt-get update
      shell: bash
    # Ubuntu refuses user namespaces by default. Some tests need them for their own mounts, process ids or clocks.
    - if: runner.os == 'Linux'
      run: sudo sysctl --ignore --write kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
