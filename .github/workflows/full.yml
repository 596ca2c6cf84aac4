# Runs `cargo xtask test --full`, which has most of the tests in a cluster and takes hours.
name: full

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/ci.yml
    with:
      full: true
