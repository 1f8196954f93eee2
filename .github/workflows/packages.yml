name: Packages
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  debian:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      matrix:
        debian: [12, 13]
    container: debian:${{ matrix.debian }}
    steps:
      - uses: actions/checkout@v5
      - run: printf '%s\n' bzip2 ca-certificates | deploy/install-packages /dev/stdin
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: deploy/install-toolchain
      - run: deploy/make-packages "${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v4
        with:
          name: gyre-debian-${{ matrix.debian }}
          path: build-packages/debs/*.deb
          if-no-files-found: error
