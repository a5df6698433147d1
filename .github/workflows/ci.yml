# The quick tests on three systems. A tag such as v0.6.0 also builds a release, as artifacts of the run.
# Nothing is published. The whole gate, .ci/run, needs Debian and root privileges, so it does not run here.
name: ci

on:
  push:
    branches: [main]
    tags: ["v[0-9]*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: "1"
  DOTNET_NOLOGO: "1"

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet test
      - run: dotnet test tests/Quorate.Embedding.Tests

  packages:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: eng/package.sh --version "${GITHUB_REF_NAME#v}" --only packages artifacts/release
      - run: sha256sum -- *nupkg >SHA256SUMS
        working-directory: artifacts/release
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: artifacts/release
          if-no-files-found: error

  # On macOS and Windows, users install the .NET tool, which is one of the packages.
  native:
    if: github.ref_type == 'tag'
    needs: test
    strategy:
      matrix:
        include:
          - { os: ubuntu-24.04, runtime: linux-x64 }
          - { os: ubuntu-24.04-arm, runtime: linux-arm64 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    env:
      RUNTIME: ${{ matrix.runtime }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - name: Build the binary, and start a cluster with it
        run: |
          eng/package.sh --version "${GITHUB_REF_NAME#v}" --only native artifacts/native
          artifacts/native/quorate dev --no-keys --exit-after 0
      - name: Build the image, and start a cluster in it
        run: |
          docker build -f deploy/docker/Dockerfile --build-arg "RELEASE=${GITHUB_REF_NAME#v}" -t "quorate:${GITHUB_REF_NAME#v}" .
          docker run --rm "quorate:${GITHUB_REF_NAME#v}" dev --no-keys --exit-after 0
      # An artifact does not keep file modes, so the binary is in an archive.
      - name: Archive both, with the SBOM, the binary's packages and checksums
        run: |
          name="quorate-${GITHUB_REF_NAME#v}-$RUNTIME"
          mkdir artifacts/release && cd artifacts/release
          tar -czf "$name.tar.gz" -C ../native quorate -C "$GITHUB_WORKSPACE" LICENSE
          docker save "quorate:${GITHUB_REF_NAME#v}" | gzip >"$name-image.tar.gz"
          cp ../native/quorate.cdx.json "$name.cdx.json"
          ../../eng/package-binary.py ../native/quorate .
          sha256sum -- *.tar.gz *.cdx.json *.whl *.tgz *.nupkg >SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runtime }}
          path: artifacts/release
          if-no-files-found: error
