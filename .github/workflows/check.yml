# SPDX-License-Identifier: Apache-2.0
# Runs one command for ci.yml or long.yml, with the tools that the checks need, and keeps its logs.
name: Check

on:
  workflow_call:
    inputs:
      name: {type: string, required: true}
      command: {type: string, required: true}
      minutes: {type: number, required: true}

permissions:
  contents: read

jobs:
  check:
    name: ${{ inputs.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The checks install Debian's packages, and need root, strace and loop devices.
    container:
      image: debian:13
      # The tests of memory limits make control groups beside the container's, because one that has processes cannot limit its children.
      options: --privileged --cgroupns=host --init --volume /dev:/dev
    env:
      LANG: C.UTF-8
    steps:
      - name: Prepare the container
        run: |
          # Debian 13 has no php-codesniffer, so it comes from Debian 12. For all other packages, apt takes the newer version.
          sed -i '0,/^Suites: .*/s//& bookworm/' /etc/apt/sources.list.d/debian.sources
          apt-get update -qq
          # The older JDK only shows that the jar refuses it with a clear message.
          apt-get install -y -qq --no-install-recommends bzip2 ca-certificates curl git gnupg openjdk-21-jdk-headless procps unzip zstd
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # checks/upgrade.sh builds an earlier release.
          fetch-depth: 0
      - uses: actions/cache@v6
        with:
          # Maven takes the home of the user, and not the runner's HOME. What a check installs of Keptlog must not outlive it.
          path: |
            /root/.m2/repository/*/*
            !/root/.m2/repository/io/keptlog
          key: maven-${{ inputs.name }}-${{ hashFiles('**/pom.xml') }}
          restore-keys: maven-
      - uses: ./.github/actions/tools
      - uses: actions/setup-go@v7
        with:
          go-version-file: checks/judge/go.mod
          cache: false
      - name: Run the check
        # The step ends before the job does, so that the logs are kept.
        timeout-minutes: ${{ inputs.minutes }}
        env:
          COMMAND: ${{ inputs.command }}
        run: bash -ec "$COMMAND"
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs-${{ inputs.name }}
          overwrite: true
          path: |
            target/ci
            target/long
            target/*-reports
            target/system-tests/logs
            target/chaos/*.log
            target/faults
            target/histories/*.txt
          if-no-files-found: ignore
          retention-days: 14
