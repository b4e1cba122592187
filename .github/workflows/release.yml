name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check the image repository and the tag
        env:
          IMAGE: ${{ vars.IMAGE_REPOSITORY }}
        run: |
          : "${IMAGE:?set the repository variable IMAGE_REPOSITORY}"
          grep -Fx "version: ${GITHUB_REF_NAME#v}" charts/vltava/Chart.yaml

  test:
    needs: check
    uses: ./.github/workflows/ci.yml

  dist:
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
      - run: cargo xtask dist --image "$IMAGE"
        env:
          IMAGE: ${{ vars.IMAGE_REPOSITORY }}
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: target/dist

  publish:
    needs: dist
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: built
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          mkdir dist
          for dir in built/*; do cp "$dir"/* dist; done
          cd dist
          sha256sum install.yaml vltava* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
