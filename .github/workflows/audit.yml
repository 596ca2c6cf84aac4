# Checks the licences and advisories of the dependencies. It also runs daily, because a new advisory needs no commit.
name: audit

on:
  push:
    branches: [main]
  pull_request:
    paths: [Cargo.lock, .cargo/deny.toml, operator/user/console/web/package-lock.json]
  schedule:
    - cron: "43 5 * * *"
  workflow_dispatch:
  # From release.yml.
  workflow_call:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: "22"
      # For cargo-deny.
      - name: Install micromamba
        run: |
          conda create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" --override-channels --channel conda-forge micromamba=2.9.0
          sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
      - run: cargo xtask audit
