#!/usr/bin/env bash
# Usage: install.sh BROWSER. Installs the servers and clients for `cargo xtask suites applications` in the current folder. Needs no root.
set -euo pipefail
source=$(dirname "$0")

# Node looks for packages next to its scripts, so the scripts run from a copy.
rm -rf servers clients
cp -r "$source"/{servers,clients,package.json,package-lock.json,requirements.txt} .
printf %s "$1" > clients/browser-path

if ! cmp -s requirements.txt python/installed.txt; then
  /usr/bin/python3 -m venv --clear python
  python/bin/pip install --quiet --no-deps --only-binary=:all: --requirement requirements.txt
  cp requirements.txt python/installed.txt
fi

if ! cmp -s package-lock.json node_modules/installed-lock.json; then
  npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
  cp package-lock.json node_modules/installed-lock.json
fi

node_modules/.bin/esbuild clients/page.js --bundle --format=esm --outfile=servers/page.bundle.js --log-level=error
javac -Xlint:all -Werror -d classes clients/JavaClient.java
