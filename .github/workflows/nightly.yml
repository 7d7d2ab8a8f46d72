name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    # GitHub's own runners stop a job after six hours; the variable NIGHTLY_RUNNER names another.
    runs-on: ${{ vars.NIGHTLY_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 1440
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
      - run: ./dev test --all
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports
          path: |
            target/*.log
            */*/target/surefire-reports*
