name: ci

on:
  push:
    branches: [main]
  pull_request:
  # From full.yml and release.yml.
  workflow_call:
    inputs:
      job:
        description: A job of `cargo xtask test --full` to run, instead of `cargo xtask test --ci`
        type: string
        default: ""

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}-${{ inputs.job }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.job && 230 || 110 }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # An upgrade test of --full builds a released commit.
          fetch-depth: 0
      - uses: actions/setup-go@d35c59abb061a4a6fb18e82ac0862c26744d6ab5 # v5.5.0
        with:
          go-version: "1.26"
          cache-dependency-path: perf/tests/cluster/tools/*/go.sum
      # For the console's page.
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: "22"
      # For Kubernetes, Helm, the test runner and the other pinned programs. The runner has conda.
      - name: Install micromamba
        run: |
          conda create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" --override-channels --channel conda-forge micromamba=2.9.0
          sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
      - name: Prepare the runner
        run: |
          # Docker's containerd conflicts with the packages that the cluster installs.
          sudo apt-get remove --yes containerd.io
          # The builds need the disk space of these SDKs.
          sudo rm -rf /usr/local/lib/android /usr/share/dotnet
          mkdir -p "$HOME/.cache/shardway"
          # The tests run as root, who has another home folder.
          echo "SHARDWAY_CACHE=$HOME/.cache/shardway" >> "$GITHUB_ENV"
      # Compiled dependencies and tools. `cargo xtask` bounds the size of the folder.
      - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        if: ${{ !inputs.job }}
        with:
          path: ${{ env.SHARDWAY_CACHE }}
          key: ubuntu-24.04-${{ hashFiles('rust-toolchain.toml', '.cargo/config.toml', 'Cargo.toml', 'Cargo.lock', 'perf/tools/conda/src/lib.rs') }}
          restore-keys: ubuntu-24.04-
      # The jobs of --full only restore it. A saved key cannot be replaced, so the first job to finish
      # would fix its content, and a key for each job would exceed GitHub's 10 GB for all caches.
      - uses: actions/cache/restore@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        if: ${{ inputs.job }}
        with:
          path: ${{ env.SHARDWAY_CACHE }}
          key: ubuntu-24.04-${{ hashFiles('rust-toolchain.toml', '.cargo/config.toml', 'Cargo.toml', 'Cargo.lock', 'perf/tools/conda/src/lib.rs') }}
          restore-keys: ubuntu-24.04-
      # A cluster needs root, and cannot start in a container.
      - name: Test
        # Below the limit of the job, so that the logs of a test that hangs are uploaded.
        timeout-minutes: ${{ inputs.job && 210 || 90 }}
        env:
          JOB: ${{ inputs.job }}
        run: |
          sudo env "PATH=$PATH" "CARGO_HOME=$HOME/.cargo" "RUSTUP_HOME=$HOME/.rustup" "SHARDWAY_CACHE=$SHARDWAY_CACHE" \
            "GOCACHE=$(go env GOCACHE)" "GOMODCACHE=$(go env GOMODCACHE)" .ci/run ${JOB:+--full --job "$JOB"}
      # The actions that save the cache and upload the logs do not run as root.
      - name: Return the files to the runner
        if: ${{ !cancelled() }}
        run: sudo find "$HOME" -xdev -user root -exec chown --no-dereference "$USER" {} +
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: failure()
        with:
          name: failed-tests-${{ inputs.job || 'ci' }}-${{ github.run_attempt }}
          path: target/test/failed
          if-no-files-found: ignore
          retention-days: 14
