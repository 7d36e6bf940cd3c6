# Makes a release from a tag such as v0.5.0. CONTRIBUTING.md lists the steps before tagging.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - name: Compare the tag with the version
        run: test "$GITHUB_REF_NAME" = "v$(cargo pkgid --package gocore-etcd-core | sed 's/.*[#@]//')"
      - run: cargo xtask dist
      - name: Install and use the packages, also those for Arm and musl
        run: cargo xtask test --all --test dist
        env:
          GOCORE_ETCD_DIST: target/dist
      - uses: actions/upload-artifact@v6
        with:
          name: linux
          path: target/dist

  macos:
    runs-on: macos-15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - run: brew install etcd
      - run: cargo xtask wheel
      - run: pip install target/wheels/*.whl -r python/tools.txt
      - name: Test it with an etcd
        run: pytest python/tests/*/test_{lock,election,registry,discovery,config_source,watch}.py
      - uses: actions/upload-artifact@v6
        with:
          name: macos
          path: target/wheels/*.whl

  release:
    needs: [linux, macos]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v6
        with:
          path: dist
          merge-multiple: true
      - name: Add the wheel for macOS to the checksums
        run: cd dist && rm -f SHA256SUMS && sha256sum -- * > /tmp/SHA256SUMS && mv /tmp/SHA256SUMS .
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes dist/*
        env:
          GH_TOKEN: ${{ github.token }}

  # Runs only if the repository's variable PUBLISH is "true". PyPI must know this workflow as a trusted publisher of
  # gocore-etcd and gocore-etcd-cli, and the secret CARGO_REGISTRY_TOKEN must hold a token of crates.io.
  publish:
    if: vars.PUBLISH == 'true'
    needs: release
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v6
        with:
          path: dist
          merge-multiple: true
      # Not the wheel etcd3: that name on PyPI belongs to python-etcd3.
      - name: Select the files for PyPI
        run: mkdir pypi && mv dist/gocore_etcd*.whl "dist/gocore_etcd-${GITHUB_REF_NAME#v}.tar.gz" pypi/
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: pypi
      - run: cargo publish --package gocore-etcd-core
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
