#!/usr/bin/env bash
# Usage: install.sh prometheus|collector|page. Installs a program for `cargo xtask observe` in the current folder. Needs no root.
set -euo pipefail
source=$(dirname "$0")

# Unpacks the distribution's packages. An installation would start a service.
prometheus() {
  [ -x prometheus ] && [ -x promtool ] && return
  mkdir -p apt/lists/partial
  local apt=(apt-get -qq -o "Dir::State::Lists=$PWD/apt/lists" -o "Dir::Cache=$PWD/apt" -o "APT::Sandbox::User=$(id -un)")
  "${apt[@]}" update
  # The web UI needs libraries and fonts. Newer distributions have promtool in its own package.
  local others
  others=$(apt-cache "${apt[@]:2}" depends prometheus | awk '/Depends: (libjs-|node-|fonts-|promtool)/ {print $2}')
  # shellcheck disable=SC2086 # a list
  (cd apt && "${apt[@]}" download prometheus $others)
  for package in apt/*.deb; do dpkg-deb --extract "$package" .; done
  mv usr/bin/{prometheus,promtool} .
  rm -r apt
}

collector() {
  [ -x otelcol ] || echo "the first build takes minutes"
  # Without optimisation, the collector compiles faster.
  GOGC=400 go build -C "$source/collector" -buildvcs=false '-gcflags=all=-N -l -dwarf=false' -o "$PWD/otelcol"
}

page() {
  mkdir -p page && cd page
  cp "$source"/page/* .
  if ! cmp -s package-lock.json node_modules/installed-lock.json; then
    npm ci --legacy-peer-deps --ignore-scripts --no-audit --no-fund --loglevel=error
    cp package-lock.json node_modules/installed-lock.json
  fi
  node_modules/.bin/esbuild page.jsx --bundle --main-fields=module,browser,main --minify --format=esm --outdir=bundle --log-level=error \
    --define:global=globalThis --loader:.woff=empty --loader:.woff2=dataurl '--define:process.env={}' '--define:process.env.NODE_ENV="production"'
}

"$1"
