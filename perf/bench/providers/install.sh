#!/usr/bin/env bash
# Usage: install.sh FOLDER. Installs Keycloak and Dex for providers.py, unless FOLDER has them. Needs Java 17, Maven, Go and a C compiler, but no root.
set -euo pipefail
[ $# = 1 ] || { echo "usage: $0 FOLDER" >&2; exit 2; }
source=$(cd "$(dirname "$0")" && pwd)
keycloak=26.7.3
keycloak_sha256=27a6535553c3cdcd083872ba40629efafb3475e3b758e0c6f691395561dd0f1f
mkdir -p "$1"
cd "$1"

if [ "$(cat keycloak/installed.txt 2>/dev/null)" != "$keycloak" ]; then
  rm -rf keycloak "keycloak-$keycloak"
  archive=keycloak-quarkus-dist-$keycloak.zip
  mvn --quiet --batch-mode org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy \
    -Dartifact="org.keycloak:keycloak-quarkus-dist:$keycloak:zip" -DoutputDirectory=.
  sha256sum --check --quiet <<< "$keycloak_sha256  $archive"
  jar --extract --file "$archive"
  rm "$archive"
  mv "keycloak-$keycloak" keycloak
  chmod +x keycloak/bin/kc.sh
  # Otherwise, each start would repeat this step. A database in memory leaves nothing for the next run.
  keycloak/bin/kc.sh build --db=dev-mem > keycloak/build.log 2>&1 || { cat keycloak/build.log >&2; exit 1; }
  echo "$keycloak" > keycloak/installed.txt
fi

if ! cmp -s "$source/dex-module/go.mod" dex/installed.mod; then
  rm -rf dex
  mkdir dex
  go build -C "$source/dex-module" -o "$PWD/dex/dex" github.com/dexidp/dex/cmd/dex
  # Dex reads its login pages from files. Those of the module cache are read-only.
  cp -r --no-preserve=mode "$(go list -C "$source/dex-module" -m -f '{{.Dir}}' github.com/dexidp/dex)/web" dex/web
  go list -C "$source/dex-module" -m -f '{{.Version}}' github.com/dexidp/dex | sed 's/^v//; s/+.*//' > dex/installed.txt
  cp "$source/dex-module/go.mod" dex/installed.mod
fi
