# Publishes a release from a tag vVERSION. Only the job `publish` can write, and it runs no code of a dependency.
# CONTRIBUTING.md describes the steps for a maintainer.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release-${{ github.ref }}

jobs:
  # A tag can name any commit, so the checks of a push run again.
  ci:
    uses: ./.github/workflows/ci.yml
    permissions:
      contents: read

  audit:
    uses: ./.github/workflows/audit.yml
    permissions:
      contents: read

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: read
    # Debian 12 decides the glibc that the tarballs need, and has the packages of the images for both architectures.
    container:
      image: rust:1.95.0-bookworm@sha256:6258907abe69656e41cd992e0b705cdcfabcbbe3db374f92ed2d47121282d4a1
      options: --init
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@d35c59abb061a4a6fb18e82ac0862c26744d6ab5 # v5.5.0
        with:
          go-version: "1.26"
          cache: false
      # For the console's page.
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: "22"
      - name: Build and test
        run: |
          # The checkout belongs to the user of the runner.
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          # For the profile-guided optimisation of the shard.
          rustup component add llvm-tools
          cargo xtask release --no-cluster --tag "$GITHUB_REF_NAME" --glibc-max 2.34 \
            --registry "ghcr.io/$GITHUB_REPOSITORY_OWNER" --source "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: release
          path: target/dist-release
          if-no-files-found: error
          compression-level: 0
          retention-days: 7

  # Tests the same files on another distribution, and in a cluster, which cannot run in a container.
  cluster:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@d35c59abb061a4a6fb18e82ac0862c26744d6ab5 # v5.5.0
        with:
          go-version: "1.26"
          cache: false
      # For the same Kubernetes as in ci.yml. Without micromamba, the test compiles a newer one.
      - name: Install micromamba
        run: |
          conda create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" --override-channels --channel conda-forge micromamba=2.9.0
          sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: release
          path: target/dist-release
      - name: Test
        shell: bash
        run: |
          # Docker's containerd conflicts with the packages that the cluster installs.
          sudo apt-get remove --yes containerd.io
          sudo env "PATH=$PATH" "CARGO_HOME=$HOME/.cargo" "RUSTUP_HOME=$HOME/.rustup" cargo xtask release --test-only | tee test.log
          # A skipped test must not pass as a successful one.
          grep --quiet '^release: test: cluster took' test.log

  publish:
    needs: [ci, audit, cluster]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # the GitHub release
      packages: write # images and chart
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: release
          path: files
      # The runner has docker, skopeo, helm and gh. skopeo reads the credentials of docker.
      - name: Push the images and the chart
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          .github/publish.sh files "${GITHUB_REF_NAME#v}" "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - name: Create the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          cat > notes.md << EOF
          - Changes: [CHANGELOG.md]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)
          - Tarballs for Linux with glibc 2.34 or newer: unpack one, and run \`bin/shardway up\`
          - Images: \`$registry/shardway/operator:$version\`, \`$registry/shardway/shard-proxy:$version\`, \`$registry/shardway/shardway:$version\`
          - Chart: \`helm install shardway oci://$registry/charts/shardway --version $version --namespace shardway-system --create-namespace\`
          - Checksums: \`sha256sum --check --ignore-missing SHA256SUMS\`
          EOF
          flags=(--verify-tag --title "Shardway $version" --notes-file notes.md)
          if [[ $version == *-* ]]; then flags+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" files/*
