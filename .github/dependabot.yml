# The Go modules are left out: they name the versions of etcd and go-core/etcd that the documents were measured with.
version: 2
updates:
  - package-ecosystem: cargo
    directory: /
    schedule:
      interval: weekly
    groups:
      crates:
        update-types: [minor, patch]
        # Its types are part of our API, so it gets a pull request of its own.
        exclude-patterns: [etcd-client]
    ignore:
      # Its version selects how `url` reads international host names. 1.2 takes ICU, which is much slower to compile.
      - dependency-name: idna_adapter

  - package-ecosystem: pip
    directories: [/python, /xtask/docs]
    schedule:
      interval: monthly
    groups:
      # The lists name every version, also of indirect dependencies, so they must change together.
      python-tools:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
