# Builds the site, and publishes it on GitHub Pages. It runs by hand, and for each release if the repository's variable
# PUBLISH is "true". In the repository's settings, the source of Pages must be "GitHub Actions", and the environment
# github-pages must allow the tags. Started by hand on a branch, it only builds the site.
name: docs
on:
  workflow_dispatch:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: pages

jobs:
  build:
    if: github.event_name == 'workflow_dispatch' || vars.PUBLISH == 'true'
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: tools/set-repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: cargo xtask docs
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  ci:
    needs: build
    if: github.ref_type == 'tag'
    uses: ./.github/workflows/ci.yml

  publish:
    needs: [build, ci]
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
