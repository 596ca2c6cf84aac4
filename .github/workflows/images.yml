# Builds the Dockerfiles and runs their images. `cargo xtask test` needs no Docker, so it only reads these files.
name: images

on:
  push:
    branches: [main]
  pull_request:
    paths: ["**/Dockerfile", "**/build.rs", "operator/user/console/build/**", shard-proxy/hot-functions.ld, .cargo/config.toml, .dockerignore, Cargo.toml, Cargo.lock, .github/workflows/images.yml]
  workflow_dispatch:

concurrency:
  group: images-${{ github.ref }}
  cancel-in-progress: true

permissions:
  contents: read

jobs:
  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        file: [operator/Dockerfile, operator/cli/Dockerfile, shard-proxy/Dockerfile]
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: docker build --file ${{ matrix.file }} --tag tested .
      - name: Start the program, also with a user id that the image does not know
        run: |
          docker run --rm tested --version
          docker run --rm --user 12345:0 --read-only tested --version
      - name: Serve the quickstart and the console's page
        if: matrix.file == 'operator/cli/Dockerfile'
        run: |
          docker run --detach --name up --network host tested up
          trap 'docker logs up; docker rm --force up' EXIT
          get() { curl --silent --show-error --fail --compressed --max-time 5 --retry 60 --retry-delay 1 --retry-all-errors "$@"; }
          get --header 'Host: shop.team-a.test' http://127.1.0.1:10080/
          # Without the page, the console serves instructions, which have no script.
          get http://localhost:7180/ | grep '<script type="module"'
