# Runs each job of `cargo xtask test --full` on its own runner. In a row, they would exceed the time limit of a runner.
name: full

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    strategy:
      fail-fast: false
      matrix:
        # A test of xtask compares this list with that of `cargo xtask test --list-jobs`.
        job:
          - ci
          - cluster
          - faults-1
          - faults-2
          - faults-3
          - conformance
          - neighbours
          - suites
          - local
          - searches
          - fuzz
          - installation
          - release
    uses: ./.github/workflows/ci.yml
    with:
      job: ${{ matrix.job }}
