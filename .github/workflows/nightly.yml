name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: all, task: test --all }
          - { name: operation, task: soak OperationTest }
          - { name: soaks, task: soak !OperationTest }
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      # As in ci.yml.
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
      - run: ./dev ${{ matrix.task }}
      # The evidence has sparse disks and sockets, which an artifact cannot hold.
      - if: failure()
        run: "[ ! -d target/evidence ] || tar -C target --sparse --zstd -cf target/evidence.tar.zst evidence"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ matrix.name }}
          path: |
            target/*.log
            target/evidence.tar.zst
            target/test-costs.tsv
            */*/target/surefire-reports*
