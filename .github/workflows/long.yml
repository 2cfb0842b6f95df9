# SPDX-License-Identifier: Apache-2.0
# Runs each part of checks/long.sh in a job of its own. Every run has new seeds.
name: Long checks

on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:
  # A release waits for it.
  workflow_call:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: echo "parts=$(checks/long.sh --list | jq -cRn '[inputs] - ["containers"]')" >> "$GITHUB_OUTPUT"

  long:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    uses: ./.github/workflows/check.yml
    with:
      name: long-${{ matrix.part }}
      # Debian's Rust is too old for Iggy's client.
      command: >-
        .ci/install long && checks/sqs.py install &&
        apt-get install -y -qq --no-install-recommends rustup &&
        if [ ${{ matrix.part }} = iggy ]; then rustup set profile minimal && rustup default stable; fi &&
        checks/long.sh ${{ matrix.part }}
      minutes: 330

  # It needs the runner's own Docker, and its ports.
  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: checks/long.sh containers
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs-long-containers
          overwrite: true
          path: |
            target/long
            target/*-reports
          retention-days: 14
