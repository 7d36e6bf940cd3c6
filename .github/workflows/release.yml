# Makes a release from a tag such as v0.6.0. Started by hand, it is a rehearsal: it builds and checks the same files, and
# publishes nothing, unless it is started on a tag with `publish`. Each job can be run again. xtask/release/README.md lists
# what to set up, and the steps.
name: release
on:
  workflow_dispatch:
    inputs:
      publish:
        description: Publish the packages of this tag. Needs the variable PUBLISH
        type: boolean
        default: false
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  linux:
    runs-on: ubuntu-24.04
    steps:
      - name: Refuse to publish a branch, or without PUBLISH
        if: inputs.publish && (github.ref_type != 'tag' || vars.PUBLISH != 'true')
        run: echo "::error::publish needs a tag, and the variable PUBLISH set to true" && exit 1
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: tools/set-repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - name: Compare the tag with the version
        if: github.event_name == 'push' || inputs.publish
        run: test "$GITHUB_REF_NAME" = "v$(cargo pkgid --package gocore-etcd-core | sed 's/.*[#@]//')"
      - run: cargo xtask dist
      - name: Install and use the packages, also those for Arm and musl
        run: cargo xtask test --all --test dist
        env:
          GOCORE_ETCD_DIST: target/artifacts
      - name: Check what the registries will get
        run: |
          pipx run twine check target/artifacts/gocore_etcd*.whl
          cargo publish --dry-run --locked --allow-dirty --package 'gocore-etcd-core*'
      - uses: actions/upload-artifact@v6
        with:
          name: linux
          path: target/artifacts
          overwrite: true

  macos:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: tools/set-repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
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
          overwrite: true

  # If macOS has failed, the release lacks only its wheel. Running that job again adds it.
  release:
    needs: [ci, linux, macos]
    if: ${{ !cancelled() && needs.ci.result == 'success' && needs.linux.result == 'success' }}
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          path: dist
          merge-multiple: true
      - name: Add the wheel for macOS to the checksums
        run: cd dist && rm -f SHA256SUMS && sha256sum -- * > /tmp/SHA256SUMS && mv /tmp/SHA256SUMS .
      - name: Attach the files to the release
        if: github.event_name == 'push' || inputs.publish
        run: |
          if gh release view "$GITHUB_REF_NAME"; then
            gh release upload "$GITHUB_REF_NAME" --clobber dist/*
            gh release edit "$GITHUB_REF_NAME" --draft=false  # an interrupted run leaves a draft
          else
            gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes dist/*
          fi
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}

  # One job and one environment for each package, because PyPI allows one pending publisher for each environment.
  # Not the wheel etcd3: that name on PyPI belongs to python-etcd3.
  pypi:
    needs: release
    if: ${{ !cancelled() && needs.release.result == 'success' && (github.event_name == 'push' || inputs.publish) && vars.PUBLISH == 'true' }}
    strategy:
      fail-fast: false
      matrix:
        package: [gocore-etcd, gocore-etcd-cli]
    runs-on: ubuntu-24.04
    environment: pypi-${{ matrix.package }}
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          path: dist
          merge-multiple: true
      - name: Select the wheels and the sdist of this package
        run: |
          name="${PACKAGE//-/_}-${GITHUB_REF_NAME#v}"
          mkdir pypi
          find dist \( -name "$name-*.whl" -o -name "$name.tar.gz" \) -exec mv -t pypi {} +
        env:
          PACKAGE: ${{ matrix.package }}
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: pypi
          skip-existing: true

  crate:
    needs: release
    if: ${{ !cancelled() && needs.release.result == 'success' && (github.event_name == 'push' || inputs.publish) && vars.PUBLISH == 'true' }}
    runs-on: ubuntu-24.04
    environment: crate
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: tools/set-repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - name: Publish each crate, unless an earlier run has
        run: |
          for crate in gocore-etcd-core-common gocore-etcd-core-settings gocore-etcd-core; do
            (cd "$RUNNER_TEMP" && cargo info "$crate@${GITHUB_REF_NAME#v}") ||
              cargo publish --locked --allow-dirty --package "$crate"
          done
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
