name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # The checked-in binaries are compared with a build by this release's gcc.
      image: debian:12
      # Tests create namespaces, loop devices and containers.
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          # Upgrade tests build earlier commits, and the version depends on tags.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: .ci/run "--base=$BASE"
        env:
          # A release has no base, and runs every test.
          BASE: ${{ github.ref_type == 'tag' && 'none' || github.event.pull_request.base.sha || github.event.before }}
      # The evidence has sparse disks and sockets, which an artifact cannot hold.
      - if: failure()
        run: "[ ! -d target/evidence ] || tar -C target --sparse --zstd -cf target/evidence.tar.zst evidence"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports
          path: |
            target/*.log
            target/evidence.tar.zst
            target/test-costs.tsv
            */*/target/surefire-reports*
