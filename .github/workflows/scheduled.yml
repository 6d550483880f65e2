name: Scheduled

on:
  schedule:
    - cron: "23 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  compatibility:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        # Parts of .ci/full. Both Spring parts cover Spring Boot 3 and 4.
        part: [valkey-8.1, valkey-9, mysql-9, spring, spring-tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      # .ci/servers takes the servers from the system's Debian package source.
      image: debian:12
      # Tests kill process trees, and wait until the orphans are reaped. PostgreSQL uses /dev/shm.
      options: --init --shm-size=1g
    env:
      LANG: C.UTF-8
    steps:
      # Before the checkout, which without Git downloads an archive. .ci/full needs a clone.
      - name: Install the tools
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates curl git procps unzip
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/java
      # PostgreSQL refuses to run as root, and the container forbids the user namespace in which the tests would start it instead.
      - name: Create an unprivileged user
        run: |
          useradd --create-home tester
          chown -R tester: .
      - name: Run the tests
        timeout-minutes: 100
        env:
          PART: ${{ matrix.part }}
        run: runuser -u tester -- .ci/full "$PART"
      # As one archive, because an artifact allows fewer characters in file names than Linux does.
      - name: Pack the logs
        id: logs
        if: failure()
        run: tar -czf logs.tar.gz -C target full
      - uses: actions/upload-artifact@v7
        if: failure() && steps.logs.outcome == 'success'
        with:
          name: logs-${{ matrix.part }}
          path: logs.tar.gz
          retention-days: 14

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/java
      - run: .ci/sboms
      # An exact version, because this action may change its behaviour in any release. Without --no-ignore it would skip target.
      - uses: google/osv-scanner-action/osv-scanner-action@v2.5.0
        with:
          scan-args: |-
            --no-ignore
            target/sboms
