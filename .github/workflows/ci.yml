name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm-scm  # Debian 12 with git
      options: --init --privileged --cgroupns host --volume /dev:/dev  # tests make disks, networks and control groups
    env:  # the checkout belongs to the runner's user, and the scripts run as root
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # the scripts read the commits of earlier releases
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: deploy/install-toolchain
      - run: .ci/run
